{{- define "wheelmq.labels" -}}
app.kubernetes.io/name: wheelmq
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* An object's metadata. Takes the root, and optionally a name, more labels as YAML, and annotations. */}}
{{- define "wheelmq.metadata" -}}
{{- $values := .root.Values }}
{{- $own := include "wheelmq.labels" .root | fromYaml -}}
name: {{ .name | default .root.Release.Name | quote }}
labels: {{ include "wheelmq.texts" (list $values.commonLabels (.labels | default "" | fromYaml) $own) }}
{{- if or $values.commonAnnotations .annotations }}
annotations: {{ include "wheelmq.texts" (list $values.commonAnnotations .annotations) }}
{{- end }}
{{- end }}

{{/* A value as text. Helm itself would print the number 20260101 as 2.0260101e+07. */}}
{{- define "wheelmq.text" -}}
{{- if kindIs "string" . }}{{ . }}{{ else if not (kindIs "invalid" .) }}{{ toJson . }}{{ end }}
{{- end }}

{{/* Merges a list of maps into one map of texts. A later map wins. */}}
{{- define "wheelmq.texts" -}}
{{- $merged := dict }}
{{- range . }}
{{- range $key, $value := . }}
{{- $_ := set $merged $key (include "wheelmq.text" $value) }}
{{- end }}
{{- end }}
{{- toJson $merged }}
{{- end }}

{{/* Takes a list of two quantities, such as 2Gi and 500M. The result is empty unless the first is larger. */}}
{{- define "wheelmq.exceeds" -}}
{{- $units := dict "m" 1e-3 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "Ki" 0x1p10 "Mi" 0x1p20 "Gi" 0x1p30 "Ti" 0x1p40 "Pi" 0x1p50 }}
{{- $bytes := list }}
{{- range toStrings . }}
{{- $unit := regexFind "[A-Za-z]*$" . }}
{{- $bytes = append $bytes (mulf (trimSuffix $unit .) (get $units $unit | default 1)) }}
{{- end }}
{{- if gt (first $bytes) (last $bytes) }}true{{ end }}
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
