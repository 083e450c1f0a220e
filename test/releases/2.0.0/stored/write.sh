#!/usr/bin/env bash
# How node1.tar.gz and store.backup were written: write.sh BUILD, with raft-kv.cjs of the release as BUILD.
# The keys below old/ are in the node's snapshot, and those below new/ only in its log.
# Outages count at this level, so whatever must last has decades left, or runs on the uptime.
set -euo pipefail
build=$(realpath "$1")
cd "$(dirname "$0")"
work=$(mktemp -d)
http=$((${BASE:-11400} + 1))
export RAFT_KV_ENDPOINTS=127.0.0.1:$http
kv() { node "$build" "$@"; }
redis() { redis-cli -e -p $((http + 20)) "$@"; }
status() { curl -s http://127.0.0.1:$http/v1/status | jq "$1"; }
call() { curl -sSf -X "$1" "http://127.0.0.1:$http/v1/$2" -d "${3:-}" "${@:4}"; }
post() { call POST "$@"; }

start() {
  env -u RAFT_KV_ENDPOINTS node "$build" server --id 1 --cluster 1=127.0.0.1:11711/127.0.0.1:$http \
    --peer-listen 127.0.0.1:$((http + 10)) --data "$work/node1" --redis-listen 127.0.0.1:$((http + 20)) \
    --token stored --segment-bytes 64KiB "$@" &
  node=$!
  until curl -sf http://127.0.0.1:$http/readyz; do sleep 0.2; done
}
trap 'kill -9 $node' EXIT

claim() { post "queues/$1/claim?receipts&visibility=1h" | jq -er '.jobs[0].receipt'; }

groups() {
  local queue=$1%2Fpages id
  call PUT "jobs/$queue/limits" '{"concurrency":5,"rate":20,"per":"1h","eachGroup":{"concurrency":2}}'
  call PUT "jobs/$queue/limits?group=bank" '{"ordered":true}'
  post "queues/$queue?group=bank" first
  claim "$queue"
  post txn '{"then":[{"op":"enqueue","key":"'"$1"'/pages","value":"second","group":"bank"}]}'
  for group in cancelled paused resumed timed; do
    post "queues/$queue?group=$group" "for $group"
  done
  post "queues/$queue?group=later&at=2099-01-31T09:00:00Z" dated
  id=$(post "queues/$queue" cancelled | jq -er .id)
  post "jobs/$queue/cancel?id=$id"
  post "jobs/$queue/cancel?group=cancelled"
  post "jobs/$queue/pause?group=paused"
  post "jobs/$queue/pause?group=timed&forMs=2000000000000"
  post "jobs/$queue/pause?group=resumed"
  post "jobs/$queue/resume?group=resumed"
  post "queues/$1%2Fpaused" "held back"
  post "jobs/$1%2Fpaused/pause"
}

claims() {
  post "queues/$1%2Fplain" hidden
  post "queues/$1%2Fplain/claim?visibility=1h"
  # Two queues share their dead letters.
  for name in mails bills; do
    local queue=$1%2F$name
    post "queues/$queue?group=shop" "$name"
    post "jobs/$queue/release?receipt=$(claim "$queue")&maxDeliveries=1&deadLetter=$1%2Fdead&error=declined"
  done
}

values() {
  local at=$1 long
  redis mset "$at/left" abc "$at/right" '  ' "$at/count" 9
  redis bitop xor "$at/draft" "$at/left" "$at/right"
  redis rename "$at/draft" "$at/combined"
  # These names differ only behind the part that the key of an element has.
  long=$(printf 'n%.0s' $(seq 1000))
  for number in 3 1 4 0 2; do redis zadd "$at/long" 0 "$long$number"; done
  redis zpopmin "$at/long"
  redis set "$at/kept" first ex 2000000000
  redis rpush "$at/replaced" a
  # As bytes, 9 would not be less than 10.
  post txn '{"compare":[{"key":"'"$at"'/count","target":"value","op":"<","value":10}],"then":[
    {"op":"put","key":"'"$at"'/replaced","value":"a value","collections":true},
    {"op":"put","key":"'"$at"'/kept","value":"second","keepExpiry":true},
    {"op":"put","key":"'"$at"'/left","value":"lasting","ttl":"2000000000s","keepExpiry":true},
    {"op":"put","key":"'"$at"'/window","value":"new","ttl":"2000000000s","keepExpiry":true}]}'
}

# Two tokens use the same Idempotency-Key.
owners() {
  local shop bank
  shop=$(post tokens '{"name":"'"$1"'-shop","admin":true}' | jq -er .token)
  bank=$(post tokens '{"name":"'"$1"'-bank","admin":true}' | jq -er .token)
  call PATCH cluster/settings '{"tokensRequired":true}'
  for token in "$shop" "$bank"; do
    post txn '{"then":[{"op":"add","key":"'"$1"'/orders","by":1}]}' \
      -H "Authorization: Bearer $token" -H "Idempotency-Key: $1-order"
  done
  call PATCH cluster/settings '{"tokensRequired":false}' -H "Authorization: Bearer $shop"
}

# The outage ends a key, and neither the lease nor the lock.
outage() {
  local lease
  lease=$(post leases '{"ttl":"1h"}' | jq -er .id)
  call PUT "kv/$1/leased?lease=$lease" held
  post "locks/$1-door" '{"owner":"ana","ttl":"1h"}'
  redis set "$1/ended" gone px 2000
  kill -9 $node
  wait $node || true
  sleep 3
  start --snapshot-every-entries 1000000
  [ "$(redis exists "$1/ended")" = 0 ]
}

write() {
  for part in groups claims values owners outage; do $part "$1"; done
}

start
write old
kill $node && wait $node
# This run takes a snapshot, and the next ones take none.
start --snapshot-every-entries 10 --log-tail-entries 1
written=$(status .lastApplied)
for _ in $(seq 20); do redis set filler x; done
until [ "$(status .snapshotIndex)" -ge "$written" ]; do sleep 0.2; done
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
tar -czf node1.tar.gz --owner=0 --group=0 -C "$work" --exclude 'lock*' --exclude peer-secret --exclude image \
  --exclude 'write-reserve-*' node1
rm -r "$work"
