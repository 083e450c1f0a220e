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

claim() { post "queues/$1/claim?receipts&visibility=1h" | jq -er '.jobs[0].receipt'; }

write() {
  local at=$1 queue=$1%2Fmails
  redis set "$at/$(printf 'k%.0s' $(seq 16380))" long
  # A value in pieces, with every kind of edit.
  printf 'abcdefg%.0s' $(seq 10000) | redis -x set "$at/large"
  redis setrange "$at/large" 8190 edited
  redis append "$at/large" end
  redis setbit "$at/large" 6 1
  redis bitfield "$at/large" incrby u8 8 2
  redis expire "$at/large" 86400
  # Two of these keys are evicted.
  kv quota "$at/cache/" --max-keys 3 --evict allkeys
  for key in a b c d e; do redis set "$at/cache/$key" cached; done
  until [ "$(redis keys "$at/cache/*" | wc -l)" -le 3 ]; do sleep 0.2; done
  post txn '{"then":[{"op":"enqueue","key":"'"$at"'/mails","value":"acknowledged"},
    {"op":"enqueue","key":"'"$at"'/mails","value":"dead"}]}'
  post txn '{"then":[{"op":"ack","key":"'"$at"'/mails","receipt":"'"$(claim "$queue")"'"}]}'
  post "jobs/$queue/release?receipt=$(claim "$queue")&maxDeliveries=1&error=declined"
  post "queues/$queue?at=2099-01-31T09:00:00Z" delayed
  kv role "$at" --allow "add:$at/"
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
