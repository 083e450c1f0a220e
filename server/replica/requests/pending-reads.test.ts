import assert from "node:assert/strict";
import { test } from "node:test";
import type { ReadOutcome } from "../outcome.ts";
import { PendingReads, REVISIONS_AHEAD_MAX, TURN_MS_MAX, UNWRITTEN_MAX } from "./pending-reads.ts";

/** Each answer takes `answerMs`. */
function setUp(answerMs = 0) {
  const log: string[] = [];
  const turns = { asked: 0 };
  const reads = new PendingReads({ now: () => log.length * answerMs }, () => (turns.asked += 1));
  const read = (name: string, minRevision = 0, deadlineMs = 100, patientUntilMs = 40) => ({
    done: (outcome: ReadOutcome) => log.push(`${name}: ${describe(outcome)}`),
    minRevision,
    deadlineMs,
    patientUntilMs,
    forward: true,
  });
  /**
   * Adds a read that is confirmed at revision 3, but waits for writes up to its own minimum
   * revision.
   */
  const readAhead = (name: string, minRevision: number): void => {
    reads.gather({ ...read(name, minRevision), writesUntilMs: 5_000 });
    reads.confirmed(reads.startBatch(), 7, { index: 7, revision: 3 }, "read-index");
  };
  return { reads, read, readAhead, log, turns };
}

function describe(outcome: ReadOutcome): string {
  return outcome.kind === "granted" ? outcome.used : outcome.reason;
}

test("reads of one turn share a context and are granted together", () => {
  const { reads, read, log } = setUp();
  reads.gather(read("a"));
  reads.gather(read("b"));
  const context = reads.startBatch();
  reads.gather(read("later"));
  reads.confirmed(context, 7, { index: 7, revision: 3 }, "read-index");
  assert.deepEqual(log, ["a: read-index", "b: read-index"]);
  assert.equal(reads.hasGathered, true);
});

test("slow reads of many clients are divided among turns, in their order", () => {
  const { reads, read, log, turns } = setUp(TURN_MS_MAX);
  const applied = { index: 7, revision: 3 };
  for (const names of ["abc", "de"]) {
    for (const name of names) reads.gather(read(name));
    reads.confirmed(reads.startBatch(), 7, applied, "lease");
  }
  for (const granted of ["ab", "abcd"]) {
    reads.applied(applied);
    reads.expire(1_000);
    assert.equal(log.map((line) => line[0]).join(""), granted);
    assert.ok(turns.asked > 0);
    turns.asked = 0;
    reads.startTurn(applied);
  }
  assert.deepEqual([log.at(-1), reads.size, turns.asked], ["e: lease", 0, 0]);
});

test("a confirmed read waits until its index is applied", () => {
  const { reads, read, log } = setUp();
  reads.gather(read("a"));
  reads.confirmed(reads.startBatch(), 7, { index: 5, revision: 3 }, "lease");
  reads.applied({ index: 6, revision: 4 });
  assert.deepEqual(log, []);
  reads.applied({ index: 7, revision: 5 });
  assert.deepEqual(log, ["a: lease"]);
});

test("a revision beyond the read index is one that nobody has seen: refused, not waited for", () => {
  const { reads, read, log } = setUp();
  reads.gather(read("there", 4));
  reads.gather(read("beyond", 5));
  reads.confirmed(reads.startBatch(), 7, { index: 5, revision: 3 }, "read-index");
  assert.deepEqual(log, []);
  reads.applied({ index: 7, revision: 4 });
  assert.deepEqual(log, ["there: read-index", "beyond: beyond"]);
  assert.equal(reads.size, 0);
});

test("a read that may waits for the next write, and is granted with it", () => {
  const { reads, readAhead, log } = setUp();
  readAhead("next", 4);
  readAhead("second", 5);
  assert.deepEqual([reads.size, reads.underWay], [2, 0]);
  reads.applied({ index: 8, revision: 4 });
  assert.deepEqual(log, ["next: read-index"]);
  reads.applied({ index: 9, revision: 5 });
  assert.deepEqual(log, ["next: read-index", "second: read-index"]);
  assert.equal(reads.size, 0);
});

test("a read waits for a write no longer than its time, nor while its node stops", () => {
  const { reads, readAhead, log } = setUp();
  readAhead("late", 4);
  reads.expire(4_999);
  assert.deepEqual(log, []);
  reads.expire(5_000);
  readAhead("stopped", 4);
  reads.refuseUnwritten({ kind: "refused", reason: "stopping", leader: undefined });
  readAhead("abandoned", 4);
  reads.abandon({ kind: "refused", reason: "fenced", leader: undefined });
  assert.deepEqual(log, ["late: behind", "stopped: stopping", "abandoned: fenced"]);
  assert.equal(reads.size, 0);
});

test("nobody waits for a revision that is far off", () => {
  const { readAhead, log } = setUp();
  readAhead("near", 3 + REVISIONS_AHEAD_MAX);
  readAhead("far", 4 + REVISIONS_AHEAD_MAX);
  assert.deepEqual(log, ["far: beyond"]);
});

test("only so many reads wait for a write; there is room again when one has ended", () => {
  const { reads, readAhead, log } = setUp();
  for (let i = 0; i < UNWRITTEN_MAX; i++) readAhead("early", 4);
  readAhead("one more", 4);
  assert.deepEqual(log, ["one more: behind"]);
  reads.applied({ index: 8, revision: 4 });
  assert.equal(log.length, 1 + UNWRITTEN_MAX);
  readAhead("again", 5);
  assert.equal(log.length, 1 + UNWRITTEN_MAX);
});

test("reads whose leader was lost are asked for again, before later ones, while patience lasts", () => {
  const { reads, read, log } = setUp();
  const noLeader = { kind: "refused", reason: "no-leader", leader: undefined } as const;
  reads.gather(read("hasty", 0, 100, 10));
  reads.gather(read("patient", 0, 100, 40));
  const context = reads.startBatch();
  reads.gather(read("later", 0, 100, 60));
  reads.leaderLost(context, 10, noLeader);
  reads.confirmed(context, 7, { index: 7, revision: 3 }, "read-index");
  assert.deepEqual(log, ["hasty: no-leader"]);
  reads.expireGathered(40, noLeader);
  reads.confirmed(reads.startBatch(), 7, { index: 7, revision: 3 }, "read-index");
  assert.deepEqual(log, ["hasty: no-leader", "patient: no-leader", "later: read-index"]);
});

test("every read ends: by its deadline, by a refusal, at the end of the process", () => {
  const { reads, read, log } = setUp();
  reads.gather(read("unconfirmed", 0, 10));
  reads.startBatch();
  reads.gather(read("unapplied", 0, 10));
  reads.confirmed(reads.startBatch(), 8, { index: 1, revision: 1 }, "read-index");
  reads.gather(read("refused", 0, 50));
  const context = reads.startBatch();
  reads.expire(10);
  const noLeader = { kind: "refused", reason: "no-leader", leader: undefined } as const;
  reads.refused(context, noLeader);
  reads.refused(context, noLeader);
  reads.gather(read("abandoned"));
  reads.abandon({ kind: "refused", reason: "stopping", leader: undefined });
  assert.deepEqual(log, [
    "unconfirmed: timeout",
    "unapplied: timeout",
    "refused: no-leader",
    "abandoned: stopping",
  ]);
});
