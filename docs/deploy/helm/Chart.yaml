apiVersion: v2
name: raft-kv
description: A replicated key-value store for clients of HTTP, Redis and etcd
type: application
version: 1.0.0-rc.1
appVersion: "1.0.0-rc.1"
kubeVersion: ">=1.25.0-0"
