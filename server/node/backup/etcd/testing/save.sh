#!/bin/bash
# Makes the snapshots in this folder: save.sh ETCD NAME [PORT] fills that etcd and saves NAME.db.gz,
# with its own answer for all keys as NAME.json.gz.
set -eu
url=http://127.0.0.1:${3:-23799} directory=$(mktemp -d)
"$1" --data-dir "$directory/data" --listen-client-urls "$url" --advertise-client-urls "$url" \
  --listen-peer-urls "http://127.0.0.1:$((${3:-23799} + 1))" 2>/dev/null &
trap "kill $!; wait; rm -r $directory" EXIT
export ETCDCTL_API=3 ETCDCTL_ENDPOINTS=$url
until curl -sf "$url/health"; do sleep 0.2; done
call() { curl -sf "$url/v3/$1" -d "$2"; }
put() { call kv/put "{\"key\":\"$(printf "$1" | base64 -w0)\",\"value\":\"$(printf "$2" | base64 -w0)\",\"lease\":\"${3:-0}\"}"; }
# Enough for a tree of several pages, and a value that is longer than one.
for n in $(seq 150); do put "many/$((n % 100))" "value $n"; done
put long "$(printf '%020000d' 7)"
put 'bytes\xff\x00' '\xfe\x00'
put empty ''
call lease/grant '{"ID":"7587899784045016840","TTL":600}'
call lease/grant '{"ID":5,"TTL":60}'
put leased a 7587899784045016840
put released a 5 && put released b
put again a && etcdctl del again && put again b
# A key that is too long for raft-kv, but gone.
put "$(printf '%020000d' 1)" a && etcdctl del "$(printf '%020000d' 1)"
etcdctl compact --physical 120
etcdctl del --prefix many/9
# Only the compaction knows the last revision.
if [[ $2 = *compacted ]]; then etcdctl compact --physical "$(call kv/range '{"key":"AA=="}' | jq -r .header.revision)"; fi
if [[ $2 = *long-key ]]; then put "long/$(printf '%020000d' 1)" a; fi
call kv/range '{"key":"AA==","range_end":"AA=="}' | gzip -9n >"$2.json.gz"
if [[ $2 = *users ]]; then etcdctl user add root:secret && etcdctl user grant-role root root && etcdctl auth enable; export ETCDCTL_USER=root:secret; fi
etcdctl snapshot save "$directory/snapshot.db"
gzip -9n <"$directory/snapshot.db" >"$2.db.gz"
