{{- if not .Values.groups }}
{{- $advertise := .Values.advertise | default (printf "%s.%s.svc:9876" .Release.Name .Release.Namespace) }}
{{- include "wheelmq.statefulSet" (dict
  "root" . "command" "serve" "settings" (list (print "advertise=" $advertise))
  "ports" (dict "wheelmq" 9876) "ready" "/ready" "size" .Values.storage.size "resources" .Values.resources) }}
{{- end }}
