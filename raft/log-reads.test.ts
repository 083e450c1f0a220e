/**
 * Tests a follower that needs entries which its leader no longer has in memory (ready.ts,
 * `logReads`).
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { RaftConfig } from "./config.ts";
import { Bench, commands, snapshotAt } from "./testing/bench.ts";
import { rejected } from "./testing/messages.ts";

const TERMS = [1, 1, 1, 1, 1];

/**
 * Returns a leader that has applied entries 1 to 6 and has none of them in memory. Node 2 has
 * reported that its log is empty.
 */
function leading(flow: Partial<RaftConfig> = {}): Bench {
  const bench = new Bench({ terms: TERMS, config: { ...flow, tailBytesMax: 0 }, isAged: true });
  const term = bench.lead([2, 3]);
  bench.accept(3, bench.node.lastIndex);
  bench.readys.length = 0;
  bench.take();
  bench.receive(2, term, rejected(5, 0, 0));
  return bench;
}

/** Returns the reads from the disk that were requested since the previous call. */
function asked(bench: Bench) {
  return bench.readys.splice(0).flatMap(({ logReads }) => logReads);
}

/** Returns the entries that were sent to node 2 since the previous call. */
function sent(bench: Bench): readonly number[] {
  return bench.take().flatMap(({ to, message }) => {
    const isAppend = to === 2 && message.kind === "append-entries";
    return isAppend ? message.entries.map((entry) => entry.index) : [];
  });
}

test("the leader asks the disk once, sends what it gets, and asks for what follows", () => {
  const bench = leading();
  const first = { for: 2, from: 1 };
  assert.deepEqual(asked(bench), [first]);
  bench.accept(2, 0);
  bench.tick();
  assert.deepEqual([asked(bench), sent(bench)], [[], []], "it waits for the disk");
  bench.node.entriesRead(first, commands([1, 1, 1]));
  bench.work();
  assert.deepEqual(sent(bench), [1, 2, 3]);
  const second = { for: 2, from: 4 };
  assert.deepEqual(asked(bench), [second]);
  bench.node.entriesRead(second, commands([1, 1], 4));
  bench.node.entriesRead(second, commands([1, 1], 4));
  bench.work();
  assert.deepEqual(sent(bench), [4, 5]);
  bench.propose();
  assert.deepEqual(asked(bench), [{ for: 2, from: 6 }]);
});

/** Returns a leader whose window has room for one entry, and that has read entries 1 and 2. */
function afterFirstRead(inflightBytesMax: number): Bench {
  const bench = leading({ appendBytesMax: 1, inflightMessagesMax: 1, inflightBytesMax });
  bench.accept(2, 0);
  assert.deepEqual(asked(bench), [{ for: 2, from: 1 }]);
  bench.node.entriesRead({ for: 2, from: 1 }, commands([1, 1]));
  bench.work();
  return bench;
}

test("The next read begins while entries of the last one wait, but no third read", () => {
  const bench = afterFirstRead(1_000);
  assert.deepEqual([sent(bench), asked(bench)], [[1], [{ for: 2, from: 3 }]]);
  bench.node.entriesRead({ for: 2, from: 3 }, commands([1, 1], 3));
  bench.work();
  assert.deepEqual([sent(bench), asked(bench)], [[], []]);
  bench.accept(2, 1);
  assert.deepEqual([sent(bench), asked(bench)], [[2], [{ for: 2, from: 5 }]]);
  bench.accept(2, 2);
  assert.deepEqual([sent(bench), asked(bench)], [[3], []]);
});

test("Entries that are much larger than the window are sent before the next read", () => {
  const bench = afterFirstRead(1);
  assert.deepEqual([sent(bench), asked(bench)], [[1], []]);
  bench.accept(2, 1);
  assert.deepEqual([sent(bench), asked(bench)], [[2], [{ for: 2, from: 3 }]]);
});

test("A follower with a backlog gets four appends in a Ready", () => {
  const bench = leading({ appendBytesMax: 1 });
  bench.accept(2, 0);
  bench.readys.length = 0;
  bench.node.entriesRead({ for: 2, from: 1 }, commands(TERMS));
  bench.work();
  assert.deepEqual(
    bench.readys.map(({ messages }) => messages.length),
    [4, 1],
  );
});

test("an answer that nobody waits for any more changes nothing", () => {
  const bench = leading();
  const [read] = asked(bench);
  assert.ok(read !== undefined);
  bench.accept(2, bench.node.lastIndex);
  bench.node.entriesRead(read, commands(TERMS));
  bench.work();
  assert.deepEqual([asked(bench), sent(bench)], [[], []]);
});

test("what the disk still holds of a log that was replaced is not sent", () => {
  const bench = leading();
  const [read] = asked(bench);
  assert.ok(read !== undefined);
  bench.accept(2, 0);
  // Entry 6 is the leader's own, and has a later term.
  bench.node.entriesRead(read, commands([...TERMS, 1, 1]));
  bench.work();
  assert.deepEqual(sent(bench), [1, 2, 3, 4, 5]);
});

test("entries that compaction took meanwhile are in a snapshot", () => {
  const bench = leading();
  const [read] = asked(bench);
  assert.ok(read !== undefined);
  bench.accept(2, 0);
  bench.node.compact(snapshotAt(5, 1), 6);
  bench.node.entriesRead(read, []);
  bench.work();
  const kinds = bench.take().map(({ message }) => message.kind);
  assert.ok(kinds.includes("install-snapshot"), `${kinds}`);
});
