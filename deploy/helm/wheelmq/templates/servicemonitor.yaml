{{- with .Values.serviceMonitor }}
{{- if .enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: {{- include "wheelmq.metadata" (dict "root" $ "labels" (toYaml .labels)) | nindent 2 }}
spec:
  selector:
    matchLabels: {{- include "wheelmq.labels" $ | nindent 6 }}
      app.kubernetes.io/component: pods
  endpoints:
    - port: http
      interval: {{ .interval | quote }}
      relabelings:
        - {targetLabel: job, replacement: wheelmq} # the alerts and dashboards select it
{{- end }}
{{- end }}
