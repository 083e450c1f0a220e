{{- $name := .Release.Name }}
{{- if gt (len $name) 45 }}
{{- fail "The name of the release may have 45 characters, because longer names are made of it." }}
{{- end }}
{{- $members := include "raft-kv.members" . }}
{{- $any := .Values.ipv6 | default false | ternary "[::]" "0.0.0.0" }}
{{- /* With --reuse-values, the values of an older chart take the place of values.yaml. */}}
{{- $thresholds := merge (dict) (.Values.failureThresholds | default dict) (dict "startup" 1800 "liveness" 6 "readiness" 3) }}
{{- if .Values.restore }}
{{- /* A restore ends with a second start, when only the liveness probe runs, at a fifth of the rate. */}}
{{- $_ := set $thresholds "liveness" (max $thresholds.liveness (div $thresholds.startup 5)) }}
{{- end }}
{{- $own := dict
  "RAFT_KV_ADVERTISE" (printf "$(RAFT_KV_ID).%s:9001/$(RAFT_KV_ID).%s:8001" $members $members)
  "RAFT_KV_DISCOVER" (printf "%s:9001" $members)
  "RAFT_KV_DATA" "/data"
  "RAFT_KV_LISTEN" (printf "%s:8001" $any)
  "RAFT_KV_PEER_LISTEN" (printf "%s:9001" $any)
  "RAFT_KV_REDIS_LISTEN" (printf "%s:6379" $any)
  "RAFT_KV_SENTINEL_LISTEN" (printf "%s:26379" $any)
  "RAFT_KV_ETCD_LISTEN" (printf "%s:2379" $any)
  "RAFT_KV_PEER_SECRET_FILE" "/secrets/peer-secret"
  "RAFT_KV_ADMIN_TOKEN_FILE" "/secrets/admin-token"
  "RAFT_KV_TLS_CERT" "/tls/tls.crt"
  "RAFT_KV_TLS_KEY" "/tls/tls.key"
}}
{{- range concat (keys $own) (list "RAFT_KV_ID" "RAFT_KV_CLUSTER" "RAFT_KV_JOIN" "RAFT_KV_RESTORE") }}
{{- if hasKey $.Values.env . }}
{{- fail (printf "Remove env.%s: the chart decides this setting." .) }}
{{- end }}
{{- end -}}
# A drain takes one node at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels:
    {{- include "raft-kv.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: {{ $name }} }
---
# Nothing in a pod depends on the number of replicas, so a change of it restarts none.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels:
    {{- include "raft-kv.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}-members
  replicas: {{ .Values.replicas }}
  {{- with .Values.minReadySeconds }}
  minReadySeconds: {{ int . }}
  {{- end }}
  # No node is ready without a majority, so none may wait for another one to be ready.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: {{ $name }} }
  template:
    metadata:
      {{- include "raft-kv.podMetadata" (list . $name) | nindent 6 }}
    spec:
      {{- include "raft-kv.pod" . | nindent 6 }}
      terminationGracePeriodSeconds: 30
      affinity:
        podAntiAffinity:
          {{- if eq .Values.spread.machines "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app: {{ $name }} }
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app: {{ $name }} }
          {{- end }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: {{ eq .Values.spread.zones "required" | ternary "DoNotSchedule" "ScheduleAnyway" }}
          labelSelector:
            matchLabels: { app: {{ $name }} }
      containers:
        - name: raft-kv
          {{- include "raft-kv.container" . | nindent 10 }}
          command: [node, /raft-kv/dist/bin/raft-kv.cjs, server]
          env:
            # The pods are numbered from 0, the nodes from 1.
            - name: RAFT_KV_ID
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            {{- range $variable, $value := merge $own .Values.env }}
            - { name: {{ $variable }}, value: {{ kindIs "string" $value | ternary $value (toJson $value) | quote }} }
            {{- end }}
          {{- if and .Values.restore .Values.s3Secret }}
          envFrom:
            - secretRef: { name: {{ .Values.s3Secret }} }
          {{- end }}
          ports:
            - { name: https, containerPort: 8001 }
            - { name: peers, containerPort: 9001 }
            - { name: rediss, containerPort: 6379 }
            - { name: sentinel, containerPort: 26379 }
            - { name: etcd, containerPort: 2379 }
          # A node opens its ports once it has read its data.
          startupProbe:
            httpGet: { path: /livez, port: https, scheme: HTTPS }
            periodSeconds: 2
            timeoutSeconds: 15
            failureThreshold: {{ int $thresholds.startup }}
          # /livez does not depend on the other nodes, so a node that waits for them is not killed.
          # A node answers nothing during long work, for up to a minute. The timeouts allow for that,
          # while a node that says it is not ready leaves the service within seconds.
          livenessProbe:
            httpGet: { path: /livez, port: https, scheme: HTTPS }
            timeoutSeconds: 15
            failureThreshold: {{ int $thresholds.liveness }}
          readinessProbe:
            httpGet: { path: /readyz, port: https, scheme: HTTPS }
            periodSeconds: 2
            timeoutSeconds: 25
            failureThreshold: {{ int $thresholds.readiness }}
          # The service needs a moment until it sends no more connections to a pod that ends.
          lifecycle:
            preStop:
              exec: { command: [sleep, "2"] }
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: secrets, mountPath: /secrets, readOnly: true }
            - { name: tls, mountPath: /tls, readOnly: true }
            - { name: command, mountPath: /usr/local/sbin, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: secrets
          secret: { secretName: {{ include "raft-kv.secret" . }}, defaultMode: 0440 }
        - name: tls
          secret: { secretName: {{ include "raft-kv.tlsSecret" . }}, defaultMode: 0440 }
        - name: command
          configMap: { name: {{ $name }}-command, defaultMode: 0555 }
        # For the file of a backup that is to be restored.
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        {{- include "raft-kv.claim" .Values.storage | nindent 8 }}
