#!/usr/bin/env bash
# How node1.tar.gz was written: write.sh BUILD, with raft-kv.cjs of the release as BUILD.
# The log has values above 4 MiB, and an entry that drops old ones from the kept history.
set -euo pipefail
build=$(realpath "$1")
cd "$(dirname "$0")"
work=$(mktemp -d)
http=$((${BASE:-11400} + 1))
redis() { redis-cli -e -p $((http + 20)) "$@"; }

start() {
  node "$build" server --id 1 --cluster 1=127.0.0.1:11711/127.0.0.1:$http \
    --peer-listen 127.0.0.1:$((http + 10)) --data "$work/node1" --redis-listen 127.0.0.1:$((http + 20)) \
    --token stored --segment-bytes 64KiB --snapshot-every-entries 1000000 --state-bytes-max 16MiB >"$work/log" &
  node=$!
  until curl -sf http://127.0.0.1:$http/readyz; do sleep 0.2; done
}
trap 'kill -9 $node' EXIT

start
node "$build" settings history=kept --endpoint 127.0.0.1:$http
# The first of these large values is dropped from the history, and the small one before it is kept.
redis set small first
for _ in $(seq 2); do head -c 4300000 /dev/zero | tr '\0' x | redis -x set large; done
until [ "$(curl -s -o /dev/null -w '%{http_code}' "http://127.0.0.1:$http/v1/kv/large?revision=3")" = 410 ]; do sleep 0.2; done
redis set small second
kill $node && wait $node
trap - EXIT
tar -czf node1.tar.gz --owner=0 --group=0 -C "$work" --exclude 'lock*' --exclude peer-secret node1
