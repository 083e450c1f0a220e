import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { encodePut } from "../../server/kv/index.ts";
import { ENTRY_VALUE_BYTES_MAX } from "../../server/platform/limits.ts";
import { Inbox } from "../../server/replica/inbox.ts";
import { Loop } from "../../server/replica/loop.ts";
import type { PeerMessage } from "../../server/replica/peer/index.ts";
import { GuardedCluster, type GuardedNode } from "./divergence/guarded-cluster.ts";

const MIB = 1024 * 1024;
/**
 * The maximum number of entries that one callback applies. A small command takes some microseconds.
 */
const ENTRIES_MAX = 700;
/** The leader waits a millisecond for another write, and then tells what is committed. */
const NOTICE_MS = 4;
const TICK_MS = 10;
/** How long a message takes, so that other delays are small beside it. */
const HOP_MS = 10;
const LINEARIZABLE = { consistency: "linearizable", minRevision: 0, forward: true } as const;

test("a backlog that commits at once is applied in portions, with other work in between", () => {
  const cluster = new GuardedCluster(1);
  const portions = new Map<number, number>();
  for (const { machine } of cluster.nodes) {
    const { applyShort } = machine;
    machine.applyShort = (entries, answer) => {
      const turn = cluster.scheduler.executed;
      const count = applyShort.call(machine, entries, answer);
      portions.set(turn, (portions.get(turn) ?? 0) + count);
      return count;
    };
  }
  // The writes of one turn would share an entry, so they come one by one, while none can commit.
  cluster.network.conduct = (message) => {
    const kind = message.kind === "raft" ? message.envelope.message.kind : undefined;
    return kind === "append-entries-response" ? { isLost: true, delayMs: 0 } : undefined;
  };
  const { replica } = cluster.leader;
  const command = encodePut({ key: "k", value: Buffer.alloc(1), type: "text" });
  let applied = 0;
  for (let at = 0; at < 5_000; at += 1) {
    replica.submit({ command, forward: true }, ({ kind }) => {
      if (kind === "applied") applied += 1;
    });
    cluster.run(0.02);
  }
  const backlog = replica.raft.lastIndex - replica.raft.commitIndex;
  assert.ok(backlog > 2 * ENTRIES_MAX, `a backlog of ${backlog} entries`);
  cluster.network.conduct = () => undefined;
  cluster.until("all are applied", () => applied === 5_000);
  const longest = Math.max(...portions.values());
  assert.ok(longest > 100 && longest <= ENTRIES_MAX, `${longest} entries in one callback`);
});

test("values of the largest size are written through a follower, several at a time", () => {
  const cluster = new GuardedCluster(1);
  const [follower] = cluster.followers;
  assert.ok(follower !== undefined);
  const outcomes: string[] = [];
  const value = Buffer.alloc(ENTRY_VALUE_BYTES_MAX, "v");
  for (const key of ["a", "b", "c"]) {
    const command = encodePut({ key, value, type: "text" });
    follower.replica.submit({ command, forward: true }, ({ kind }) => outcomes.push(kind));
  }
  cluster.until("all are answered", () => outcomes.length === 3);
  assert.deepEqual(outcomes, ["applied", "applied", "applied"]);
});

test("a node of a new cluster is not ready before it has a feature level", () => {
  const cluster = new GuardedCluster(1);
  const { leader } = cluster;
  cluster.until("the leader is ready", () => leader.replica.isReady);
  assert.ok(leader.machine.featureLevel > 0);
});

test("a leader whose entries do not commit is not ready, though all say that it leads", () => {
  const cluster = new GuardedCluster(1);
  const { leader } = cluster;
  cluster.until("the leader is ready", () => leader.replica.isReady);
  cluster.network.conduct = (message) => {
    const isAppend = message.kind === "raft" && message.envelope.message.kind === "append-entries";
    return isAppend ? { isLost: true, delayMs: 0 } : undefined;
  };
  leader.replica.submit(
    { command: encodePut({ key: "k", value: Buffer.alloc(1), type: "text" }), forward: true },
    () => {},
  );
  cluster.run(1_500);
  assert.equal(leader.replica.isReady, true);
  cluster.run(600);
  assert.deepEqual([leader.replica.raft.role, leader.replica.isReady], ["leader", false]);
});

