/** The worst requests of `npm run long -- memory`, through a follower of 512 MiB. */
import assert from "node:assert/strict";
import { watch } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { VALUE_BYTES } from "../runs/memory/attempt.ts";
import { startWithMemories, takePeakMiB } from "../runs/memory/nodes.ts";
import { requestOf, send } from "../runs/memory/redis.ts";
import { type Cluster, PATIENCE_MS, serverScript, until } from "../support/cluster-process.ts";

const skip = process.platform !== "linux" && "the peak of a process is read from /proc";
/** Other tests share the machine. */
const TIMEOUT_MS = 60_000;
const PUBLISHING =
  "local v=string.rep('x',100000) for i=1,20000 do redis.call('publish','c',v) end";

function reading(times: number): string[][] {
  const reads = Array.from({ length: times }, () => ["get", "k"]);
  return [["multi"], ["incr", "done"], ...reads, ["exec"]];
}

/** Large values need the feature level that also brings other databases. */
async function start(context: TestContext, memoriesMiB: readonly number[]): Promise<Cluster> {
  const cluster = await startWithMemories(serverScript(), memoriesMiB, TIMEOUT_MS);
  context.after(() => cluster.dispose());
  for (const node of cluster.nodes) {
    await until({ what: "the feature level has risen", limitMs: PATIENCE_MS }, async () => {
      const { reply } = await send(node, requestOf([["select", "1"]]), 100);
      return reply.startsWith("+OK") || undefined;
    });
  }
  return cluster;
}

test("Redis replies over HTTP may be larger than a node", { skip }, async (context) => {
  const cluster = await start(context, [512]);
  // JSON needs six bytes for each of these.
  await send(cluster.node(1), requestOf([["set", "k", "\0".repeat(VALUE_BYTES)]]), 100);
  const body = JSON.stringify(new Array(24).fill(["get", "k"]));
  const url = `http://${cluster.node(1).client}/v1/redis/pipeline`;
  const ask = () => fetch(url, { method: "POST", body });
  const unread = await Promise.all(Array.from({ length: 10 }, ask));
  let bytes = 0;
  for await (const { length } of (await ask()).body ?? []) bytes += length;
  assert.equal(bytes, 24 * (6 * VALUE_BYTES + '{"result":""},'.length) + "[\n".length);
  // On a slow machine, the node has given up on these answers already.
  await Promise.allSettled(unread.map((answer) => answer.body?.cancel()));
  const peak = takePeakMiB(cluster.process(1).pid);
  context.diagnostic(`${bytes} bytes, with a peak of ${peak} MiB`);
  assert.ok(peak <= 512, `${peak} MiB`);
});

test("Unread lists of large values do not exhaust a node", { skip }, async (context) => {
  const cluster = await start(context, [512]);
  for (const key of "abcd") {
    await send(cluster.node(1), requestOf([["set", key, "v".repeat(VALUE_BYTES)]]), 100);
  }
  const headers = { Accept: "application/x-ndjson" };
  const ask = () => fetch(`${cluster.urlOf(1)}/v1/kv?prefix=`, { headers });
  const unread = await Promise.all(Array.from({ length: 120 }, ask));
  await Promise.allSettled(unread.map((answer) => answer.body?.cancel()));
  const peak = takePeakMiB(cluster.process(1).pid);
  assert.ok(peak <= 512, `${peak} MiB`);
});

test("A small disk node spills a large command, which survives kill -9", async (context) => {
  const cluster = await startWithMemories(serverScript(), [512], TIMEOUT_MS, "disk");
  context.after(() => cluster.dispose());
  const node = cluster.node(1);
  const names = new Set<string | null>();
  const watcher = watch(join(node.directory, "engine"), (_event, name) => names.add(name));
  context.after(() => watcher.close());
  const ask = async (words: string[]): Promise<string | undefined> => {
    const { text, reply } = await send(node, requestOf([words]), 100);
    return text || reply.split("\r", 1)[0];
  };
  const keys = Array.from({ length: 7_001 }, (_, at) => `${at}`.padEnd(1_000));
  for (let from = 0; from < keys.length; from += 1_000) {
    const pairs = keys.slice(from, from + 1_000).flatMap((key) => [key, key]);
    assert.equal(await ask(["mset", ...pairs]), "+OK");
  }
  assert.equal(await ask(["del", ...keys.slice(1)]), ":7000");
  const what = "the engine has created a temporary file";
  await until({ what, limitMs: PATIENCE_MS }, async () => names.has("2") || undefined);
  await cluster.endAll("SIGKILL");
  cluster.start(1, [], ["--max-old-space-size=256"]);
  await cluster.settled(3 * TIMEOUT_MS);
  assert.equal(await ask(["dbsize"]), ":1");
});

for (const leaderMiB of [512, 2048]) {
  test(`No request ends a node, with a leader of ${leaderMiB} MiB`, { skip }, async (context) => {
    const cluster = await start(context, [leaderMiB, 512, 512]);
    const ask = (commands: string[][]) => send(cluster.node(2), requestOf(commands), 100);
    await ask([["set", "k", "v".repeat(VALUE_BYTES)]]);
    assert.match((await ask(reading(31))).text, /^ERR the reply has more than 33554432 bytes/u);
    assert.match((await ask([["eval", PUBLISHING, "0"]])).text, /^ERR the reply has more than/u);
    // Together, these results are larger than a small leader.
    const clients = leaderMiB === 512 ? 20 : 1;
    const outcomes = await Promise.all(Array.from({ length: clients }, () => ask(reading(7))));
    assert.deepEqual(new Set(outcomes.map(({ kind, text }) => kind + text)), new Set(["answered"]));
    assert.match((await ask([["incr", "done"]])).reply, new RegExp(`^:${clients + 1}\r`, "u"));
    cluster.assertAlive();
    const peaks = cluster.nodes.map(({ id }) => takePeakMiB(cluster.process(id).pid));
    assert.ok(
      peaks.every((peak, at) => peak <= (at === 0 ? leaderMiB : 512)),
      `${peaks} MiB`,
    );
  });
}
