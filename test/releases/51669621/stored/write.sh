#!/usr/bin/env bash
# How node1.tar.gz and store.backup were written: write.sh BUILD, with raft-kv.cjs of the release as BUILD.
# The keys below old/ are in the node's snapshot, and those below new/ only in its log. A start has to defer, refuse
# and execute the same commands of that log as the release did.
set -euo pipefail
build=$(realpath "$1")
cd "$(dirname "$0")"
work=$(mktemp -d)
export RAFT_KV_ENDPOINTS=127.0.0.1:11701
kv() { node "$build" "$@"; }
redis() { redis-cli -e -p 11721 "$@"; }
etcd() { etcdctl --endpoints 127.0.0.1:11731 "$@"; }
refused() { { redis "$@" 2>&1 || true; } | grep 'nothing was done'; }
status() { curl -s http://127.0.0.1:11701/v1/status | jq "$1"; }

start() {
  env -u RAFT_KV_ENDPOINTS node "$build" server --id 1 --cluster 1=127.0.0.1:11711/127.0.0.1:11701 \
    --data "$work/node1" --redis-listen 127.0.0.1:11721 --etcd-listen 127.0.0.1:11731 \
    --token stored --segment-bytes 64KiB "$@" &
  node=$!
  until curl -sf http://127.0.0.1:11701/readyz && etcd get none; do sleep 0.2; done
}
trap 'kill -9 $node' EXIT

small() {
  local at=$1
  redis -n 3 set "$at/text" third ex 300000000
  redis -n 3 hset "$at/moved" name Ada
  redis -n 3 move "$at/moved" 15
  redis pfadd "$at/visitors" ann bob cy
  redis geoadd "$at/places" 13.361389 38.115556 Palermo
  curl -sf "http://127.0.0.1:11701/v1/queues/$at%2Fmails" -d 'to ann'
  kv token create "$at-nightly" --backup
}

large() {
  # Deferred because it names so many items, and then a long entry.
  redis rpush new/list $(seq 4000 | sed 's/.*/x/')
  # Deferred by the meter. A copy that was also executed in its first entry would be counted twice.
  printf 'multi\nincr new/copies\ncopy new/list new/copy\nexec\n' | redis
  # Refused in the long entry: at once, and by the meter.
  redis rpush new/full $(seq 10000 | sed 's/.*/x/')
  redis rpush new/full x
  refused copy new/full new/refused
  printf 'multi\nincr new/refusals\ncopy new/list new/a\ncopy new/list new/b\ncopy new/list new/c\nexec\n' | refused
  # Deferred to the next entry, because the commands before them have filled theirs.
  redis rpush new/short $(seq 1500 | sed 's/.*/x/')
  for _ in $(seq 6); do
    printf 'multi\r\nincr new/turns\r\ncopy new/short new/turn replace\r\nexec\r\n'
  done | redis --pipe
  # Staged in three parts.
  printf 'multi\nincr new/staged\nset new/big %s\ndel new/big\nexec\n' "$(head -c 2500000 /dev/zero | tr '\0' v)" | redis
  # The effects of a long script, and a long transaction of etcd.
  redis eval "for _ = 1, 4000 do redis.call('incr', KEYS[1]) end" 1 new/scripted
  redis mset $(seq 5001 | sed 's|.*|new/etcd/& x|')
  etcd del --prefix new/etcd/
  # This keeps the backup small, and still shows how long the lists were.
  for list in list:3999 copy:3999 full:10000 short:1499 turn:1499; do redis ltrim "new/${list%:*}" "${list#*:}" -1; done
}

start
kv settings command-elements=10000
small old
kill $node && wait $node
# This run takes a snapshot, and the next one takes none.
start --snapshot-every-entries 10 --log-tail-entries 1
for _ in $(seq 20); do redis set filler x; done
until [ "$(status .snapshotIndex)" -gt 0 ]; do sleep 0.2; done
kill $node && wait $node
start --snapshot-every-entries 1000000
snapshot=$(status .snapshotIndex)
small new
large
kv put new/last written
etcd compact "$(etcd get none -w json | jq .header.revision)"
rm -f store.backup
kv backup store.backup
[ "$(status .snapshotIndex)" = "$snapshot" ]
kill -9 $node
trap - EXIT
tar -czf node1.tar.gz --owner=0 --group=0 -C "$work" --exclude 'lock*' --exclude peer-secret node1
