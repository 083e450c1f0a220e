{{- /*
This is no hook: `helm install --wait` runs hooks once the pods are ready, and they are not ready
before the cluster is founded. The first upgrade removes the Job.
*/}}
{{- $moment := "" }}
{{- if kindIs "string" .Values.restoreMoment }}
{{- $moment = .Values.restoreMoment }}
{{- else if not (kindIs "invalid" .Values.restoreMoment) }}
{{- $moment = int64 .Values.restoreMoment | toString }}
{{- end }}
{{- /* A moment that stayed in the values would also be the choice of the next restore. */}}
{{- if and $moment (not (hasSuffix ".backup" (.Values.restore | default ""))) }}
{{- fail "restoreMoment needs restore=s3://BUCKET/NAME.backup. After a restore, clear both: --set restore=,restoreMoment=" }}
{{- end }}
{{- if and .Release.IsInstall (or .Values.found .Values.restore) }}
{{- include "raft-kv.needsConnection" (list . "Without a connection to Kubernetes, each run would found a cluster. Remove found and restore, and run `raft-kv found` once in a pod (docs/kubernetes.md).") }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-found
  labels:
    {{- include "raft-kv.labels" . | nindent 4 }}
spec:
  backoffLimit: 3
  template:
    metadata:
      {{- include "raft-kv.podMetadata" (list . (printf "%s-found" .Release.Name)) | nindent 6 }}
    spec:
      {{- include "raft-kv.pod" . | nindent 6 }}
      restartPolicy: Never
      {{- if $moment }}
      initContainers:
        - name: rewind
          {{- include "raft-kv.container" . | nindent 10 }}
          command: [node, /raft-kv/dist/bin/raft-kv.cjs, rewind]
          args:
            - {{ .Values.restore | quote }}
            - {{ printf "%s.rewound" .Values.restore | quote }}
            - {{ printf "--%s=%s" (regexMatch "^[0-9]+$" $moment | ternary "revision" "time") $moment | quote }}
          {{- with .Values.s3Secret }}
          envFrom:
            - secretRef: { name: {{ . }} }
          {{- end }}
          # It loads all data, as a node does.
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
      {{- end }}
      containers:
        - name: found
          {{- include "raft-kv.container" . | nindent 10 }}
          command: [node, /raft-kv/dist/bin/raft-kv.cjs, found]
          args:
            - --nodes={{ .Values.replicas }}
            - --discover={{ include "raft-kv.members" . }}:9001
            - --peer-secret-file=/secrets/peer-secret
            {{- with .Values.restore }}
            - {{ printf "--restore=%s%s" . (empty $moment | ternary "" ".rewound") | quote }}
            {{- if $.Values.restoreClockOff }}
            - --restore-clock=off
            {{- end }}
            {{- end }}
          resources:
            requests: { cpu: 100m, memory: 128Mi }
            limits: { memory: 256Mi }
          volumeMounts:
            - { name: secrets, mountPath: /secrets, readOnly: true }
      volumes:
        - name: secrets
          secret:
            secretName: {{ include "raft-kv.secret" . }}
            defaultMode: 0440
            items: [{ key: peer-secret, path: peer-secret }]
{{- end }}
