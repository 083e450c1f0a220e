import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { ConfChange, ConfChangeProposed, Entry, Member } from "../../../raft/index.ts";
import {
  type ChangeRefusal,
  MembershipChanges,
  type MembershipOutcome,
} from "./membership-changes.ts";

const REMOVE: ConfChange = { kind: "remove", id: 3 };
const TIMEOUT_MS = 100;
const LEADER = {
  id: 2,
  incarnation: 7,
  role: "voter",
  peerAddress: "node2:1",
  clientAddress: "node2:2",
} as const;

function member(id: number): Member {
  const addresses = { peerAddress: `node${id}:1`, clientAddress: `node${id}:2` };
  return { id, incarnation: 70 + id, role: id <= 3 ? "voter" : "learner", ...addresses };
}

/** Leader 1 of voters 1, 2, 3 and learner 4, with a core that gives the answers set here. */
class Bench {
  answer: ConfChangeProposed = { kind: "appended", id: { index: 5, term: 2 } };
  refusal: ChangeRefusal | undefined;
  /** The members that the leader hears. */
  heard: readonly number[] = [2, 3, 4];
  term = 2;
  configurationIndex = 1;
  /** The index of the newest probe, and the last one that each member has stored. */
  lastIndex = 3;
  readonly stored = new Map([1, 2, 3, 4].map((id) => [id, 3]));
  /** The members whose acknowledgements count. */
  counted: readonly number[] = [2, 3, 4];
  isRecovering = false;
  proposals = 0;
  readonly outcomes: MembershipOutcome[] = [];
  readonly changes = new MembershipChanges({
    node: this,
    proposeProbe: () => {
      this.lastIndex += 1;
      return { kind: "appended", id: { index: this.lastIndex, term: this.term } };
    },
    timeoutMs: TIMEOUT_MS,
    leader: () => LEADER,
    refusal: () => this.refusal,
  });

  confChangeRefusal(): undefined {
    return undefined;
  }

  proposeConfChange(): ConfChangeProposed {
    this.proposals += 1;
    return this.answer;
  }

  store(...ids: readonly number[]): void {
    for (const id of ids) this.stored.set(id, this.lastIndex);
  }

  status() {
    const configuration = { members: [1, 2, 3, 4].map(member) };
    const progress = [2, 3, 4].map((id) => ({
      id,
      role: member(id).role,
      state: "replicate" as const,
      matchIndex: this.stored.get(id) ?? 0,
      nextIndex: 5,
      active: this.heard.includes(id),
      ackedRound: 0,
      inflight: 0,
    }));
    const uncounted = [2, 3, 4].filter((id) => !this.counted.includes(id));
    const stableIndex = this.stored.get(1) ?? 0;
    return {
      id: 1,
      isRecovering: this.isRecovering,
      stableIndex,
      configuration,
      progress,
      uncounted,
    };
  }

  request(change = REMOVE): void {
    this.changes.propose(change, 0, (outcome) => this.outcomes.push(outcome));
  }

  /** Requests a change, and lets the members store its probe. */
  propose(change = REMOVE): void {
    this.request(change);
    this.store(1, 2, 3, 4);
    this.changes.tick(0);
  }
}

function noop(index: number, term: number): Entry {
  return { type: "noop", group: 0, index, term, time: 0 };
}

