import assert from "node:assert/strict";
import { test } from "node:test";
import type { Configuration, Role } from "../../../raft/index.ts";
import { FeatureLevels } from "./feature-levels.ts";

const MEMBERS: Configuration["members"] = [1, 2, 3].map((id) => ({
  id,
  incarnation: 0,
  role: id === 3 ? "learner" : "voter",
  peerAddress: "",
  clientAddress: "",
}));

/** Node 1 of three, with a build that supports level 3. */
class Bench {
  role: Role = "leader";
  term = 1;
  lastIndex = 10;
  appliedIndex = 10;
  featureLevel = 0;
  readonly proposed: number[] = [];
  readonly levels: FeatureLevels<string>;

  constructor(risesAlone = false, absentFounders: readonly number[] = [], own = 3) {
    const bench = this;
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
        configuration: { members: MEMBERS },
        proposeFeatureLevel: (level) => {
          this.proposed.push(level);
          this.lastIndex += 1;
          return { kind: "appended", id: { index: this.lastIndex, term: 1 } };
        },
      },
      machine: {
        get featureLevel() {
          return bench.featureLevel;
        },
      },
      self: 1,
      own,
      risesAlone,
      absentFounders,
    });
  }

  meet(id: number, featureLevel: number): void {
    this.levels.peerUp({ id, incarnation: 1, fresh: false, featureLevel });
  }

  tick(): void {
    this.levels.tick(0, this.appliedIndex);
  }
}

test("the leader proposes the highest level that all members understand, once", () => {
  const bench = new Bench(true);
  bench.meet(2, 2);
  bench.tick();
  assert.deepEqual(bench.proposed, [], "nobody knows what the learner understands");
  bench.meet(3, 4);
  bench.tick();
  bench.tick();
  assert.deepEqual(bench.proposed, [2]);
  bench.featureLevel = 2;
  bench.appliedIndex = bench.lastIndex;
  bench.tick();
  assert.deepEqual(bench.proposed, [2]);
  bench.meet(2, 3);
  bench.tick();
  assert.deepEqual(bench.proposed, [2, 3]);
});

test("a member that is away may come back with an older build", () => {
  const bench = new Bench();
  bench.meet(2, 3);
  bench.meet(3, 3);
  bench.levels.peerDown(2);
  bench.tick();
  assert.deepEqual(bench.proposed, []);
});

test("a proposal that another leader cut off is made again, a follower makes none", () => {
  const bench = new Bench();
  bench.meet(2, 2);
  bench.meet(3, 2);
  bench.tick();
  bench.role = "follower";
  bench.lastIndex = 10;
  bench.tick();
  assert.deepEqual(bench.proposed, [2]);
  bench.role = "leader";
  bench.tick();
  assert.deepEqual(bench.proposed, [2, 2]);
});

test("a cluster that works stays at its level until somebody finishes the upgrade", () => {
  const bench = new Bench();
  bench.featureLevel = 2;
  bench.meet(2, 2);
  bench.meet(3, 2);
  bench.tick();
  assert.deepEqual(bench.levels.waiting, { level: 2, next: 3, waitsFor: [2, 3] });
  bench.meet(2, 3);
  bench.meet(3, 3);
  bench.levels.peerDown(3);
  bench.tick();
  assert.equal(bench.levels.finish(0, false), "older-members", "it may come back as it was");
  bench.meet(3, 3);
  bench.tick();
  assert.equal(bench.levels.finish(0, true), "ready");
  assert.deepEqual(bench.proposed, []);
  assert.equal(bench.levels.finish(0, false), "proposed");
  assert.equal(bench.levels.finish(0, false), "proposed", "asked again, while it is under way");
  assert.deepEqual(bench.proposed, [3]);
  bench.appliedIndex = bench.lastIndex;
  bench.featureLevel = 3;
  bench.tick();
  assert.equal(bench.levels.waiting, undefined);
  assert.equal(bench.levels.finish(0, false), "finished");
});

test("an older leader knows that others are newer", () => {
  const bench = new Bench();
  bench.featureLevel = 3;
  bench.meet(2, 4);
  bench.meet(3, 4);
  bench.tick();
  assert.deepEqual(bench.levels.waiting, { level: 3, next: 4, waitsFor: [1] });
  assert.equal(bench.levels.finish(0, false), "older-members");
});

test("a leader that has not applied its log yet is no fresh cluster", () => {
  const bench = new Bench();
  bench.meet(2, 3);
  bench.meet(3, 3);
  bench.appliedIndex = 9;
  bench.tick();
  assert.equal(bench.levels.finish(0, false), "not-now");
  bench.featureLevel = 2;
  bench.appliedIndex = 10;
  bench.tick();
  assert.deepEqual(bench.proposed, []);
  bench.term = 2;
  assert.equal(bench.levels.finish(0, false), "not-now", "it has not looked in this term");
});

test("the first level is rising from the last member's arrival until it is applied", () => {
  const bench = new Bench();
  bench.meet(2, 3);
  assert.equal(bench.levels.isRising, false);
  bench.meet(3, 3);
  assert.equal(bench.levels.isRising, true);
  bench.featureLevel = 3;
  assert.equal(bench.levels.isRising, false);
});

test("a fresh cluster waits for all its members, but for those that will never come", () => {
  const waiting = new Bench();
  waiting.meet(2, 3);
  waiting.tick();
  assert.deepEqual([waiting.proposed, waiting.levels.unmet], [[], [3]]);
  const bench = new Bench(false, [3]);
  bench.meet(2, 3);
  bench.tick();
  assert.deepEqual([bench.proposed, bench.levels.unmet], [[3], []]);
  const surprised = new Bench(false, [3]);
  surprised.meet(2, 3);
  surprised.meet(3, 2);
  surprised.tick();
  assert.deepEqual(surprised.proposed, [2], "it came after all");
});

test("members with different meanings of a level stay below it", () => {
  const bench = new Bench(true, [], 6);
  bench.meet(2, 6);
  bench.meet(3, 699);
  bench.tick();
  assert.deepEqual(bench.proposed, [5]);
});
