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
{{- $_ := merge . (dict "name" $name "labels" $labels) }}
{{- $pod := include "wheelmq.pod" . | fromYaml }}
{{- with $pod.Error }}{{ fail . }}{{ end }}
{{- $_ = set . "checksum" (toJson $pod | sha256sum) }}
{{- $_ = set $pod.metadata.annotations "checksum/pod" .checksum }}
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "wheelmq.metadata" . | nindent 2 }}
spec:
  {{- if .part }}
  replicas: 3
  serviceName: "{{ $root.Release.Name }}-pods"
  podManagementPolicy: Parallel # no pod is ready alone
  minReadySeconds: 5
  updateStrategy:
    type: RollingUpdate
    rollingUpdate: {partition: {{ include "wheelmq.partition" . }}}
  {{- else }}
  replicas: 1 # a second pod would not join the first: set groups instead
  serviceName: {{ $name | quote }}
  {{- end }}
  selector:
    matchLabels: {{- $labels | nindent 6 }}
  template: {{- toYaml $pod | nindent 4 }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $values.storage.className }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests: {storage: {{ include "wheelmq.claimSize" . | quote }}}
{{- if .part }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "wheelmq.metadata" . | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- $labels | nindent 6 }}
{{- end }}
{{- end }}
