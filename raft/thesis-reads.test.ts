/**
 * Tests the rules of the thesis, and bugs of other implementations: linearizable reads, the leader
 * lease and cluster time.
 */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { Envelope } from "./message.ts";
import { Bench, command, ELECTION_TICKS, TICK_MS } from "./testing/bench.ts";
import { append, askBefore, heard, heartbeat, newestRound } from "./testing/messages.ts";

/** What the leader sends when a follower asks for a read index: answers and heartbeats. */
function sentFor(bench: Bench, from: number, isRecovering = false): readonly string[] {
  const request = { kind: "read-index", context: 5 } as const;
  const sent = bench.answer(from, bench.node.term, request, isRecovering);
  return sent.map(({ message }) => message.kind);
}

describe("thesis 6.4, linearizable reads", () => {
  test("a read waits until the leader committed in its own term (etcd 7331, tikv 6340)", () => {
    const bench = new Bench({ terms: [1, 1], isAged: true });
    const term = bench.lead([2, 3]);
    assert.deepEqual(bench.node.readIndex(7, bench.nowMs), { kind: "pending" });
    bench.work();
    bench.tick();
    bench.receive(2, term, heard(newestRound(bench.take())));
    assert.deepEqual(bench.reads, [], "a quorum, but the commit index may lag");
    bench.accept(2, 3);
    bench.receive(2, term, heard(newestRound(bench.take())));
    assert.deepEqual(bench.reads, [{ context: 7, index: 3 }]);
  });

  test("a read needs a quorum that answers a round begun after it (etcd 20418, 741)", () => {
    const bench = new Bench();
    const term = bench.leadAndCommit([2, 3]);
    bench.tick();
    const earlier = newestRound(bench.take());
    assert.deepEqual(bench.node.readIndex(7, bench.nowMs), { kind: "pending" });
    bench.work();
    bench.receive(2, term, heard(earlier));
    bench.receive(3, term, heard(earlier));
    assert.deepEqual(bench.reads, []);
    const round = newestRound(bench.take());
    assert.ok(round > earlier);
    bench.receive(2, term, heard(round));
    assert.deepEqual(bench.reads, [{ context: 7, index: 1 }]);
  });

  test("a round that the caller starts shows who was up after the call", () => {
    const bench = new Bench();
    assert.equal(bench.node.startRound(bench.nowMs), 0, "only a leader has rounds");
    const term = bench.leadAndCommit([2, 3]);
    const earlier = bench.node.startRound(bench.nowMs);
    const round = bench.node.startRound(bench.nowMs);
    bench.work();
    assert.equal(newestRound(bench.take()), round);
    bench.receive(2, term, heard(earlier));
    bench.receive(3, term, heard(round));
    const haveAnswered = bench.node.status().progress.map(({ ackedRound }) => ackedRound >= round);
    assert.deepEqual(haveAnswered, [false, true]);
  });

  test("a lost round is repeated under a new number (etcd 20418)", () => {
    const bench = new Bench();
    const term = bench.leadAndCommit([2, 3]);
    bench.node.readIndex(7, bench.nowMs);
    bench.work();
    const lost = newestRound(bench.take());
    bench.tick();
    const again = newestRound(bench.take());
    assert.ok(again > lost);
    bench.receive(3, term, heard(again));
    assert.deepEqual(bench.reads, [{ context: 7, index: 1 }]);
  });

  test("rounds that fill with reads go out one at a time, and a late read waits", () => {
    const bench = new Bench();
    const term = bench.leadAndCommit([2, 3]);
    bench.take();
    bench.node.readIndex(1, bench.nowMs);
    bench.node.readIndex(2, bench.nowMs);
    bench.work();
    const first = newestRound(bench.take());
    bench.node.readIndex(3, bench.nowMs);
    bench.work();
    assert.equal(newestRound(bench.take()), 0, "one round is under way");
    bench.receive(2, term, heard(first));
    assert.deepEqual(
      bench.reads.map(({ context }) => context),
      [1, 2],
    );
    const second = newestRound(bench.take());
    assert.ok(second > first);
    bench.receive(2, term, heard(second));
    assert.deepEqual(
      bench.reads.map(({ context }) => context),
      [1, 2, 3],
    );
  });

  test("while nothing happens, every second heartbeat asks for an answer, but each one with reads", () => {
    const bench = new Bench();
    const term = bench.leadAndCommit([2, 3]);
    const rounds: number[] = [];
    const beat = (): void => {
      bench.take();
      let sent: readonly Envelope[] = [];
      while (newestRound(sent) === 0 && !sent.some(({ message }) => message.kind === "heartbeat")) {
        bench.tick();
        sent = bench.take();
      }
      const round = newestRound(sent);
      rounds.push(round);
      for (const from of round === 0 ? [] : [2, 3]) bench.receive(from, term, heard(round));
    };
    for (let times = 0; times < 5; times += 1) beat();
    assert.deepEqual(
      rounds.map((round) => round > 0),
      [false, true, false, true, false],
    );
    bench.node.readIndex(7, bench.nowMs);
    bench.work();
    assert.ok(newestRound(bench.take()) > Math.max(...rounds));
  });

  test("a deposed leader aborts its reads", () => {
    const bench = new Bench();
    const term = bench.leadAndCommit([2, 3]);
    bench.node.readIndex(7, bench.nowMs);
    bench.receive(2, term + 1, append(1, 1));
    assert.deepEqual(bench.aborted, [7]);
    assert.deepEqual(bench.reads, []);
  });

  test("a follower asks its leader and hears the index (tikv 9208)", () => {
    const bench = new Bench();
    assert.deepEqual(bench.node.readIndex(1, bench.nowMs), { kind: "no-leader" });
    bench.receive(2, 1, heartbeat());
    assert.deepEqual(bench.node.readIndex(7, bench.nowMs), { kind: "pending" });
    bench.take();
    bench.work();
    const [request] = bench.take();
    assert.ok(request?.message.kind === "read-index" && request.to === 2);
    const { context } = request.message;
    bench.receive(3, 1, { kind: "read-index-response", context: context + 1, index: 9 });
    assert.deepEqual(bench.reads, [], "not what was asked");
    bench.receive(2, 1, { kind: "read-index-response", context, index: 4 });
    assert.deepEqual(bench.reads, [{ context: 7, index: 4 }]);
  });

  test("a follower aborts its reads when the leader changes", () => {
    const bench = new Bench();
    bench.receive(2, 1, heartbeat());
    bench.node.readIndex(7, bench.nowMs);
    bench.work();
    const [request] = bench.take().filter(({ message }) => message.kind === "read-index");
    bench.receive(3, 2, heartbeat());
    assert.deepEqual(bench.aborted, [7]);
    assert.ok(request?.message.kind === "read-index");
    const { context } = request.message;
    bench.receive(2, 1, { kind: "read-index-response", context, index: 4 });
    assert.deepEqual(bench.reads, []);
  });

  test("a lost question is asked again under a new number", () => {
    const bench = new Bench();
    bench.receive(2, 1, heartbeat());
    bench.node.readIndex(7, bench.nowMs);
    bench.work();
    const asked = new Set<number>();
    for (let round = 0; round < ELECTION_TICKS - 1; round += 1) {
      for (const { message } of bench.take()) {
        if (message.kind === "read-index") asked.add(message.context);
      }
      bench.tick();
    }
    assert.ok(asked.size >= 2, `asked ${asked.size} times`);
  });

  test("a leader without an own-term commit lets a follower wait or says so, never an old index", () => {
    const bench = new Bench({ terms: [1, 1], isAged: true });
    const term = bench.lead([2, 3]);
    bench.accept(2, 2);
    assert.deepEqual(sentFor(bench, 2), []);
    bench.tick();
    bench.receive(2, term, heard(newestRound(bench.sent)));
    for (const { message } of bench.take()) {
      if (message.kind === "read-index-response") assert.equal(message.index, 0);
    }
  });

  test("in a group of three, the request of a follower proves that its leader still leads", () => {
    const bench = new Bench();
    bench.leadAndCommit([2, 3]);
    const told = [sentFor(bench, 2), sentFor(bench, 2)];
    // The first answer also tells what is committed.
    assert.deepEqual(told, [["heartbeat", "read-index-response"], ["read-index-response"]]);
  });

  test("of five, the request proves nothing by itself, nor does that of a learner", () => {
    const five = new Bench({ voters: [1, 2, 3, 4, 5] });
    five.leadAndCommit([2, 3]);
    assert.deepEqual(sentFor(five, 2), Array(4).fill("heartbeat"));

    const bench = new Bench({ learners: [4] });
    bench.leadAndCommit([2, 3]);
    bench.accept(4, 1);
    assert.deepEqual(sentFor(bench, 4), Array(3).fill("heartbeat"));
  });

  test("a follower that may have forgotten its vote proves nothing, either", () => {
    const bench = new Bench();
    bench.leadAndCommit([3]);
    bench.accept(2, 1, true);
    assert.deepEqual(sentFor(bench, 2, true), Array(2).fill("heartbeat"));
  });

  test("a single voter reads at once", () => {
    const bench = new Bench({ voters: [1] });
    bench.tick(2 * ELECTION_TICKS);
    assert.deepEqual(bench.node.readIndex(7, bench.nowMs), { kind: "confirmed", index: 1 });
  });
});

