{{- /*
A Secret is generated once. Later runs render what Kubernetes has, and `helm uninstall` leaves it
there, as it leaves the volumes.
*/}}
{{- if not .Values.existingSecret }}
{{- include "raft-kv.needsConnection" (list . "Without a connection to Kubernetes, each run would generate other secrets. Create a Secret from the files of `raft-kv init`, and set existingSecret (docs/kubernetes.md).") }}
{{- $data := (lookup "v1" "Secret" .Release.Namespace .Release.Name).data }}
{{- if and (not $data) .Release.IsUpgrade }}
{{- fail (printf "The Secret %s is missing, and the running nodes would refuse a new peer secret. Create it again from /secrets of a pod, and set existingSecret." .Release.Name) }}
{{- end }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ .Release.Name }}
  labels:
    {{- include "raft-kv.labels" . | nindent 4 }}
  annotations: { helm.sh/resource-policy: keep }
data:
  {{- $data | default (dict
    "peer-secret" (randBytes 32 | b64enc)
    "admin-token" (printf "rkv_%s" (randAlphaNum 43) | b64enc)
  ) | toYaml | nindent 2 }}
{{- end }}

{{- $names := include "raft-kv.names" . | fromJsonArray }}
{{- $tlsSecret := include "raft-kv.tlsSecret" . }}
{{- if and .Values.tls.existingSecret .Values.tls.issuerRef }}
{{- fail "Set only one of tls.existingSecret and tls.issuerRef." }}
{{- else if .Values.tls.issuerRef }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ .Release.Name }}
  labels:
    {{- include "raft-kv.labels" . | nindent 4 }}
spec:
  secretName: {{ $tlsSecret }}
  issuerRef: {{ toJson .Values.tls.issuerRef }}
  commonName: {{ .Release.Name }}
  dnsNames: {{ toJson $names }}
  usages: [digital signature, key encipherment, server auth]
{{- else if not .Values.tls.existingSecret }}
{{- include "raft-kv.needsConnection" (list . "Without a connection to Kubernetes, each run would generate another certificate. Set tls.existingSecret or tls.issuerRef (docs/kubernetes.md).") }}
{{- $data := (lookup "v1" "Secret" .Release.Namespace $tlsSecret).data }}
{{- if not $data }}
{{- $authority := genCA (printf "%s authority" .Release.Name) 3650 }}
{{- $own := genSignedCert .Release.Name nil $names 3650 $authority }}
{{- $data = dict "ca.crt" (b64enc $authority.Cert) "tls.crt" (b64enc $own.Cert) "tls.key" (b64enc $own.Key) }}
{{- end }}
---
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata:
  name: {{ $tlsSecret }}
  labels:
    {{- include "raft-kv.labels" . | nindent 4 }}
  annotations: { helm.sh/resource-policy: keep }
data:
  {{- toYaml $data | nindent 2 }}
{{- end }}