describe("a change of the membership", () => {
  test("is committed when its own entry is applied", () => {
    const bench = new Bench();
    bench.propose();
    bench.changes.applied([noop(4, 2)]);
    assert.deepEqual(bench.outcomes, []);
    bench.changes.applied([noop(5, 2), noop(6, 2)]);
    assert.deepEqual(bench.outcomes, [{ kind: "committed", index: 5 }]);
    bench.changes.applied([noop(7, 3)]);
    bench.changes.tick(TIMEOUT_MS);
    bench.changes.abandon();
    assert.equal(bench.outcomes.length, 1, "told once");
  });

  test("is refused with the core's reason, and with the leader that is known", () => {
    const bench = new Bench();
    for (const reason of ["change-pending", "not-caught-up", "no-own-term-commit"] as const) {
      bench.answer = { kind: "refused", reason };
      bench.propose();
      assert.deepEqual(bench.outcomes.pop(), { kind: "refused", reason, leader: LEADER });
    }
    bench.answer = { kind: "not-leader", leaderId: 2 };
    bench.propose();
    const refused = { kind: "refused", reason: "not-leader", leader: LEADER };
    assert.deepEqual(bench.outcomes.pop(), refused);
  });

  test("is refused when too few of those that would vote are there, and count", () => {
    const reasonFor = (
      change: ConfChange,
      heard: readonly number[],
      { counted = heard, isRecovering = false } = {},
    ) => {
      const bench = new Bench();
      bench.heard = heard;
      bench.counted = counted;
      bench.isRecovering = isRecovering;
      bench.propose(change);
      const [outcome] = bench.outcomes;
      return outcome?.kind === "refused" ? outcome.reason : "proposed";
    };
    const removal = (id: number): ConfChange => ({ kind: "remove", id });
    assert.equal(reasonFor(removal(3), [2, 4]), "proposed", "the one that is away goes");
    assert.equal(reasonFor(removal(2), [2, 4]), "majority-away");
    assert.equal(reasonFor(removal(1), [2, 3]), "proposed");
    assert.equal(reasonFor(removal(1), [2, 4]), "majority-away");
    const without3 = { counted: [2, 4] };
    assert.equal(reasonFor(removal(1), [2, 3], without3), "majority-away", "3 recovers");
    assert.equal(reasonFor(removal(3), [2, 3], without3), "proposed");
    const leaderRecovers = { isRecovering: true };
    assert.equal(reasonFor(removal(3), [2, 3], leaderRecovers), "majority-away");
    assert.equal(reasonFor({ kind: "promote", id: 4 }, [2, 4]), "proposed");
    assert.equal(reasonFor({ kind: "promote", id: 4 }, [2]), "majority-away");
    assert.equal(reasonFor({ kind: "promote", id: 4 }, [4]), "majority-away");
    assert.equal(reasonFor({ kind: "add-learner", member: member(5) }, [2]), "proposed");
    assert.equal(reasonFor({ kind: "add-learner", member: member(5) }, []), "majority-away");
  });

  test("waits until most of the future voters have stored an entry after the request", () => {
    const needed: readonly (readonly [ConfChange, readonly number[]])[] = [
      [REMOVE, [1, 2]],
      [{ kind: "promote", id: 4 }, [1, 2, 4]],
      [{ kind: "add-learner", member: member(5) }, [1, 3]],
      [{ kind: "move", id: 2, peerAddress: "new:1", clientAddress: "new:2" }, [1, 3]],
    ];
    for (const [change, ids] of needed) {
      for (const last of ids) {
        const bench = new Bench();
        bench.request(change);
        bench.store(...ids.filter((id) => id !== last));
        bench.changes.tick(20);
        assert.deepEqual([bench.proposals, bench.outcomes.length], [0, 0]);
        bench.store(last);
        bench.changes.tick(30);
        assert.equal(bench.proposals, 1);
        bench.changes.tick(30 + TIMEOUT_MS - 1);
        assert.equal(bench.outcomes.length, 0);
        bench.changes.tick(30 + TIMEOUT_MS);
        assert.deepEqual(bench.outcomes, [{ kind: "unknown" }]);
      }
    }
  });

  test("is not proposed in another term or configuration than that of its probe", () => {
    const reasons = { term: "not-leader", configurationIndex: "change-pending" } as const;
    for (const field of ["term", "configurationIndex"] as const) {
      const bench = new Bench();
      bench.request();
      bench.store(1, 2, 3);
      bench[field] += 1;
      bench.changes.tick(1);
      assert.deepEqual(bench.outcomes, [
        { kind: "refused", reason: reasons[field], leader: LEADER },
      ]);
    }
  });

  test("that waits for a hanging voter does not keep out the removal of that voter", () => {
    const bench = new Bench();
    bench.request({ kind: "remove", id: 2 });
    bench.request({ kind: "remove", id: 3 });
    bench.store(1, 2);
    bench.changes.tick(20);
    assert.deepEqual([bench.proposals, bench.outcomes], [1, []]);
  });

  test("is refused if they do not answer, or if the process ends", () => {
    const bench = new Bench();
    bench.request();
    bench.heard = [3, 4];
    bench.changes.tick(1);
    bench.heard = [2, 3, 4];
    bench.request();
    bench.changes.tick(2 * TIMEOUT_MS - 1);
    assert.equal(bench.outcomes.length, 1);
    bench.changes.tick(2 * TIMEOUT_MS);
    bench.request();
    bench.changes.abandon();
    bench.changes.tick(300);
    assert.equal(bench.proposals, 0);
    assert.deepEqual(bench.outcomes, [
      { kind: "refused", reason: "majority-away", leader: LEADER },
      { kind: "refused", reason: "majority-away", leader: LEADER },
      { kind: "refused", reason: "stopping", leader: LEADER },
    ]);
  });

  test("does not reach the core of a replica that takes none", () => {
    const bench = new Bench();
    bench.refusal = "stopping";
    bench.propose();
    assert.equal(bench.proposals, 0);
    assert.deepEqual(bench.outcomes, [{ kind: "refused", reason: "stopping", leader: LEADER }]);
  });

  test("is refused when another leader's entry stands in its place, or a later term behind it", () => {
    for (const entry of [noop(5, 3), noop(4, 3)]) {
      const bench = new Bench();
      bench.propose();
      bench.changes.applied([entry]);
      assert.deepEqual(bench.outcomes, [
        { kind: "refused", reason: "overwritten", leader: LEADER },
      ]);
    }
  });

  test("is unknown when time runs out, a snapshot jumps over it, or the process ends", () => {
    const ends: readonly ((changes: MembershipChanges) => void)[] = [
      (changes) => changes.tick(TIMEOUT_MS),
      (changes) => changes.snapshotInstalled(5),
      (changes) => changes.abandon(),
    ];
    for (const end of ends) {
      const bench = new Bench();
      bench.propose();
      bench.changes.tick(TIMEOUT_MS - 1);
      bench.changes.snapshotInstalled(4);
      assert.deepEqual(bench.outcomes, []);
      end(bench.changes);
      assert.deepEqual(bench.outcomes, [{ kind: "unknown" }]);
    }
  });

  test("left behind by a lost leadership waits beside a newer one", () => {
    const bench = new Bench();
    bench.propose();
    bench.answer = { kind: "appended", id: { index: 9, term: 4 } };
    bench.propose();
    bench.changes.applied([noop(5, 2), noop(6, 4)]);
    bench.changes.applied([noop(9, 4)]);
    assert.deepEqual(bench.outcomes, [
      { kind: "committed", index: 5 },
      { kind: "committed", index: 9 },
    ]);
  });
});
