/** Long work on three replicas in virtual time, where each piece of it takes four seconds. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { sized } from "../../../raft/testing/sized.ts";
import { encodeLease } from "../../../server/kv/index.ts";
import { GuardedCluster, type GuardedNode } from "../divergence/guarded-cluster.ts";
import { LONG_SCRIPT, MANY, PUSH_MANY, pushOf, resultOf, submit } from "./long-work.ts";
import { RedisCluster } from "./redis-cluster.ts";

const WORK_MS = 4_000;
const TIMES = sized(3, 10);

function open(seed = 1): RedisCluster {
  const cluster = new RedisCluster(seed);
  cluster.longWorkMs = WORK_MS;
  return cluster;
}

function termsOf({ nodes }: RedisCluster): readonly number[] {
  return nodes.map(({ replica }) => replica.term);
}

/** Pushes five megabytes, which are more than one entry holds. */
function largeCommand(): Uint8Array {
  return pushOf(Array<string>(5).fill("v".repeat(1_000_000)));
}

function lengthAt({ machine }: GuardedNode, key: string): number {
  return machine.reader.withCollections.get(key)?.collection?.length ?? 0;
}

/** Starts a long script, and runs until the leader is in the middle of it. */
function holdLeader(cluster: RedisCluster): GuardedNode {
  const { leader } = cluster;
  cluster.send(leader, [LONG_SCRIPT]);
  cluster.run(1_000);
  assert.ok(leader.clock.isStalled);
  return leader;
}

function msUntilReplaced(cluster: GuardedCluster, former: GuardedNode): number {
  const fromMs = cluster.scheduler.nowMs;
  cluster.until("another node leads", () =>
    cluster.nodes.some((node) => node !== former && node.replica.raft.role === "leader"),
  );
  return cluster.scheduler.nowMs - fromMs;
}

test(`${TIMES} long scripts and commands through a follower cost no election`, () => {
  const cluster = open();
  const terms = termsOf(cluster);
  for (let times = 1; times <= TIMES; times += 1) {
    assert.equal(cluster.ask(cluster.follower, LONG_SCRIPT), ":1");
    assert.equal(cluster.ask(cluster.follower, PUSH_MANY), `:${times * MANY}`);
  }
  assert.equal(cluster.ask(cluster.follower, ["GET", "n"]), `$${1_500 * TIMES}`);
  cluster.until("all states are equal", () => cluster.areEqual());
  assert.deepEqual(termsOf(cluster), terms);
});

for (const [what, long, longMs] of [
  ["command", PUSH_MANY, WORK_MS],
  ["script", LONG_SCRIPT, 2 * WORK_MS],
] as const) {
  test(`other clients wait for one long ${what}, and not for the queue of them`, () => {
    const cluster = open();
    const replies = Array.from({ length: 5 }, () => cluster.send(cluster.follower, [long]));
    for (const words of [
      ["SET", "k", "v"],
      ["GET", "k"],
      ["EVAL", "return redis.call('INCR', 'm')", "0"],
    ]) {
      cluster.run(500);
      const fromMs = cluster.scheduler.nowMs;
      assert.doesNotMatch(`${cluster.ask(cluster.follower, words)}`, /^-/);
      const waitedMs = cluster.scheduler.nowMs - fromMs;
      assert.ok(waitedMs < longMs + 500, `${words[0]} has waited for ${waitedMs} ms`);
    }
    cluster.until("all are answered", () => replies.every(({ length }) => length === 1));
    for (const [reply] of replies) assert.match(`${reply}`, /^:/);
  });
}

/** Returns a cluster whose last followers need nearly twice as long as the other nodes. */
function withSlowFollowers(nodes: number, slow: number, workMs = WORK_MS): GuardedCluster {
  const cluster = new GuardedCluster(1, nodes);
  cluster.longWorkMs = workMs;
  cluster.until("all nodes have the newest level", () =>
    cluster.nodes.every(({ machine }) => machine.featureLevel === cluster.featureLevel),
  );
  for (const { machine, clock } of cluster.followers.slice(-slow)) {
    machine.onLongWork = () => clock.workLong(1.8 * workMs);
  }
  return cluster;
}

