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

put() { call PUT "kv/$1" "$2" -H 'Content-Type: application/json'; }
declare_index() { call PUT "indexes/$1.$2" '{"prefix":"'"$1"'/users/",'"$3"'}'; }

indexes() {
  put "$1/users/ann" '{"email":"ann@example.com","team":"red","age":31}'
  put "$1/users/bob" '{"email":"bob@example.com","team":"red"}'
  declare_index "$1" byMail '"on":["email"],"unique":true'
  declare_index "$1" byTeam '"on":["team","age"],"optional":true'
  declare_index "$1" failed '"on":["team"],"unique":true'
  declare_index "$1" dropped '"on":["email"]'
  put "$1/users/cy" '{"email":"cy@example.com","team":"red","age":-2.5}'
  put "$1/users/gone" '{"email":"gone@example.com"}'
  call DELETE "kv/$1/users/gone"
  call DELETE "indexes/$1.dropped"
}

# The first job dies and comes back, and the second is cancelled while it runs.
jobs() {
  local queue=$1%2Fpages id
  call PUT "jobs/$queue/limits" '{"rate":20,"per":"1h","eachGroup":{"ordered":true}}'
  id=$(post "queues/$queue?group=bank" redriven | jq -er .id)
  call PUT "kv/$1/first-id" "$id"
  post "jobs/$queue/release?receipt=$(claim "$queue")&maxDeliveries=1"
  post "queues/$queue?group=shop" cancelled
  post "jobs/$queue/rerun?receipt=$(claim "$queue")"
  post "jobs/$queue/cancel?group=shop"
  post "queues/$queue?group=shop" behind
  post "jobs/$queue/redrive"
}

answers() {
  post rate-limit '{"key":"'"$1"'/rate","limit":3,"cost":2,"window":"2000000000s"}'
  post txn '{"compare":[{"key":"'"$1"'/absent","target":"exists","value":true}],
"else":[{"op":"add","key":"'"$1"'/count","by":1}]}' -H "Idempotency-Key: $1-failed"
}

write() {
  for part in indexes jobs answers; do $part "$1"; done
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
