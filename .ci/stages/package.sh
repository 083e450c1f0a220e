# The command and the package as users get them, in several runtimes.

stage_dev() {
  try_dev node 3 21000
  try_dev node 5 21200
}

# fetch_node VERSION: prints the path of that Node.js. The package for a platform holds the program,
# so no install script is needed.
fetch_node() {
  local prefix="$WORK/node$1" platform
  platform=$(node -p '`${process.platform}-${process.arch}`')
  npm install --silent --no-save --ignore-scripts --prefix "$prefix" "node-$platform@$1" >&2
  printf '%s' "$prefix/node_modules/node-$platform/bin/node"
}

# try_node VERSION BASE
try_node() {
  local binary
  binary=$(fetch_node "$1")
  [[ "$("$binary" --version)." == v"$1".* ]] || fail "$binary is not Node $1"
  printf 'Node %s\n' "$("$binary" --version)"
  try_dev "$binary" 3 "$2"
  # The package in an empty project: client, embedding, own engines and machines, as printed.
  PACKAGE_NODE="$binary" node --import tsx --test test/real/e2e/{package,client-package}.e2e.test.ts
  # Versions of Node.js differ in what they report of their memory.
  "$binary" --import tsx --test test/real/e2e/memory-limit.e2e.test.ts
}

stage_node20() { try_node 20.15.0 25000; }

stage_node22() { try_node 22 23000; }

stage_node24() { try_node 24 24000; }

stage_node26() { try_node 26 24400; }

# An older Node.js gets one sentence, and no stack trace.
stage_too_old() {
  local version said
  for version in 18 20.14.0; do
    said=$("$(fetch_node "$version")" dist/bin/raft-kv.cjs dev 2>&1) && fail "Node $version is taken"
    [[ "$said" == "raft-kv needs Node.js 20.15 or later"* && "$said" != *$'\n'* ]] || fail "$said"
    printf 'ok: %s\n' "$said"
  done
}

# Each entry of the package has its types. Those for `require` have them with every resolution.
stage_types() {
  local home="$WORK/types"
  npm install --silent --ignore-scripts --prefix "$home" @arethetypeswrong/cli@0.18.5
  "$home/node_modules/.bin/attw" "$(packed)" --profile esm-only --format table-flipped
  "$home/node_modules/.bin/attw" "$(packed)" --profile strict --format table-flipped \
    --entrypoints . client tls memory node
}

# new_project NAME TYPE HEAD PACKAGE...: enters a new project with the packed package and the tests
# of .ci/project-tests.mts. HEAD gives these the functions of their runner.
new_project() {
  local home="$WORK/project-$1"
  mkdir "$home"
  printf '{ "private": true, "type": "%s" }\n' "$2" >"$home/package.json"
  printf '%s\n' "$3" | cat - .ci/project-tests.mts >"$home/store.test.ts"
  npm install --silent --ignore-scripts --prefix "$home" "$(packed)" "${@:4}"
  cd "$home"
  PATH="$home/node_modules/.bin:$PATH"
}

# compile_project MODULE RESOLUTION
compile_project() {
  cat >tsconfig.json <<EOP
{ "compilerOptions": { "module": "$1", "moduleResolution": "$2", "target": "es2022", "strict": true,
  "types": ["node"], "esModuleInterop": true, "skipLibCheck": true } }
EOP
  tsc --noEmit
  printf 'ok: the tests compile with %s and %s\n' "$1" "$2"
}

# ts-jest needs a TypeScript before 7, which also still has the resolution of older NestJS projects.
stage_jest() {
  new_project jest commonjs 'import { afterEach, beforeEach, describe, expect, jest as timers, test } from "@jest/globals";' \
    jest@30.5.2 ts-jest@29.4.16 typescript@5.9.3 @types/node@20.19.43
  compile_project node16 node16
  compile_project commonjs node10
  jest --preset ts-jest --testTimeout 60000
  compile_project esnext bundler
  # These fake timers are in place before the package loads.
  NODE_OPTIONS=--experimental-vm-modules jest --testTimeout 60000 --config \
    '{ "preset": "ts-jest/presets/default-esm", "fakeTimers": { "enableGlobally": true } }'
}

stage_vitest() {
  local node
  node=$(fetch_node 24)
  PATH="$(dirname "$node"):$PATH"
  new_project vitest module 'import { afterEach, beforeEach, describe, expect, test, vi as timers } from "vitest";' \
    vitest@5.1.2 typescript@7.0.2 @types/node@24
  compile_project esnext bundler
  vitest run --testTimeout 60000
}

stage_bun() {
  new_project bun module 'import "bun"; import { afterEach, beforeEach, describe, expect, jest as timers, test } from "bun:test";' \
    bun@1.5.0 typescript@7.0.2 @types/bun@1.4.5
  compile_project preserve bundler
  "$(find node_modules -path "*linux*" -name bun -type f -print -quit)" test --timeout 60000
}

# start_workerd PROGRAM PORT: bundles a Worker of the project in the current folder, and serves it.
start_workerd() {
  "$ESBUILD" "$1" --bundle --format=esm --log-level=error --outfile=worker.js
  cat >worker.capnp <<EOP
using Workerd = import "/workerd/workerd.capnp";
const config :Workerd.Config = (
  services = [
    (name = "main", worker = (
      modules = [(name = "main", esModule = embed "worker.js")],
      compatibilityDate = "2025-06-01",
      bindings = [(name = "KV_ENDPOINTS", text = "$KV_ENDPOINTS")])),
    (name = "internet", network = (allow = ["127.0.0.1/32"]))],
  sockets = [(name = "http", address = "127.0.0.1:$2", http = (), service = "main")]);
EOP
  node_modules/@cloudflare/workerd-*/bin/workerd serve worker.capnp &
  SERVED=$!
}

