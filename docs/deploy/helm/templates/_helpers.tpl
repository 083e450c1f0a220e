{{/* The selector is the label "app" alone. It cannot change, because older manifests have it. */}}
{{- define "raft-kv.labels" -}}
app.kubernetes.io/name: raft-kv
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{/* The name of the headless service. A member's name is that of its pod, a dot, and this. */}}
{{- define "raft-kv.members" -}}
{{ .Release.Name }}-members{{ if not .Values.shortNames }}.{{ .Release.Namespace }}.svc{{ end }}
{{- end }}

{{- define "raft-kv.secret" -}}
{{ .Values.existingSecret | default .Release.Name }}
{{- end }}

{{- define "raft-kv.tlsSecret" -}}
{{ .Values.tls.existingSecret | default (printf "%s-tls" .Release.Name) }}
{{- end }}

{{/* The names in the certificate, as JSON. They cover all pods that there can be. */}}
{{- define "raft-kv.names" -}}
{{- $names := list .Release.Name (printf "%s.%s" .Release.Name .Release.Namespace) "localhost" }}
{{- range list .Release.Name (printf "*.%s-members" .Release.Name) }}
{{- $name := printf "%s.%s.svc" . $.Release.Namespace }}
{{- $names = concat $names (list $name (printf "%s.%s" $name $.Values.clusterDomain)) }}
{{- end }}
{{- if .Values.shortNames }}
{{- /* Clients accept no wildcard before a single label. */}}
{{- range until 7 }}
{{- $names = append $names (printf "%s-%d.%s-members" $.Release.Name . $.Release.Name) }}
{{- end }}
{{- end }}
{{- concat $names .Values.tls.extraNames | toJson }}
{{- end }}

{{/*
Fails with the second argument unless Helm is connected to Kubernetes. `helm template` sees no
existing object and takes each run for an installation, so it must not render what happens once.
With a connection, even an empty list has fields.
*/}}
{{- define "raft-kv.needsConnection" -}}
{{- if not (lookup "v1" "ConfigMap" (first .).Release.Namespace "") }}
{{- fail (last .) }}
{{- end }}
{{- end }}

{{/* What the specs of all pods have in common. */}}
{{- define "raft-kv.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext:
  {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- range list "serviceAccountName" "priorityClassName" "imagePullSecrets" "nodeSelector" "tolerations" }}
{{- if get $.Values . }}
{{ pick $.Values . | toYaml }}
{{- end }}
{{- end }}
{{- end }}

{{/* The metadata of a pod. The second argument is its label "app". */}}
{{- define "raft-kv.podMetadata" -}}
labels:
  app: {{ last . }}
  {{- include "raft-kv.labels" (first .) | nindent 2 }}
{{- with (first .).Values.podAnnotations }}
annotations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{- define "raft-kv.container" -}}
image: {{ .Values.image | quote }}
imagePullPolicy: {{ .Values.imagePullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end }}

{{/* The spec of a claim, from a value with size and class. */}}
{{- define "raft-kv.claim" -}}
accessModes: [ReadWriteOnce]
{{- with .class }}
storageClassName: {{ . }}
{{- end }}
resources:
  requests: { storage: {{ .size }} }
{{- end }}