function beginLongEntry(cluster: GuardedCluster): void {
  submit(cluster.leader, pushOf(Array<string>(MANY).fill("x")));
  cluster.run(300);
  assert.ok(cluster.leader.clock.isStalled);
}

test("a follower that acknowledges after the majority applies a long entry with the others", () => {
  const cluster = withSlowFollowers(3, 1);
  const [, late = assert.fail()] = cluster.followers;
  cluster.network.conduct = (message) =>
    message.kind === "raft" && message.envelope.from === late.id
      ? { isLost: false, delayMs: 10 }
      : undefined;
  beginLongEntry(cluster);
  assert.ok(late.clock.isStalled);
});

test("a lease does not end because its renewal waits at a slower follower", () => {
  const cluster = withSlowFollowers(3, 1);
  const [, slow = assert.fail()] = cluster.followers;
  resultOf(cluster, slow, encodeLease({ kind: "grant", lease: 7, ttlMs: 1_000 }));
  beginLongEntry(cluster);
  assert.equal(resultOf(cluster, slow, encodeLease({ kind: "renew", lease: 7 })).kind, "lease");
});

test("a client of a slower follower waits for one long command, and not for the next", () => {
  const cluster = withSlowFollowers(3, 1);
  const [, slow = assert.fail()] = cluster.followers;
  submit(cluster.leader, pushOf(Array<string>(MANY).fill("x")));
  beginLongEntry(cluster);
  const fromMs = cluster.scheduler.nowMs;
  resultOf(cluster, slow, pushOf(["x"]));
  assert.ok(cluster.scheduler.nowMs - fromMs < 1.8 * WORK_MS);
});

test("a write waits for a slower follower that is needed because the other one is down", () => {
  const cluster = withSlowFollowers(3, 1);
  const { leader, followers } = cluster;
  followers[0]?.kill();
  beginLongEntry(cluster);
  assert.equal(resultOf(cluster, leader, pushOf(["x"])).kind, "run");
});

test("a write through a fast follower waits for a majority of slower ones", () => {
  const cluster = withSlowFollowers(5, 3);
  const [fast = assert.fail()] = cluster.followers;
  beginLongEntry(cluster);
  assert.equal(resultOf(cluster, fast, pushOf(["x"])).kind, "run");
});

for (const [speed, fastMs] of [
  ["as fast as", 2 * WORK_MS],
  ["faster than", WORK_MS / 4],
] as const) {
  test(`a long command through a follower ${speed} the leader waits for a slower follower`, () => {
    const cluster = withSlowFollowers(3, 1, 2 * WORK_MS);
    const [fast = assert.fail()] = cluster.followers;
    fast.machine.onLongWork = () => fast.clock.workLong(fastMs);
    const many = pushOf(Array<string>(MANY).fill("x"));
    resultOf(cluster, fast, many);
    const outcomes = submit(fast, many);
    // Small writes are committed meanwhile, so nothing shows that the other follower still works.
    while (outcomes.length === 0) {
      submit(cluster.leader, pushOf(["x"]));
      cluster.run(100);
    }
    assert.equal(outcomes[0]?.kind, "applied");
  });
}

test("a snapshot follows long work, so that a start does not repeat it", () => {
  const cluster = open();
  const { storage } = cluster.follower;
  cluster.ask(cluster.leader, PUSH_MANY);
  const { commitIndex } = cluster.leader.replica.raft;
  cluster.until("a snapshot has it", () => (storage.snapshot?.metadata.index ?? 0) >= commitIndex);
});

test("a leader that is killed in long work is replaced as fast as any other", () => {
  const cluster = open();
  const leader = holdLeader(cluster);
  leader.kill();
  assert.ok(msUntilReplaced(cluster, leader) < 1_000);
});

