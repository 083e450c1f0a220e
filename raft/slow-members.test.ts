/** Tests that raised timeouts fall again, and that no outage and no single member raises them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Bench, ELECTION_TICKS, TICK_MS } from "./testing/bench.ts";
import { ask, grant, heard, heartbeat } from "./testing/messages.ts";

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

/** Returns a follower whose leader was silent for longer and longer, and which paused itself. */
function followerOfStallingLeader(ownPauseMs: number): Bench {
  const bench = new Bench();
  for (const silenceMs of [0, 600, 1_200, 2_400]) {
    bench.stall(ownPauseMs);
    bench.tick(silenceMs / TICK_MS);
    bench.receive(2, 1, heartbeat());
  }
  return bench;
}

/** Lets time pass, in which the followers answer each round of heartbeats after `roundTripMs`. */
function leadAtDistance(bench: Bench, roundTripMs: number, durationMs: number): void {
  const { term } = bench.node;
  const rounds: number[] = [];
  for (let ms = 0; ms < durationMs && bench.node.role === "leader"; ms += TICK_MS) {
    rounds.push(bench.node.startRound(bench.nowMs));
    bench.tick();
    const answered = rounds.at(-1 - roundTripMs / TICK_MS) ?? 0;
    for (const id of [2, 3]) bench.receive(id, term, heard(answered));
  }
}

function leaderAfterElectionOf(durationMs: number): Bench {
  const bench = new Bench();
  bench.loseLeader();
  bench.receive(2, 1, grant("pre-vote"));
  bench.tick(durationMs / TICK_MS);
  bench.receive(2, 1, grant("vote"));
  bench.accept(2, bench.node.lastIndex);
  return bench;
}

test("A quick follower allows a busy leader four timeouts, and no more", () => {
  const bench = followerOfStallingLeader(0);
  const waitedMs = msWhile(bench, () => bench.node.role === "follower");
  assert.ok(waitedMs >= 4 * TIMEOUT_MS && waitedMs <= 5 * TIMEOUT_MS, `${waitedMs} ms`);
});

test("A quick follower votes against a leader that it has waited four timeouts for", () => {
  for (const [ownPauseMs, term] of [
    [0, 2],
    [900, 1],
  ] as const) {
    const bench = followerOfStallingLeader(ownPauseMs);
    bench.tick(4 * ELECTION_TICKS);
    bench.receive(3, 2, ask(0, 0));
    assert.equal(bench.node.term, term, `after own pauses of ${ownPauseMs} ms`);
  }
});

test("A candidate that repeats its request does not hold its voter", () => {
  const bench = new Bench();
  const waitedMs = msWhile(bench, () => {
    bench.receive(2, 1, ask(0, 0));
    return bench.node.role === "follower";
  });
  assert.ok(waitedMs <= 2 * TIMEOUT_MS, `${waitedMs} ms`);
});

test("An outage during its own election makes no voter wait for the next candidate", () => {
  const bench = candidateAfterOutage();
  bench.receive(2, 1, grant("vote", false));
  bench.receive(3, 2, ask(0, 0));
  assert.ok(msWhile(bench, () => bench.node.role === "follower") <= 2 * TIMEOUT_MS);
});

test("A voter whose flush was slow gives the other voters as much time", () => {
  const bench = new Bench();
  bench.isDiskManual = true;
  bench.receive(2, 1, ask(0, 0));
  bench.tick(3_000 / TICK_MS);
  bench.sync();
  const waitedMs = msWhile(bench, () => bench.node.role === "follower");
  assert.ok(waitedMs >= 3_000 && waitedMs <= 3_000 + TIMEOUT_MS, `${waitedMs} ms`);
});

test("A leader steps down if its links have become far slower than in its election", () => {
  const bench = leaderAfterElectionOf(0);
  leadAtDistance(bench, 600, 5_000);
  assert.equal(bench.node.role, "leader");
  leadAtDistance(bench, 1_200, 5_000);
  assert.equal(bench.node.role, "follower");
});

