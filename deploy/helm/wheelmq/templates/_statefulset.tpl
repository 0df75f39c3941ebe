{{/*
A StatefulSet. Takes the root, the command's name and settings, ports, readiness path, storage size and resources.
With a "part" it has three pods on different nodes and a disruption budget; without, it is the lone server.
*/}}
{{- define "wheelmq.statefulSet" -}}
{{- $root := .root }}
{{- $values := $root.Values }}
{{- $name := $root.Release.Name }}
{{- $labels := include "wheelmq.labels" $root }}
{{- if .part }}
{{- $name = printf "%s-%s" $name .part }}
{{- $labels = printf "%s\napp.kubernetes.io/component: %s\nwheelmq.io/part: %q" $labels .command .part }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name | quote }}
  labels: {{- $labels | nindent 4 }}
spec:
  {{- if .part }}
  replicas: 3
  serviceName: "{{ $root.Release.Name }}-pods"
  podManagementPolicy: Parallel # no pod is ready alone
  minReadySeconds: 5
  {{- else }}
  replicas: 1 # a second pod would not join the first: set groups instead
  serviceName: {{ $name | quote }}
  {{- end }}
  selector:
    matchLabels: {{- $labels | nindent 6 }}
  template:
    metadata:
      labels: {{- $labels | nindent 8 }}
      annotations:
        checksum/config: {{ $values.config | sha256sum | quote }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ add 60 (.lingerSeconds | default 0) }}
      securityContext:
        runAsNonRoot: true
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      {{- if .part }}
      {{- $term := dict "topologyKey" $values.antiAffinity.topologyKey "labelSelector" (dict "matchLabels" (fromYaml $labels)) }}
      affinity:
        podAntiAffinity:
          {{- if eq $values.antiAffinity.rule "required" }}
          requiredDuringSchedulingIgnoredDuringExecution: [{{ toJson $term }}]
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {{ toJson $term }}}]
          {{- end }}
      {{- end }}
      containers:
        - name: wheelmq
          image: "{{ $values.image.repository }}:{{ $values.image.tag | default $root.Chart.AppVersion }}"
          args:
            - {{ .command }}
            - --config=/etc/wheelmq/broker.conf
            - --store=/data/wheelmq-data
            {{- range .settings }}
            - {{ . | quote }}
            {{- end }}
          {{- if .part }}
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_INDEX
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}
            - name: NAMESRV_ADDR # also for kubectl exec
              value: {{ include "wheelmq.nameServers" $root | quote }}
          {{- end }}
          ports:
            {{- range $port, $number := .ports }}
            - {name: {{ $port }}, containerPort: {{ $number }}}
            {{- end }}
            - {name: http, containerPort: 9878}
          startupProbe: # allows an hour for the recovery of a large store
            httpGet: {path: /live, port: http}
            periodSeconds: 1
            failureThreshold: 3600
          livenessProbe:
            httpGet: {path: /live, port: http}
            timeoutSeconds: 5
          readinessProbe:
            httpGet: {path: {{ .ready | quote }}, port: http}
            {{- if eq .command "namesrv" }}
            initialDelaySeconds: 2 # the brokers register within a second
            {{- end }}
            periodSeconds: 2
            timeoutSeconds: 5
          resources: {{- toYaml .resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: config, mountPath: /etc/wheelmq, readOnly: true}
      volumes:
        - name: config
          secret: {secretName: {{ $root.Release.Name | quote }}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $values.storage.className }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests: {storage: {{ .size | quote }}}
{{- if .part }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name | quote }}
  labels: {{- $labels | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- $labels | nindent 6 }}
{{- end }}
{{- end }}
