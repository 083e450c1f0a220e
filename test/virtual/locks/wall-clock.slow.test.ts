/**
 * Tests how a leader counts outages by the clocks, mostly with `clock=wall` at level 12, where that
 * ends leases, too. In each test, the ledger also checks that no deadline can end early.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type ConfChange, wallClockOf } from "../../../raft/index.ts";
import { LEVEL_12 } from "../../../server/kv/testing/levels.ts";
import { nextLeader, runUntil } from "../failover/calm-cluster.ts";
import { additionOf } from "../simulation/faults/membership-faults.ts";
import { handOver } from "../simulation/faults/sickness.ts";
import { type SimulatedNode, WALL_CLOCK_MS } from "../simulation/node/node.ts";
import {
  Holders,
  hangDisks,
  LEASES,
  OUTAGE_MS,
  OUTAGES,
  put,
  send,
  suspend,
  TTL_MS,
  write,
} from "./holders.ts";

const HOUR_MS = 3_600_000;
const SLACK_MS = 1_500;
/** An idle leader ticks a few times within this. */
const TICKS_MS = 200;
/** The 50 ms of the design, and the rounding of two times. */
const EARLY_MS_MAX = 52;
const READ = { consistency: "linearizable", minRevision: 0, forward: true } as const;

function counting(nodes = 3): Holders {
  return new Holders(1, nodes, LEVEL_12, "wall");
}

/** Reads at every running node until it answers. Returns all that these first reads have seen. */
function firstSeen(
  holders: Holders,
  look = (node: SimulatedNode) => holders.alive(node),
): readonly string[] {
  const { cluster } = holders;
  const seen: (readonly string[])[] = [];
  const read = (node: SimulatedNode): void =>
    cluster.read(node, READ, ({ kind }) => {
      if (kind === "granted") seen.push(look(node));
      else cluster.scheduler.after(1, () => read(node));
    });
  for (const node of cluster.nodes) read(node);
  runUntil(cluster, () => seen.length === cluster.nodes.length);
  return seen.flat();
}

function restart(holders: Holders, durationMs = OUTAGE_MS): void {
  holders.kill(holders.cluster.nodes, durationMs);
}

/** A machine that sleeps stops its monotonic clock, too. */
function sleep(holders: Holders): void {
  for (const node of holders.cluster.nodes) node.setClockRate(1e-9);
  suspend(holders);
  for (const node of holders.cluster.nodes) node.setClockRate(1);
}

function setErrors({ cluster }: Holders, ...errorsMs: readonly number[]): void {
  for (const [at, node] of cluster.nodes.entries()) node.wallClockErrorMs = errorsMs[at] ?? 0;
}

/** Asserts that the dates of the entries during `change`, and of one more, have this error. */
function assertDates(holders: Holders, errorMs: number, change: () => void): void {
  const { network, scheduler } = holders.cluster;
  const errorsMs: number[] = [];
  network.conduct = (sent) => {
    const message = sent.kind === "raft" ? sent.envelope.message : undefined;
    for (const entry of message?.kind === "append-entries" ? message.entries : []) {
      if (entry.type !== "command") continue;
      errorsMs.push(wallClockOf(entry) - WALL_CLOCK_MS - scheduler.nowMs);
    }
    return undefined;
  };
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
  test(`No read sees an expired lease, lock or key after ${name}`, () => {
    const holders = counting();
    outage(holders);
    assert.deepEqual(firstSeen(holders), []);
  });
}

test("No read sees what has expired in an outage that growing stalls have preceded", () => {
  const holders = counting();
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
  const look = ({ process }: SimulatedNode) =>
    process?.machine.reader.get("short") ? ["short"] : [];
  assert.deepEqual(firstSeen(holders, look), []);
});

test("A single node counts each kind of outage by its own clock", () => {
  const hang = (holders: Holders): void => hangDisks(holders, holders.cluster.nodes);
  for (const outage of [restart, suspend, sleep, hang]) {
    const holders = counting(1);
    outage(holders);
    assert.deepEqual(firstSeen(holders), [], outage.name);
  }
});

test("Expired leases do not wait for the grace of a new leader, since nobody can renew them", () => {
  const holders = counting();
  const { ledger } = holders.cluster;
  const before = ledger.lastIndex;
  restart(holders);
  firstSeen(holders);
  assert.ok(ledger.lastIndex - before < 10, `${ledger.lastIndex - before} entries`);
});

test("What outlives an outage expires at its date", () => {
  const holders = counting();
  restart(holders, TTL_MS / 2);
  holders.assertEnds(TTL_MS / 2 - SLACK_MS, TTL_MS / 2);
});

