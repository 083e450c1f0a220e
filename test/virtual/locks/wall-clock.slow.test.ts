/**
 * Tests how a leader counts outages by the clocks. In each test, the ledger also checks that no
 * deadline can end early.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type ConfChange, type Entry, wallClockOf } from "../../../raft/index.ts";
import { EVERYTHING, NO_KEYS, readShowing, type Shown } from "../../../server/api/due/shown.ts";
import type { ReadOutcome } from "../../../server/replica/outcome.ts";
import { calmCluster, nextLeader, runUntil } from "../failover/calm-cluster.ts";
import type { Cluster } from "../simulation/cluster.ts";
import { fork } from "../simulation/environment/chance.ts";
import { additionOf } from "../simulation/faults/membership-faults.ts";
import { handOver } from "../simulation/faults/sickness.ts";
import { type SimulatedNode, WALL_CLOCK_MS } from "../simulation/node/node.ts";
import type { Process } from "../simulation/node/node-parts.ts";
import { ProcessGateway } from "../simulation/node/process-gateway.ts";
import {
  ALL,
  HOUR_MS,
  Holders,
  hangDisks,
  LEASES,
  OUTAGE_MS,
  OUTAGES,
  put,
  restart,
  send,
  setErrors,
  suspend,
  TTL_MS,
  write,
} from "./holders.ts";

const SLACK_MS = 1_500;
/** An idle leader ticks a few times within this. */
const TICKS_MS = 200;
/** The 50 ms of the design, and the rounding of two times. */
const EARLY_MS_MAX = 52;

/** Reads as a client does, so that the log first removes what the read would show as expired. */
function read(
  cluster: Cluster,
  node: SimulatedNode,
  shows: Shown,
  done: (outcome: ReadOutcome | undefined) => void,
): void {
  cluster.call(
    node,
    () => done(undefined),
    (process, settle) => {
      const gateway = new ProcessGateway(cluster, process, fork(cluster.seed, "reads"));
      gateway.read(readShowing(shows), (outcome) => {
        settle();
        done(outcome);
      });
    },
  );
}

/** Reads all keys at each node until the node answers. Returns what `look` sees at that moment. */
function firstReads<Seen>(
  cluster: Cluster,
  look: (node: SimulatedNode) => Seen,
  nodes: readonly SimulatedNode[] = cluster.nodes,
): readonly Seen[] {
  const seen: Seen[] = [];
  const ask = (node: SimulatedNode): void =>
    read(cluster, node, EVERYTHING, (outcome) => {
      if (outcome?.kind === "granted") seen.push(look(node));
      else cluster.scheduler.after(1, () => ask(node));
    });
  for (const node of nodes) ask(node);
  runUntil(cluster, () => seen.length === nodes.length);
  return seen;
}

/** How a read of no key ends at the node, and then a read of all keys. */
function outcomesAt(cluster: Cluster, node: SimulatedNode): readonly (string | undefined)[] {
  return [NO_KEYS, EVERYTHING].map((shows) => {
    const outcomes: (ReadOutcome | undefined)[] = [];
    read(cluster, node, shows, (outcome) => outcomes.push(outcome));
    runUntil(cluster, () => outcomes.length > 0);
    const [outcome] = outcomes;
    return outcome?.kind === "refused" ? outcome.reason : outcome?.kind;
  });
}

/** Asserts that the first read at each node finds just these alive. */
function assertFirstSeen(holders: Holders, alive: readonly string[], message?: string): void {
  const seen = firstReads(holders.cluster, (node) => holders.alive(node));
  assert.deepEqual(seen, Array(seen.length).fill(alive), message);
}

function has({ process }: SimulatedNode, key: string): boolean {
  return (process ?? assert.fail()).machine.reader.get(key) !== undefined;
}

/** A machine that sleeps stops its monotonic clock, too. */
function sleep(holders: Holders): void {
  for (const node of holders.cluster.nodes) node.setClockRate(1e-9);
  suspend(holders);
  for (const node of holders.cluster.nodes) node.setClockRate(1);
}