test("many large values leave the leader one by one, with other work in between", () => {
  const cluster = new GuardedCluster(1);
  const { leader } = cluster;
  const sent = new Map<number, number>();
  cluster.network.conduct = (message) => {
    if (message.kind !== "raft" || message.envelope.message.kind !== "append-entries") return;
    const turn = cluster.scheduler.executed;
    const { entries } = message.envelope.message;
    const bytes = entries.reduce((sum, { encoded }) => sum + (encoded?.length ?? 0), 0);
    sent.set(turn, (sent.get(turn) ?? 0) + bytes);
    return undefined;
  };
  const value = Buffer.alloc(MIB, "v");
  let answered = 0;
  for (let at = 0; at < 16; at += 1) {
    const command = encodePut({ key: `k${at}`, value, type: "text" });
    leader.replica.submit({ command, forward: true }, () => answered++);
  }
  cluster.until("all are answered", () => answered === 16);
  const most = Math.max(...sent.values());
  assert.ok(most > 2 * MIB && most < 2.1 * MIB, `${most} bytes to two followers in one callback`);
});

test("a single write takes two turns of each node, and waits only for the first one", (t) => {
  const cluster = new GuardedCluster(1);
  const all = t.mock.method(Loop.prototype, "turn").mock;
  const asked = t.mock.method(Loop.prototype, "askTurn").mock;
  cluster.write(200);
  // Heartbeats and ticks add a few.
  const turns = all.callCount() / 200;
  assert.ok(turns >= 5.5 && turns < 6.5, `${turns} turns for each write`);
  assert.ok(asked.callCount() < 2 * 200, `${asked.callCount()} turns were asked for`);
});

/** Makes a write whose append tells a follower that the write before is committed. */
function appendToHeldDisk(
  t: TestContext,
  before: (follower: GuardedNode) => void = () => {},
  cluster = new GuardedCluster(1),
) {
  const [follower] = cluster.followers;
  assert.ok(follower !== undefined);
  cluster.run(100);
  cluster.write(1);
  const { lastIndex } = cluster.leader.replica.raft;
  cluster.until(
    "the follower has the first write",
    () => follower.replica.raft.lastIndex === lastIndex && follower.replica.backlog.flushes === 0,
  );
  const { revision } = cluster.leader.machine;
  assert.equal(follower.machine.revision, revision - 1);
  const { storage } = follower;
  const { persist } = storage;
  let start: ((end: (done: () => void) => void) => void) | undefined;
  t.mock.method(storage, "persist", (...[batch, done]: Parameters<typeof persist>) => {
    start = (end) => persist.call(storage, batch, () => end(done));
  });
  before(follower);
  const command = encodePut({ key: "next", value: Buffer.alloc(1), type: "text" });
  cluster.leader.replica.submit({ command, forward: true }, () => {});
  cluster.until("the follower flushes", () => start !== undefined);
  const isApplied = (): boolean => follower.machine.revision === revision;
  const release = (end = (done: () => void): void => done()): void => start?.(end);
  return { cluster, follower, isApplied, release };
}

test("a small batch shortly after a busy one does not count as a lone write", (t) => {
  const cluster = new GuardedCluster(1);
  const command = encodePut({ key: "busy", value: Buffer.alloc(1), type: "text" });
  let answered = 0;
  for (let at = 0; at < 8; at += 1)
    cluster.leader.replica.submit({ command, forward: true }, () => answered++);
  cluster.until("all are answered", () => answered === 8);
  cluster.write(2);
  assert.equal(appendToHeldDisk(t, undefined, cluster).isApplied(), true);
});

test("a follower acknowledges an entry before it applies the previous one", (t) => {
  const { cluster, follower, isApplied, release } = appendToHeldDisk(t);
  assert.equal(isApplied(), false);
  const appliedAtAcknowledgements: boolean[] = [];
  cluster.network.conduct = (message) => {
    if (message.kind !== "raft" || message.envelope.from !== follower.id) return undefined;
    const { kind } = message.envelope.message;
    if (kind === "append-entries-response") appliedAtAcknowledgements.push(isApplied());
    return undefined;
  };
  release();
  cluster.until("the flush has ended", () => follower.replica.backlog.flushes === 0);
  assert.deepEqual([appliedAtAcknowledgements, isApplied()], [[false], true]);
});

test("a follower whose disk hangs applies committed entries at its next tick", (t) => {
  const { cluster, isApplied } = appendToHeldDisk(t);
  cluster.network.conduct = () => ({ isLost: true, delayMs: 0 });
  cluster.run(TICK_MS + 1);
  assert.equal(isApplied(), true);
});

