# docs/kubernetes.md shows how these values are used. The objects are named after the release.

# Creates a new, empty cluster. Only `helm install` acts on this.
found: false
# Creates a new cluster from this backup, s3://BUCKET/NAME. Only `helm install` acts on this.
restore: ""
# Needed if the journal beside that backup has later writes: latest, a time such as 2026-01-31T12:00:00Z, or a revision.
# `raft-kv rewind` then saves that moment as s3://BUCKET/NAME.rewound, and the nodes restore that file.
restoreMoment: ""
# Gives keys back the time that they had left in the backup, also those that have expired since.
restoreClockOff: false

# 1 to 7. Remove the members with `raft-kv member remove` before you lower it.
replicas: 3
# How long a new pod must be ready before an upgrade replaces the next one. Clients that know the pods by name need
# the time for which DNS is cached. Kubernetes obeys this from 1.34 on.
minReadySeconds: 30

# Set this to your own image (docs/install.md). The default is only for one that is already on the machines.
image: raft-kv
imagePullPolicy: IfNotPresent
imagePullSecrets: []

# More options of the nodes (docs/settings.md) as variables, such as RAFT_KV_ENGINE: disk.
env: {}

# The volume of each node. Kubernetes does not let these change after the installation.
storage:
  size: 10Gi
  class: ""

resources:
  requests: { cpu: "1", memory: 1Gi }
  limits: { memory: 2Gi }

# How many probes of a node may fail in a row.
failureThresholds:
  # One every 2 s: a node may take an hour to read its data.
  startup: 1800
  # One every 10 s, which waits 15 s. While `restore` is set, a node gets at least the time of a start.
  liveness: 6
  # One every 2 s, which waits 25 s.
  readiness: 3

# A Secret with the files of `raft-kv init`: peer-secret and admin-token. Without it, the chart generates one.
existingSecret: ""

# With neither existingSecret nor issuerRef, the chart generates an authority and a certificate for ten years.
tls:
  # A Secret with tls.crt and tls.key, and with ca.crt unless the certificate is self-signed.
  existingSecret: ""
  # An issuer of cert-manager, such as { kind: ClusterIssuer, name: internal }.
  issuerRef: {}
  # More DNS names for the certificate, such as that of a load balancer.
  extraNames: []

# Members are named without their namespace, as in kubernetes.yaml. Never change this after the installation.
shortNames: false
clusterDomain: cluster.local
# For pods with IPv6 addresses, alone or beside IPv4. The nodes then listen on both.
ipv6: false

service:
  type: ClusterIP
  annotations: {}

# required or preferred: whether two nodes may share a machine, and whether the zones may be uneven.
spread:
  machines: required
  zones: preferred

backup:
  enabled: false
  # s3://BUCKET/PREFIX. Without it, the backups go to a volume of their own.
  to: ""
  every: 1h
  keep: 24
  # Also saves all changes at this interval, such as 10s, for `raft-kv rewind`.
  journal: ""
  # A Secret whose key "token" has a token for backups. Default: RELEASE-backup.
  tokenSecret: ""
  storage:
    size: 50Gi
    class: ""
  resources:
    requests: { cpu: 100m, memory: 256Mi }

# A Secret with AWS_ACCESS_KEY_ID and the other variables for S3. The nodes get it only while `restore` is set.
s3Secret: ""

monitoring:
  # For the Prometheus Operator. The ServiceMonitor needs ca.crt in the Secret of the certificate.
  serviceMonitor: false
  rules: false
  # The address of the manual's site, such as https://example.org/raft-kv/. Each rule then gets a runbook_url.
  manualUrl: ""
  # A ConfigMap for the sidecar of Grafana.
  board: false
  # For these three objects, such as the label by which your Prometheus selects them.
  labels: {}
  # A Secret whose key "token" has any token. Default: RELEASE-metrics.
  tokenSecret: ""

# For all pods. A service account can give them a role for S3 in place of s3Secret.
serviceAccountName: ""
priorityClassName: ""
podAnnotations: {}
nodeSelector: {}
tolerations: []
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