test("A leader that was elected over slow links stays, until they have been quick", () => {
  const bench = leaderAfterElectionOf(2_000);
  leadAtDistance(bench, 2_000, 60_000);
  leadAtDistance(bench, 0, 20_000);
  assert.equal(bench.node.role, "leader");
  leadAtDistance(bench, 2_000, 5_000);
  assert.equal(bench.node.role, "follower");
});

test("Long work of the followers is no slow link", () => {
  const bench = leaderAfterElectionOf(0);
  const round = bench.node.startRound(bench.nowMs);
  for (let ms = 0; ms < 5_000; ms += TICK_MS) {
    for (const id of [2, 3]) bench.node.excuse(id, 0, bench.nowMs);
    bench.tick();
  }
  for (const id of [2, 3]) bench.receive(id, 1, heard(round));
  bench.tick();
  assert.equal(bench.node.role, "leader");
});

/** Returns how long a leader stays without any answer, if writes are forwarded to it for a time. */
function msInOfficeWithForwards(durationMs: number, bytesPerMs: number): number {
  const bench = leaderAfterElectionOf(0);
  leadAtDistance(bench, 0, TIMEOUT_MS);
  const untilMs = bench.nowMs + durationMs;
  return msWhile(bench, () => {
    if (bench.nowMs <= untilMs) bench.node.forwarded(bytesPerMs * TICK_MS);
    return bench.node.role === "leader";
  });
}

test("A leader waits for its quorum while forwarded writes could fill its link, up to a limit", () => {
  assert.equal(msInOfficeWithForwards(TIMEOUT_MS, 1_000), 2 * TIMEOUT_MS);
  assert.equal(msInOfficeWithForwards(60_000, 1_000), 8 * TIMEOUT_MS);
});

test("Forwarded writes that fill no link keep no leader without a quorum in office", () => {
  assert.equal(msInOfficeWithForwards(60_000, 100), TIMEOUT_MS);
});

test("Only a new leader with the backlog of its predecessor waits long for its quorum", () => {
  for (const [refuser, bytes, timeouts] of [
    [3, 64 * 1024, 32],
    [3, 100, 1],
    [2, 64 * 1024, 1],
  ] as const) {
    const bench = new Bench();
    bench.receive(3, 1, heartbeat());
    bench.receive(refuser, bench.leadAndCommit([2]), grant("vote", false));
    bench.node.propose(new Uint8Array(bytes), bench.nowMs);
    const tookMs = msWhile(bench, () => bench.node.role === "leader");
    assert.equal(tookMs, timeouts * TIMEOUT_MS);
  }
});

// The others may still hear such a leader, and would wait for it.
test("A leader without a quorum steps down at once if the forwarding member answers quickly", () => {
  const bench = new Bench({ voters: [1, 2, 3, 4, 5] });
  bench.leadAndCommit([2, 3]);
  const tookMs = msWhile(bench, () => {
    if (bench.node.role !== "leader") return false;
    bench.node.forwarded(1_000 * TICK_MS);
    bench.receive(2, 1, heard(bench.node.startRound(bench.nowMs)));
    return true;
  });
  assert.equal(tookMs, TIMEOUT_MS);
});

test("An idle leader stops the cluster time without a quorum, however long it stays", () => {
  const bench = leaderAfterElectionOf(2_000);
  for (const silenceMs of [900, 1_800]) {
    bench.tick(silenceMs / TICK_MS);
    leadFor(bench, 100);
  }
  const timeAfter = (pass: () => void): number => {
    const before = bench.node.clusterTime(bench.nowMs);
    pass();
    return bench.node.clusterTime(bench.nowMs) - before;
  };
  assert.ok(timeAfter(() => bench.tick(3_000 / TICK_MS)) <= 3 * TIMEOUT_MS);
  assert.equal(bench.node.role, "leader");
  assert.ok(timeAfter(() => leadAtDistance(bench, 2_000, 5_000)) >= 5_000 - TIMEOUT_MS);
});

test("A leader forgets the silences that it has seen as a follower", () => {
  const bench = followerOfStallingLeader(900);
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
