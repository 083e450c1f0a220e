/** Tests how much memory real nodes count on. The files of their control groups are stand-ins. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { storedCluster, unpack } from "../../releases/stored-node.ts";
import { ask, type Cluster, everybodyReady, untilLogged } from "../support/cluster-process.ts";
import { complains } from "../support/troubles/causes.ts";

const MIB = 1024 * 1024;
/** Node.js 24 has such a young generation by default. */
const SMALL_HEAP = ["--max-old-space-size=256", "--max-semi-space-size=64"];

/** Returns the flags for a process on a machine of 8 GiB, in a parent group of 1 GiB. */
function inParentGroup(cluster: Cluster): readonly string[] {
  const files = {
    "/proc/self/cgroup": "0::/apps/kv\n",
    "/sys/fs/cgroup/apps/kv/memory.max": "max\n",
    "/sys/fs/cgroup/apps/memory.max": `${1024 * MIB}\n`,
  };
  const path = join(dirname(cluster.node(1).directory), "cgroup.cjs");
  const script = `
    const fs = require("node:fs");
    const { readFileSync } = fs;
    fs.readFileSync = (path, ...more) => (${JSON.stringify(files)})[path] ?? readFileSync(path, ...more);
    require("node:os").totalmem = () => ${8192 * MIB};
    process.constrainedMemory = () => 0;`;
  writeFileSync(path, script);
  return ["--require", path, "--max-old-space-size=4096"];
}

/** Starts the node anew, and returns its limits on the state and on the account in MiB. */
async function limitsWith(cluster: Cluster, nodeFlags: readonly string[], ...flags: string[]) {
  await cluster.endAll("SIGKILL");
  cluster.start(1, flags, [...inParentGroup(cluster), ...nodeFlags]);
  await everybodyReady(cluster);
  const { body } = await ask(cluster, 1, "/metrics");
  return ["state", "client_memory"].map((name) => {
    const [, bytes] = new RegExp(`^raft_kv_${name}_limit_bytes (.*)$`, "mu").exec(body) ?? [];
    return Math.floor(Number(bytes) / MIB);
  });
}

async function isAdvised(cluster: Cluster): Promise<boolean> {
  return (await ask(cluster, 1, "/v1/cluster")).body.includes("--memory-bytes");
}

test("A new directory takes the parent's limit and the heap's flag, at every start", async (context) => {
  const cluster = await storedCluster(context);
  assert.deepEqual(await limitsWith(cluster, []), [307, 176]);
  assert.deepEqual(await limitsWith(cluster, SMALL_HEAP), [307, 48]);
  assert.equal(await isAdvised(cluster), false);
});

test("A directory of 0.5.0 keeps all its limits until the memory is named", async (context) => {
  const cluster = await storedCluster(context);
  unpack(cluster, "0.5.0/stored");
  assert.deepEqual(await limitsWith(cluster, []), [2457, 1024]);
  await untilLogged(cluster, 1, `--memory-bytes ${1024 * MIB}`);
  await complains(cluster.endpoints, "memory");
  assert.deepEqual(await limitsWith(cluster, SMALL_HEAP), [2457, 112]);
  assert.deepEqual(await limitsWith(cluster, [], "--memory-bytes", "768MiB"), [230, 112]);
  assert.equal(await isAdvised(cluster), false);
});