/** Asserts that the key of the holders ends between these times from now. */
function assertKeyEnds(holders: Holders, earliestMs: number, latestMs: number): void {
  const { cluster } = holders;
  const endMs = cluster.scheduler.nowMs + latestMs;
  holders.run(earliestMs);
  // A write ends whatever is due.
  write(cluster, put("free 2"));
  assert.ok(has(nextLeader(cluster), "free 1"), "the key has expired early");
  holders.run(endMs - cluster.scheduler.nowMs);
  assert.ok(!has(nextLeader(cluster), "free 1"), "the key has expired late");
}

/** Calls `sent` for each entry that a leader sends from now on. */
function onEntry({ network }: Cluster, sent: (entry: Entry) => void): void {
  network.conduct = (packet) => {
    const message = packet.kind === "raft" ? packet.envelope.message : undefined;
    if (message?.kind === "append-entries") for (const entry of message.entries) sent(entry);
    return undefined;
  };
}

/** Asserts that the dates of the entries during `change`, and of one more, have this error. */
function assertDates(holders: Holders, errorMs: number, change: () => void): void {
  const { scheduler } = holders.cluster;
  const errorsMs: number[] = [];
  onEntry(holders.cluster, (entry) => {
    if (entry.type !== "command") return;
    errorsMs.push(wallClockOf(entry) - WALL_CLOCK_MS - scheduler.nowMs);
  });
  change();
  write(holders.cluster, put("free 2"));
  assert.ok(errorsMs.length > 0);
  assert.deepEqual(
    errorsMs.filter((ms) => Math.abs(ms - errorMs) > SLACK_MS),
    [],
  );
}

function changeMembers({ cluster }: Holders, change: ConfChange): void {
  const { replica, clock } = nextLeader(cluster).process ?? assert.fail();
  const before = replica.raft.configuration;
  clock.deliver(() => replica.changeMembership(change, () => {}));
  runUntil(cluster, () => replica.raft.configuration !== before);
  cluster.scheduler.runFor(TICKS_MS);
}

const ALL_OUTAGES = { ...OUTAGES, "all nodes restart": restart, "all machines sleep": sleep };

for (const [name, outage] of Object.entries(ALL_OUTAGES)) {
  test(`No read sees an expired key, and each sees the leases and locks, after ${name}`, () => {
    const holders = new Holders(1);
    outage(holders);
    assertFirstSeen(holders, LEASES);
  });
}

test("No read sees what has expired in an outage that growing stalls have preceded", () => {
  const holders = new Holders(1);
  const { cluster } = holders;
  const stallFollowers = (ms: number): void => {
    for (const node of holders.followers) node.stall(ms);
    send(cluster, put("free 2"), () => {});
    holders.run(ms);
  };
  for (let ms = 100; ms < 5_000; ms *= 1.5) {
    stallFollowers(ms);
    holders.run(TICKS_MS);
  }
  write(cluster, put("short", 4_000));
  stallFollowers(6_000);
  assert.deepEqual(
    firstReads(cluster, (node) => has(node, "short")),
    [false, false, false],
  );
});

test("A single node counts each kind of outage by its own clock", () => {
  const hang = (holders: Holders): void => hangDisks(holders, holders.cluster.nodes);
  for (const outage of [restart, suspend, sleep, hang]) {
    const holders = new Holders(1, 1);
    outage(holders);
    assertFirstSeen(holders, LEASES, outage.name);
  }
});

test("An outage is counted in a few entries", () => {
  const holders = new Holders(1);
  const { ledger } = holders.cluster;
  const before = ledger.lastIndex;
  restart(holders);
  assertFirstSeen(holders, LEASES);
  assert.ok(ledger.lastIndex - before < 10, `${ledger.lastIndex - before} entries`);
});

test("A key that outlives an outage expires at its date", () => {
  const holders = new Holders(1);
  restart(holders, TTL_MS / 2);
  assertKeyEnds(holders, TTL_MS / 2 - SLACK_MS, TTL_MS / 2);
});