# ask_served PORT PATH CURL_OPTION...: waits until the port is open.
ask_served() {
  curl --silent --show-error --max-time 60 --retry 30 --retry-delay 1 --retry-connrefused \
    "http://127.0.0.1:$1$2" "${@:3}"
}

# try_service RUNTIME PORT
try_service() {
  local cookie
  cookie=$(ask_served "$2" /login -d user=ann -D - | grep -io 'session=[0-9a-f-]*')
  expect "the example service works in $1" '{"user":"ann"}' "$(ask_served "$2" /me -b "$cookie")"
}

# ask_at_once PORT PATTERN: sends the requests of curl's pattern, and counts the equal answers. A
# retry would hide a request that hangs.
ask_at_once() {
  ask_served "$1" "$2" --retry 0 --parallel --parallel-immediate --no-progress-meter |
    sort | uniq -c | sed 's/^ *//'
}

# try_dropping PORT: a request that ends must not drop the calls of another.
try_dropping() {
  local round scene
  # workerd warns of each dropped call. The answers name what has failed.
  start_workerd dropping-worker.mjs "$1" >dropping.log 2>&1
  # The first round drops the opening of the session.
  for round in 1 2; do
    ask_served "$1" /in-turn/leave >/dev/null
    expect "workerd's client outlives dropped calls, round $round" "1 ok" \
      "$(ask_at_once "$1" /in-turn/write)"
  done
  for scene in opening sent all-requests all-calls; do
    expect "workerd's requests outlive one that ends: $scene" "4 ok" \
      "$(ask_at_once "$1" "/$scene/{drop,keep,keep,keep}")"
  done
  for round in 1 2 3; do
    expect "workerd's requests outlive many that end, round $round" "40 ok" \
      "$(ask_at_once "$1" "/mixed-$round/{leave,write}/[1-20]")"
  done
  kill "$SERVED"
}

# try_serverless PORT: the current folder has the package, workerd and the example service.
try_serverless() {
  try_dropping "$1"
  start_workerd cloudflare.js $(($1 + 1))
  try_service workerd $(($1 + 1))
  kill "$SERVED"
  PORT=$(($1 + 2)) node main.js "$KV_ENDPOINTS" &
  SERVED=$!
  try_service Node.js $(($1 + 2))
  kill -TERM "$SERVED"
  wait "$SERVED" || fail "the example service ended with code $? after SIGTERM"
}

# The store in memory and a node, with a script, in the bundles of both formats.
try_bundles() {
  local format file
  cat >embedding.mjs <<'EOP'
import { openKv } from "raft-kv/memory";
import { createNode } from "raft-kv/node";
const node = createNode({ id: 1, data: process.argv[2], settings: { peerListen: "127.0.0.1:0" } });
const script = { method: "POST", body: '["EVAL", "return 6 * 7", 0]' };
node.ready().then(async () => {
  for (const { fetch } of [openKv(":memory:"), node]) {
    process.stdout.write(await (await fetch(new Request("http://kv/v1/redis", script))).text());
  }
  await node.close();
});
EOP
  for format in cjs esm; do
    file="out/embedding.${format/esm/mjs}"
    "$ESBUILD" embedding.mjs --bundle --platform=node --format=$format --log-level=error --outfile="$file"
    expect "esbuild's bundle works as $format" '{"result":42}{"result":42}' \
      "$(node "$file" "data-$format" | tr -d '\n')"
  done
}

# The packed client in other runtimes. Their packages for a platform hold the program itself.
stage_runtimes() {
  local home="$WORK/runtimes" node program value
  npm install --silent --ignore-scripts --prefix "$home" deno@2.9.6 bun@1.5.0 "$(packed)" \
    workerd@1.20261217.1 hono@4.13.28 @hono/node-server@2.1.12 zod@4.6.7
  cp examples/hono-service/*.js .ci/dropping-worker.mjs "$home"
  npm pkg set type=module --prefix "$home"
  cat >"$home/program.mjs" <<'EOP'
import { KvClient } from "raft-kv/client";
const { fetch: original } = globalThis;
let transport = "sockets";
globalThis.fetch = (url, init) => ((transport = "fetch"), original(url, init));
const kv = new KvClient({ endpoints: process.argv[2] });
await kv.put("packed", "here");
for await (const { kind } of kv.watch({ keys: ["packed"], snapshot: true })) if (kind === "synced") break;
await kv.lock("door", (lock) => kv.put("packed", "there", { lock }));
console.log((await kv.get("packed")).value, "by", transport);
await kv.close();
EOP
  start_cluster node 1 27000
  for program in deno bun; do
    node=$(find "$home/node_modules" -path "*linux*" -name "$program" -type f | head -n 1)
    [ -n "$node" ] || fail "there is no $program in its package"
    value=$(cd "$home" && "$node" run $([ "$program" = deno ] && echo --allow-net) program.mjs 127.0.0.1:27001)
    expect "the client works in $("$node" --version | head -n 1)" "there by fetch" "$value"
  done
  value=$(cd "$home" && node program.mjs 127.0.0.1:27001)
  expect "the client works in Node.js" "there by sockets" "$value"
  ESBUILD="$PWD/node_modules/.bin/esbuild" KV_ENDPOINTS=127.0.0.1:27001
  cd "$home"
  try_serverless 27050
  try_bundles
  stop_cluster
}
