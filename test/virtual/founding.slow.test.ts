/** Tests the first start of a cluster, and members that return with an empty disk. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Founders } from "./founding/founders.ts";

/** Two election timeouts, with some time for the handshakes. */
const ELECTION_MS = 700;
const APART_MS = 30_000;

test("founders that start together have a leader as soon as any cluster", () => {
  for (let seed = 1; seed <= 10; seed += 1) {
    const founders = new Founders(seed);
    for (const id of [1, 2, 3]) founders.node(id).start();
    founders.until(() => founders.leader !== undefined, ELECTION_MS);
  }
});

test("founders may start half a minute apart, in any order", () => {
  for (const order of [
    [1, 2, 3],
    [3, 1, 2],
    [2, 3, 1],
  ]) {
    const founders = new Founders(1);
    for (const id of order) {
      assert.equal(founders.leader, undefined, "nobody knows yet what the others remember");
      founders.scheduler.runFor(APART_MS);
      founders.node(id).start();
    }
    founders.until(() => founders.leader !== undefined, ELECTION_MS);
    const lines = founders.trace.lines.join("\n");
    assert.match(lines, /first start: waiting to reach these members/u);
  }
});

/**
 * Node 3 follows the first leader for a moment and is cut off. The others commit without it. Then
 * node 1 loses its disk while node 2 is down, so only node 2 still has the entries that node 1
 * helped to commit.
 */
function wipeOneOfTheMajority(aloneMs: number): { founders: Founders; committed: number } {
  const founders = new Founders(7);
  for (const id of [1, 2, 3]) founders.node(id).start();
  founders.until(() => founders.node(3).durable.lastIndex > 0);
  founders.cutOff(3);
  const raft = () => founders.leader?.process?.replica.raft;
  founders.until(() => {
    const isMet = ({ incarnation }: { incarnation: number }) => incarnation !== 0;
    const met = raft()?.configuration.members.filter(isMet) ?? [];
    return raft()?.id !== 3 && met.length >= 2 && raft()?.commitIndex === raft()?.lastIndex;
  });
  const committed = raft()?.commitIndex ?? 0;
  assert.ok(committed > founders.node(3).durable.lastIndex);
  founders.node(2).crash("everything");
  founders.wipe(1);
  founders.node(1).start();
  founders.scheduler.runFor(aloneMs);
  founders.mend(3);
  return { founders, committed };
}

test("a wiped disk elects nobody who lacks what it helped to commit, however long it waits", () => {
  for (const aloneMs of [0, 400, 20_000]) {
    const { founders, committed } = wipeOneOfTheMajority(aloneMs);
    founders.scheduler.runFor(10_000);
    assert.equal(founders.leader, undefined, `after ${aloneMs} ms alone`);
    founders.node(2).start();
    // The ledger checks that no node applies another entry at the same index.
    const holds = (id: number) =>
      (founders.node(id).process?.replica.raft.appliedIndex ?? 0) > committed;
    founders.until(() => holds(2) && holds(3));
  }
});