for (const [what, long] of [
  ["script", LONG_SCRIPT],
  ["command", PUSH_MANY],
] as const) {
  for (const fault of ["stopped", "cut off"]) {
    test(`a leader that is ${fault} in a long ${what} is replaced as fast as any other`, () => {
      const cluster = open();
      const { leader, follower } = cluster;
      cluster.send(leader, [long]);
      cluster.run(1_000);
      assert.ok(leader.clock.isStalled);
      if (fault === "stopped") leader.clock.stall(cluster.scheduler.nowMs + 100_000);
      // A stopped process does not send what its step has computed in advance, either.
      if (fault === "cut off" || what === "command") cluster.switchLinks(leader, "cut");
      cluster.until("the follower has applied its entry", () => !follower.clock.isStalled);
      assert.ok(msUntilReplaced(cluster, leader) < 1_000);
    });
  }
}

test("a leader whose work never ends is replaced at the bound", () => {
  const cluster = open();
  cluster.longWorkMs = 100_000;
  const tookMs = msUntilReplaced(cluster, holdLeader(cluster));
  assert.ok(tookMs > 10_000 && tookMs < 16_000, `${tookMs}`);
});

test("a command that outlasts the bound only because the machines are busy is answered", () => {
  const cluster = open();
  cluster.longWorkMs = 0;
  cluster.cpuShare = 1 / 4;
  const { leader, follower } = cluster;
  const terms = termsOf(cluster);
  leader.machine.onLongWork = () => leader.clock.workLong(25_000);
  assert.equal(cluster.ask(follower, PUSH_MANY), `:${MANY}`);
  assert.deepEqual(termsOf(cluster), terms);
});

test("a leader whose long entry makes no progress is replaced after a second", () => {
  const cluster = open();
  const { leader } = cluster;
  cluster.longWorkMs = 0;
  leader.machine.onLongWork = () => leader.clock.work(100_000);
  cluster.send(leader, [PUSH_MANY]);
  assert.ok(msUntilReplaced(cluster, leader) < 2_000);
});

test("work that nobody predicted costs no election and no timeout, on any node", () => {
  const cluster = open();
  const terms = termsOf(cluster);
  for (const busy of [[cluster.leader], cluster.followers]) {
    const outcomes = cluster.nodes.map((node) => submit(node, pushOf(["x"])));
    for (const { clock } of busy) clock.deliver(() => clock.workLong(WORK_MS));
    cluster.until("all are answered", () => outcomes.every(({ length }) => length > 0));
    assert.deepEqual(new Set(outcomes.flat().map(({ kind }) => kind)), new Set(["applied"]));
    cluster.run(WORK_MS);
  }
  assert.deepEqual(termsOf(cluster), terms);
});

test("a leader whose host program blocks after some work is replaced as fast as any other", () => {
  const cluster = open();
  const { leader } = cluster;
  leader.clock.deliver(() => {
    leader.clock.workLong(1);
    leader.clock.work(100_000);
  });
  assert.ok(msUntilReplaced(cluster, leader) < 600);
});

test("a leader that hangs after its long work is replaced as fast as any other", () => {
  const cluster = open();
  const { leader } = cluster;
  assert.equal(cluster.ask(leader, LONG_SCRIPT), ":1");
  cluster.run(WORK_MS + 1_000);
  leader.clock.stall(cluster.scheduler.nowMs + 100_000);
  assert.ok(msUntilReplaced(cluster, leader) < 1_500);
});

