import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { Configuration, IndexedConfiguration, Member } from "../../../raft/index.ts";
import type { Caller } from "../peer/index.ts";
import { AcceptedCallers } from "./accepted-callers.ts";

function membersOf(...ids: readonly number[]): Configuration {
  return { members: ids.map(member) };
}

function member(id: number): Member {
  const addresses = { peerAddress: `node${id}:1`, clientAddress: `node${id}:2` };
  return { id, incarnation: 70 + id, role: "voter", ...addresses };
}

function caller(id: number, configurationIndex: number): Caller {
  return { id, incarnation: 70 + id, peerAddress: `node${id}:1`, configurationIndex };
}

/** A node that knows a committed configuration, and possibly a newer one. */
class Bench {
  committedConfiguration: IndexedConfiguration;
  configuration: Configuration;
  commitIndex: number;
  leaderId = 0;
  timesChanged = 0;
  readonly acceptedCallers = new AcceptedCallers(this, () => {
    this.timesChanged += 1;
  });

  constructor(index: number, committed: Configuration, newest = committed) {
    this.committedConfiguration = { index, configuration: committed };
    this.configuration = newest;
    this.commitIndex = index;
  }

  get ids(): readonly number[] {
    return this.acceptedCallers.members.map(({ id }) => id);
  }
}

describe("a caller is heard", () => {
  test("as a member by the newest configuration, unless its disk was wiped", () => {
    const { acceptedCallers } = new Bench(4, membersOf(1, 2, 3));
    assert.equal(acceptedCallers.check(caller(2, 0)), "member");
    const wiped = { ...caller(2, 0), incarnation: 99 };
    assert.equal(acceptedCallers.check(wiped), "wrong-incarnation");
  });

  test("as a member by the committed one: it may lead and take the newest back", () => {
    const bench = new Bench(4, membersOf(1, 2, 3, 4), membersOf(1, 2, 3));
    assert.equal(bench.acceptedCallers.check(caller(4, 4)), "member");
    assert.deepEqual(bench.ids, [1, 2, 3, 4]);
  });

  test("as a guest, when it knows a newer configuration than what is committed here", () => {
    const bench = new Bench(4, membersOf(1, 2, 3));
    assert.equal(bench.acceptedCallers.check(caller(5, 9)), "guest");
    assert.equal(bench.timesChanged, 1, "there is somebody to call back");
    assert.ok(bench.acceptedCallers.haveChanged);
    assert.deepEqual(
      bench.acceptedCallers.members.find(({ id }) => id === 5)?.peerAddress,
      "node5:1",
    );
    assert.ok(!bench.acceptedCallers.haveChanged);
    assert.equal(bench.acceptedCallers.check(caller(5, 10)), "guest");
    assert.equal(bench.timesChanged, 1, "it is known by now");
  });

  test("as a guest, when somebody with its name was replaced since then", () => {
    const bench = new Bench(4, membersOf(1, 2, 3));
    const returned = { ...caller(2, 9), incarnation: 99, peerAddress: "elsewhere:1" };
    assert.equal(bench.acceptedCallers.check(returned), "guest");
    const called = bench.acceptedCallers.members.find(({ id }) => id === 2);
    assert.deepEqual([called?.incarnation, called?.peerAddress], [99, "elsewhere:1"]);
    bench.commitIndex = 9;
    assert.equal(bench.acceptedCallers.check(returned), "wrong-incarnation");
  });

  test("by a new member that knows nobody yet", () => {
    const bench = new Bench(0, membersOf());
    assert.equal(bench.acceptedCallers.check(caller(7, 31)), "guest");
    assert.deepEqual(bench.ids, [7]);
  });

  test("no more once it is removed: it was left with an older configuration", () => {
    const bench = new Bench(9, membersOf(1, 2));
    assert.equal(bench.acceptedCallers.check(caller(3, 4)), "unknown");
    assert.equal(bench.acceptedCallers.check(caller(3, 9)), "unknown");
    assert.equal(bench.timesChanged, 0);
    assert.deepEqual(bench.ids, [1, 2]);
  });
});

test("a member is no longer called at an address that it has left (seed 700086)", () => {
  const moved = { ...member(2), peerAddress: "new:1" };
  const bench = new Bench(4, membersOf(1, 2, 3), { members: [member(1), moved, member(3)] });
  const { acceptedCallers } = bench;
  const address = () => acceptedCallers.members.find(({ id }) => id === 2)?.peerAddress;
  acceptedCallers.check(caller(2, 9));
  assert.equal(address(), "node2:1", "it knows of its move, but has not moved yet");
  // A crash takes the entry of the move from its log.
  acceptedCallers.check(caller(2, 4));
  assert.equal(address(), "node2:1");
  acceptedCallers.check({ ...caller(2, 4), peerAddress: "new:1" });
  assert.ok(acceptedCallers.haveChanged);
  assert.equal(address(), "new:1");
});

