{{- $backs_up := or .Values.backup.claim .Values.backup.secret }}
{{- if and .Values.leader (lt (add .Values.replicas (len .Values.group.peers)) 3) }}
{{- fail "a leader needs three nodes: raise replicas, or set leader to false" }}
{{- end }}
{{- if not (or .Values.group.create .Values.group.peers) }}
{{- fail "a release that creates no group needs group.peers" }}
{{- end }}
{{- if and (or .Values.restore.node .Values.restore.time) (not (and .Values.restore.node $backs_up .Values.group.create)) }}
{{- fail "a restore needs restore.node, group.create, and the repository in backup.claim or backup.secret" }}
{{- end }}
{{- /* Nodes that have data ignore these values. The user would take their rows for the restored ones. */}}
{{- $restore := printf "%s %s" .Values.restore.node .Values.restore.time | trim }}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- $has_volume := lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-0" .Release.Name) }}
{{- $has_run := dig "status" "readyReplicas" 0 $running }}
{{- $was_restored := eq $restore (dig "metadata" "annotations" "replp2p/restore" "" $running) }}
{{- if and $restore (ternary $has_volume (and $has_run (not $was_restored)) .Release.IsInstall) }}
{{- fail "a restore needs new volumes: install a release with another name" }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  annotations: {replp2p/restore: {{ quote $restore }}}
  labels: {{- include "replp2p.labels" (list . "node") | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ .Release.Name }}-pods
  # no pod is ready before all seeds have answered
  podManagementPolicy: Parallel
  # the proxies must have seen a node before the next one stops
  minReadySeconds: 3
  selector:
    matchLabels: {{- include "replp2p.labels" (list . "node") | nindent 6 }}
  template:
    metadata:
      labels: {{- include "replp2p.labels" (list . "node") | nindent 8 }}
    spec:
      {{- include "replp2p.pod" . | nindent 6 }}
      terminationGracePeriodSeconds: 300
      affinity: {{- empty .Values.affinity | ternary (include "replp2p.apart" (list . "node")) (toYaml .Values.affinity) | nindent 8 }}
      containers:
        - name: postgres
          {{- include "replp2p.container" . | nindent 10 }}
          args:
            - postgres
            {{- range $name, $value := .Values.settings }}
            {{- /* toJson keeps a large number from becoming 1e+06 */}}
            - {{ printf "--%s=%s" $name (kindIs "string" $value | ternary $value (toJson $value)) | quote }}
            {{- end }}
          env:
            {{- include "replp2p.variables" . | nindent 12 }}
            - {name: REPLP2P_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: REPLP2P_HOST, value: "$(REPLP2P_NAME).{{ include "replp2p.domain" . }}"}
            - {name: REPLP2P_LEADER, value: {{ ternary "on" "off" .Values.leader | quote }}}
            - {name: REPLP2P_REPLACE, value: {{ ternary "on" "off" .Values.replaceLostVolumes | quote }}}
            {{- if $backs_up }}
            - {name: REPLP2P_BACKUP_INTERVAL, value: {{ .Values.backup.intervalHours | quote }}}
            {{- end }}
            {{- with .Values.restore.node }}
            - {name: REPLP2P_RESTORE_FROM, value: {{ quote . }}}
            {{- end }}
            {{- with .Values.restore.time }}
            - {name: REPLP2P_RESTORE_TIME, value: {{ quote . }}}
            {{- end }}
          {{- with .Values.backup.secret }}
          envFrom:
            - secretRef: {name: {{ quote . }}}
          {{- end }}
          ports:
            - {name: postgres, containerPort: 5432}
            - {name: readiness, containerPort: 8432}
            - {name: metrics, containerPort: 8433}
          # There is no liveness probe, because a join or a recovery can take hours.
          readinessProbe:
            httpGet: {path: /ready, port: readiness}
            periodSeconds: 2
            timeoutSeconds: 5
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/postgresql}
            - {name: shared-memory, mountPath: /dev/shm}
            {{- if .Values.backup.claim }}
            - {name: backups, mountPath: /backups}
            {{- end }}
      volumes:
        - {name: shared-memory, emptyDir: {medium: Memory}}
        {{- with .Values.backup.claim }}
        - {name: backups, persistentVolumeClaim: {claimName: {{ quote . }}}}
        {{- end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: {{ .Values.storage.size | quote }}}}
        {{- with .Values.storage.class }}
        storageClassName: {{ quote . }}
        {{- end }}
---
{{ include "replp2p.disruptionBudget" (list . "node") }}
