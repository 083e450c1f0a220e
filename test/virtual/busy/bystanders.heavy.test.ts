/** A small write passes the commands that fill the window while they wait at the leader. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { encodePut } from "../../../server/kv/index.ts";
import { KIB } from "../../../server/platform/limits.ts";
import type { WriteCaller } from "../../../server/replica/outcome.ts";
import type { OwnSettings } from "../divergence/guarded-cluster.ts";
import { RedisCluster } from "../limits/redis-cluster.ts";
import { BusyCluster, TIMEOUT_MS, VALUE_BYTES } from "./busy-cluster.ts";

const CONNECTIONS = 40;
const IDS = Array.from({ length: 3_500 }, (_, at) => `${at}`.padEnd(110, "-"));

class RoomyCluster extends RedisCluster {
  override get logSizes(): RedisCluster["logSizes"] {
    return { snapshotEntries: 1e9, segmentBytes: 4 * KIB * KIB };
  }

  override get ownSettings(): OwnSettings {
    return { timing: { requestTimeoutMs: TIMEOUT_MS }, snapshots: { memoryBytesMax: 1e9 } };
  }

  override get valueBytesMax(): number {
    return KIB * KIB;
  }
}

function newCaller(): WriteCaller {
  const connection = { holdBack() {}, release() {}, missed() {}, sheds: () => false };
  const timeoutMs = Number.POSITIVE_INFINITY;
  return { connection, timeoutMs, leftMs: () => timeoutMs, isCancelled: () => false };
}

function smallPut(key: string): Uint8Array {
  return encodePut({ key, value: Buffer.from("v"), type: "text" });
}

for (const role of ["leader", "follower"] as const) {
  test(`A small write at the ${role} waits for few long commands, which all succeed`, () => {
    const cluster = new RoomyCluster(1);
    cluster.longWorkMs = 200;
    const node = cluster[role];
    const loads = Array.from({ length: CONNECTIONS }, (_, at) =>
      cluster.send(node, [["SADD", `set${at}`, ...IDS]]),
    );
    const finished = (): number => loads.flat().length;
    cluster.until("a long command is answered", () => finished() > 0);
    while (finished() < CONNECTIONS) {
      const before = finished();
      assert.equal(cluster.ask(node, ["SET", "lock", "me", "PX", "3000"]), "+OK");
      assert.ok(finished() - before <= 2, `the write waited for ${finished() - before} commands`);
    }
    assert.deepEqual(new Set(loads.flat()), new Set([`:${IDS.length}`]));
  });

  test(`A small write at the ${role} passes the writes that wait for evictions`, (context) => {
    const cluster = new RoomyCluster(1);
    const node = cluster[role];
    cluster.setQuota("page:", { keysMax: 20, evict: "allkeys" });
    cluster.until("the leader evicts", () => cluster.leader.machine.reader.evicts);
    const search = context.mock.method(cluster.leader.machine.evictor, "next", () => undefined);
    for (const round of ["a", "b"]) {
      const pairs = Array.from({ length: 15 }, (_, at) => [`page:${round}${at}`, "v"]);
      assert.equal(cluster.ask(node, ["MSET", ...pairs.flat()]), "+OK");
    }
    const page = "p".repeat(300 * KIB);
    const loads = Array.from({ length: CONNECTIONS }, (_, at) =>
      cluster.send(node, [["SET", `page:${at}`, page]]),
    );
    cluster.run(100);
    assert.equal(cluster.ask(node, ["SET", "session", "v"]), "+OK");
    assert.deepEqual(loads.flat(), []);
    search.mock.restore();
    cluster.until("all pages are answered", () => loads.flat().length === CONNECTIONS);
    assert.deepEqual(new Set(loads.flat()), new Set(["+OK"]));
  });

  test(`A small write at the ${role} passes other connections, but not its own`, () => {
    const cluster = new BusyCluster();
    for (const each of cluster.nodes) cluster.limit(each, 200);
    const node = cluster[role];
    const own = newCaller();
    const other = newCaller();
    for (let sent = 0; sent < 300; sent += 1) cluster.put(node);
    for (let sent = 0; sent < 300; sent += 1) cluster.put(node, own);
    cluster.run(50);
    const appliedBefore: Record<string, number> = {};
    for (const [key, caller] of Object.entries({ own, other })) {
      const note = (): void => {
        appliedBefore[key] = cluster.applied;
      };
      node.clock.deliver(() =>
        node.replica.submit({ command: smallPut(key), forward: true, caller }, note),
      );
    }
    cluster.until("both are answered", () => Object.keys(appliedBefore).length === 2);
    assert.equal(appliedBefore["own"], 600);
    assert.ok((appliedBefore["other"] ?? 600) < 300, `after ${appliedBefore["other"]} writes`);
  });
}

test("A flood of small writes passes a full window only up to a third of its size", () => {
  const cluster = new BusyCluster();
  const { replica } = cluster.leader;
  const submit = (bytes: number): void => {
    const command = encodePut({ key: "k", value: Buffer.alloc(bytes), type: "text" });
    replica.submit({ command, forward: true }, () => {});
  };
  while (replica.condition.waitingWrites === 0) submit(VALUE_BYTES);
  let passedBytes = 0;
  for (; replica.condition.waitingWrites === 1 && passedBytes < 8 * KIB * KIB; passedBytes += KIB) {
    submit(KIB);
  }
  assert.ok(passedBytes > KIB * KIB && passedBytes < (8 * KIB * KIB) / 3, `${passedBytes} bytes`);
});