describe("a guest is forgotten", () => {
  test("when the configuration it knew is committed without it", () => {
    const bench = new Bench(4, membersOf(1, 2, 3));
    assert.equal(bench.acceptedCallers.check(caller(5, 9)), "guest");
    bench.configuration = membersOf(1, 2, 4);
    bench.committedConfiguration = { index: 9, configuration: bench.configuration };
    bench.commitIndex = 9;
    assert.ok(bench.acceptedCallers.haveChanged);
    assert.deepEqual(bench.ids, [1, 2, 4]);
    assert.equal(bench.acceptedCallers.check(caller(5, 9)), "unknown");
  });

  test("when the log gets there and holds no configuration: it knew nothing new", () => {
    const bench = new Bench(4, membersOf(1, 2, 3));
    bench.acceptedCallers.check(caller(5, 9));
    assert.deepEqual(bench.ids, [1, 2, 3, 5]);
    bench.commitIndex = 9;
    bench.acceptedCallers.tick(10);
    assert.ok(bench.acceptedCallers.haveChanged);
    assert.ok(!bench.acceptedCallers.isGuest(5));
    assert.deepEqual(bench.ids, [1, 2, 3]);
    assert.equal(bench.acceptedCallers.check(caller(5, 9)), "unknown");
  });

  test("a minute after its last call, whatever it claims, unless it leads", () => {
    const bench = new Bench(4, membersOf(1, 2, 3));
    bench.acceptedCallers.tick(1_000);
    for (const id of [5, 6]) bench.acceptedCallers.check(caller(id, Number.MAX_SAFE_INTEGER));
    bench.leaderId = 6;
    bench.acceptedCallers.tick(61_000);
    assert.deepEqual(bench.ids, [1, 2, 3, 5, 6]);
    bench.acceptedCallers.tick(61_001);
    assert.deepEqual(bench.ids, [1, 2, 3, 6]);
  });

  test("when many come after it: none keeps another out, and the leader stays", () => {
    const bench = new Bench(4, membersOf(1, 2, 3));
    bench.leaderId = 10;
    for (let id = 10; id < 110; id += 1) {
      assert.equal(bench.acceptedCallers.check(caller(id, 99)), "guest");
    }
    const newest = Array.from({ length: 15 }, (_, at) => 95 + at);
    assert.deepEqual(bench.ids, [1, 2, 3, 10, ...newest]);
  });
});

describe("a member that moved while this node was away", () => {
  const elsewhere = (id: number, configurationIndex: number): Caller => {
    return { ...caller(id, configurationIndex), peerAddress: "elsewhere:1" };
  };
  const addressOf = (bench: Bench, id: number): string | undefined =>
    bench.acceptedCallers.members.find((known) => known.id === id)?.peerAddress;

  test("is answered where it calls from, with all rights of a member", () => {
    const bench = new Bench(4, membersOf(1, 2, 3));
    assert.equal(bench.acceptedCallers.check(elsewhere(2, 9)), "member");
    assert.equal(bench.timesChanged, 1);
    assert.ok(bench.acceptedCallers.haveChanged);
    assert.ok(!bench.acceptedCallers.isGuest(2));
    assert.equal(addressOf(bench, 2), "elsewhere:1");
    bench.acceptedCallers.check(elsewhere(2, 10));
    assert.equal(bench.timesChanged, 1, "it is known by now");
    bench.acceptedCallers.tick(3_600_000);
    assert.equal(addressOf(bench, 2), "elsewhere:1", "however long nobody leads");
    bench.acceptedCallers.check(caller(2, 10));
    assert.equal(addressOf(bench, 2), "node2:1", "it has gone back");
  });

  test("is looked for where the configuration says, once that is here", () => {
    const bench = new Bench(4, membersOf(1, 2, 3));
    bench.acceptedCallers.check(elsewhere(2, 9));
    bench.commitIndex = 9;
    bench.acceptedCallers.tick(10);
    assert.ok(bench.acceptedCallers.haveChanged);
    assert.equal(addressOf(bench, 2), "node2:1");
  });

  test("is not believed when it knows nothing newer", () => {
    const bench = new Bench(4, membersOf(1, 2, 3));
    assert.equal(bench.acceptedCallers.check(elsewhere(2, 4)), "member");
    assert.equal(bench.timesChanged, 0);
    assert.equal(addressOf(bench, 2), "node2:1");
  });
});

test("a guest that becomes a member is none any more", () => {
  const bench = new Bench(4, membersOf(1, 2, 3));
  bench.acceptedCallers.check(caller(5, 9));
  bench.configuration = membersOf(1, 2, 3, 5);
  assert.deepEqual(bench.ids, [1, 2, 3, 5]);
  assert.ok(!bench.acceptedCallers.isGuest(5));
});

test("a member is called by what is newest of it", () => {
  const moved = { ...member(2), peerAddress: "elsewhere:1" };
  const bench = new Bench(4, membersOf(1, 2), { members: [member(1), moved] });
  const second = bench.acceptedCallers.members.find(({ id }) => id === 2);
  assert.equal(second?.peerAddress, "elsewhere:1");
});