test("The first write after an outage gets its whole time to live", () => {
  for (const outage of [restart, suspend, sleep]) {
    const holders = new Holders(1);
    outage(holders);
    write(holders.cluster, put("free 1"));
    assertKeyEnds(holders, TTL_MS - TICKS_MS, TTL_MS + TICKS_MS);
  }
});

/**
 * Restarts two nodes after an outage in which a key has expired. The next leader's disk knows of no
 * commit, so only its follower has applied the feature level at which outages count.
 */
function withUnappliedLevel(): { cluster: Cluster; next: SimulatedNode; other: SimulatedNode } {
  const cluster = calmCluster(1);
  const former = nextLeader(cluster);
  const [next = assert.fail(), other = assert.fail()] = cluster.nodes.filter((n) => n !== former);
  const lastIndexOf = ({ process }: SimulatedNode) => process?.replica.raft.lastIndex ?? 0;
  let isRaising = false;
  onEntry(cluster, ({ type }) => {
    isRaising ||= type === "feature-level";
  });
  runUntil(cluster, () => isRaising);
  next.crash("everything");
  runUntil(cluster, () => former.process?.replica.isReady === true);
  for (const key of ["short", "free 2", "free 3"]) write(cluster, put(key));
  cluster.scheduler.runFor(TICKS_MS);
  // The next leader gets the longest log in one batch.
  other.crash("nothing");
  send(cluster, put("free 3"), () => {});
  next.start();
  runUntil(cluster, () => lastIndexOf(next) === lastIndexOf(former));
  former.crash("everything");
  cluster.scheduler.runFor(10);
  next.crash("everything");
  cluster.scheduler.runFor(OUTAGE_MS);
  for (const node of [next, other]) node.start();
  assert.equal(nextLeader(cluster), next);
  const counts = ({ process }: SimulatedNode) => process?.machine.watched.wallClock.countsOutages;
  assert.deepEqual([counts(next), counts(other)], [false, true]);
  return { cluster, next, other };
}

test("A leader that has not applied the feature level yet counts the outage before a write", () => {
  const { cluster, next } = withUnappliedLevel();
  runUntil(cluster, () => next.process?.replica.hasState === true);
  write(cluster, put("free 2"));
  assert.ok(!has(next, "short"));
});

test("A leader that has not applied the feature level yet counts the outage before a read", () => {
  const { cluster, next, other } = withUnappliedLevel();
  const seen = firstReads(cluster, (node) => has(node, "short"), [next, other]);
  assert.deepEqual(seen, [false, false]);
});

test("Time that a clock which is a little behind has left out is not made up later", () => {
  const holders = new Holders(1);
  setErrors(holders, -900, HOUR_MS);
  restart(holders);
  write(holders.cluster, put("free 1"));
  setErrors(holders);
  assertKeyEnds(holders, TTL_MS - TICKS_MS, TTL_MS + TICKS_MS);
});

test("No read sees any of many keys that have expired in an outage", () => {
  const holders = new Holders(1);
  const { cluster } = holders;
  const keys = Array.from({ length: 2_100 }, (_, at) => `many ${at}`);
  const results: unknown[] = [];
  for (const [at, key] of keys.entries()) {
    send(cluster, put(key), (result) => results.push(result));
    if (at % 100 === 99) runUntil(cluster, () => results.length > at);
  }
  const left = (node: SimulatedNode): number => keys.filter((key) => has(node, key)).length;
  assert.equal(left(nextLeader(cluster)), keys.length);
  suspend(holders);
  assert.deepEqual(firstReads(cluster, left), [0, 0, 0]);
});

for (const errorMs of [HOUR_MS, -HOUR_MS]) {
  test(`A leader whose clock is wrong by ${errorMs} ms counts only the true outage`, () => {
    const holders = new Holders(1);
    const leader = nextLeader(holders.cluster);
    leader.wallClockErrorMs = -errorMs;
    holders.run(1_000);
    leader.wallClockErrorMs = errorMs;
    for (const node of holders.cluster.nodes) node.stall(9_000);
    holders.run(9_000);
    assertKeyEnds(holders, TTL_MS / 2 - TICKS_MS, TTL_MS / 2 + TICKS_MS);
  });
}

