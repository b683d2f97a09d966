{{- if .Values.console }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}-console
  labels: {{- include "replp2p.labels" (list . "console") | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "replp2p.labels" (list . "console") | nindent 6 }}
  template:
    metadata:
      labels: {{- include "replp2p.labels" (list . "console") | nindent 8 }}
    spec:
      {{- include "replp2p.pod" . | nindent 6 }}
      containers:
        - name: console
          {{- include "replp2p.container" . | nindent 10 }}
          args: [console]
          env: {{- include "replp2p.variables" . | nindent 12 }}
          readinessProbe:
            tcpSocket: {port: 8432}
            periodSeconds: 5
          volumeMounts:
            - {name: home, mountPath: /var/lib/postgresql}
      volumes:
        - {name: home, emptyDir: {}}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-console
  labels: {{- include "replp2p.labels" (list . "console") | nindent 4 }}
spec:
  selector: {{- include "replp2p.labels" (list . "console") | nindent 4 }}
  ports: [{name: https, port: 8432}]
{{- end }}
