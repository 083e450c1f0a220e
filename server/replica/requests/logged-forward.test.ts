/** A leader and a follower at feature level 9, whose messages and entries the test delivers. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { LOWEST_SERVED_LEVEL } from "../../platform/features.ts";
import { ForwardingPair } from "../testing/forwarding-pair.ts";

const CALL = 200;

test("The origin answers from its own log, and sends the next leader only the other writes", () => {
  const pair = new ForwardingPair();
  pair.submit(1, 1);
  pair.deliverForwards();
  pair.submit(1);
  pair.elect();
  assert.deepEqual(pair.outcomes, ["1: done", "1: done"]);
  assert.deepEqual(pair.forwarded, [[1, 1], [1], [1]]);
});

test("A write of an earlier process with the same id answers nobody", () => {
  const pair = new ForwardingPair();
  pair.submit(1);
  pair.deliverForwards((message) => ({ ...message, originIncarnation: 76 }));
  pair.elect();
  assert.deepEqual([pair.outcomes, pair.forwarded], [[], [[1], [1]]]);
});

test("A deferred attempt is no execution", () => {
  const pair = new ForwardingPair();
  pair.submit(1);
  pair.deliverForwards();
  pair.applyAtOrigin("deferred");
  pair.elect();
  assert.deepEqual([pair.outcomes, pair.forwarded], [[], [[1], [1]]]);
});

test("A leader that has not applied a served level takes no forwarded write", () => {
  const pair = new ForwardingPair();
  pair.leader.machine.featureLevel = LOWEST_SERVED_LEVEL - 1;
  pair.submit(1);
  pair.deliverForwards();
  assert.deepEqual(pair.logged, []);
});

test("A leader that does not know the outcome leaves the answer to the log", () => {
  const pair = new ForwardingPair();
  pair.submit(1);
  pair.deliverForwards();
  pair.leader.writes.abandon();
  pair.deliverResults();
  assert.deepEqual(pair.outcomes, []);
  pair.elect();
  assert.deepEqual(pair.outcomes, ["1: done"]);
});

test("After a lost connection, writes are sent again only behind the fence, and in order", () => {
  const pair = new ForwardingPair();
  pair.submit(1);
  pair.deliverForwards();
  pair.submit(2);
  const late = pair.takeForwards();
  pair.origin.writes.linkLost(1);
  pair.origin.writes.linkBack(1);
  pair.submit(3);
  assert.deepEqual(pair.forwarded, [[1], [2], []]);
  pair.deliverForwards();
  for (const message of late) pair.leader.writes.takeForward(message, false);
  pair.applyAtOrigin();
  pair.pass(10);
  pair.deliverForwards();
  pair.applyAtOrigin();
  assert.deepEqual(pair.logged, [[1], [], [2, 3]]);
  assert.deepEqual(pair.outcomes, ["1: done", "2: done", "3: done"]);
});

test("A restarted leader's refusal of a copy does not make the origin send the write again", () => {
  const pair = new ForwardingPair();
  pair.submit(1);
  const [message = assert.fail("no message")] = pair.takeForwards();
  pair.leader.writes.takeForward(message, false);
  pair.deliverForwards();
  pair.origin.writes.linkLost(1);
  const outcome = { kind: "not-applied", reason: "no-leader", leader: undefined } as const;
  const results = message.requests.map(({ id }) => ({ id, outcome }));
  pair.origin.writes.results({ ...message, kind: "forward-results", from: 1, to: 2, results });
  pair.elect();
  assert.deepEqual([pair.outcomes, pair.forwarded.flat()], [["1: done"], [1]]);
});

test("A request for a fence is repeated until the fence is applied", () => {
  const pair = new ForwardingPair();
  pair.submit(1);
  pair.origin.writes.linkLost(1);
  pair.pass(10);
  pair.pass(50);
  assert.deepEqual(pair.forwarded, [[1], []]);
  pair.pass(50);
  assert.deepEqual(pair.forwarded, [[1], [], []]);
});

for (const [waiting, name] of [
  ["A deferred command", 1],
  ["A call whose effects met a conflict", CALL],
] as const) {
  test(`${waiting} is not proposed again behind its fence`, () => {
    const pair = new ForwardingPair();
    pair.submit(name);
    pair.deliverForwards();
    pair.origin.writes.linkLost(1);
    pair.pass(10);
    pair.deliverForwards();
    pair.applyAtLeader(name === CALL ? "conflict" : "deferred");
    assert.deepEqual(pair.logged, [[name], []]);
  });
}

test("A leader whose answers may be lost appends a fence once", () => {
  const pair = new ForwardingPair();
  pair.submit(1);
  pair.leader.storage.isFull = true;
  pair.deliverForwards();
  pair.leader.storage.isFull = false;
  pair.leader.writes.linkBack(2);
  pair.leader.writes.linkBack(2);
  assert.deepEqual(pair.logged, [[]]);
  pair.applyAtOrigin();
  pair.pass(10);
  assert.deepEqual(pair.forwarded, [[1], [1]]);
});

test("A call that waited through a change of the term is not proposed in the new term", () => {
  const pair = new ForwardingPair();
  pair.submit(CALL);
  for (const message of pair.takeForwards()) pair.leader.writes.takeForward(message, false);
  pair.leader.node.term += 2;
  pair.deliverForwards();
  assert.deepEqual(pair.logged, []);
});

for (const [result, hasClosed, outcomes, forwarded] of [
  ["done", false, [`${CALL}: the reply`], [[CALL]]],
  ["conflict", true, [], [[CALL], [CALL]]],
  ["conflict", false, [`${CALL}: leader-silent`], [[CALL]]],
  ["too large", true, [`${CALL}: leadership-lost`], [[CALL]]],
] as const) {
  const leader = hasClosed ? "dead" : "silent";
  test(`The origin of a call reads "${result}" in the log of a ${leader} leader`, () => {
    const pair = new ForwardingPair();
    pair.submit(CALL);
    pair.deliverForwards();
    pair.applyAtOrigin(result);
    if (hasClosed) pair.origin.writes.linkLost(1);
    pair.elect();
    assert.deepEqual([pair.outcomes, pair.forwarded], [outcomes, forwarded]);
  });
}

test("A write is not sent again if a snapshot may contain it", () => {
  const pair = new ForwardingPair();
  pair.submit(1);
  pair.origin.writes.snapshotInstalled(0);
  pair.submit(2);
  pair.elect();
  assert.deepEqual([pair.outcomes, pair.forwarded], [["1: leadership-lost"], [[1], [2], [2]]]);
});

for (const [electionMs, outcomes, forwarded] of [
  [4_000, [], [[1], [1]]],
  [4_900, ["1: no-leader"], [[1]]],
  [5_000, ["1: timeout"], [[1]]],
] as const) {
  test(`A write waits ${electionMs} of its 5,000 ms for the next leader's log`, () => {
    const pair = new ForwardingPair();
    pair.submit(1);
    pair.origin.writes.linkLost(1);
    pair.origin.node.leaderId = 0;
    pair.pass(electionMs);
    pair.elect();
    assert.deepEqual([pair.outcomes, pair.forwarded], [outcomes, forwarded]);
  });
}

test("A deposed leader forwards its replaced writes before later ones", () => {
  const pair = new ForwardingPair();
  Object.assign(pair.origin.node, { role: "leader", leaderId: 2, term: 3 });
  pair.submit(1, 2);
  pair.dropLog();
  Object.assign(pair.origin.node, { role: "follower", leaderId: 1, term: 4 });
  pair.submit(3);
  assert.deepEqual(pair.forwarded, []);
  pair.elect();
  assert.deepEqual([pair.outcomes, pair.forwarded], [[], [[1, 2, 3]]]);
});

test("A fence ends the staging of a large command, so that its next attempt need not wait", () => {
  const pair = new ForwardingPair();
  pair.submit(100);
  pair.deliverForwards();
  pair.origin.writes.linkLost(1);
  pair.pass(10);
  pair.deliverForwards();
  pair.applyAtLeader();
  assert.deepEqual([pair.logged, pair.leader.writes.size], [[[0], []], 0]);
});

test("A leader that is elected again holds forwarded writes until its old entries are decided", () => {
  const pair = new ForwardingPair();
  pair.leader.node.term = 2;
  pair.leader.writes.submit({ command: Uint8Array.of(9), forward: true }, () => {});
  pair.deliverForwards();
  pair.leader.node.term = 4;
  pair.submit(1);
  pair.deliverForwards();
  assert.deepEqual(pair.logged, [[9]]);
  pair.applyAtLeader();
  assert.deepEqual(pair.logged, [[9], [1]]);
});