describe("thesis 6.4.1, the leader lease", () => {
  const config = { leaseDriftBound: 0.1 };
  const leaseMs = ELECTION_TICKS * TICK_MS * 0.9;

  function leaseHolder(): { readonly bench: Bench; readonly term: number } {
    const bench = new Bench({ config });
    const term = bench.leadAndCommit([2, 3]);
    bench.tick();
    bench.receive(2, term, heard(newestRound(bench.take())));
    return { bench, term };
  }

  test("it lasts from the sending of a round that a quorum answered, less the drift", () => {
    const { bench } = leaseHolder();
    assert.deepEqual(bench.node.readIndex(1, bench.nowMs), { kind: "confirmed", index: 1 });
    // The lease may be some ticks shorter, because a follower measures its promise in whole ticks.
    const surely = leaseMs - 2 * TICK_MS - 1;
    assert.equal(bench.node.readIndex(2, bench.nowMs + surely).kind, "confirmed");
    assert.equal(bench.node.readIndex(3, bench.nowMs + leaseMs).kind, "pending");
  });

  test("it never rests on a voter without an entry: restarted, that one remembers nothing", () => {
    const bench = new Bench({ config });
    const term = bench.lead([2, 3]);
    bench.accept(2, 1);
    bench.tick();
    bench.receive(3, term, heard(newestRound(bench.take())));
    assert.equal(bench.node.readIndex(1, bench.nowMs).kind, "pending");
  });

  test("it goes by the reading handed in with the read: a stall ends it", () => {
    const { bench } = leaseHolder();
    bench.stall(3_000);
    assert.equal(bench.node.readIndex(1, bench.nowMs).kind, "pending");
    bench.tick();
    assert.equal(bench.node.readIndex(2, bench.nowMs).kind, "pending");
  });

  test("it ends before a follower that ticks once in a heartbeat elects somebody else", () => {
    const timing = { leaseDriftBound: 0, heartbeatMs: 2 * TICK_MS };
    const follower = new Bench({ id: 2, terms: [1], config: timing });
    follower.stall(2 * TICK_MS);
    follower.receive(1, 1, heartbeat());
    const heardMs = follower.nowMs;
    follower.node.tick(heardMs);
    while (follower.answer(3, 2, askBefore(1, 1)).length === 0) follower.tick();
    const loyalMs = follower.nowMs - heardMs;

    const leader = new Bench({ config: timing });
    const term = leader.leadAndCommit([2, 3]);
    leader.tick(2);
    leader.receive(2, term, heard(newestRound(leader.take())));
    assert.equal(leader.node.readIndex(1, leader.nowMs).kind, "confirmed");
    assert.equal(leader.node.readIndex(2, leader.nowMs + loyalMs).kind, "pending");
  });

  test("once a transfer began there is none in this term, even if it fails", () => {
    const { bench, term } = leaseHolder();
    bench.node.transferLeadership(3, bench.nowMs);
    assert.equal(bench.node.readIndex(1, bench.nowMs).kind, "pending");
    for (let round = 0; round <= ELECTION_TICKS; round += 1) {
      bench.tick();
      bench.receive(2, term, heard(newestRound(bench.take())));
    }
    assert.equal(bench.node.status().transferTarget, 0);
    assert.equal(bench.node.readIndex(2, bench.nowMs).kind, "pending");
  });

  test("without it every read costs a round", () => {
    const bench = new Bench();
    const term = bench.leadAndCommit([2, 3]);
    bench.tick();
    bench.receive(2, term, heard(newestRound(bench.take())));
    assert.equal(bench.node.readIndex(1, bench.nowMs).kind, "pending");
  });
});

