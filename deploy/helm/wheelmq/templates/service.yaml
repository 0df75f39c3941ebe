apiVersion: v1
kind: Service
metadata: {{- include "wheelmq.metadata" . | nindent 2 }}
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
metadata:
  name: "{{ .Release.Name }}-grpc"
  labels: {{- include "wheelmq.labels" . | nindent 4 }}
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
metadata:
  name: "{{ .Release.Name }}-pods"
  labels: {{- include "wheelmq.labels" . | nindent 4 }}
    app.kubernetes.io/component: pods
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "wheelmq.labels" . | nindent 4 }}
  ports:
    - {name: http, port: 9878, targetPort: http}
{{- end }}
