# The command line for `kubectl exec POD -- raft-kv …`, with the pod's address, token and authority.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-command
  labels:
    {{- include "raft-kv.labels" . | nindent 4 }}
data:
  raft-kv: |
    #!/bin/sh
    export RAFT_KV_ENDPOINTS="${RAFT_KV_ENDPOINTS:-https://${RAFT_KV_ADVERTISE#*/}}"
    [ ! -e /secrets/admin-token ] || export RAFT_KV_TOKEN="$(cat /secrets/admin-token)"
    for file in /tls/tls.crt /tls/ca.crt; do
      [ ! -s $file ] || export NODE_EXTRA_CA_CERTS=$file
    done
    exec node /raft-kv/dist/bin/raft-kv.cjs "$@"
