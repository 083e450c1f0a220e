#!/usr/bin/env bash
# How node1.tar.gz and store.backup were written: write.sh BUILD, with raft-kv.cjs of the release as BUILD.
# The keys below old/ are in the node's snapshot, and those below new/ only in its log.
set -euo pipefail
build=$(realpath "$1")
cd "$(dirname "$0")"
work=$(mktemp -d)
export RAFT_KV_ENDPOINTS=127.0.0.1:11701
kv() { node "$build" "$@"; }
redis() { redis-cli -e -p 11721 "$@"; }
etcd() { etcdctl --endpoints 127.0.0.1:11731 "$@"; }

start() {
  env -u RAFT_KV_ENDPOINTS node "$build" server --id 1 --cluster 1=127.0.0.1:11711/127.0.0.1:11701 \
    --data "$work/node1" --redis-listen 127.0.0.1:11721 --etcd-listen 127.0.0.1:11731 \
    --token stored --segment-bytes 64KiB "$@" &
  node=$!
  until curl -sf http://127.0.0.1:11701/readyz && etcd get none; do sleep 0.2; done
}
trap 'kill -9 $node' EXIT

write() {
  local at=$1 lease=$2 years=300000000
  kv put "$at/text" first
  kv put "$at/text" second
  kv put "$at/json" '{"id":9007199254740993}' --json
  kv put "$at/expiring" soon --ttl "${years}s"
  kv put "$at/deleted" gone
  kv del "$at/deleted"
  kv quota "$at/small/" --max-keys 1
  kv put "$at/small/a" 1
  redis incrby "$at/counter" 41
  redis setbit "$at/bits" 1 1
  redis hset "$at/hash" name Ada born 1815 extra x
  redis hdel "$at/hash" extra
  redis hincrby "$at/hash" visits 3
  redis expire "$at/hash" $years
  redis rpush "$at/list" a b c d e
  redis lrem "$at/list" 1 b
  redis linsert "$at/list" before d x
  redis lmove "$at/list" "$at/taken" left right
  redis rename "$at/taken" "$at/renamed"
  redis sadd "$at/set" red green blue
  redis srem "$at/set" green
  redis zadd "$at/scores" 1.5 ann -inf bob 3 cy 4 dee
  redis zremrangebyrank "$at/scores" 3 3
  redis zincrby "$at/scores" 2 ann
  for id in 1 2 3 4 5 6; do redis xadd "$at/jobs" "$id-0" job "$id"; done
  redis xtrim "$at/jobs" maxlen 5
  redis xgroup create "$at/jobs" workers 0
  redis xgroup create "$at/jobs" idle '$'
  redis xreadgroup group workers ann count 3 streams "$at/jobs" '>'
  redis xack "$at/jobs" workers 2-0
  redis xclaim "$at/jobs" workers bob 0 4-0
  redis xdel "$at/jobs" 5-0
  redis eval "redis.call('incr', KEYS[1]); return redis.call('rpush', KEYS[2], ARGV[1])" \
    2 "$at/counter" "$at/list" scripted
  printf 'multi\nsadd %s multi\nappend %s !\nexec\n' "$at/set" "$at/text" | redis
  curl -sf http://127.0.0.1:11731/v3/lease/grant -d "{\"ID\":$lease,\"TTL\":$years}"
  etcd put "$at/leased" held --lease "$lease"
  printf 'version("%s") = "0"\n\nput %s made\n\n\n' "$at/etcd" "$at/etcd" | etcd txn
}

start
write old 1
kill $node && wait $node
# This run takes a snapshot, and the next one takes none.
start --snapshot-every-entries 10 --log-tail-entries 1
for _ in $(seq 20); do redis set filler x; done
until [ "$(curl -s http://127.0.0.1:11701/v1/status | jq .snapshotIndex)" -gt 0 ]; do sleep 0.2; done
kill $node && wait $node
start
write new 2
rm -f store.backup
kv backup store.backup
kill -9 $node
trap - EXIT
tar -czf node1.tar.gz --owner=0 --group=0 -C "$work" --exclude 'lock*' --exclude peer-secret node1