for (const errorMs of [HOUR_MS, -HOUR_MS]) {
  test(`A leader whose clock jumps by ${errorMs} ms, and back, dates entries by the majority`, () => {
    const holders = new Holders(1);
    const leader = nextLeader(holders.cluster);
    holders.run(TICKS_MS);
    for (const ms of [errorMs, 0]) {
      assertDates(holders, 0, () => {
        leader.wallClockErrorMs = ms;
      });
    }
  });
}

test("A new leader with a wrong clock dates no entry by it, even if something is due", () => {
  const holders = new Holders(1);
  const { cluster } = holders;
  const [wrong = assert.fail()] = holders.followers;
  wrong.wallClockErrorMs = HOUR_MS;
  assertDates(holders, 0, () => {
    for (let at = 0; at < 50; at += 1) send(cluster, put(`due ${at}`, 100 + 10 * at), () => {});
    holders.run(TICKS_MS);
    cluster.network.distanceMs = 20;
    handOver(cluster, wrong.id);
    holders.run(1_000);
  });
  assert.ok(wrong.isLeader);
});

test("A leader keeps its own date without a majority against it", () => {
  const holders = new Holders(1);
  holders.run(TICKS_MS);
  const [, other = assert.fail()] = holders.followers;
  assertDates(holders, HOUR_MS, () => {
    other.wallClockErrorMs = -HOUR_MS;
    nextLeader(holders.cluster).wallClockErrorMs = HOUR_MS;
  });
});

test("New voters whose clocks are ahead of a single one expire nothing", () => {
  const holders = new Holders(1, 1);
  const { cluster } = holders;
  for (const node of [cluster.join(), cluster.join()]) {
    node.wallClockErrorMs = HOUR_MS;
    runUntil(cluster, () => node.process !== undefined);
    changeMembers(holders, additionOf(node));
    runUntil(cluster, () => {
      const members = cluster.leader?.process?.replica.raft.configuration.members ?? [];
      return members.some(({ id, role }) => id === node.id && role === "voter");
    });
    holders.run(TICKS_MS);
  }
  holders.run(3_000);
  assert.deepEqual(holders.alive(), ALL);
  restart(holders);
  assertFirstSeen(holders, LEASES, "an outage still counts");
});

test("The last voter expires nothing although its clock is ahead of the removed ones", () => {
  const holders = new Holders(1);
  const { followers } = holders;
  for (const node of followers) node.wallClockErrorMs = -HOUR_MS;
  // The offset follows a majority's step back only after ten minutes.
  holders.run(605_000);
  write(holders.cluster, put("free 1"));
  for (const { id } of followers) changeMembers(holders, { kind: "remove", id });
  holders.run(3_000);
  assert.deepEqual(holders.alive(), ["key"]);
});

test("An outage counts without clocks that agree, if the slower of the closest two is right", () => {
  const holders = new Holders(1);
  setErrors(holders, HOUR_MS, -2 * HOUR_MS);
  restart(holders);
  assertFirstSeen(holders, LEASES);
});

test("If the slower of the closest two clocks is far behind, that outage never counts", () => {
  const holders = new Holders(1);
  setErrors(holders, -HOUR_MS, 2 * HOUR_MS);
  restart(holders);
  assertFirstSeen(holders, ALL);
  write(holders.cluster, put("free 2"));
  setErrors(holders);
  holders.run(3_000);
  assert.deepEqual(holders.alive(), ALL);
  restart(holders);
  assertFirstSeen(holders, LEASES, "the next outage counts again");
});

/** The leader raises the offset by an hour, because no two clocks agree. */
function afterDisagreement(): Holders {
  const holders = new Holders(1);
  setErrors(holders, HOUR_MS, -2 * HOUR_MS);
  restart(holders, TICKS_MS);
  write(holders.cluster, put("free 2"));
  return holders;
}

test("A later leader counts outages again as soon as the clocks agree", () => {
  const holders = afterDisagreement();
  setErrors(holders);
  restart(holders, TICKS_MS);
  holders.run(5_000);
  restart(holders);
  assertFirstSeen(holders, LEASES);
});

