/** Tests that raised timeouts fall again, and that no outage and no single member raises them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Bench, ELECTION_TICKS, TICK_MS } from "./testing/bench.ts";
import { grant, heard, heartbeat } from "./testing/messages.ts";

const TIMEOUT_MS = ELECTION_TICKS * TICK_MS;

function msWhile(bench: Bench, holds: () => boolean): number {
  const startMs = bench.nowMs;
  while (holds() && bench.nowMs < startMs + 60_000) bench.tick();
  return bench.nowMs - startMs;
}

/** Lets time pass, in which node 2 answers every heartbeat. */
function leadFor(bench: Bench, durationMs: number): void {
  for (let ms = 0; ms < durationMs; ms += TICK_MS) {
    bench.tick();
    bench.receive(2, bench.node.term, heard(0));
  }
}

function candidateAfterOutage(): Bench {
  const bench = new Bench();
  bench.loseLeader();
  bench.receive(2, 1, grant("pre-vote"));
  bench.tick(5_000 / TICK_MS);
  return bench;
}

test("A leader forgets the silences that it has seen as a follower", () => {
  const bench = new Bench();
  for (const silenceMs of [0, 600, 1_200, 2_400]) {
    bench.tick(silenceMs / TICK_MS);
    bench.receive(2, 1, heartbeat());
  }
  assert.ok(msWhile(bench, () => bench.node.role === "follower") >= 4_000);
  bench.leadAndCommit([2, 3]);
  leadFor(bench, 20_000);
  assert.equal(
    msWhile(bench, () => bench.node.role === "leader"),
    TIMEOUT_MS,
  );
});

test("The silences of a member that no quorum needs raise the timeout by one step at most", () => {
  const bench = new Bench();
  const term = bench.leadAndCommit([2, 3]);
  for (const silenceMs of [600, 900, 1_200, 2_400, 4_000]) {
    leadFor(bench, silenceMs);
    bench.receive(3, term, heard(0));
  }
  assert.ok(msWhile(bench, () => bench.node.role === "leader") <= 4 * TIMEOUT_MS);
});

test("A refusal after an outage does not delay the next election", () => {
  const bench = candidateAfterOutage();
  bench.receive(2, 1, grant("vote", false));
  assert.ok(msWhile(bench, () => bench.node.role === "candidate") <= 2 * TIMEOUT_MS);
});

test("After a refusal, a candidate waits for a slow voter that has granted its pre-vote", () => {
  const bench = candidateAfterOutage();
  bench.receive(3, 1, grant("pre-vote"));
  bench.receive(2, 1, grant("vote", false));
  bench.tick(5_000 / TICK_MS);
  bench.receive(3, 1, grant("vote"));
  assert.equal(bench.node.role, "leader");
});

test("A vote after an outage gives the leader's disk no more time", () => {
  const bench = candidateAfterOutage();
  bench.receive(2, 1, grant("vote"));
  bench.isDiskManual = true;
  bench.propose();
  bench.accept(2, bench.node.lastIndex);
  leadFor(bench, 5 * TIMEOUT_MS);
  assert.equal(bench.node.role, "follower");
});

test("A candidate that may be cut off expects no leader soon", () => {
  assert.equal(candidateAfterOutage().node.isLeaderChanging, false);
});
