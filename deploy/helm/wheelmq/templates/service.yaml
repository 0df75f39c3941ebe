apiVersion: v1
kind: Service
metadata: {{- include "wheelmq.metadata" (dict "root" . "annotations" .Values.service.annotations) | nindent 2 }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "wheelmq.labels" . | nindent 4 }}
    {{- if .Values.groups }}
    app.kubernetes.io/component: namesrv
    {{- end }}
  ports:
    - {name: tcp-wheelmq, port: 9876, targetPort: wheelmq}
{{- if .Values.groups }}
---
apiVersion: v1
kind: Service
metadata: {{- include "wheelmq.metadata" (dict "root" . "name" (print .Release.Name "-grpc")
  "annotations" .Values.service.annotations) | nindent 2 }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "wheelmq.labels" . | nindent 4 }}
    app.kubernetes.io/component: broker
  ports:
    - {name: tcp-grpc, port: 8081, targetPort: grpc}
{{- end }}
{{- if or .Values.groups (.Values.serviceMonitor).enabled }}
---
# Gives each pod a name. The pods must find each other before any of them is ready.
apiVersion: v1
kind: Service
metadata: {{- include "wheelmq.metadata" (dict "root" . "name" (print .Release.Name "-pods")
  "labels" "app.kubernetes.io/component: pods") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "wheelmq.labels" . | nindent 4 }}
  ports:
    - {name: http, port: 9878, targetPort: http}
{{- end }}