test("Clocks that disagree and are then all behind expire nothing when they are corrected", () => {
  const holders = afterDisagreement();
  setErrors(holders, -HOUR_MS, -HOUR_MS, -HOUR_MS);
  holders.run(3_000);
  setErrors(holders);
  holders.run(3_000);
  assert.deepEqual(holders.alive(), ALL);
});

test("Two nodes serve although one has a wrong clock and the third is lost", () => {
  const holders = new Holders(1);
  const [wrong] = holders.followers;
  assert.ok(wrong !== undefined);
  wrong.wallClockErrorMs = HOUR_MS;
  nextLeader(holders.cluster).crash("everything");
  write(holders.cluster, put("free 2"));
  assert.deepEqual(holders.alive(), ALL);
});

test("Clocks that are all behind for a while expire nothing when they are corrected", () => {
  const holders = new Holders(1);
  setErrors(holders, -HOUR_MS, -HOUR_MS, -HOUR_MS);
  holders.run(TTL_MS / 2);
  setErrors(holders);
  holders.assertEnds(TTL_MS / 2 - SLACK_MS, TTL_MS / 2 + SLACK_MS);
});

test("Ten minutes after all clocks were set back for good, an outage counts again", () => {
  const holders = new Holders(1);
  setErrors(holders, -HOUR_MS, -HOUR_MS, -HOUR_MS);
  holders.run(605_000);
  write(holders.cluster, put("free 1"));
  restart(holders);
  assertFirstSeen(holders, []);
});

/** A single node whose disk is full. */
function withFullDisk(): { holders: Holders; leader: SimulatedNode; replica: Process["replica"] } {
  const holders = new Holders(1, 1);
  const leader = nextLeader(holders.cluster);
  const { replica } = leader.process ?? assert.fail();
  leader.drive.isFull = true;
  while (replica.isReady) {
    send(holders.cluster, put("free 2"), () => {});
    holders.run(2);
  }
  return { holders, leader, replica };
}

test("With a full disk, reads go on, except for those of a key that has expired", () => {
  const { holders, leader, replica } = withFullDisk();
  holders.run(OUTAGE_MS);
  assert.deepEqual(outcomesAt(holders.cluster, leader), ["granted", "unremoved"]);
  leader.drive.isFull = false;
  runUntil(holders.cluster, () => replica.isReady);
  assertFirstSeen(holders, LEASES);
});

test("An outage counts for access tokens although the disk is full", () => {
  const { holders, leader, replica } = withFullDisk();
  // A token is valid until this time has reached its deadline.
  const deadline = replica.clusterTime + TTL_MS;
  suspend(holders);
  assert.deepEqual(outcomesAt(holders.cluster, leader), ["granted", "unremoved"]);
  assert.ok(replica.clusterTime > deadline);
});

for (const skewMs of [20, 35, 45]) {
  test(`A jump makes up little of what a leader has lost in small steps, with a skew of ${skewMs} ms`, () => {
    const holders = new Holders(1, 3);
    const { cluster } = holders;
    const leader = nextLeader(cluster);
    const [behind, wrong] = cluster.nodes.filter((node) => node !== leader);
    assert.ok(behind !== undefined && wrong !== undefined);
    const timeOf = () => leader.process?.replica.clusterTime ?? assert.fail();
    const lagMs = () => cluster.scheduler.nowMs - timeOf();
    for (let steps = 1; steps <= 24; steps += 1) {
      behind.wallClockErrorMs = -skewMs;
      wrong.wallClockErrorMs = HOUR_MS;
      for (let step = 0; step < steps; step += 1) {
        leader.setClockRate(1e-9);
        cluster.scheduler.runFor(5);
        leader.setClockRate(1);
        write(cluster, put("free 1"));
      }
      const lagAtWriteMs = lagMs();
      setErrors(holders);
      cluster.scheduler.runFor(2_000);
      const madeUpMs = lagAtWriteMs - lagMs();
      assert.ok(madeUpMs <= EARLY_MS_MAX, `${madeUpMs} ms after ${steps} steps`);
    }
  });
}
