apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-before-upgrade
  labels: {{- include "replp2p.labels" (list . "hook") | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 2
  # Helm keeps a failed hook, even after an uninstall
  ttlSecondsAfterFinished: 3600
  template:
    metadata:
      labels: {{- include "replp2p.labels" (list . "hook") | nindent 8 }}
    spec:
      {{- include "replp2p.pod" . | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: before-upgrade
          {{- include "replp2p.container" . | nindent 10 }}
          command:
            - bash
            - -c
            - {{ .Files.Get "files/before-upgrade" | toJson }}
            - before-upgrade
            - {{ quote .Release.Name }}
            - {{ quote .Values.replicas }}
            - {{ and .Values.group.create (not .Values.leader) | ternary "ends-leader" "keeps-leader" }}
          env:
            - {{ include "replp2p.secretVariable" (list . "PGPASSWORD" "password") }}
            - {name: PGHOST, value: {{ include "replp2p.firstHosts" . | quote }}}
            - {name: PGUSER, value: postgres}
            - {name: PGDATABASE, value: {{ .Values.database | quote }}}
            - {name: PGCONNECT_TIMEOUT, value: "5"}
