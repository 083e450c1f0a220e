/**
 * Tests a node whose disk lost the entry with the current voters. Node 1 still has three entries of
 * term 1, and knows that entry 6, of term 2, made node 4 a voter in addition to 1, 2 and 3.
 */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { LogIndex, NodeId, Term } from "./index.ts";
import { Bench, type BenchOptions, commands, ELECTION_TICKS } from "./testing/bench.ts";
import { append, ask, askBefore, grant } from "./testing/messages.ts";

const CHANGE = { index: 6, term: 2, voters: [1, 2, 3, 4] } as const;

function forgetful(options: BenchOptions = {}): Bench {
  return new Bench({
    terms: [1, 1, 1],
    hardState: { term: 3 },
    lostVoters: CHANGE,
    isAged: true,
    ...options,
    config: { isRecovering: true, ...options.config },
  });
}

function isGranted(bench: Bench, message: ReturnType<typeof ask>, isRecovering = false): boolean {
  const [sent] = bench.answer(2, bench.node.term + 1, message, isRecovering);
  return sent?.message.kind === "request-vote-response" && sent.message.granted;
}

describe("its vote", () => {
  const votes = (lastLogIndex: LogIndex, lastLogTerm: Term): boolean =>
    isGranted(forgetful(), ask(lastLogIndex, lastLogTerm));

  test("goes only to logs that reach the lost change, as if it still held that entry", () => {
    assert.equal(votes(5, 2), false, "they may end right before it");
    assert.equal(votes(9, 1), false);
    assert.equal(votes(6, 2), true);
    assert.equal(votes(4, 3), true, "a leader of a later term held it, if it was committed");
  });

  test("goes by its log again, once that reaches further", () => {
    const bench = forgetful();
    bench.receive(3, 4, append(3, 1, commands([4], 4)));
    bench.age();
    assert.equal(isGranted(bench, ask(4, 4)), true);
    assert.equal(isGranted(bench, ask(3, 4)), false);
  });

  test("is told in advance, but to those that recover: they may only search", () => {
    assert.equal(isGranted(forgetful(), askBefore(5, 2)), false);
    assert.equal(isGranted(forgetful(), askBefore(5, 2), true), true);
    assert.equal(isGranted(forgetful(), ask(5, 2), true), false);
  });
});

describe("in place of an election it searches for the change", () => {
  /** Returns the requests for votes, with their receiver, their term and the last entry. */
  const asked = (bench: Bench): readonly string[] =>
    bench.take().flatMap(({ to, term, message }) => {
      if (message.kind !== "request-vote") return [];
      const { phase, lastLogIndex, lastLogTerm } = message;
      return [`${phase} of ${to} in ${term} for ${lastLogIndex}/${lastLogTerm}`];
    });
  const answer = (bench: Bench, from: NodeId, granted = true, term = bench.node.term + 1): void =>
    bench.receive(from, granted ? term : bench.node.term, grant("pre-vote", granted), true);

  test("with all voters that it knows of, or that the change named", () => {
    const bench = forgetful();
    bench.loseLeader();
    const about = "in 4 for 5/2";
    assert.deepEqual(
      asked(bench),
      [2, 3, 4].map((id) => `pre-vote of ${id} ${about}`),
    );
    for (const from of [2, 3]) answer(bench, from);
    assert.equal(bench.node.role, "pre-candidate");
    assert.deepEqual(asked(bench), [], "node 4 may hold it, and more");
  });

  test("it forgets the change when all deny it twice, and then stands", () => {
    const bench = forgetful();
    bench.loseLeader();
    for (const from of [2, 3, 4]) answer(bench, from);
    assert.equal(bench.node.term, 4);
    assert.deepEqual(asked(bench).slice(3), [
      "pre-vote of 2 in 5 for 5/2",
      "pre-vote of 3 in 5 for 5/2",
      "pre-vote of 4 in 5 for 5/2",
    ]);
    for (const from of [2, 3, 4]) answer(bench, from, true, 4);
    assert.deepEqual(asked(bench), [], "these were late answers to the first question");
    for (const from of [2, 3, 4]) answer(bench, from);
    assert.deepEqual(asked(bench), ["pre-vote of 2 in 5 for 3/1", "pre-vote of 3 in 5 for 3/1"]);
    for (const from of [2, 3]) answer(bench, from);
    assert.equal(bench.node.role, "candidate");
    const other = forgetful();
    other.loseLeader();
    for (const from of [2, 3, 4, 2, 3, 4]) answer(other, from);
    other.age();
    assert.equal(isGranted(other, ask(3, 1)), true, "others may be elected without it, too");
  });

  test("one that holds it, or more, ends the search: it has to be elected", () => {
    const bench = forgetful();
    bench.loseLeader();
    for (const from of [2, 3]) answer(bench, from);
    answer(bench, 4, false);
    assert.equal(bench.node.role, "follower");
    bench.age();
    assert.equal(isGranted(bench, ask(3, 1)), false);
  });

  test("a node that knows of no other voter asks those that the change named", () => {
    const bench = forgetful({ voters: [1] });
    bench.tick(4 * ELECTION_TICKS);
    assert.notEqual(bench.node.role, "leader");
    for (const from of [2, 3, 4, 2, 3, 4]) answer(bench, from);
    bench.tick(4 * ELECTION_TICKS);
    assert.equal(bench.node.role, "follower", "alone, it does not stand");
  });
});
