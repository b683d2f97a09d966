{{/* The labels of one component. The argument is (list $ NAME). */}}
{{- define "replp2p.labels" -}}
app.kubernetes.io/name: replp2p
app.kubernetes.io/instance: {{ (first .).Release.Name }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{- define "replp2p.domain" -}}
{{ .Values.group.domain | default (printf "%s.svc.cluster.local" .Release.Namespace) }}
{{- end }}

{{- define "replp2p.secret" -}}
{{ .Values.existingSecret | default .Release.Name }}
{{- end }}

{{/* The host names of the first three nodes. More would restart all pods when replicas changes. */}}
{{- define "replp2p.firstHosts" -}}
{{- range $i := until (int (min .Values.replicas 3)) }}
{{- if $i }},{{ end }}{{ $.Release.Name }}-{{ $i }}.{{ include "replp2p.domain" $ }}
{{- end }}
{{- end }}

{{/* Only the first seed can create a group. */}}
{{- define "replp2p.seeds" -}}
{{- $own := splitList "," (include "replp2p.firstHosts" .) }}
{{- ternary (concat $own .Values.group.peers) (concat .Values.group.peers $own) .Values.group.create | join "," }}
{{- end }}

{{/* An entry of "env" from the Secret. The argument is (list $ VARIABLE KEY). */}}
{{- define "replp2p.secretVariable" -}}
{name: {{ index . 1 }}, valueFrom: {secretKeyRef: {name: {{ include "replp2p.secret" (first .) | quote }}, key: {{ last . }}}}}
{{- end }}

{{/* The variables that nodes and the console share. */}}
{{- define "replp2p.variables" -}}
- {{ include "replp2p.secretVariable" (list . "POSTGRES_PASSWORD" "password") }}
- {{ include "replp2p.secretVariable" (list . "REPLP2P_TOKEN" "token") }}
- {name: POSTGRES_DB, value: {{ .Values.database | quote }}}
- {name: REPLP2P_SEEDS, value: {{ include "replp2p.seeds" . | quote }}}
{{- end }}

{{/* What all pods share. It meets the Pod Security Standard "restricted". */}}
{{- define "replp2p.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
securityContext:
  runAsNonRoot: true
  runAsUser: 999
  runAsGroup: 999
  fsGroup: 999
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- end }}

{{- define "replp2p.container" -}}
image: {{ .Values.image | quote }}
securityContext:
  allowPrivilegeEscalation: false
  capabilities: {drop: [ALL]}
{{- end }}

{{/* The pods of a component prefer different machines. The argument is (list $ NAME). */}}
{{- define "replp2p.apart" -}}
podAntiAffinity:
  preferredDuringSchedulingIgnoredDuringExecution:
    - weight: 100
      podAffinityTerm:
        topologyKey: kubernetes.io/hostname
        labelSelector:
          matchLabels: {{- include "replp2p.labels" . | nindent 12 }}
{{- end }}

{{/* The argument is (list $ NAME). */}}
{{- define "replp2p.disruptionBudget" -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ (first .).Release.Name }}-{{ last . }}
  labels: {{- include "replp2p.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "replp2p.labels" . | nindent 6 }}
{{- end }}
