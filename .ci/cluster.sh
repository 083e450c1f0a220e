# Starts real clusters for the stages, and uses them as a newcomer would.

# member_line COUNT BASE: nodes 1 to COUNT, clients on BASE+N, peers on BASE+100+N.
member_line() {
  local line="" id
  for id in $(seq "$1"); do
    line+="${line:+,}$id=127.0.0.1:$(($2 + 100 + id))/127.0.0.1:$(($2 + id))"
  done
  printf '%s' "$line"
}

# request PORT PATH [curl arguments]: retried, because a cluster may be between two leaders.
request() {
  local port=$1 path=$2
  shift 2
  curl --silent --show-error --fail-with-body --max-time 10 \
    --retry 8 --retry-delay 1 --retry-all-errors "$@" "http://127.0.0.1:$port$path"
}

json_field() {
  node -e 'let t = ""; process.stdin.on("data", (c) => (t += c)).on("end", () =>
    console.log(JSON.parse(t)[process.argv[1]]))' "$1"
}

# wait_ready PORT: until the node would take a write. The limit only ends a start that hangs.
wait_ready() {
  local limit=60
  local deadline=$((SECONDS + limit))
  until curl --silent --fail --max-time 2 --output /dev/null "http://127.0.0.1:$1/readyz"; do
    [ "$SECONDS" -le "$deadline" ] || fail "port $1 is not ready after $limit s"
    sleep 0.1
  done
}

# start_cluster NODE COUNT BASE: `raft-kv dev` under this Node.js, in the background.
start_cluster() {
  "$1" dist/bin/raft-kv.cjs dev --cluster "$(member_line "$2" "$3")" --data "$WORK/dev-$3" &
  CLUSTER=$!
  wait_ready $(($3 + 1))
}

# Asks the cluster to end, and wants a clean end.
stop_cluster() {
  kill -INT "$CLUSTER"
  wait "$CLUSTER" || fail "the cluster ended with code $?"
}

# exercise COUNT BASE CONTROL...: writes, stops node 2, overwrites, starts it, and reads the new
# value from node 2's own state. CONTROL is the command that takes `stop node2` and `start node2`.
exercise() {
  local count=$1 base=$2 id revision value
  shift 2
  for id in $(seq "$count"); do wait_ready $((base + id)); done
  request $((base + 1)) /v1/kv/greeting -X PUT -d hello
  echo
  for id in $(seq "$count"); do
    expect "node $id reads what was written through node 1" hello \
      "$(request $((base + id)) '/v1/kv/greeting?raw')"
  done
  "$@" stop node2
  value="again-$RANDOM"
  revision=$(request $((base + 1)) /v1/kv/greeting -X PUT -d "$value" | json_field revision)
  "$@" start node2
  wait_ready $((base + 2))
  expect "node 2 has what was written while it was away" "$value" \
    "$(request $((base + 2)) "/v1/kv/greeting?raw&consistency=stale&minRevision=$revision")"
  LAST_VALUE=$value
}

# try_dev NODE COUNT BASE: `raft-kv dev` under this Node.js, twice on the same data.
try_dev() {
  local node=$1 count=$2 base=$3
  start_cluster "$@"
  exercise "$count" "$base" "$node" dist/bin/raft-kv.cjs dev --data "$WORK/dev-$base"
  try_packed_client "$node" "127.0.0.1:$((base + 1))"
  stop_cluster
  start_cluster "$@"
  wait_ready $((base + 2))
  expect "a second start finds the data" "$LAST_VALUE" \
    "$(request $((base + 2)) '/v1/kv/greeting?raw')"
  stop_cluster
}

# try_packed_client NODE ENDPOINT: the client as `npm pack` brings it, in a folder with nothing else.
try_packed_client() {
  local home="$WORK/packed"
  [ -d "$home" ] || npm install --silent --offline --prefix "$home" "$(packed)"
  cat >"$home/program.mjs" <<'EOP'
import { KvClient } from "raft-kv/client";
const kv = new KvClient({ endpoints: process.argv[2] });
await kv.put("packed", process.version);
console.log((await kv.get("packed")).value);
await kv.close();
EOP
  expect "the packed client works" "$("$1" --version)" "$("$1" "$home/program.mjs" "$2")"
}
