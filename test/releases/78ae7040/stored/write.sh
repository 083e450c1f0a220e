#!/usr/bin/env bash
# How node1.tar.gz and store.backup were written: write.sh BUILD, with raft-kv.cjs of the release as BUILD.
# The keys below old/ are in the node's snapshot, and those below new/ only in its log.
set -euo pipefail
build=$(realpath "$1")
cd "$(dirname "$0")"
work=$(mktemp -d)
export RAFT_KV_ENDPOINTS=127.0.0.1:11401
kv() { node "$build" "$@"; }
redis() { redis-cli -e -p 11421 "$@"; }
post() { curl -sf "http://127.0.0.1:11401/v1/$1" -d "${2:-}"; }
status() { curl -s http://127.0.0.1:11401/v1/status | jq "$1"; }

start() {
  env -u RAFT_KV_ENDPOINTS node "$build" server --id 1 --cluster 1=127.0.0.1:11711/127.0.0.1:11401 \
    --peer-listen 127.0.0.1:11411 --data "$work/node1" --redis-listen 127.0.0.1:11421 \
    --token stored --segment-bytes 64KiB "$@" &
  node=$!
  until curl -sf http://127.0.0.1:11401/readyz; do sleep 0.2; done
}
trap 'kill -9 $node' EXIT

claim() { post "queues/$1/claim?receipts&visibility=1h" | jq -er '.jobs[0].receipt'; }

write() {
  local at=$1 queue=$1%2Fmails
  post "queues/$queue" acknowledged
  post "queues/$queue/ack?receipt=$(claim "$queue")"
  post "queues/$queue" dead
  post "jobs/$queue/release?receipt=$(claim "$queue")&maxDeliveries=1"
  post "queues/$queue" claimed
  post "queues/$queue/renew?receipt=$(claim "$queue")&visibility=24h"
  post "queues/$queue?delay=24h" delayed
  post "queues/$queue" waiting
  # Collections of several packed pages.
  redis hset "$at/hash" $(seq 600 | sed 's/.*/field& &/')
  redis zadd "$at/sorted" $(seq 600 | sed 's/.*/& member&/')
  # A list keeps its expiry when all its items are replaced.
  post "collections/$at/replaced?ttl=24h" '{"type":"list","add":[{"value":"a"}]}'
  post "collections/$at/replaced" '{"type":"list","remove":[{"value":"a"}],"add":[{"value":"b"}]}'
  curl -sf -X PUT "http://127.0.0.1:11401/v1/kv/$at/leased?lease=$(post leases '{"ttl":"1h"}' | jq -e .id)" -d held
}

start
write old
kill $node && wait $node
# This run takes a snapshot, and the next one takes none.
start --snapshot-every-entries 10 --log-tail-entries 1
for _ in $(seq 20); do redis set filler x; done
until [ "$(status .snapshotIndex)" -gt 0 ]; do sleep 0.2; done
kill $node && wait $node
start --snapshot-every-entries 1000000
snapshot=$(status .snapshotIndex)
write new
kv put new/last written
rm -f store.backup
kv backup store.backup
[ "$(status .snapshotIndex)" = "$snapshot" ]
kill -9 $node
trap - EXIT
tar -czf node1.tar.gz --owner=0 --group=0 -C "$work" --exclude 'lock*' --exclude peer-secret node1