test("a large command is staged in parts, between which small writes are done", () => {
  const cluster = open();
  const { follower, leader } = cluster;
  const { revision } = leader.machine;
  const outcomes = submit(follower, largeCommand());
  cluster.until("a part is staged", () => leader.machine.recordBytes > 1_000_000);
  assert.equal(cluster.ask(leader, ["SET", "k", "v"]), "+OK");
  assert.equal(lengthAt(leader, "large"), 0);
  cluster.until("the command is answered", () => outcomes.length > 0 && cluster.areEqual());
  assert.equal(outcomes[0]?.kind, "applied");
  assert.deepEqual([lengthAt(follower, "large"), follower.machine.revision], [5, revision + 2]);
});

/** Returns how many parts the late follower lacked at most, and how long the command took. */
function stageBesideLateFollower(
  delayMs: number,
  seed = 1,
): { lackedParts: number; tookMs: number } {
  const cluster = open(seed);
  cluster.longWorkMs = 0;
  cluster.run(1_000);
  const { leader, follower: late, network, scheduler } = cluster;
  network.conduct = (message) =>
    message.kind === "raft" && message.envelope.to === late.id
      ? { isLost: false, delayMs }
      : undefined;
  const fromMs = scheduler.nowMs;
  const outcomes = submit(leader, largeCommand());
  let lackedParts = 0;
  cluster.until("the command is answered", () => {
    const lacked = leader.replica.raft.lastIndex - late.replica.raft.lastIndex;
    lackedParts = Math.max(lackedParts, lacked);
    return outcomes.length > 0;
  });
  assert.equal(outcomes[0]?.kind, "applied");
  return { lackedParts, tookMs: scheduler.nowMs - fromMs };
}

test("Each part of a large command follows as soon as a slower follower has the one before", () => {
  // The random times of the disks move a single run by as much as one part's wait.
  const seeds = [1, 2, 3, 4, 5, 6, 7, 8];
  let longerMs = 0;
  for (const seed of seeds) {
    const soon = stageBesideLateFollower(20, seed);
    const later = stageBesideLateFollower(23, seed);
    assert.deepEqual([soon.lackedParts, later.lackedParts], [1, 1]);
    longerMs += (later.tookMs - soon.tookMs) / seeds.length;
  }
  assert.equal(Math.round(longerMs / 3), 5, "five parts wait 3 ms longer");
});

test("A follower that is much slower delays a large command for a limited time", () => {
  for (const delayMs of [150, 2_000]) {
    // The command may also wait for the next heartbeat, which tells the late follower the commit.
    const runs = [1, 2, 3, 4].map((seed) => stageBesideLateFollower(delayMs, seed));
    for (const { lackedParts, tookMs } of runs) {
      assert.ok(lackedParts > 1 && tookMs < 320, `${lackedParts} parts, ${tookMs} ms`);
    }
    const meanMs = runs.reduce((sum, { tookMs }) => sum + tookMs, 0) / runs.length;
    assert.ok(meanMs < 300, `${meanMs} ms`);
  }
});

test("a large command is executed once at most, wherever its leader dies", () => {
  const seen = new Set<string>();
  for (const entries of [0, 2, 5]) {
    const cluster = open(entries + 1);
    cluster.longWorkMs = 0;
    const { follower, leader } = cluster;
    cluster.run(1_000);
    const { lastIndex } = follower.replica.raft;
    const outcomes = submit(follower, largeCommand());
    cluster.until("parts arrive", () => follower.replica.raft.lastIndex >= lastIndex + entries);
    leader.kill();
    cluster.until("the command is answered", () => outcomes.length > 0);
    cluster.run(1_000);
    const length = lengthAt(follower, "large");
    const kind = outcomes[0]?.kind ?? "";
    assert.ok(length === 5 ? kind !== "not-applied" : length === 0 && kind !== "applied");
    assert.ok(follower.machine.recordBytes < length * 1_000_000 + 10_000, "no part is left");
    seen.add(`${kind} ${length}`);
  }
  assert.deepEqual([...seen], ["applied 5"], "the log tells the origin what happened");
});

