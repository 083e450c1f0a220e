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
status() { curl -s http://127.0.0.1:$http/v1/status | jq "$1"; }
lock() { curl -s "http://127.0.0.1:$http/v1/locks/$1" "${@:2}"; }

start() {
  env -u RAFT_KV_ENDPOINTS node "$build" server --id 1 --cluster 1=127.0.0.1:11711/127.0.0.1:$http \
    --peer-listen 127.0.0.1:$((http + 10)) --data "$work/node1" --redis-listen 127.0.0.1:$((http + 20)) \
    --token stored --segment-bytes 64KiB "$@" &
  node=$!
  until curl -sf http://127.0.0.1:$http/readyz; do sleep 0.2; done
}
trap 'kill -9 $node' EXIT

# Ben's wait ends before Ana releases the lock. So the lock skips him, and is free for Eve.
write() {
  local name=$1/door token
  token=$(lock "$name" -d '{"owner":"ana","ttl":"1h"}' | jq .token)
  lock "$name" -d '{"owner":"ben","ttl":"1h","wait":"100ms"}'
  lock "$name?token=$token" --fail -X DELETE
  token=$(lock "$name" --fail -d '{"owner":"eve","ttl":"1h"}' | jq .token)
  curl -sf -X PUT "http://127.0.0.1:$http/v1/kv/$1/holder" -H "If-Lock: $name;$token" -d eve
  # An answer that is remembered with its database.
  curl -sf -X PUT "http://127.0.0.1:$http/v1/kv/$1/keyed?db=3" -H "Idempotency-Key: $1" -d once
  # Ben's place expires.
  sleep 3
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
