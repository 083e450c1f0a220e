{{- /*
This is no CronJob: a command that keeps running can write the journal, and it tells the cluster its
interval, so that an alert fires when a backup is late.
*/}}
{{- if .Values.backup.enabled }}
{{- $backup := .Values.backup }}
{{- $name := printf "%s-backup" .Release.Name }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels:
    {{- include "raft-kv.labels" . | nindent 4 }}
spec:
  replicas: 1
  strategy: { type: Recreate }
  selector:
    matchLabels: { app: {{ $name }} }
  template:
    metadata:
      {{- include "raft-kv.podMetadata" (list . $name) | nindent 6 }}
    spec:
      {{- include "raft-kv.pod" . | nindent 6 }}
      containers:
        - name: backup
          {{- include "raft-kv.container" . | nindent 10 }}
          command: [/usr/local/sbin/raft-kv, backup]
          args:
            - {{ printf "--to=%s" ($backup.to | default "/backups") | quote }}
            - --every={{ $backup.every }}
            - --keep={{ int $backup.keep }}
            {{- with $backup.journal }}
            - --journal={{ . }}
            {{- end }}
            - --verify
            - --token-file=/token/token
          env:
            - { name: RAFT_KV_ENDPOINTS, value: "https://{{ .Release.Name }}:8001" }
          {{- with .Values.s3Secret }}
          envFrom:
            - secretRef: { name: {{ . }} }
          {{- end }}
          resources:
            {{- toYaml $backup.resources | nindent 12 }}
          volumeMounts:
            - { name: token, mountPath: /token, readOnly: true }
            - { name: tls, mountPath: /tls, readOnly: true }
            - { name: command, mountPath: /usr/local/sbin, readOnly: true }
            - { name: tmp, mountPath: /tmp }
            {{- if not $backup.to }}
            - { name: backups, mountPath: /backups }
            {{- end }}
      volumes:
        - name: token
          secret: { secretName: {{ $backup.tokenSecret | default $name }}, defaultMode: 0440 }
        # Without the nodes' key. It is optional because ca.crt may be missing.
        - name: tls
          secret:
            secretName: {{ include "raft-kv.tlsSecret" . }}
            optional: true
            items: [{ key: ca.crt, path: ca.crt }, { key: tls.crt, path: tls.crt }]
        - name: command
          configMap: { name: {{ .Release.Name }}-command, defaultMode: 0555 }
        - name: tmp
          emptyDir: {}
        {{- if not $backup.to }}
        - name: backups
          persistentVolumeClaim: { claimName: {{ $name }} }
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $name }}
  labels:
    {{- include "raft-kv.labels" . | nindent 4 }}
  annotations: { helm.sh/resource-policy: keep }
spec:
  {{- include "raft-kv.claim" $backup.storage | nindent 2 }}
        {{- end }}
{{- end }}
