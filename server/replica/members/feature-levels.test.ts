import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { Configuration, Role } from "../../../raft/index.ts";
import { LOWEST_SERVED_LEVEL } from "../../platform/features.ts";
import { FeatureLevels } from "./feature-levels.ts";

const OLD = LOWEST_SERVED_LEVEL - 1;
const LOWEST = LOWEST_SERVED_LEVEL;
const NEXT = LOWEST_SERVED_LEVEL + 1;

interface Setting {
  readonly featureLevel?: number;
  readonly revision?: number;
  readonly risesAlone?: boolean;
  readonly absentFounders?: readonly number[];
  /** Whether the configuration has the incarnations of the members. */
  readonly isIdentified?: boolean;
}

/** Node 1 of three voters and a learner, with a build that supports the level `NEXT`. */
class Bench {
  role: Role = "leader";
  term = 1;
  lastIndex = 10;
  appliedIndex = 10;
  isCaughtUp = true;
  readonly machine: { featureLevel: number; revision: number };
  readonly proposed: number[] = [];
  readonly successors: number[][] = [];
  readonly levels: FeatureLevels<string>;

  constructor(setting: Setting = {}) {
    const { featureLevel = 0, revision = 0, risesAlone = false, absentFounders = [] } = setting;
    const bench = this;
    const members: Configuration["members"] = [1, 2, 3, 4].map((id) => ({
      id,
      incarnation: setting.isIdentified === true ? id : 0,
      role: id === 4 ? "learner" : "voter",
      peerAddress: "",
      clientAddress: "",
    }));
    this.machine = { featureLevel, revision };
    this.levels = new FeatureLevels<string>({
      proposed: () => {},
      node: {
        get role() {
          return bench.role;
        },
        get term() {
          return bench.term;
        },
        get lastIndex() {
          return bench.lastIndex;
        },
        configuration: { members },
        proposeFeatureLevel: (level) => {
          this.proposed.push(level);
          this.lastIndex += 1;
          return { kind: "appended", id: { index: this.lastIndex, term: 1 } };
        },
      },
      machine: this.machine,
      self: 1,
      own: NEXT,
      risesAlone,
      absentFounders,
      isCaughtUp: () => this.isCaughtUp,
      handOver: (_nowMs, candidates) => this.successors.push([...candidates]),
    });
  }

  /** Connects members with a version that supports this level, and serves none below `LOWEST`. */
  meet(featureLevel: number, ...ids: readonly number[]): void {
    const info = { incarnation: 1, fresh: false, featureLevel, lowestLevel: LOWEST };
    for (const id of ids) this.levels.peerUp({ id, ...info });
    this.tick();
  }

  /** Connects members with the previous release, which also serves the level before `LOWEST`. */
  meetPrevious(...ids: readonly number[]): void {
    const info = { incarnation: 1, fresh: false, featureLevel: LOWEST, lowestLevel: OLD };
    for (const id of ids) this.levels.peerUp({ id, ...info });
    this.tick();
  }

  applyAll(): void {
    this.machine.featureLevel = this.proposed.at(-1) ?? this.machine.featureLevel;
    this.appliedIndex = this.lastIndex;
    this.tick();
  }

  tick(): void {
    this.levels.tick(0, this.appliedIndex);
  }
}

describe("a new cluster", () => {
  test("waits for all its founders, names those that it misses, and begins at the newest level", () => {
    const bench = new Bench();
    bench.meet(NEXT, 2, 3);
    assert.deepEqual([bench.proposed, bench.levels.doubt], [[], { kind: "missing", members: [4] }]);
    bench.meet(NEXT, 4);
    bench.tick();
    assert.deepEqual([bench.proposed, bench.levels.doubt], [[NEXT], undefined]);
  });

  test("begins at the level of a founder with the previous release", () => {
    const bench = new Bench();
    bench.meet(NEXT, 2, 3);
    bench.meetPrevious(4);
    assert.deepEqual([bench.proposed, bench.successors], [[LOWEST], []]);
  });

  test("waits for a founder that has left again, which may return with an older version", () => {
    const bench = new Bench();
    bench.meet(NEXT, 2, 3);
    bench.levels.peerDown(2);
    bench.meet(NEXT, 4);
    assert.deepEqual(bench.proposed, []);
  });

  test("does not wait for a founder that was declared absent, even if it has been there", () => {
    for (const isIdentified of [false, true]) {
      const bench = new Bench({ absentFounders: [4], isIdentified });
      bench.meet(NEXT, 2, 3);
      assert.deepEqual(bench.proposed, [NEXT]);
    }
  });

  test("counts an absent founder that has come after all", () => {
    const bench = new Bench({ absentFounders: [4] });
    bench.meetPrevious(4);
    bench.meet(NEXT, 2, 3);
    assert.deepEqual(bench.proposed, [LOWEST]);
  });

  test("is not assumed by a leader that has not applied its log", () => {
    const bench = new Bench();
    bench.appliedIndex = 9;
    bench.meet(NEXT, 2, 3, 4);
    assert.equal(bench.levels.finish(0, false), "not-now");
    bench.machine.featureLevel = LOWEST;
    bench.applyAll();
    assert.deepEqual(bench.proposed, []);
    bench.term = 2;
    assert.equal(bench.levels.finish(0, false), "not-now", "it has not looked in this term");
  });
});

