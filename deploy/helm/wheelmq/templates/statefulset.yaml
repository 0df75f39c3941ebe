apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "wheelmq.metadata" . | nindent 2 }}
spec:
  replicas: 1 # this chart runs a lone broker; a second pod would not join it
  serviceName: {{ .Release.Name | quote }}
  selector:
    matchLabels: {{- include "wheelmq.labels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "wheelmq.labels" . | nindent 8 }}
      annotations:
        checksum/config: {{ .Values.config | sha256sum | quote }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: wheelmq
          image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
          args:
            - serve
            - --config=/etc/wheelmq/broker.conf
            - --store=/data/wheelmq-data
            - "advertise={{ .Values.advertise | default (printf "%s.%s.svc:9876" .Release.Name .Release.Namespace) }}"
          ports:
            - {name: wheelmq, containerPort: 9876}
            - {name: http, containerPort: 9878}
          startupProbe: # allows an hour for the recovery of a large store
            httpGet: {path: /live, port: http}
            periodSeconds: 1
            failureThreshold: 3600
          livenessProbe:
            httpGet: {path: /live, port: http}
            timeoutSeconds: 5
          readinessProbe:
            httpGet: {path: /ready, port: http}
            timeoutSeconds: 5
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: config, mountPath: /etc/wheelmq, readOnly: true}
      volumes:
        - name: config
          secret: {secretName: {{ .Release.Name | quote }}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.storage.size | quote }}}