describe("cluster time", () => {
  test("stamps go on from the newest in the log and never run back", () => {
    const past = { ...command(1, 1), time: 5_000_000 };
    const bench = new Bench({ entries: [past], isAged: true, config: { initialTime: 1 } });
    bench.leadAndCommit([2, 3]);
    const anchor = bench.node.clusterTime(bench.nowMs);
    assert.ok(anchor >= 5_000_000);
    bench.stall(123);
    bench.node.proposeTime(bench.nowMs);
    bench.node.proposeTime(bench.nowMs - 1000);
    bench.work();
    const times = bench.persisted.map((entry) => entry.time);
    assert.deepEqual(
      times,
      times.toSorted((one, other) => one - other),
    );
    assert.ok((times.at(-1) ?? 0) >= anchor + 123);
    for (const time of times) assert.ok(Number.isSafeInteger(time));
  });

  test("a follower knows the newest stamp it holds until a leader says what time it is", () => {
    const bench = new Bench({ config: { initialTime: 10 } });
    bench.receive(2, 1, append(0, 0, [{ ...command(1, 1), time: 777 }]));
    bench.stall(5000);
    assert.equal(bench.node.clusterTime(bench.nowMs), 777);
    bench.receive(2, 1, heartbeat(0, 1, 1_000));
    bench.stall(40);
    assert.equal(bench.node.clusterTime(bench.nowMs), 1_040);
  });

  test("a new leader goes on from the time it heard, not from the last entry", () => {
    const bench = new Bench({ entries: [{ ...command(1, 1), time: 100 }], isAged: true });
    bench.receive(2, 1, heartbeat(1, 1, 60_000));
    bench.leadAndCommit([2, 3]);
    const noop = bench.persisted.at(-1);
    assert.equal(noop?.time, 60_000, "while nobody led, nobody could renew anything");
    bench.stall(100);
    assert.equal(bench.node.clusterTime(bench.nowMs), 60_100);
  });

  test("before the first commit, the wall clock of another leader does not move the time", () => {
    const bench = new Bench({ entries: [{ ...command(1, 1), time: 100 }], isAged: true });
    bench.receive(2, 2, heartbeat(0, 1, 60_000));
    bench.leadAndCommit([2, 3]);
    assert.equal(bench.persisted.at(-1)?.time, 100);
  });

  test("before the first commit, a follower drops the time of the leader before", () => {
    const bench = new Bench({ entries: [{ ...command(1, 1), time: 100 }], isAged: true });
    bench.receive(2, 2, heartbeat(0, 1, 60_000));
    bench.receive(3, 3, append(1, 1, []));
    assert.equal(bench.node.clusterTime(bench.nowMs), 100);
  });

  test("a new leader ignores a time that the leader of its last entry had missed", () => {
    const bench = new Bench({ entries: [{ ...command(1, 1), time: 100 }], isAged: true });
    bench.receive(2, 1, heartbeat(1, 1, 4_000));
    bench.receive(3, 2, append(1, 1, [{ ...command(2, 2), time: 150 }]));
    bench.leadAndCommit([2, 3]);
    assert.equal(bench.persisted.at(-1)?.time, 150, "a deadline of entry 2 loses no time");
  });

  test("a new leader ignores the time of a leader that never had its last entry", () => {
    const bench = new Bench({ entries: [{ ...command(1, 1), time: 100 }], isAged: true });
    bench.receive(2, 2, append(1, 1, [{ ...command(2, 2), time: 150 }]));
    bench.receive(3, 3, heartbeat(1, 1, 4_000));
    bench.leadAndCommit([2, 3]);
    assert.equal(bench.persisted.at(-1)?.time, 150, "a deadline of entry 2 loses no time");
  });

  test("no time without a leader counts, however long it was", () => {
    const bench = new Bench({ entries: [{ ...command(1, 1), time: 100 }], isAged: true });
    bench.receive(2, 1, heartbeat(1, 1, 60_000));
    bench.stall(600_000);
    bench.leadAndCommit([2, 3]);
    assert.equal(bench.persisted.at(-1)?.time, 60_000);
  });

  test("a follower forgets the time without a leader as soon as it has one again", () => {
    const bench = new Bench({ terms: [1] });
    bench.receive(2, 1, heartbeat(1, 1, 60_000));
    bench.stall(40);
    bench.receive(3, 2, append(0, 0, []));
    assert.equal(bench.node.clusterTime(bench.nowMs), 60_000);
  });

  test("a pause of the leader counts for two election timeouts at most", () => {
    const bench = new Bench({ isAged: true });
    bench.leadAndCommit([2, 3]);
    const before = bench.node.clusterTime(bench.nowMs);
    bench.stall(600_000);
    assert.equal(bench.node.clusterTime(bench.nowMs), before + 2 * ELECTION_TICKS * TICK_MS);
  });

  test("a leader that refuses writes stops the time until its next tick", () => {
    const bench = new Bench({ isAged: true });
    bench.leadAndCommit([2, 3]);
    bench.tick();
    const before = bench.node.clusterTime(bench.nowMs);
    bench.node.stopTime(bench.nowMs);
    bench.tick();
    assert.equal(bench.node.clusterTime(bench.nowMs), before);
    bench.tick();
    assert.equal(bench.node.clusterTime(bench.nowMs), before + TICK_MS);
  });

  test("a heartbeat that was overtaken does not turn the time back", () => {
    const bench = new Bench();
    bench.receive(2, 1, heartbeat(0, 2, 60_000));
    bench.receive(2, 1, heartbeat(0, 1, 50_000));
    assert.equal(bench.node.clusterTime(bench.nowMs), 60_000);
  });

  test("a member whose wall clock is wrong believes the first leader it hears", () => {
    const bench = new Bench({ config: { initialTime: 9_000_000 } });
    bench.receive(2, 1, append(0, 0, [{ ...command(1, 1), time: 777 }]));
    bench.receive(2, 1, heartbeat(0, 1, 800));
    assert.equal(bench.node.clusterTime(bench.nowMs), 800);
  });
});
