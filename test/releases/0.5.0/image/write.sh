#!/usr/bin/env bash
# How node1.tar.gz was written: write.sh BUILD, with raft-kv.cjs of the release as BUILD.
# The node has started from one memory image and has left another, which no other build can use.
set -euo pipefail
build=$(realpath "$1")
cd "$(dirname "$0")"
work=$(mktemp -d)
http=$((${BASE:-11400} + 1))
redis() { redis-cli -e -p $((http + 20)) "$@"; }

start() {
  node "$build" server --id 1 --cluster 1=127.0.0.1:11711/127.0.0.1:$http \
    --peer-listen 127.0.0.1:$((http + 10)) --data "$work/node1" --redis-listen 127.0.0.1:$((http + 20)) \
    --token stored --segment-bytes 64KiB --snapshot-every-entries 1000000 >"$work/log" &
  node=$!
  until curl -sf http://127.0.0.1:$http/readyz; do sleep 0.2; done
}
stop() { kill $node && wait $node && [ -f "$work/node1/image" ]; }
trap 'kill -9 $node' EXIT

start
# An image needs 100,000 records. Equal elements of lists take the least room in the archive.
for _ in $(seq 130); do redis rpush filler $(printf 'x %.0s' $(seq 1000)); done
redis rpush order first
stop
start
grep -q 'continuing with the saved state' "$work/log"
redis rpush order second
stop
trap - EXIT
tar -czf node1.tar.gz --owner=0 --group=0 -C "$work" --exclude 'lock*' --exclude peer-secret node1
