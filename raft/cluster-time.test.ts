import assert from "node:assert/strict";
import { test } from "node:test";
import { Bench } from "./testing/bench.ts";

function firstStampAfterHeartbeat(commitIndex: number): number {
  const bench = new Bench({ terms: [1] });
  bench.receive(2, 2, { kind: "heartbeat", commitIndex, readRound: 0, time: 180_000 });
  bench.lead([3]);
  return bench.node.lastTime;
}

test("A new leader continues from the time of the last heartbeat", () => {
  assert.equal(firstStampAfterHeartbeat(1), 180_000);
});

test("Before the first commit, the wall clock of another leader does not move the time", () => {
  assert.equal(firstStampAfterHeartbeat(0), 0);
});