test("the first script costs no election, although Lua is slow to load", () => {
  const cluster = open();
  cluster.luaLoadMs = WORK_MS;
  const terms = termsOf(cluster);
  assert.equal(
    cluster.ask(cluster.follower, ["EVAL", "return redis.call('INCR', 'n')", "0"]),
    ":1",
  );
  assert.deepEqual(termsOf(cluster), terms);
});

const GRACE_MS = 1_000;

/** Stops a node as a signal does. Returns the time from when the node noticed the signal. */
function msUntilStopped(cluster: GuardedCluster, { clock, replica }: GuardedNode): number {
  let tookMs: number | undefined;
  clock.deliver(() => {
    const fromMs = clock.now();
    const ended = (): void => {
      tookMs = clock.now() - fromMs;
    };
    replica.leave(() => replica.close(GRACE_MS, ended));
  });
  cluster.run(60_000);
  return tookMs ?? assert.fail("the node has not stopped");
}

test("a stopping follower answers the long work that it has forwarded", () => {
  const cluster = open();
  const { follower } = cluster;
  // A script that the leader does not know takes a second request, which a stop refuses.
  cluster.ask(follower, LONG_SCRIPT);
  cluster.run(2 * WORK_MS);
  const replies = [LONG_SCRIPT, PUSH_MANY].map((words) => cluster.send(follower, [words]));
  cluster.run(100);
  msUntilStopped(cluster, follower);
  assert.deepEqual(replies, [[":1"], [`:${MANY}`]]);
});

const STOPPING = "-TRYAGAIN this node is stopping; nothing was done";

for (const [work, words] of [
  ["scripts", LONG_SCRIPT],
  ["long commands", PUSH_MANY],
] as const) {
  for (const hasSuccessor of [true, false]) {
    const who = hasSuccessor ? "A leader" : "A leader without a successor";
    test(`${who} refuses the waiting ${work} when it stops`, () => {
      const cluster = open();
      const { leader } = cluster;
      cluster.ask(leader, LONG_SCRIPT);
      cluster.run(2 * WORK_MS);
      const before = leader.machine.revision;
      if (!hasSuccessor) {
        cluster.network.conduct = (message) =>
          message.kind === "raft" && message.envelope.message.kind === "timeout-now"
            ? { isLost: true, delayMs: 0 }
            : undefined;
      }
      const replies = Array.from({ length: 12 }, () => cluster.send(leader, [words]));
      cluster.run(1_000);
      const tookMs = msUntilStopped(cluster, leader);
      assert.ok(tookMs < WORK_MS + 2 * GRACE_MS, `${tookMs}`);
      const refused = replies.flat().filter((reply) => reply === STOPPING);
      assert.equal(refused.length, 11, `${replies}`);
      assert.equal(cluster.leader.machine.revision, before + 1, "only one command was executed");
    });
  }
}

test("a queue of long commands delays a stop by about twenty seconds at most", () => {
  const cluster = open();
  const { follower } = cluster;
  const replies = Array.from({ length: 12 }, () => cluster.send(follower, [PUSH_MANY]));
  cluster.run(100);
  const tookMs = msUntilStopped(cluster, follower);
  assert.ok(tookMs > 20_000 && tookMs < GRACE_MS + 20_000 + WORK_MS, `${tookMs}`);
  // The ports and the process still have time for the last answers.
  assert.ok(tookMs - follower.replica.stopPausedMs < GRACE_MS);
  assert.match(`${replies.at(-1)}`, /outcome unknown/u);
});

test("earlier long work does not delay the stop of a node that is cut off", () => {
  const cluster = open();
  const { follower } = cluster;
  cluster.ask(follower, PUSH_MANY);
  cluster.run(WORK_MS);
  cluster.network.conduct = () => ({ isLost: true, delayMs: 0 });
  const reply = cluster.send(follower, [["INCR", "n"]]);
  cluster.run(10);
  assert.ok(msUntilStopped(cluster, follower) < 2 * GRACE_MS);
  assert.match(`${reply}`, /outcome unknown/u);
});
