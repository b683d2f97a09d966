{{- if .Values.monitoring.podMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "replp2p.labels" (list . "monitoring") | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "replp2p.labels" (list . "node") | nindent 6 }}
  podMetricsEndpoints:
    - port: metrics
      scheme: https
      # each node has signed its own certificate
      tlsConfig: {insecureSkipVerify: true}
      authorization:
        credentials: {name: {{ include "replp2p.secret" . | quote }}, key: token}
{{- end }}
{{- if .Values.monitoring.alerts }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "replp2p.labels" (list . "monitoring") | nindent 4 }}
spec: {{- .Files.Get "files/alerts.yaml" | nindent 2 }}
{{- end }}
{{- if .Values.monitoring.dashboard }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-dashboard
  labels:
    {{- include "replp2p.labels" (list . "monitoring") | nindent 4 }}
    grafana_dashboard: "1"
data:
  replp2p.json: {{ .Files.Get "files/dashboard.json" | toJson }}
{{- end }}
