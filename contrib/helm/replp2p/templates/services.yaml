# Clients that write: see proxy.yaml.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-rw
  labels: {{- include "replp2p.labels" (list . "proxy") | nindent 4 }}
spec:
  selector: {{- include "replp2p.labels" (list . "proxy") | nindent 4 }}
  ports: [{name: postgres, port: 5432}]
---
# Clients that read: all nodes of this release that are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-r
  labels: {{- include "replp2p.labels" (list . "node") | nindent 4 }}
spec:
  selector: {{- include "replp2p.labels" (list . "node") | nindent 4 }}
  ports: [{name: postgres, port: 5432}]
---
# A StatefulSet must name a headless Service.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-pods
  labels: {{- include "replp2p.labels" (list . "node") | nindent 4 }}
spec:
  clusterIP: None
  selector: {{- include "replp2p.labels" (list . "node") | nindent 4 }}
{{- range $i := until (int .Values.replicas) }}
---
# The address of a node. That of its pod changes, and name servers keep the old one for half a minute.
apiVersion: v1
kind: Service
metadata:
  name: {{ $.Release.Name }}-{{ $i }}
  labels: {{- include "replp2p.labels" (list $ "node") | nindent 4 }}
spec:
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: {{ $.Release.Name }}-{{ $i }}
  ports: [{name: postgres, port: 5432}, {name: readiness, port: 8432}]
{{- end }}
