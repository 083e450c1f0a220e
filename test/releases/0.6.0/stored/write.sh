#!/usr/bin/env bash
# How node1.tar.gz and store.backup were written: write.sh BUILD, with raft-kv.cjs of the release as BUILD.
# The keys below old/ are in the node's snapshot, and those below new/ only in its log.
set -euo pipefail
build=$(realpath "$1")
cd "$(dirname "$0")"
work=$(mktemp -d)
http=$((${BASE:-11400} + 1))
export RAFT_KV_ENDPOINTS=127.0.0.1:$http
kv() { node "$build" "$@"; }
redis() { redis-cli -e -p $((http + 20)) "$@"; }
post() { curl -sf "http://127.0.0.1:$http/v1/$1" -d "${2:-}"; }
status() { curl -s http://127.0.0.1:$http/v1/status | jq "$1"; }

start() {
  env -u RAFT_KV_ENDPOINTS node "$build" server --id 1 --cluster 1=127.0.0.1:11711/127.0.0.1:$http \
    --peer-listen 127.0.0.1:$((http + 10)) --data "$work/node1" --redis-listen 127.0.0.1:$((http + 20)) \
    --token stored --segment-bytes 64KiB "$@" &
  node=$!
  until curl -sf http://127.0.0.1:$http/readyz; do sleep 0.2; done
}
trap 'kill -9 $node' EXIT

write() {
  local at=$1 queue=$1%2Fmails job session
  # The group reads on behind a trim. Only one of its consumers gets an entry.
  for id in 1 2 3 4; do redis xadd "$at/stream" $id-0 field value; done
  redis xgroup create "$at/stream" g 0
  redis xreadgroup group g active count 1 streams "$at/stream" '>'
  redis xtrim "$at/stream" maxlen 2
  redis xreadgroup group g active count 1 streams "$at/stream" '>'
  redis xgroup createconsumer "$at/stream" g idle
  # An edit of a value above the limit.
  redis setrange "$at/long" 1999 x
  kv settings value=1KiB
  redis setrange "$at/long" 0 edited
  kv settings value=32MiB
  redis set "$at/long" refused nx
  # A promoted job, whose claim a session remembers.
  post "queues/$queue?at=2099-01-31T09:00:00Z" delayed
  job=$(post "queues/$queue?at=2099-01-31T09:00:00Z" promoted | jq -er .id)
  post "jobs/$queue/promote?id=$job"
  session=$(post sessions | jq -er .id)
  curl -sf "http://127.0.0.1:$http/v1/queues/$queue/claim?receipts&visibility=1h" -d '' -H "Session: $session;1;1"
  kv put "$at/expiring" first --ttl 24h
  curl -sf -X PUT "http://127.0.0.1:$http/v1/kv/$at/expiring?keepExpiry" -d second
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
tar -czf node1.tar.gz --owner=0 --group=0 -C "$work" --exclude 'lock*' --exclude peer-secret --exclude image node1
