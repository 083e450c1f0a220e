# Three nodes. docs/kubernetes.md, "Without Helm", has the secrets that they need, and the command that
# founds the cluster.
#
# Generated from the chart. After a change there: node scripts/manifest.mjs > docs/deploy/kubernetes.yaml
---
# A drain takes one node at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: raft-kv
  labels:
    app.kubernetes.io/name: raft-kv
    app.kubernetes.io/instance: raft-kv
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: raft-kv }
---
# The command line for `kubectl exec POD -- raft-kv …`, with the pod's address, token and authority.
apiVersion: v1
kind: ConfigMap
metadata:
  name: raft-kv-command
  labels:
    app.kubernetes.io/name: raft-kv
    app.kubernetes.io/instance: raft-kv
data:
  raft-kv: |
    #!/bin/sh
    export RAFT_KV_ENDPOINTS="${RAFT_KV_ENDPOINTS:-https://${RAFT_KV_ADVERTISE#*/}}"
    [ ! -e /secrets/admin-token ] || export RAFT_KV_TOKEN="$(cat /secrets/admin-token)"
    for file in /tls/tls.crt /tls/ca.crt; do
      [ ! -s $file ] || export NODE_EXTRA_CA_CERTS=$file
    done
    exec node /raft-kv/dist/bin/raft-kv.cjs "$@"
---
apiVersion: v1
kind: Service
metadata:
  name: raft-kv
  labels:
    app: raft-kv
    app.kubernetes.io/name: raft-kv
    app.kubernetes.io/instance: raft-kv
spec:
  type: ClusterIP
  selector: { app: raft-kv }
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
  name: raft-kv-members
  labels:
    app: raft-kv
    app.kubernetes.io/component: members
    app.kubernetes.io/name: raft-kv
    app.kubernetes.io/instance: raft-kv
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: raft-kv }
  ports:
    - { name: peers, port: 9001 }
    - { name: https, port: 8001 }
    - { name: rediss, port: 6379 }
    - { name: sentinel, port: 26379 }
    - { name: etcd, port: 2379 }
---
# Nothing in a pod depends on the number of replicas, so a change of it restarts none.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: raft-kv
  labels:
    app.kubernetes.io/name: raft-kv
    app.kubernetes.io/instance: raft-kv
spec:
  serviceName: raft-kv-members
  replicas: 3
  minReadySeconds: 30
  # No node is ready without a majority, so none may wait for another one to be ready.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: raft-kv }
  template:
    metadata:
      labels:
        app: raft-kv
        app.kubernetes.io/name: raft-kv
        app.kubernetes.io/instance: raft-kv
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      terminationGracePeriodSeconds: 30
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app: raft-kv }
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app: raft-kv }
      containers:
        - name: raft-kv
          image: "raft-kv"
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          command: [node, /raft-kv/dist/bin/raft-kv.cjs, server]
          env:
            # The pods are numbered from 0, the nodes from 1.
            - name: RAFT_KV_ID
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            - { name: RAFT_KV_ADMIN_TOKEN_FILE, value: "/secrets/admin-token" }
            - { name: RAFT_KV_ADVERTISE, value: "$(RAFT_KV_ID).raft-kv-members:9001/$(RAFT_KV_ID).raft-kv-members:8001" }
            - { name: RAFT_KV_DATA, value: "/data" }
            - { name: RAFT_KV_DISCOVER, value: "raft-kv-members:9001" }
            - { name: RAFT_KV_ETCD_LISTEN, value: "0.0.0.0:2379" }
            - { name: RAFT_KV_LISTEN, value: "0.0.0.0:8001" }
            - { name: RAFT_KV_PEER_LISTEN, value: "0.0.0.0:9001" }
            - { name: RAFT_KV_PEER_SECRET_FILE, value: "/secrets/peer-secret" }
            - { name: RAFT_KV_REDIS_LISTEN, value: "0.0.0.0:6379" }
            - { name: RAFT_KV_SENTINEL_LISTEN, value: "0.0.0.0:26379" }
            - { name: RAFT_KV_TLS_CERT, value: "/tls/tls.crt" }
            - { name: RAFT_KV_TLS_KEY, value: "/tls/tls.key" }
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
            failureThreshold: 1800
          # /livez does not depend on the other nodes, so a node that waits for them is not killed.
          # A node answers nothing during long work, for up to a minute. The timeouts allow for that,
          # while a node that says it is not ready leaves the service within seconds.
          livenessProbe:
            httpGet: { path: /livez, port: https, scheme: HTTPS }
            timeoutSeconds: 15
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: https, scheme: HTTPS }
            periodSeconds: 2
            timeoutSeconds: 25
            failureThreshold: 3
          # The service needs a moment until it sends no more connections to a pod that ends.
          lifecycle:
            preStop:
              exec: { command: [sleep, "2"] }
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: "1"
              memory: 1Gi
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: secrets, mountPath: /secrets, readOnly: true }
            - { name: tls, mountPath: /tls, readOnly: true }
            - { name: command, mountPath: /usr/local/sbin, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: secrets
          secret: { secretName: raft-kv, defaultMode: 0440 }
        - name: tls
          secret: { secretName: raft-kv-tls, defaultMode: 0440 }
        - name: command
          configMap: { name: raft-kv-command, defaultMode: 0555 }
        # For the file of a backup that is to be restored.
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
