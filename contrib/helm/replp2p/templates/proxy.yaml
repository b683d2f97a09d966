{{- /*
contrib/container/haproxy.cfg explains the checks and the filter. A new configuration ends the sessions
of clients. So this one names nodes in tens, also some that do not exist.
*/}}
{{- define "replp2p.haproxy" -}}
global
	maxconn 2000

resolvers cluster
	parse-resolv-conf
	timeout resolve 5s
	# a name server that does not answer must not take the leader away
	hold timeout 1d
	hold other 1d

defaults
	timeout connect 2s
	timeout check 2s
	timeout client 1d
	timeout server 1d
	default-server check port 8432 inter 1s fastinter 500ms downinter 500ms rise 1 fall 2
	default-server on-marked-down shutdown-sessions
	default-server resolvers cluster resolve-prefer ipv4 init-addr none

listen writes
	bind :5432
	filter trace quiet
	# without a leader, clients of one node have no conflicts
	balance first
	option httpchk GET {{ ternary "/leader" "/writable" .Values.leader }}
	{{- range $i := until (int (mul (div (add .Values.replicas 9) 10) 10)) }}
	server {{ $.Release.Name }}-{{ $i }} {{ $.Release.Name }}-{{ $i }}.{{ include "replp2p.domain" $ }}:5432
	{{- end }}
	{{- range ternary .Values.group.peers list .Values.leader }}
	server {{ . }} {{ . }}:5432
	{{- end }}

frontend probe
	mode http
	bind :8404
	monitor-uri /
	monitor fail if { nbsrv(writes) eq 0 }
{{ end -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-proxy
  labels: {{- include "replp2p.labels" (list . "proxy") | nindent 4 }}
data:
  haproxy.cfg: {{ include "replp2p.haproxy" . | toJson }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}-proxy
  labels: {{- include "replp2p.labels" (list . "proxy") | nindent 4 }}
spec:
  replicas: 2
  selector:
    matchLabels: {{- include "replp2p.labels" (list . "proxy") | nindent 6 }}
  template:
    metadata:
      labels: {{- include "replp2p.labels" (list . "proxy") | nindent 8 }}
      annotations:
        checksum/configuration: {{ include "replp2p.haproxy" . | sha256sum }}
    spec:
      {{- include "replp2p.pod" . | nindent 6 }}
      affinity: {{- include "replp2p.apart" (list . "proxy") | nindent 8 }}
      containers:
        - name: haproxy
          {{- include "replp2p.container" . | nindent 10 }}
          args: [haproxy, -W, -db, -f, /etc/haproxy/haproxy.cfg]
          ports:
            - {name: postgres, containerPort: 5432}
          # A new pod gets clients when it has found the leader. It stays ready during a failover.
          startupProbe:
            httpGet: {path: /, port: 8404}
            periodSeconds: 1
            failureThreshold: 86400
          # the Service needs a moment to stop sending clients here
          lifecycle: {preStop: {exec: {command: [sleep, "3"]}}}
          resources: {requests: {cpu: 10m, memory: 64Mi}}
          volumeMounts:
            - {name: configuration, mountPath: /etc/haproxy}
      volumes:
        - {name: configuration, configMap: {name: {{ .Release.Name }}-proxy}}
---
{{ include "replp2p.disruptionBudget" (list . "proxy") }}
