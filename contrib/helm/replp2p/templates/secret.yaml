{{- if not .Values.existingSecret }}
{{- $former := (lookup "v1" "Secret" .Release.Namespace .Release.Name).data | default dict }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "replp2p.labels" (list . "node") | nindent 4 }}
  annotations:
    # the volumes outlive the release, and need their password
    helm.sh/resource-policy: keep
data:
  password: {{ $former.password | default (randAlphaNum 32 | b64enc) }}
  token: {{ $former.token | default (randAlphaNum 32 | b64enc) }}
{{- end }}
