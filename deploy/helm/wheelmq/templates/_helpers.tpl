{{- define "wheelmq.labels" -}}
app.kubernetes.io/name: wheelmq
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "wheelmq.metadata" -}}
name: {{ .Release.Name | quote }}
labels: {{- include "wheelmq.labels" . | nindent 2 }}
{{- end }}

{{/* The name server's address in each of its three pods, separated by ";". Takes the root and a format for (index, host). */}}
{{- define "wheelmq.nameServerList" -}}
{{- $list := list }}
{{- range $i := until 3 }}
{{- $host := printf "%s-namesrv-%d.%s" $.root.Release.Name $i (include "wheelmq.podDomain" $.root) }}
{{- $list = append $list (printf $.format $i $host) }}
{{- end }}
{{- join ";" $list }}
{{- end }}

{{- define "wheelmq.nameServers" -}}
{{ include "wheelmq.nameServerList" (dict "root" . "format" "%[2]s:9876") }}
{{- end }}

{{- define "wheelmq.podDomain" -}}
{{ .Release.Name }}-pods.{{ .Release.Namespace }}.svc
{{- end }}
