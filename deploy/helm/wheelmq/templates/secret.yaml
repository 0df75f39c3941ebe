apiVersion: v1
kind: Secret
metadata: {{- include "wheelmq.metadata" (dict "root" .) | nindent 2 }}
stringData:
  broker.conf: |
    # Written by Helm from the value "config".
    {{- .Values.config | nindent 4 }}
    {{- with include "wheelmq.backupConfig" . }}
    # And from the value "backup".
    {{- . | nindent 4 }}
    {{- end }}
