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
  PACKAGE_NODE="$binary" node --import tsx --test test/real/e2e/package.e2e.test.ts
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

# Each entry of the package has its types. The package has only modules, which older programs load
# with import().
stage_types() {
  local home="$WORK/types"
  npm install --silent --ignore-scripts --prefix "$home" @arethetypeswrong/cli@0.18.5
  "$home/node_modules/.bin/attw" "$(packed)" --profile esm-only --format table-flipped
}

# The packed client in other runtimes. Their packages for a platform hold the program itself.
stage_runtimes() {
  local home="$WORK/runtimes" node program value
  npm install --silent --ignore-scripts --prefix "$home" deno@2.9.6 bun@1.5.0 "$(packed)"
  cat >"$home/program.mjs" <<'EOP'
import { KvClient } from "raft-kv/client";
const kv = new KvClient({ endpoints: process.argv[2] });
await kv.put("packed", "here");
for await (const { kind } of kv.watch({ keys: ["packed"], snapshot: true })) if (kind === "synced") break;
await kv.lock("door", (lock) => kv.put("packed", "here and there", { lock }));
console.log((await kv.get("packed")).value);
await kv.close();
EOP
  start_cluster node 1 27000
  for program in deno bun; do
    node=$(find "$home/node_modules" -path "*linux*" -name "$program" -type f | head -n 1)
    [ -n "$node" ] || fail "there is no $program in its package"
    value=$(cd "$home" && "$node" run $([ "$program" = deno ] && echo --allow-net) program.mjs 127.0.0.1:27001)
    expect "the client works in $("$node" --version | head -n 1)" "here and there" "$value"
  done
  stop_cluster
}
