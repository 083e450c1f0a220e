apiVersion: v2
name: raft-kv
description: A replicated key-value store for clients of HTTP, Redis and etcd
type: application
version: 3.0.0
appVersion: "3.0.0"
kubeVersion: ">=1.25.0-0"
