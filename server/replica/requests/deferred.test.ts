/** Commands that the state machine defers many times, as it does while very many keys are due. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ForwardingPair } from "../testing/forwarding-pair.ts";

const LARGE = 100;
const CALL = 200;

/** Returns the outcomes of a command at the leader, whose entries have these results. */
function outcomesOf(name: number, results: readonly string[], stepMs: number): readonly string[] {
  const pair = new ForwardingPair();
  const outcomes: string[] = [];
  pair.leader.writes.submit({ command: Uint8Array.of(name), forward: true }, (outcome) => {
    outcomes.push(outcome.kind === "applied" ? outcome.result : outcome.kind);
  });
  pair.deliverForwards();
  for (const result of results) {
    pair.pass(stepMs);
    const isPart = pair.logged.at(-1)?.[0] === 0 && name === LARGE;
    pair.applyAtLeader(isPart ? "staged" : result);
  }
  return outcomes;
}

for (const [what, name, again] of [
  ["A deferred command", 1, "deferred"],
  ["A deferred long command", LARGE, "deferred"],
  ["A call that waits for an expiry", CALL, "conflict"],
] as const) {
  test(`${what} is proposed again until it is executed`, () => {
    const results = [...Array(6).fill(again), ...Array(3).fill("done")];
    assert.deepEqual(outcomesOf(name, results, 1), [name === CALL ? "the reply" : "done"]);
  });

  test(`${what} is refused when its patience ends`, () => {
    assert.deepEqual(outcomesOf(name, Array(100).fill(again), 200), ["not-applied"]);
  });
}