test("The first write after an outage gets its whole time to live", () => {
  for (const outage of [restart, suspend, sleep]) {
    const holders = counting();
    outage(holders);
    write(holders.cluster, put("free 1"));
    holders.run(TTL_MS - SLACK_MS);
    assert.deepEqual(holders.alive(), ["key"], outage.name);
  }
});

test("A leader that has not applied the setting yet still counts the outage", () => {
  const holders = counting();
  const { cluster } = holders;
  const former = nextLeader(cluster);
  const [next, other] = holders.followers;
  assert.ok(next !== undefined && other !== undefined);
  holders.setClock("off");
  write(cluster, put("free 2"));
  holders.run(TICKS_MS);
  next.crash("everything");
  holders.setClock("wall");
  holders.run(TICKS_MS);
  // The next leader gets the longest log in one batch, so its disk knows of no commit in it.
  other.crash("everything");
  send(cluster, put("free 3"), () => {});
  next.start();
  const lastIndexOf = ({ process }: SimulatedNode) => process?.replica.raft.lastIndex;
  runUntil(cluster, () => lastIndexOf(next) === lastIndexOf(former));
  former.crash("everything");
  holders.run(10);
  holders.kill([next, other], OUTAGE_MS);
  assert.equal(nextLeader(cluster), next);
  assert.equal(next.process?.machine.watched.wallClock.offsetMs, undefined);
  write(cluster, put("free 2"));
  assert.deepEqual(holders.alive(), []);
});

test("Time that a clock which is a little behind has left out is not made up later", () => {
  const holders = counting();
  setErrors(holders, -900, HOUR_MS);
  restart(holders);
  write(holders.cluster, put("free 1"));
  setErrors(holders);
  holders.run(TTL_MS - TICKS_MS);
  assert.deepEqual(holders.alive(), ["key"]);
});

test("No request is served before the last of many expired keys is removed", () => {
  const holders = counting();
  const { cluster } = holders;
  const keys = Array.from({ length: 2_100 }, (_, at) => `many ${at}`);
  const results: unknown[] = [];
  for (const [at, key] of keys.entries()) {
    send(cluster, put(key), (result) => results.push(result));
    if (at % 100 === 99) runUntil(cluster, () => results.length > at);
  }
  const left = ({ process }: SimulatedNode) =>
    keys.filter((key) => process?.machine.reader.get(key));
  assert.equal(left(nextLeader(cluster)).length, keys.length);
  suspend(holders);
  const seenByWrite: number[] = [];
  const leader = nextLeader(cluster);
  send(cluster, put("free 2"), () => seenByWrite.push(left(leader).length));
  assert.equal(firstSeen(holders, left).length, 0);
  runUntil(cluster, () => seenByWrite.length > 0);
  assert.deepEqual(seenByWrite, [0]);
});

for (const errorMs of [HOUR_MS, -HOUR_MS]) {
  test(`A leader whose clock is wrong by ${errorMs} ms counts only the true outage`, () => {
    const holders = counting();
    holders.setClock("off");
    const leader = nextLeader(holders.cluster);
    leader.wallClockErrorMs = -errorMs;
    holders.setClock("wall");
    holders.run(1_000);
    leader.wallClockErrorMs = errorMs;
    for (const node of holders.cluster.nodes) node.stall(9_000);
    holders.run(9_000);
    holders.assertEnds(TTL_MS / 2 - TICKS_MS, TTL_MS / 2 + TICKS_MS);
  });
}

