#!/usr/bin/env bash
# How node1.tar.gz was written: write.sh BUILD, with raft-kv.cjs of the release as BUILD.
# An observer forwards every write, so the entries in the log name their origin. It is then removed.
set -euo pipefail
build=$(realpath "$1")
cd "$(dirname "$0")"
work=$(mktemp -d)
http=$((${BASE:-11400} + 1))
observer=$((http + 1))
kv() { node "$build" "$@" --endpoint 127.0.0.1:$http --timeout 60s; }
redis() { redis-cli -e -p $((observer + 20)) "$@"; }
nodes=()

# start ID OPTION...
start() {
  local port=$((http + $1 - 1))
  node "$build" server --id "$@" --data "$work/node$1" --redis-listen 127.0.0.1:$((port + 20)) \
    --peer-secret-file "$work/peer-secret" --token stored --segment-bytes 64KiB \
    --snapshot-every-entries 1000000 --election-timeout-ms 2000 --request-timeout-ms 60000 &
  nodes[$1]=$!
  until curl -sf http://127.0.0.1:$port/readyz; do kill -0 "${nodes[$1]}"; sleep 0.2; done
}
trap 'kill -9 "${nodes[@]}"' EXIT

start 1 --cluster 1=127.0.0.1:11711/127.0.0.1:$http
join=$(kv member add 2=127.0.0.1:$((observer + 10))/127.0.0.1:$observer --observer | grep -oP 'raft-kv join \K\S+')
start 2 --join "$join"

redis set plain forwarded
# A pipeline and a transaction are each forwarded as one command.
for _ in $(seq 50); do printf 'INCR counter\r\n'; done | redis --pipe
printf 'MULTI\nRPUSH list a b c\nLPOP list\nEXEC\n' | redis
# The record of a script has its reply.
redis eval "return redis.call('hincrby', KEYS[1], 'calls', 1)" 1 hash
# Only the last part of a staged command has an origin.
head -c 5000000 /dev/zero | tr '\0' x | redis -x append staged
curl -sf -X PUT http://127.0.0.1:$observer/v1/kv/once -d first -H 'Idempotency-Key: forwarded'
# The leader appends a fence when the connection to an origin breaks.
kill -9 "${nodes[2]}"
wait "${nodes[2]}" || [ $? = 137 ]
start 2 --join "$join"
redis incr counter
curl -sf -X PUT http://127.0.0.1:$observer/v1/kv/last -d written

kill "${nodes[2]}" && wait "${nodes[2]}"
kv member remove 2
[ "$(curl -s http://127.0.0.1:$http/v1/status | jq .snapshotIndex)" = 0 ]
kill -9 "${nodes[1]}"
trap - EXIT
tar -czf node1.tar.gz --owner=0 --group=0 -C "$work" --exclude 'lock*' --exclude image node1
