# Three nodes. Before the first start, once:
#
#   raft-kv init secrets
#   kubectl create secret generic raft-kv --from-file secrets
#   kubectl create secret tls raft-kv-tls --cert node.pem --key node-key.pem
#
# The certificate has all these names, since clients take no *.raft-kv-members. Its renewal needs no restart.
#
#   DNS:raft-kv,DNS:raft-kv-0.raft-kv-members,DNS:raft-kv-1.raft-kv-members,DNS:raft-kv-2.raft-kv-members
#
# Where clients are in another namespace, it has each name with .NAMESPACE.svc behind it, too. The image is the one
# that `docker build -t raft-kv .` makes: put it on the machines, or name the registry that has it.
apiVersion: v1
kind: Service
metadata:
  name: raft-kv
  labels: { app: raft-kv }
spec:
  selector: { app: raft-kv }
  ports:
    - { name: https, port: 8001 }
    - { name: rediss, port: 6379 }
---
# The members find one another by it. At the first start all have to meet before one is ready.
apiVersion: v1
kind: Service
metadata:
  name: raft-kv-members
  labels: { app: raft-kv }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: raft-kv }
  ports:
    - { name: peers, port: 9001 }
    - { name: https, port: 8001 }
---
# A drain takes one node at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: raft-kv
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: raft-kv }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: raft-kv
spec:
  serviceName: raft-kv-members
  replicas: 3
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: raft-kv }
  template:
    metadata:
      labels: { app: raft-kv }
    spec:
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app: raft-kv }
      containers:
        - name: raft-kv
          image: raft-kv
          # Without a tag it would be pulled at each start, from wherever that name leads.
          imagePullPolicy: IfNotPresent
          # The pods are numbered from 0, the nodes from 1.
          command: [sh, -c]
          args:
            - exec node --max-semi-space-size=64 /raft-kv/dist/bin/raft-kv.cjs server --id "$((${HOSTNAME##*-} + 1))"
          env:
            - name: RAFT_KV_CLUSTER
              value: >-
                1=raft-kv-0.raft-kv-members:9001/raft-kv-0.raft-kv-members:8001,2=raft-kv-1.raft-kv-members:9001/raft-kv-1.raft-kv-members:8001,3=raft-kv-2.raft-kv-members:9001/raft-kv-2.raft-kv-members:8001
            - { name: RAFT_KV_DATA, value: /data }
            - { name: RAFT_KV_LISTEN, value: "0.0.0.0:8001" }
            - { name: RAFT_KV_PEER_LISTEN, value: "0.0.0.0:9001" }
            - { name: RAFT_KV_REDIS_LISTEN, value: "0.0.0.0:6379" }
            - { name: RAFT_KV_PEER_SECRET_FILE, value: /secrets/peer-secret }
            - { name: RAFT_KV_ADMIN_TOKEN_FILE, value: /secrets/admin-token }
            - { name: RAFT_KV_TLS_CERT, value: /tls/tls.crt }
            - { name: RAFT_KV_TLS_KEY, value: /tls/tls.key }
          ports:
            - { name: https, containerPort: 8001 }
            - { name: peers, containerPort: 9001 }
            - { name: rediss, containerPort: 6379 }
          # Alive says nothing of the others: a node that waits for them is not to be killed.
          # A node answers nothing during long work, for up to a minute. The timeouts allow for that,
          # while a node that says it is not ready leaves the service within seconds.
          livenessProbe:
            httpGet: { path: /livez, port: https, scheme: HTTPS }
            initialDelaySeconds: 30
            timeoutSeconds: 15
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: https, scheme: HTTPS }
            periodSeconds: 2
            timeoutSeconds: 25
            failureThreshold: 3
          resources:
            requests: { cpu: "1", memory: 1Gi }
            limits: { memory: 2Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: secrets, mountPath: /secrets, readOnly: true }
            - { name: tls, mountPath: /tls, readOnly: true }
      volumes:
        - name: secrets
          secret: { secretName: raft-kv, defaultMode: 0440 }
        - name: tls
          secret: { secretName: raft-kv-tls, defaultMode: 0440 }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