describe("a cluster below the lowest served level", () => {
  for (const featureLevel of [0, 1, OLD]) {
    test(`rises from level ${featureLevel} with a majority, and only to the lowest served level`, () => {
      const bench = new Bench({ featureLevel, revision: 1 });
      bench.meet(NEXT, 4);
      assert.deepEqual(bench.proposed, [], "a learner makes no majority");
      assert.equal(bench.levels.finish(0, false), "not-now");
      bench.meet(NEXT, 2);
      assert.deepEqual(bench.proposed, [LOWEST]);
      bench.applyAll();
      bench.meet(NEXT, 3);
      assert.deepEqual(bench.proposed, [LOWEST]);
      assert.deepEqual(bench.levels.waiting, { level: LOWEST, next: NEXT, waitsFor: [] });
    });
  }

  test("is left to the members that still serve it, while those are needed for a majority", () => {
    const bench = new Bench({ featureLevel: OLD, risesAlone: true });
    bench.meetPrevious(2, 3);
    assert.deepEqual([bench.proposed, bench.successors], [[], [[2, 3]]]);
    assert.deepEqual(bench.levels.doubt, { kind: "older", members: [2, 3] });
    bench.meet(NEXT, 2);
    assert.deepEqual(bench.proposed, [LOWEST]);
  });

  test("is not assumed by a node that is still catching up", () => {
    const bench = new Bench({ featureLevel: OLD });
    bench.role = "follower";
    bench.isCaughtUp = false;
    bench.meetPrevious(2, 3);
    assert.equal(bench.levels.doubt, undefined);
  });

  test("names the members that are too old, until they return with a newer version", () => {
    const bench = new Bench({ featureLevel: OLD });
    bench.role = "follower";
    bench.isCaughtUp = false;
    for (const id of [2, 3]) bench.levels.peerTooOld(id);
    assert.deepEqual(bench.levels.doubt, { kind: "older", members: [2, 3] });
    bench.meet(NEXT, 2);
    assert.deepEqual(bench.levels.doubt, { kind: "older", members: [3] });
    bench.machine.featureLevel = LOWEST;
    assert.equal(bench.levels.doubt, undefined, "the cluster serves without that member");
  });

  test("gets the raise again if another leader has cut it off, and not from a follower", () => {
    const bench = new Bench({ featureLevel: OLD });
    bench.meet(NEXT, 2);
    bench.role = "follower";
    bench.lastIndex = 10;
    bench.tick();
    assert.deepEqual(bench.proposed, [LOWEST]);
    bench.role = "leader";
    bench.tick();
    assert.deepEqual(bench.proposed, [LOWEST, LOWEST]);
  });
});

describe("a cluster that serves", () => {
  test("stays at its level until somebody finishes the upgrade", () => {
    const bench = new Bench({ featureLevel: LOWEST });
    bench.meetPrevious(2, 3, 4);
    assert.deepEqual(bench.levels.waiting, { level: LOWEST, next: NEXT, waitsFor: [2, 3, 4] });
    bench.meet(NEXT, 2, 3, 4);
    bench.levels.peerDown(4);
    assert.equal(bench.levels.finish(0, false), "older-members", "it may come back as it was");
    bench.meet(NEXT, 4);
    assert.equal(bench.levels.finish(0, true), "ready");
    assert.deepEqual(bench.proposed, []);
    assert.equal(bench.levels.finish(0, false), "proposed");
    assert.equal(bench.levels.finish(0, false), "proposed", "asked again, while it is under way");
    assert.deepEqual(bench.proposed, [NEXT]);
    bench.applyAll();
    assert.equal(bench.levels.waiting, undefined);
    assert.equal(bench.levels.finish(0, false), "finished");
  });

  test("rises alone, if it may, once all members support a higher level", () => {
    const bench = new Bench({ featureLevel: LOWEST, risesAlone: true });
    bench.meetPrevious(2);
    bench.meet(NEXT + 1, 3, 4);
    assert.deepEqual(bench.proposed, []);
    bench.meet(NEXT, 2);
    bench.tick();
    assert.deepEqual(bench.proposed, [NEXT]);
  });

  test("waits for an absent founder that has been a member", () => {
    const bench = new Bench({ featureLevel: LOWEST, absentFounders: [4], isIdentified: true });
    bench.meet(NEXT, 2, 3);
    assert.equal(bench.levels.finish(0, false), "older-members");
  });

  test("waits for its leader if the other members are newer", () => {
    const bench = new Bench({ featureLevel: NEXT });
    bench.meet(NEXT + 1, 2, 3, 4);
    assert.deepEqual(bench.levels.waiting, { level: NEXT, next: NEXT + 1, waitsFor: [1] });
    assert.equal(bench.levels.finish(0, false), "older-members");
  });
});
