/**
 * Tests damaged disks of real nodes. Damage to a stopped node must be repaired from its peers
 * automatically and without any loss. A single node must refuse to start. The goal of ten seconds
 * for a repair is measured by `npm run long -- repair`.
 */
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { after, before, describe, test } from "node:test";
import { Redis } from "ioredis";
import type { KvClient } from "../../../clients/index.ts";
import {
  damageSnapshots,
  deleteMiddleSegment,
  destroyEnd,
  flipBitIn,
  snapshotsOf,
} from "../runs/repair/damage.ts";
import {
  ask,
  type Cluster,
  clientOf,
  PATIENCE_MS,
  readAll,
  readOwnRecord,
  startCluster,
  until,
  untilLogged,
  withCluster,
} from "../support/cluster-process.ts";

const SMALL_SEGMENTS = ["--segment-bytes", "64KiB"];

/** Returns a value that can be recognized in a log file even if a sector boundary divides it. */
function textOf(key: string): string {
  return `<${key}>`.repeat(100);
}

function rot(directory: string, key: string): string {
  return flipBitIn(directory, `<${key}>`);
}

/** Resolves with the revision of the last write. */
async function fill(kv: KvClient, prefix: string, count: number): Promise<number> {
  let revision = 0;
  for (let n = 0; n < count; n++) {
    const key = `${prefix}/${String(n).padStart(4, "0")}`;
    ({ revision } = await kv.put(key, textOf(key)));
  }
  return revision;
}

/** Waits until all nodes serve again. */
async function expectRepaired(cluster: Cluster): Promise<void> {
  for (const { id } of cluster.nodes) {
    const what = `node ${id} is whole and ready`;
    await until({ what, limitMs: PATIENCE_MS }, async () => {
      cluster.assertAlive();
      const status = await cluster.status(id);
      if (status?.state !== "running") return undefined;
      const { status: code } = await ask(cluster, id, "/readyz");
      return code === 200 ? true : undefined;
    });
  }
}

/** Checks that every node has all written values and the same state. */
async function expectEqual(cluster: Cluster, revision: number, keys: number): Promise<void> {
  const [first, ...others] = await Promise.all(
    cluster.nodes.map(({ id }) => readAll(cluster, id, revision)),
  );
  assert.ok(first !== undefined);
  assert.equal(first.records.size, keys);
  for (const [key, { value }] of first.records) assert.equal(value, textOf(key));
  for (const other of others) assert.equal(other.text, first.text);
}

describe("three nodes, whose log has several segments", () => {
  let cluster: Cluster;
  let kv: KvClient;
  let revision = 0;
  let keys = 0;

  before(async () => {
    cluster = await startCluster({ nodes: 3, flags: SMALL_SEGMENTS, etcd: true, sentinel: true });
    await cluster.settled(PATIENCE_MS);
    kv = clientOf(cluster);
  });
  after(async () => {
    await kv.close();
    cluster.dispose();
  });

  async function write(prefix: string, count: number): Promise<void> {
    revision = await fill(kv, prefix, count);
    keys += count;
    for (const { id } of cluster.nodes) await readAll(cluster, id, revision);
  }

  async function damageWhileDown(
    ids: readonly number[],
    damage: (directory: string, id: number) => void,
  ): Promise<void> {
    for (const id of ids) {
      await cluster.end(id, "SIGKILL");
      damage(cluster.node(id).directory, id);
    }
    for (const id of ids) cluster.start(id);
    await expectRepaired(cluster);
    await expectEqual(cluster, revision, keys);
  }

  function saidBy(id: number): string {
    return cluster.process(id).lines.join("\n");
  }

  test("a flipped bit in the middle of one log", async () => {
    await write("a", 120);
    await damageWhileDown([2], (directory) => rot(directory, "a/0040"));
    await untilLogged(cluster, 2, "durable data is damaged");
    await untilLogged(cluster, 2, "repaired the log");
  });

  test("the Redis port of the repaired node knows the time", async (context) => {
    const redis = new Redis(cluster.node(2).redis, { db: 1 });
    context.after(() => redis.disconnect());
    await redis.set("lock", "mine", "PXAT", Date.now() + 600_000);
    const minutesLeft = Math.round((await redis.ttl("lock")) / 60);
    const [seconds] = await redis.time();
    const minutesBehind = Math.round(Math.abs(Date.now() / 1_000 - Number(seconds)) / 60);
    assert.deepEqual({ minutesLeft, minutesBehind }, { minutesLeft: 10, minutesBehind: 0 });
  });

  // A repaired node builds its protocols again, while its ports stay open.
  test("the Sentinel and etcd ports of the repaired node serve again", async (context) => {
    const { sentinel: address, etcd } = cluster.node(2);
    const sentinel = new Redis(address, { enableReadyCheck: false, maxRetriesPerRequest: 0 });
    context.after(() => sentinel.disconnect());
    await until({ what: "the Sentinel names a Redis port", limitMs: PATIENCE_MS }, async () => {
      const master = await sentinel.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster");
      return cluster.nodes.find(({ redis }) => Array.isArray(master) && redis === master.join(":"));
    });
    const range = { method: "POST", body: JSON.stringify({ key: btoa("a/0040") }) };
    const answer = await (await fetch(`http://${etcd}/v3/kv/range`, range)).text();
    assert.ok(answer.includes(btoa(textOf("a/0040"))), answer);
  });

  test("a deleted segment in the middle of the leader's log", async () => {
    const { nodeId } = await cluster.leader();
    await damageWhileDown([nodeId], deleteMiddleSegment);
    await untilLogged(cluster, nodeId, "repaired the log");
  });

  test("a flipped bit in the value that was written last", async () => {
    await write("b", 5);
    await damageWhileDown([1], (directory) => rot(directory, "b/0004"));
  });

  test("a destroyed end: the node counts in no majority until it has caught up", async () => {
    await damageWhileDown([3], (directory) => destroyEnd(directory, 8));
    await untilLogged(cluster, 3, "the end of the log is lost");
    await untilLogged(cluster, 3, "complete again");
  });

  test("damage on all three, each place whole somewhere", async () => {
    await damageWhileDown([1, 2, 3], (directory, id) => {
      rot(directory, `a/00${id}0`);
      rot(directory, `a/00${id + 4}5`);
    });
    for (const id of [1, 2, 3]) await untilLogged(cluster, id, "repaired the log");
  });

  test("destroyed ends of two of three: with all voters there, the best copy wins", async () => {
    await write("c", 10);
    await damageWhileDown([1, 2, 3], (directory, id) => {
      if (id !== 3) destroyEnd(directory, 12);
    });
  });

  test("what is repaired stays repaired, and the cluster goes on", async () => {
    await damageWhileDown([1, 2, 3], () => {});
    for (const id of [1, 2, 3]) assert.doesNotMatch(saidBy(id), /damaged|recovering/u);
    await write("d", 5);
    await expectEqual(cluster, revision, keys);
  });
});

