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

start() {
  env -u RAFT_KV_ENDPOINTS node "$build" server --id 1 --cluster 1=127.0.0.1:11711/127.0.0.1:$http \
    --peer-listen 127.0.0.1:$((http + 10)) --data "$work/node1" --redis-listen 127.0.0.1:$((http + 20)) \
    --token stored --segment-bytes 64KiB "$@" &
  node=$!
  until curl -sf http://127.0.0.1:$http/readyz; do sleep 0.2; done
}
trap 'kill -9 $node' EXIT

write() {
  local at=$1
  # A large value, and a version of it that differs in one piece.
  head -c 70000 /dev/zero | tr '\0' x | redis -x set "$at/large"
  redis setrange "$at/large" 50000 edited
  redis xgroup create "$at/stream" g '$' mkstream
  redis xgroup createconsumer "$at/stream" g idle
}

start
kv settings clock=wall outages=redis
write old
kill $node && wait $node
# This run takes a snapshot, and the next one takes none.
start --snapshot-every-entries 10 --log-tail-entries 1
for _ in $(seq 20); do redis set filler x; done
until [ "$(status .snapshotIndex)" -gt 0 ]; do sleep 0.2; done
kill $node && wait $node
start --snapshot-every-entries 1000000
snapshot=$(status .snapshotIndex)
kv settings legacy-xinfo=on
write new
kv put new/last written
rm -f store.backup
kv backup store.backup
[ "$(status .snapshotIndex)" = "$snapshot" ]
kill -9 $node
trap - EXIT
tar -czf node1.tar.gz --owner=0 --group=0 -C "$work" --exclude 'lock*' --exclude peer-secret --exclude image node1
