import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { type Role, type TransferStarted, wallClockOf } from "../../../raft/index.ts";
import { LOWEST_SERVED_LEVEL } from "../../platform/features.ts";
import { LeaderDuties } from "./leader-duties.ts";

const SELF = 1;

/** Node 1 of three, as far as a leader's duties look at it. */
class Bench {
  role: Role = "leader";
  term = 1;
  hasRoom = true;
  isServing = true;
  nowMs = 1;
  withRoom: readonly number[] = [];
  timesAsked = 0;
  timesStopped = 0;
  /** The members to which leadership was to be transferred, once for each attempt. */
  readonly offers: number[] = [];
  transferResult: TransferStarted = "started";
  /** Wall clocks of empty lists of commands. */
  readonly told: number[] = [];
  featureLevel = LOWEST_SERVED_LEVEL;
  wanted: readonly Uint8Array[] = [];
  readonly submitted: Uint8Array[] = [];
  readonly #decide: (() => void)[] = [];
  readonly #duties: LeaderDuties<string>;

  constructor() {
    const role = (): Role => this.role;
    const term = (): number => this.term;
    const level = (): number => this.featureLevel;
    this.#duties = new LeaderDuties<string>({
      node: {
        get role() {
          return role();
        },
        get term() {
          return term();
        },
        lastIndex: 7,
        status: () => ({ id: SELF, progress: [followerAt(2, 5), followerAt(3, 6)] }),
        clusterTime: () => 100,
        lastTime: 0,
        uncommittedPauseMs: 0,
        proposeTime: () => assert.fail("only a probe at an old level is such an entry"),
        stopTime: () => {
          this.timesStopped += 1;
        },
        propose: (data) => {
          const place = { group: 0, term: 1, index: 8, time: 100 } as const;
          this.told.push(wallClockOf({ type: "command", data, ...place }));
          return { kind: "overloaded" };
        },
        transferLeadership: (to) => {
          this.offers.push(to);
          return this.transferResult;
        },
      },
      grace: { leasesEndBy: undefined },
      storage: { hasRoom: () => this.hasRoom },
      machine: {
        nextDeadline: () => 50,
        wanted: () => this.wanted,
        get featureLevel() {
          return level();
        },
      },
      isServing: () => this.isServing,
      knowsDate: () => true,
      wallClock: () => 1_700_000_000_000,
      submit: (command, done) => {
        this.submitted.push(command);
        this.#decide.push(done);
      },
      isLinked: () => true,
      clock: { now: () => this.nowMs },
      askForRoom: (done) => {
        this.timesAsked += 1;
        done(new Set(this.withRoom));
      },
    });
  }

  get duties(): LeaderDuties<string> {
    return this.#duties;
  }

  /** Settles one more command. */
  decide(): void {
    this.#decide.shift()?.();
  }

  tick(role: Role, hasRoom: boolean, term = this.term): void {
    this.role = role;
    this.term = term;
    this.hasRoom = hasRoom;
    this.#duties.tick(this.nowMs, 0);
  }
}

function followerAt(id: number, matchIndex: number) {
  const progress = {
    role: "voter",
    state: "replicate",
    active: true,
    ackedRound: 0,
    inflight: 0,
  } as const;
  return { id, matchIndex, nextIndex: matchIndex + 1, ...progress };
}

describe("a leader whose disk is full", () => {
  test("offers leadership to whoever is furthest along, until somebody takes it", () => {
    const bench = new Bench();
    bench.tick("leader", true);
    assert.deepEqual(bench.offers, []);
    bench.tick("leader", false);
    bench.tick("leader", false);
    assert.deepEqual(bench.offers, [3, 3]);
  });

  test("keeps it when it comes back: all may be full, and each election takes space", () => {
    const bench = new Bench();
    bench.tick("leader", false);
    bench.tick("follower", false, 2);
    bench.tick("leader", false, 3);
    bench.tick("leader", false);
    assert.deepEqual(bench.offers, [3]);
  });

  test("keeps it also when it was away for less than a tick", () => {
    const bench = new Bench();
    bench.tick("leader", false);
    bench.tick("leader", false, 3);
    bench.tick("leader", false, 5);
    assert.deepEqual(bench.offers, [3]);
  });

  test("transfers leadership again the next time the disk is full", () => {
    const bench = new Bench();
    bench.tick("leader", false);
    bench.tick("follower", false, 2);
    bench.tick("follower", true);
    bench.tick("leader", false, 3);
    assert.deepEqual(bench.offers, [3, 3]);
  });

  test("hands over again once a majority reports room, and asks once a second", () => {
    const bench = new Bench();
    bench.tick("leader", false);
    for (const withRoom of [[], [2], [3], [2, 4], [2, 3]]) {
      assert.deepEqual(bench.offers, [3]);
      bench.withRoom = withRoom;
      bench.nowMs += 1_000;
      bench.tick("leader", false, 3);
      bench.tick("leader", false);
    }
    assert.deepEqual([bench.offers, bench.timesAsked], [[3, 3], 5]);
  });

  test("stays if its own report shows room, since the reports then miss the cause", () => {
    const bench = new Bench();
    bench.tick("leader", false);
    bench.withRoom = [SELF, 2, 3];
    bench.tick("leader", false, 3);
    assert.deepEqual([bench.offers, bench.timesAsked], [[3], 1]);
  });

  test("writes no time entries", () => {
    const bench = new Bench();
    bench.tick("leader", false);
    assert.equal(bench.told.length, 0);
    bench.tick("leader", true);
    assert.equal(bench.told.length, 1);
  });
});

test("A transfer that is under way keeps the reason with which it began", () => {
  const bench = new Bench();
  bench.tick("leader", false);
  bench.transferResult = "in-progress";
  bench.duties.handOver("stopping", bench.nowMs);
  assert.equal(bench.duties.transferReason, "no-room");
  bench.transferResult = "started";
  bench.duties.handOver("stopping", bench.nowMs);
  assert.equal(bench.duties.transferReason, "stopping");
});

test("a leader proposes nothing until it has a served level, and then tells its wall clock", () => {
  const bench = new Bench();
  bench.wanted = [Uint8Array.of(1)];
  bench.featureLevel = LOWEST_SERVED_LEVEL - 1;
  bench.tick("leader", true);
  assert.deepEqual([bench.told, bench.submitted], [[], []]);
  bench.featureLevel = LOWEST_SERVED_LEVEL;
  bench.tick("leader", true);
  assert.deepEqual([bench.told, bench.submitted], [[1_700_000_000_000], bench.wanted]);
});

test("what the machine wants is proposed by a leader, and then what it wants next", () => {
  const bench = new Bench();
  const commands = [Uint8Array.of(1), Uint8Array.of(2)];
  bench.wanted = commands;
  bench.tick("follower", true);
  assert.deepEqual(bench.submitted, []);
  bench.tick("leader", true);
  bench.decide();
  bench.tick("leader", true);
  assert.deepEqual(bench.submitted, commands);
  bench.decide();
  bench.tick("leader", true);
  assert.deepEqual(bench.submitted, [...commands, ...commands]);
  bench.decide();
  bench.decide();
  bench.wanted = [];
  bench.tick("leader", true);
  assert.equal(bench.submitted.length, 4);
});

test("the cluster time stops while the leader has a full disk, or does not serve", () => {
  const bench = new Bench();
  bench.tick("leader", true);
  assert.equal(bench.timesStopped, 0);
  bench.tick("leader", false);
  assert.equal(bench.timesStopped, 1);
  bench.isServing = false;
  bench.tick("leader", true);
  assert.equal(bench.timesStopped, 2);
});
