import assert from "node:assert/strict";
import { test } from "node:test";
import type { Member } from "../../../raft/index.ts";
import type { Claim } from "../peer/index.ts";
import { type CalledBack, RecallWatch } from "./recall.ts";

const SETTINGS = "0123456789abcdef";
const OWN = `${SETTINGS}-f000000000002`;
const FIRST = `${SETTINGS}-f000000000001`;
const DISK = 77;

function members(...ids: readonly number[]): readonly Member[] {
  return ids.map((id) => ({
    id,
    incarnation: 0,
    role: "voter" as const,
    peerAddress: `node${id}:1`,
    clientAddress: `node${id}:2`,
  }));
}

interface Given {
  readonly founders?: readonly number[];
  readonly now?: readonly number[];
  readonly clusterId?: string;
  readonly hasFounded?: boolean;
  readonly hasBegun?: boolean;
  readonly hasNews?: boolean;
}

function setUp({
  founders = [1],
  now = founders,
  clusterId = OWN,
  hasFounded = true,
  hasBegun = hasFounded,
  hasNews = true,
}: Given) {
  const calls: CalledBack[] = [];
  const heard: string[] = [];
  const note = (_fields: object, message: string): void => void heard.push(message);
  const watch = new RecallWatch({
    node: { configuration: { members: members(...now) } },
    identity: { clusterId, nodeId: 1, incarnation: DISK },
    bootstrap: {
      hasFounded,
      companions: [{ id: 2, incarnation: 22 }],
      doubt: () => {
        if (!hasBegun) heard.push("doubts");
        return !hasBegun;
      },
      refusedIncarnation: () => heard.push("is wiped"),
    },
    founders: { members: members(...founders) },
    hasNews: () => hasNews,
    log: { info: note, warn: note, error: note },
    calledBack: (call) => calls.push(call),
  });
  return { watch, calls, heard };
}

function claim(changed: Partial<Claim> = {}): Claim {
  const caller = { id: 3, incarnation: 33, peerAddress: "node3:1", configurationIndex: 9 };
  return { clusterId: FIRST, caller, incarnation: 11, isProven: true, ...changed };
}

test("a single founder goes back to the cluster that its settings founded before", () => {
  for (const hasFounded of [true, false]) {
    const { watch, calls } = setUp({ hasFounded });
    for (let call = 0; call < 3; call += 1) watch.claimed(claim());
    const recall = { clusterId: FIRST, disk: DISK, foundedWith: [{ id: 2, incarnation: 22 }] };
    assert.deepEqual(calls, [{ kind: "recalled", recall, by: 3 }], "once");
  }
});

test("nobody stops a cluster on which somebody has built, or that took a lost one's place", () => {
  const restored = `${SETTINGS}-34eedf46-f000000000002`;
  const healthy: readonly Given[] = [{ now: [1, 4] }, { now: [4] }, { clusterId: restored }];
  for (const given of healthy) {
    const { watch, calls, heard } = setUp(given);
    watch.claimed(claim());
    assert.deepEqual([calls, heard], [[], []]);
  }
  const { watch, calls } = setUp({});
  watch.claimed(claim({ clusterId: "another" }));
  assert.deepEqual(calls, []);
});

test("several founders go back when somebody knows one of them with another disk", () => {
  const founders = [1, 2, 3];
  const shared = { founders, clusterId: SETTINGS };
  const known = claim({ clusterId: SETTINGS });
  const founded = setUp(shared);
  founded.watch.claimed(known);
  assert.equal(founded.calls[0]?.kind, "recalled");
  const called = setUp(shared);
  called.watch.refusedIncarnation(3);
  assert.equal(called.calls[0]?.kind, "recalled");
  const early = setUp({ ...shared, hasFounded: false });
  early.watch.claimed(known);
  early.watch.refusedIncarnation(3);
  assert.deepEqual([early.calls, early.heard], [[], ["is wiped"]], "it waits for a leader");
  for (const incarnation of [0, DISK]) {
    const member = setUp(shared);
    member.watch.claimed(claim({ clusterId: SETTINGS, incarnation }));
    assert.deepEqual([member.calls, member.heard], [[], []]);
  }
});

test("without the secret, a claim counts only where there is nothing to lose", () => {
  const made = claim({ isProven: false });
  const early = setUp({ hasFounded: false });
  early.watch.claimed(made);
  assert.deepEqual([early.calls, early.heard], [[], ["doubts"]]);
  const empty = setUp({ hasNews: false });
  empty.watch.claimed(made);
  assert.deepEqual(empty.calls, [{ kind: "doubted", claim: made }]);
  for (const healthy of [{}, { hasFounded: false, hasBegun: true, hasNews: false }]) {
    const { watch, calls, heard } = setUp(healthy);
    for (let call = 0; call < 3; call += 1) watch.claimed(made);
    assert.deepEqual(calls, []);
    assert.equal(heard.length, 1, "said once");
  }
  const several = setUp({ founders: [1, 2, 3], clusterId: SETTINGS, hasNews: false });
  several.watch.claimed(claim({ clusterId: SETTINGS, isProven: false }));
  assert.deepEqual(several.calls, []);
});

test("a name that no mark can hold is nobody's", () => {
  const { watch, calls } = setUp({});
  watch.claimed(claim({ clusterId: `${SETTINGS}-\n` }));
  watch.claimed(claim({ clusterId: `${SETTINGS}-${"x".repeat(64)}` }));
  assert.deepEqual(calls, []);
});
