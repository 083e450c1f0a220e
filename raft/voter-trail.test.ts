import assert from "node:assert/strict";
import { test } from "node:test";
import { command, configurationEntry, member, members, snapshotAt } from "./testing/bench.ts";
import { VoterTrail } from "./voter-trail.ts";

const EMPTY = { snapshot: undefined, entries: [] } as const;
const FIRST = { index: 1, term: 1, voters: [1, 2, 3] };
const SECOND = { index: 3, term: 1, voters: [1, 2, 3, 4] };

function grown(): VoterTrail {
  const trail = new VoterTrail(undefined, EMPTY);
  trail.append(configurationEntry(1, 1, members([1, 2, 3])));
  trail.append(configurationEntry(2, 1, members([1, 2, 3], [4])));
  trail.append(configurationEntry(3, 1, members([1, 2, 3, 4])));
  return trail;
}

test("it names the newest entry that changed who votes, and passes over all others", () => {
  assert.equal(new VoterTrail(undefined, EMPTY).newest, undefined);
  const trail = grown();
  trail.append(command(4, 1));
  const elsewhere = { ...member(2), peerAddress: "elsewhere:1" };
  const { members: four } = members([1, 2, 3, 4]);
  const moved = four.map((known) => (known.id === 2 ? elsewhere : known));
  trail.append(configurationEntry(5, 1, { members: moved }));
  assert.deepEqual(trail.newest, SECOND);
  assert.equal(trail.lost, undefined);
});

test("if a leader's entries replace a change, the change before it applies again", () => {
  const trail = grown();
  trail.append(command(4, 1));
  trail.append(command(3, 2));
  assert.deepEqual(trail.newest, FIRST);
});

test("after a start it goes on from the log, however old what was remembered is", () => {
  const entries = [
    configurationEntry(1, 1, members([1, 2, 3])),
    configurationEntry(2, 1, members([1, 2, 3, 4])),
    command(3, 2),
  ];
  for (const remembered of [undefined, FIRST, SECOND]) {
    const trail = new VoterTrail(remembered, { snapshot: undefined, entries });
    assert.deepEqual(trail.newest, { index: 2, term: 1, voters: [1, 2, 3, 4] });
    assert.equal(trail.lost, undefined);
  }
});

test("what the log does not reach is remembered until it does", () => {
  const trail = new VoterTrail(SECOND, { snapshot: undefined, entries: [command(1, 1)] });
  assert.deepEqual([trail.newest, trail.lost], [SECOND, SECOND]);
  trail.append(command(2, 1));
  assert.deepEqual(trail.lost, SECOND);
  trail.append(command(3, 2));
  assert.deepEqual([trail.newest, trail.lost], [undefined, undefined]);
});

test("under a snapshot the remembered change counts, or else what the snapshot says", () => {
  const snapshot = { ...snapshotAt(9, 4, members([1, 2])), configurationIndex: 5 };
  const known = new VoterTrail(SECOND, { snapshot, entries: [command(10, 4)] });
  assert.deepEqual(known.newest, SECOND);
  const covered = { index: 5, term: 4, voters: [1, 2] };
  const unknown = new VoterTrail(undefined, { snapshot, entries: [] });
  assert.deepEqual(unknown.newest, covered);
  const trail = grown();
  trail.restart(snapshot);
  assert.deepEqual(trail.newest, covered);
});
