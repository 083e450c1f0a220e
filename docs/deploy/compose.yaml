# Three nodes on one machine. Copy this file to a folder of its own, and run there, once:
#
#   raft-kv init secrets
#   openssl req -x509 -newkey rsa:3072 -nodes -days 365 -subj /CN=raft-kv \
#     -addext subjectAltName=IP:127.0.0.1,DNS:localhost,DNS:node1,DNS:node2,DNS:node3 \
#     -keyout secrets/node-key.pem -out secrets/node.pem
#   chmod 700 secrets && chmod 644 secrets/*
#
# The nodes run as another user, who must read the files; the folder keeps this machine's users out.
# The image is the one that `docker build -t raft-kv .` makes. Then run these lines, but `found` only once,
# since it founds the cluster:
#
#   docker compose up --detach
#   docker compose run --rm node1 found --nodes 3
#   export RAFT_KV_ENDPOINTS=https://127.0.0.1:8001,https://127.0.0.1:8002,https://127.0.0.1:8003
#   export NODE_EXTRA_CA_CERTS=secrets/node.pem RAFT_KV_TOKEN=$(cat secrets/admin-token)
#   raft-kv status
#
# Sentinel and etcd's member list name the ports of the host. If your clients run in this Compose
# network instead, remove the lines with REDIS_ADVERTISE and ETCD_ADVERTISE.
#
# A node that has lost its volume replaces itself, and a further service like node3 joins by itself.
name: raft-kv

x-node: &node
  image: raft-kv
  pull_policy: never
  restart: unless-stopped
  stop_grace_period: 30s
  read_only: true
  cap_drop: [ALL]
  secrets: [peer-secret, admin-token, node.pem, node-key.pem]

x-settings: &settings
  RAFT_KV_DISCOVER: node1:9001,node2:9001,node3:9001
  RAFT_KV_PEER_LISTEN: 0.0.0.0:9001
  RAFT_KV_REDIS_LISTEN: 0.0.0.0:6379
  RAFT_KV_ETCD_LISTEN: 0.0.0.0:2379
  RAFT_KV_PEER_SECRET_FILE: /run/secrets/peer-secret
  RAFT_KV_ADMIN_TOKEN_FILE: /run/secrets/admin-token
  RAFT_KV_TLS_CERT: /run/secrets/node.pem
  RAFT_KV_TLS_KEY: /run/secrets/node-key.pem

services:
  node1:
    <<: *node
    environment:
      <<: *settings
      RAFT_KV_ID: "1"
      RAFT_KV_ADVERTISE: node1:9001/node1:8001
      RAFT_KV_LISTEN: 0.0.0.0:8001
      RAFT_KV_SENTINEL_LISTEN: 0.0.0.0:26391
      RAFT_KV_REDIS_ADVERTISE: 127.0.0.1:6379
      RAFT_KV_ETCD_ADVERTISE: 127.0.0.1:2379
    ports: ["127.0.0.1:8001:8001", "127.0.0.1:6379:6379", "127.0.0.1:2379:2379", "127.0.0.1:26391:26391"]
    volumes: ["node1:/data"]
  node2:
    <<: *node
    environment:
      <<: *settings
      RAFT_KV_ID: "2"
      RAFT_KV_ADVERTISE: node2:9001/node2:8002
      RAFT_KV_LISTEN: 0.0.0.0:8002
      RAFT_KV_SENTINEL_LISTEN: 0.0.0.0:26392
      RAFT_KV_REDIS_ADVERTISE: 127.0.0.1:6380
      RAFT_KV_ETCD_ADVERTISE: 127.0.0.1:2380
    ports: ["127.0.0.1:8002:8002", "127.0.0.1:6380:6379", "127.0.0.1:2380:2379", "127.0.0.1:26392:26392"]
    volumes: ["node2:/data"]
  node3:
    <<: *node
    environment:
      <<: *settings
      RAFT_KV_ID: "3"
      RAFT_KV_ADVERTISE: node3:9001/node3:8003
      RAFT_KV_LISTEN: 0.0.0.0:8003
      RAFT_KV_SENTINEL_LISTEN: 0.0.0.0:26393
      RAFT_KV_REDIS_ADVERTISE: 127.0.0.1:6381
      RAFT_KV_ETCD_ADVERTISE: 127.0.0.1:2381
    ports: ["127.0.0.1:8003:8003", "127.0.0.1:6381:6379", "127.0.0.1:2381:2379", "127.0.0.1:26393:26393"]
    volumes: ["node3:/data"]

volumes: { node1: {}, node2: {}, node3: {} }

secrets:
  peer-secret: { file: secrets/peer-secret }
  admin-token: { file: secrets/admin-token }
  node.pem: { file: secrets/node.pem }
  node-key.pem: { file: secrets/node-key.pem }