for (const errorMs of [HOUR_MS, -HOUR_MS]) {
  test(`A leader whose clock jumps by ${errorMs} ms, and back, dates entries by the majority`, () => {
    const holders = counting();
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
  const holders = counting();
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

test("A leader keeps its own date without the setting, or without a majority against it", () => {
  for (const [mode, otherErrorMs] of [
    ["off", 0],
    ["wall", -HOUR_MS],
  ] as const) {
    const holders = counting();
    holders.setClock(mode);
    holders.run(TICKS_MS);
    const [, other = assert.fail()] = holders.followers;
    assertDates(holders, HOUR_MS, () => {
      other.wallClockErrorMs = otherErrorMs;
      nextLeader(holders.cluster).wallClockErrorMs = HOUR_MS;
    });
  }
});

test("New voters whose clocks are ahead of a single one expire nothing", () => {
  const holders = counting(1);
  const { cluster } = holders;
  for (const node of [cluster.join(), cluster.join()]) {
    node.wallClockErrorMs = HOUR_MS;
    node.featureLevelMax = LEVEL_12;
    runUntil(cluster, () => node.process !== undefined);
    changeMembers(holders, additionOf(node));
    runUntil(cluster, () => {
      const members = cluster.leader?.process?.replica.raft.configuration.members ?? [];
      return members.some(({ id, role }) => id === node.id && role === "voter");
    });
    holders.run(TICKS_MS);
  }
  holders.run(3_000);
  assert.equal(holders.alive().length, 5);
  restart(holders);
  assert.deepEqual(firstSeen(holders), [], "an outage still counts");
});

test("The last voter expires nothing although its clock is ahead of the removed ones", () => {
  const holders = counting();
  const { followers } = holders;
  holders.setClock("off");
  for (const node of followers) node.wallClockErrorMs = -HOUR_MS;
  holders.setClock("wall");
  holders.run(1_000);
  for (const { id } of followers) changeMembers(holders, { kind: "remove", id });
  holders.run(3_000);
  assert.equal(holders.alive().length, 5);
});

test("Without clocks that agree, the cluster serves, and that outage never counts", () => {
  const holders = counting();
  setErrors(holders, HOUR_MS, -HOUR_MS);
  restart(holders);
  assert.equal(firstSeen(holders).length, 15);
  write(holders.cluster, put("free 2"));
  setErrors(holders);
  holders.run(3_000);
  assert.equal(holders.alive().length, 5);
  restart(holders);
  assert.deepEqual(firstSeen(holders), [], "the next outage counts again");
});

/** A leader of level 13 raises the offset by an hour, because no two clocks agree. */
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
  assert.deepEqual(firstSeen(holders), [...LEASES, ...LEASES, ...LEASES]);
});

test("Clocks that disagree and are then all behind expire nothing when they are corrected", () => {
  const holders = afterDisagreement();
  setErrors(holders, -HOUR_MS, -HOUR_MS, -HOUR_MS);
  holders.run(3_000);
  setErrors(holders);
  holders.run(3_000);
  assert.equal(holders.alive().length, 5);
});

test("Two nodes serve although one has a wrong clock and the third is lost", () => {
  const holders = counting();
  const [wrong] = holders.followers;
  assert.ok(wrong !== undefined);
  wrong.wallClockErrorMs = HOUR_MS;
  nextLeader(holders.cluster).crash("everything");
  write(holders.cluster, put("free 2"));
  assert.equal(holders.alive().length, 5);
});

test("Turning the setting on or off expires nothing, even after an outage", () => {
  const holders = counting();
  holders.setClock("off");
  restart(holders);
  firstSeen(holders);
  for (const mode of ["wall", "wall", "off"] as const) {
    holders.setClock(mode);
    holders.run(2_000);
  }
  holders.assertEnds(TTL_MS - 6_000 - SLACK_MS, TTL_MS - 6_000 + SLACK_MS);
});

test("Clocks that are all behind for a while expire nothing when they are corrected", () => {
  const holders = counting();
  setErrors(holders, -HOUR_MS, -HOUR_MS, -HOUR_MS);
  holders.run(TTL_MS / 2);
  setErrors(holders);
  holders.assertEnds(TTL_MS / 2 - SLACK_MS, TTL_MS / 2 + SLACK_MS);
});

test("Ten minutes after all clocks were set back for good, an outage counts again", () => {
  const holders = counting();
  setErrors(holders, -HOUR_MS, -HOUR_MS, -HOUR_MS);
  holders.run(605_000);
  write(holders.cluster, put("free 1"));
  restart(holders);
  assert.deepEqual(firstSeen(holders), []);
});

test("With full disks, reads go on, and the time counts once there is room", () => {
  const holders = counting(1);
  const leader = nextLeader(holders.cluster);
  leader.drive.isFull = true;
  const isReady = (): boolean => leader.process?.replica.isReady === true;
  while (isReady()) {
    send(holders.cluster, put("free 2"), () => {});
    holders.run(2);
  }
  holders.run(OUTAGE_MS);
  assert.equal(firstSeen(holders).length, 5);
  leader.drive.isFull = false;
  runUntil(holders.cluster, isReady);
  assert.deepEqual(firstSeen(holders), []);
});

test("An outage counts for access tokens only once a disk has room", () => {
  const holders = counting(1);
  const leader = nextLeader(holders.cluster);
  const { replica } = leader.process ?? assert.fail();
  leader.drive.isFull = true;
  while (replica.isReady) {
    send(holders.cluster, put("free 2"), () => {});
    holders.run(2);
  }
  // A token is valid until this time has reached its deadline.
  const deadline = replica.clusterTime + TTL_MS;
  suspend(holders);
  firstSeen(holders);
  assert.ok(replica.clusterTime < deadline);
  leader.drive.isFull = false;
  runUntil(holders.cluster, () => replica.isReady);
  firstSeen(holders);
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