test("a damaged snapshot that the log does not make up for comes from a peer", async () => {
  const flags = [...SMALL_SEGMENTS, "--snapshot-every-entries", "50", "--log-tail-entries", "5"];
  await withCluster({ nodes: 3, flags }, async (cluster) => {
    const kv = clientOf(cluster);
    const revision = await fill(kv, "s", 220);
    for (const { id } of cluster.nodes) await readAll(cluster, id, revision);
    await cluster.end(2, "SIGTERM");
    assert.ok(damageSnapshots(cluster.node(2).directory).length > 0);
    cluster.start(2);
    await expectRepaired(cluster);
    await expectEqual(cluster, revision, 220);
    assert.ok(snapshotsOf(cluster.node(2).directory).length > 0);
    await kv.close();
  });
});

test("while its peers are away a damaged node waits, says so, and can be stopped", async () => {
  await withCluster({ nodes: 3 }, async (cluster) => {
    const kv = clientOf(cluster);
    await kv.put("a", textOf("a"));
    const { revision } = await kv.put("b", textOf("b"));
    for (const { id } of cluster.nodes) await readOwnRecord(cluster, id, "b", revision);
    await cluster.endAll("SIGTERM");
    const path = rot(cluster.node(2).directory, "a");
    cluster.start(2);
    const status = await until({ what: "it repairs", limitMs: PATIENCE_MS }, () =>
      cluster.status(2),
    );
    assert.equal(status.state, "repairing");
    assert.ok(path.endsWith(status.repair?.damage[0]?.file ?? "nothing"));
    assert.equal((await ask(cluster, 2, "/livez")).status, 200);
    for (const route of ["/readyz", "/v1/kv/a"]) {
      const { status: code, body } = await ask(cluster, 2, route);
      assert.equal(code, 503);
      assert.match(body, /repairing/u);
    }
    const [host, port] = cluster.node(2).redis.split(":");
    const redis = connect({ host, port: Number(port) });
    redis.write("TIME\r\n");
    assert.equal(await text(redis), "-LOADING this node is repairing its log\r\n");
    assert.equal((await cluster.end(2, "SIGTERM")).code, 0);
    cluster.startAll();
    await expectRepaired(cluster);
    await expectEqual(cluster, revision, 2);
    await kv.close();
  });
});

test("alone, a node whose log was damaged refuses to start and says where", async () => {
  await withCluster({ nodes: 1 }, async (cluster) => {
    const kv = clientOf(cluster);
    await kv.put("a", textOf("a"));
    await kv.put("b", textOf("b"));
    await cluster.end(1, "SIGTERM");
    const { directory } = cluster.node(1);
    const path = rot(directory, "a");
    const dataFiles = () => readdirSync(directory).filter((name) => !name.startsWith("lock"));
    const files = dataFiles();
    for (let tries = 0; tries < 2; tries++) {
      const service = cluster.start(1);
      const { code } = await cluster.ends(1);
      const said = service.lines.join("\n");
      assert.equal(code, 1, said);
      assert.ok(said.includes(path), said);
      assert.match(said, /damaged at byte \d+/u);
    }
    assert.deepEqual(dataFiles(), files, "the evidence is left as it is");
    await kv.close();
  });
});
