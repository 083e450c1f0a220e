apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels:
    app: {{ .Release.Name }}
    {{- include "raft-kv.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector: { app: {{ .Release.Name }} }
  ports:
    - { name: https, port: 8001, targetPort: https }
    - { name: rediss, port: 6379, targetPort: rediss }
    - { name: sentinel, port: 26379, targetPort: sentinel }
    - { name: etcd, port: 2379, targetPort: etcd }
---
# The nodes find one another by this service, so it also lists those that are not ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-members
  labels:
    app: {{ .Release.Name }}
    app.kubernetes.io/component: members
    {{- include "raft-kv.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: {{ .Release.Name }} }
  ports:
    - { name: peers, port: 9001 }
    - { name: https, port: 8001 }
    - { name: rediss, port: 6379 }
    - { name: sentinel, port: 26379 }
    - { name: etcd, port: 2379 }
