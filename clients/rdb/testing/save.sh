#!/bin/bash
# Makes the snapshots in this folder: save.sh SERVER NAME [SETTING...] fills that Redis or Valkey
# with the same keys as all others, and saves NAME.rdb.gz. It needs a redis-cli.
set -eu
directory=$(mktemp -d) server=$1 name=$2
shift 2
"$server" --port 0 --unixsocket "$directory/socket" --dir "$directory" --save '' "$@" >/dev/null &
trap "kill $!; wait; rm -r $directory" EXIT
until [ -S "$directory/socket" ]; do kill -0 $! && sleep 0.1 || exit 1; done
redis-cli -s "$directory/socket" <<'END'
set text "\xff\x00a" px 1000000
pexpireat text 4102444800000
mset int8 -5 int16 300 int32 -70000
eval "redis.call('set', 'packed', string.rep('abc', 100))" 0
rpush numbers 0 12 13 127 128 -1 -4096 4095 4096 -32768 8388607 -8388609 2147483648 -9223372036854775808 007 ""
eval "for _, n in ipairs{63, 64, 125, 126, 254, 4095, 4096, 16377, 16378, 16379, 20000} do redis.call('rpush', 'sizes', string.rep('x', n)) end" 0
sadd integers 1 -2 4294967296
sadd set a "\xfe" 3
hset hash a 1 "\xfe" ""
zadd scores -inf low 0.1 a 3 b 1e300 c inf high
xadd stream 1-1 a 1 b 2
xadd stream 1-2 a 3 b 4
xadd stream 2-0 other "\xfe"
xadd stream 3-0 a gone b gone
xadd stream 18446744073709551615-18446744073709551614 a 5 b 6
xdel stream 3-0
xgroup create stream workers 0
xreadgroup group workers ann count 2 streams stream >
xclaim stream workers bob 0 1-2 time 1700000000000 retrycount 7
xclaim stream workers ann 0 1-1 time 1700000000001 retrycount 1
xgroup create empty waiting $ mkstream
select 3
set text three
END
# What only some servers have. The others answer with errors.
redis-cli -s "$directory/socket" -n 5 <<'END'
hset expiring a 1 b 2
hpexpireat expiring 4102444800000 fields 1 a
hset persisted a 1
hpexpireat persisted 4102444800000 fields 1 a
hpersist persisted fields 1 a
arset array 5 hello 77 1.5 a-rather-long-string
arinsert array last
vadd vectors values 2 1 2 element
xadd once idmp producer message * a 1
xadd returned 1-1 a 1
xgroup create returned workers 0
xreadgroup group workers ann streams returned >
xnack returned workers fail ids 1 1-1
save
END
gzip -9n <"$directory/dump.rdb" >"$name.rdb.gz"