test("a follower postpones applying only once, even if the next append is there already", (t) => {
  const { cluster, follower, isApplied, release } = appendToHeldDisk(t);
  const { revision } = follower.machine;
  assert.equal(isApplied(), false);
  // The flush ends after the next append was read, and before the turn.
  let finish: (() => void) | undefined;
  release((done) => {
    finish = done;
  });
  cluster.until("the entry is durable", () => finish !== undefined);
  const { message } = Inbox.prototype;
  t.mock.method(Inbox.prototype, "message", function (this: Inbox<unknown>, taken: PeerMessage) {
    message.call(this, taken);
    if (taken.kind !== "raft" || taken.envelope.to !== follower.id) return;
    if (taken.envelope.message.kind !== "append-entries") return;
    finish?.();
    finish = undefined;
  });
  cluster.write(1);
  cluster.until("the flush has ended", () => finish === undefined);
  cluster.run(0.2);
  assert.ok(follower.machine.revision > revision);
});

test("a follower with a waiting read applies committed entries during its flush", (t) => {
  const { isApplied } = appendToHeldDisk(t, ({ replica }) => replica.read(LINEARIZABLE, () => {}));
  assert.equal(isApplied(), true);
});

test("on each of three nodes, a read waits for one exchange and nothing else", () => {
  const cluster = new GuardedCluster(1);
  cluster.network.conduct = () => ({ isLost: false, delayMs: HOP_MS });
  for (const { replica } of cluster.nodes) {
    for (let reads = 0; reads < 10; reads += 1) {
      cluster.write(1);
      const fromMs = cluster.scheduler.nowMs;
      let tookMs = 0;
      replica.read(LINEARIZABLE, ({ kind }) => {
        assert.equal(kind, "granted");
        tookMs = cluster.scheduler.nowMs - fromMs;
      });
      cluster.until("the read is answered", () => tookMs > 0);
      assert.ok(tookMs >= 2 * HOP_MS && tookMs < 2 * HOP_MS + 4, `a read took ${tookMs} ms`);
    }
  }
});

test("a write waits for one exchange, through a follower for two, and for the flushes", () => {
  const cluster = new GuardedCluster(1);
  cluster.network.conduct = () => ({ isLost: false, delayMs: HOP_MS });
  for (const node of cluster.nodes) {
    const exchanges = node === cluster.leader ? 1 : 2;
    for (let writes = 0; writes < 10; writes += 1) {
      const fromMs = cluster.scheduler.nowMs;
      cluster.write(1, node);
      const moreMs = cluster.scheduler.nowMs - fromMs - 2 * exchanges * HOP_MS;
      assert.ok(moreMs >= 0 && moreMs < 8, `${moreMs} ms besides ${exchanges} exchanges`);
    }
  }
});

test("a follower applies a lone write soon after its answer, for whoever watches there", () => {
  const cluster = new GuardedCluster(1);
  cluster.write(1);
  for (let lone = 0; lone < 20; lone += 1) {
    cluster.run(200 + lone);
    cluster.write(1);
    cluster.run(NOTICE_MS);
    const [first, ...others] = cluster.nodes.map(({ machine }) => machine.revision);
    assert.deepEqual(others, [first, first], `after write ${lone}`);
  }
});

test("after many writes at once, the next append tells what is committed, or else the tick", () => {
  const cluster = new GuardedCluster(1);
  cluster.write(1);
  const revisions = () => new Set(cluster.nodes.map(({ machine }) => machine.revision));
  let waited = 0;
  for (let burst = 0; burst < 20; burst += 1) {
    cluster.run(200 + burst);
    cluster.burst(10);
    cluster.run(NOTICE_MS);
    if (revisions().size > 1) waited += 1;
    cluster.run(TICK_MS);
    assert.equal(revisions().size, 1, `after burst ${burst}`);
  }
  assert.ok(waited >= 10, `only ${waited} of 20 bursts had no message of their own`);
});

test("an idle leader wakes up once for each heartbeat, and a follower seldom by itself", (t) => {
  const cluster = new GuardedCluster(1);
  cluster.write(1);
  cluster.run(2_000);
  const { mock } = t.mock.method(Inbox.prototype, "tick");
  const everyMs = 40;
  cluster.run(100 * everyMs);
  // Each of two followers checks once in 120 to 170 ms whether an election is due.
  const ticks = mock.callCount();
  assert.ok(ticks >= 100 && ticks < 170, `${ticks} ticks of all nodes for 100 heartbeats`);
});
