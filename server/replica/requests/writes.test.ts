import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeCommands, forEachCommand, type RaftNode } from "../../../raft/index.ts";
import { LOWEST_SERVED_LEVEL } from "../../platform/features.ts";
import type { WriteOutcome } from "../outcome.ts";
import type { Forward } from "../peer/index.ts";
import type { CallRunner } from "./calls.ts";
import type { LongRules } from "./long-commands.ts";
import { Service } from "./service.ts";
import { Writes } from "./writes.ts";

type Node = Pick<
  RaftNode,
  | "role"
  | "term"
  | "leaderId"
  | "lastIndex"
  | "commitIndex"
  | "isLeaderChanging"
  | "uncommittedBytes"
  | "isReplicating"
  | "held"
  | "propose"
>;

/**
 * Node 2, a follower of node 1 in term 4 until the test says something else. `proposed` has the
 * commands of each entry.
 */
function setUp(longRules?: LongRules<string>, calls?: CallRunner<string>) {
  const service = new Service({ leaderId: 0, configuration: { members: [] } }, [], 5_000);
  const proposed: number[][] = [];
  const sent: Forward[] = [];
  const log: string[] = [];
  const node = {
    role: "follower",
    term: 4,
    leaderId: 1,
    lastIndex: 0,
    commitIndex: 0,
    isLeaderChanging: false,
    uncommittedBytes: 0,
    isReplicating: (_index) => false,
    held: () => {},
    propose: (data) => {
      const names: number[] = [];
      forEachCommand(data, ([name = 0]) => names.push(name));
      proposed.push(names);
      return { kind: "appended", id: { term: node.term, index: proposed.length } };
    },
  } as { -readonly [Name in keyof Node]: Node[Name] };
  const room = { bytes: Number.POSITIVE_INFINITY };
  const machine = { featureLevel: LOWEST_SERVED_LEVEL };
  const writes = new Writes<string>({
    node,
    storage: { hasRoom: () => true },
    machine,
    clock: { now: () => 0 },
    requestClock: { now: () => 0 },
    grace: { leasesEndBy: undefined },
    longWork: {
      beganAt: 0,
      attempt: (work) => {
        work();
        return true;
      },
      isRested: true,
    },
    wallClock: () => 0,
    self: { id: 2, incarnation: 77 },
    requestTimeoutMs: 5_000,
    appliedIndex: 0,
    accepts: ([name = 0], level) => level > LOWEST_SERVED_LEVEL || name < 100,
    quota: undefined,
    service,
    room,
    longRules,
    calls,
    dryRuns: { mayChangeQuotas: () => false, isNeeded: () => false, begin: () => assert.fail() },
    askTurn: () => {},
    isLinked: () => true,
  });
  const submit = (name: number) =>
    writes.submit({ command: Uint8Array.of(name), forward: true }, ({ kind }) =>
      log.push(`${name}: ${kind}`),
    );
  const turn = () => writes.startTurn({ forward: (message) => sent.push(message) > 0 });
  return { node, machine, service, room, writes, proposed, sent, log, submit, turn };
}

test("a write that comes back is done before those that waited until this node led", () => {
  const { node, writes, proposed, sent, log, submit, turn } = setUp();
  submit(1);
  turn();
  assert.equal(sent.length, 1);
  node.leaderId = 0;
  submit(2);
  turn();
  Object.assign(node, { role: "leader", term: 5, leaderId: 2 });
  turn();
  submit(3);
  writes.submit({ command: Uint8Array.of(4), forward: false }, ({ kind }) =>
    log.push(`4: ${kind}`),
  );
  turn();
  assert.deepEqual(proposed, []);
  const outcome = { kind: "not-applied", reason: "no-leader", leader: undefined } as const;
  const results = [{ id: 1, outcome }];
  writes.results({ kind: "forward-results", from: 1, to: 2, originIncarnation: 77, results });
  turn();
  assert.deepEqual(proposed, [[1, 2, 3, 4]]);
  assert.deepEqual(log, []);
});

test("a new leader learns from its first entry what became of what it had forwarded", () => {
  const { node, writes, proposed, log, submit, turn } = setUp();
  submit(1);
  submit(2);
  turn();
  Object.assign(node, { role: "leader", term: 5, leaderId: 2 });
  submit(3);
  turn();
  const data = encodeCommands([Uint8Array.of(9)], 0);
  const place = { group: 0, time: 1 } as const;
  writes.entriesApplied([{ type: "command", term: 4, index: 1, data, ...place }]);
  turn();
  assert.deepEqual(proposed, []);
  writes.entriesApplied([{ type: "noop", term: 5, index: 2, ...place }]);
  turn();
  assert.deepEqual([log, proposed], [[], [[1, 2, 3]]], "no entry names this node as its origin");
});

test("what comes in one turn is one entry", () => {
  const { node, proposed, submit, turn } = setUp();
  Object.assign(node, { role: "leader", leaderId: 2 });
  for (const name of [1, 2, 3]) submit(name);
  turn();
  assert.deepEqual(proposed, [[1, 2, 3]]);
});

test("a leader holds its writes, in their order, until it has applied a served level", () => {
  const { node, machine, writes, proposed, log, submit, turn } = setUp();
  Object.assign(node, { role: "leader", leaderId: 2 });
  machine.featureLevel = LOWEST_SERVED_LEVEL - 1;
  submit(1);
  submit(2);
  writes.submit({ command: Uint8Array.of(3), forward: false }, ({ kind }) => log.push(kind));
  turn();
  assert.deepEqual(proposed, []);
  machine.featureLevel = LOWEST_SERVED_LEVEL;
  turn();
  assert.deepEqual([proposed, log], [[[1, 2, 3]], []]);
});

test("a leader whose level does not rise refuses the writes that it holds", () => {
  const { node, machine, writes, log, submit, turn } = setUp();
  Object.assign(node, { role: "leader", leaderId: 2 });
  machine.featureLevel = LOWEST_SERVED_LEVEL - 1;
  submit(1);
  turn();
  writes.tick(5_000);
  assert.deepEqual([log, writes.size], [["1: not-applied"], 0]);
});

test("what not every member understands yet is refused by the node that is asked", () => {
  for (const role of ["leader", "follower"] as const) {
    const { node, writes, proposed, sent, turn } = setUp();
    Object.assign(node, { role, leaderId: role === "leader" ? 2 : 1 });
    const outcomes: unknown[] = [];
    writes.submit({ command: Uint8Array.of(100), forward: true }, (outcome) =>
      outcomes.push(outcome),
    );
    turn();
    assert.deepEqual(outcomes, [{ kind: "not-applied", reason: "upgrading", leader: undefined }]);
    assert.deepEqual([proposed, sent], [[], []]);
  }
});

test("a script waits for a feature level that is in the log, since its effects come behind it", () => {
  const { node, writes, proposed, submit, turn } = setUp(undefined, {
    isCall: () => true,
    executionOf: () => assert.fail("no origin is logged"),
    run: () => ({
      ran: [0],
      command: Uint8Array.of(9),
      answers: () => ["done"],
      loggedReplyOf: () => "",
    }),
  });
  Object.assign(node, { role: "leader", leaderId: 2 });
  const entry = { term: 4, group: 0, time: 1 } as const;
  submit(1);
  turn();
  const first = { ...entry, type: "command", index: 1, data: Uint8Array.of(9) } as const;
  writes.commandApplied(first, 0, "done");
  writes.entriesApplied([first]);
  writes.levelProposed({ term: 4, index: 2 });
  submit(2);
  turn();
  assert.deepEqual(proposed, [[9]]);
  writes.entriesApplied([{ ...entry, type: "feature-level", index: 2, level: 6 }]);
  turn();
  assert.deepEqual(proposed, [[9], [9]]);
});

test("a large command is an entry alone, and order stays", () => {
  const { node, writes, proposed, submit, turn } = setUp();
  Object.assign(node, { role: "leader", leaderId: 2 });
  submit(1);
  writes.submit({ command: new Uint8Array(70_000).fill(4), forward: true }, () => {});
  submit(3);
  turn();
  assert.deepEqual(proposed, [[1], [4], [3]]);
});

test("what a leader took and did not propose goes first to the next one", () => {
  const { node, proposed, sent, submit, turn } = setUp();
  Object.assign(node, { role: "leader", leaderId: 2 });
  submit(1);
  submit(4);
  Object.assign(node, { role: "follower", term: 5, leaderId: 3 });
  submit(3);
  turn();
  assert.deepEqual(proposed, []);
  const commands = sent.flatMap(({ requests }) => requests.map(({ command }) => command[0]));
  assert.deepEqual(commands, [1, 4, 3]);
});

test("what is not to be forwarded is refused when this node stops leading before it proposes", () => {
  const { node, writes, sent, log, submit, turn } = setUp();
  Object.assign(node, { role: "leader", leaderId: 2 });
  writes.submit({ command: Uint8Array.of(1), forward: false }, ({ kind }) =>
    log.push(`1: ${kind}`),
  );
  submit(4);
  Object.assign(node, { role: "follower", term: 5, leaderId: 3 });
  turn();
  assert.deepEqual(log, ["1: not-applied"]);
  const commands = sent.flatMap(({ requests }) => requests.map(({ command }) => command[0]));
  assert.deepEqual(commands, [4]);
});

test("what comes while leadership is handed over waits until it is known who leads", () => {
  const { node, writes, proposed, sent, log, submit, turn } = setUp();
  Object.assign(node, { role: "leader", leaderId: 2, isLeaderChanging: true });
  const stay = (name: number) =>
    writes.submit({ command: Uint8Array.of(name), forward: false }, (outcome) => {
      log.push(`${name}: ${outcome.kind === "not-applied" ? outcome.reason : outcome.kind}`);
    });
  submit(1);
  stay(4);
  turn();
  assert.deepEqual([proposed, sent, log, writes.size], [[], [], [], 2]);
  // A vote that this node gave is still being counted.
  Object.assign(node, { role: "follower", term: 5, leaderId: 0 });
  stay(3);
  turn();
  assert.deepEqual([sent, log, writes.size], [[], [], 3]);
  Object.assign(node, { leaderId: 3, isLeaderChanging: false });
  turn();
  const commands = sent.flatMap(({ requests }) => requests.map(({ command }) => command[0]));
  assert.deepEqual([commands, log], [[1], ["4: not-leader", "3: not-leader"]]);
});

test("what waited for a hand-over that came to nothing is done here, in its order", () => {
  const { node, writes, proposed, submit, turn } = setUp();
  Object.assign(node, { role: "leader", leaderId: 2 });
  submit(1);
  node.isLeaderChanging = true;
  submit(4);
  turn();
  assert.deepEqual(proposed, []);
  node.isLeaderChanging = false;
  submit(3);
  turn();
  assert.deepEqual([proposed, writes.size], [[[1, 4, 3]], 1]);
});

test("nobody waits for a hand-over forever", () => {
  const { node, writes, log } = setUp();
  Object.assign(node, { leaderId: 0, isLeaderChanging: true });
  writes.submit({ command: Uint8Array.of(1), forward: false }, ({ kind }) => log.push(kind));
  writes.tick(999);
  assert.deepEqual(log, []);
  writes.tick(1_000);
  assert.deepEqual([log, writes.size], [["not-applied"], 0]);
});

test("a follower's write is proposed in the term it was meant for, or not", () => {
  const { node, writes, proposed, turn } = setUp();
  Object.assign(node, { role: "leader", leaderId: 2 });
  const requests = [{ id: 1, command: Uint8Array.of(9) }];
  const meant = { from: 3, to: 2, leaderTerm: 4, originIncarnation: 5, sequence: 1, requests };
  writes.takeForward({ kind: "forward", fence: 0, ...meant }, false);
  node.term = 6;
  turn();
  assert.deepEqual(proposed, []);
  assert.equal(writes.size, 0);
});

test("a long command that waited is refused once the states of the members differ", () => {
  const { node, service, proposed, log, submit, turn } = setUp({
    busyMs: 1_000,
    isLarge: () => true,
    deferralOf: () => undefined,
    partsOf: (command) => [command],
    refusalByMemory: () => undefined,
    hasBlanks: () => false,
  });
  Object.assign(node, { role: "leader", leaderId: 2 });
  submit(1);
  service.trustChanged("disputed");
  turn();
  assert.deepEqual([proposed, log], [[], ["1: not-applied"]]);
});

function withLittleRoom(rules: Partial<LongRules<string>>) {
  const parts = setUp({
    busyMs: 1_000,
    isLarge: () => true,
    deferralOf: () => undefined,
    partsOf: (command) => [command],
    refusalByMemory: () => undefined,
    hasBlanks: () => false,
    ...rules,
  });
  parts.room.bytes = 100;
  Object.assign(parts.node, { role: "leader", leaderId: 2 });
  return parts;
}

test("A long command whose result has no room is refused before the log gets it", () => {
  const { writes, proposed, turn } = withLittleRoom({ refusalByMemory: (_, room) => `${room}` });
  const outcomes: unknown[] = [];
  writes.submit({ command: Uint8Array.of(1), forward: true }, (outcome) => outcomes.push(outcome));
  turn();
  assert.deepEqual([proposed, outcomes], [[], [{ kind: "applied", result: "100" }]]);
});

test("A result has room only where a client waits, and no client gets one with blanks", () => {
  const { writes, log, submit, turn } = withLittleRoom({ hasBlanks: () => true });
  assert.equal(writes.longRoomFor([]), 0);
  submit(1);
  turn();
  assert.equal(writes.longRoomFor([]), 150);
  const data = encodeCommands([Uint8Array.of(1)], 0);
  writes.commandApplied({ type: "command", group: 0, term: 4, index: 1, time: 0, data }, 0, "");
  assert.deepEqual([log, writes.longRoomFor([])], [["1: unknown"], 0]);
});

const STOPPING = { kind: "not-applied", reason: "stopping", leader: undefined } as const;

function stop({ service, writes }: ReturnType<typeof setUp>): void {
  service.stop();
  writes.stop();
}

test("A stop refuses the writes that wait for a change of the leader, and forwards nothing", () => {
  const parts = setUp();
  const { node, writes, proposed, sent, turn } = parts;
  const outcomes: unknown[] = [];
  Object.assign(node, { role: "leader", leaderId: 2 });
  writes.submit({ command: Uint8Array.of(1), forward: true }, (outcome) => outcomes.push(outcome));
  node.isLeaderChanging = true;
  writes.submit({ command: Uint8Array.of(4), forward: false }, (outcome) => outcomes.push(outcome));
  stop(parts);
  assert.deepEqual([outcomes, writes.size], [[STOPPING, STOPPING], 0]);
  Object.assign(node, { role: "follower", term: 5, leaderId: 3, isLeaderChanging: false });
  turn();
  assert.deepEqual([proposed, sent], [[], []]);
});

test("A stop refuses waiting scripts, and a script whose effects met a conflict", () => {
  const parts = setUp(undefined, {
    isCall: () => true,
    executionOf: () => assert.fail("no origin is logged"),
    run: () => ({
      ran: [0],
      command: Uint8Array.of(9),
      answers: () => undefined,
      loggedReplyOf: () => "",
    }),
  });
  const { node, writes, proposed, log, submit, turn } = parts;
  Object.assign(node, { role: "leader", leaderId: 2 });
  submit(1);
  submit(4);
  turn();
  stop(parts);
  assert.deepEqual(log, ["4: not-applied"]);
  const data = Uint8Array.of(9);
  writes.commandApplied({ type: "command", group: 0, term: 4, index: 1, time: 0, data }, 0, "");
  turn();
  assert.deepEqual([log, proposed], [["4: not-applied", "1: not-applied"], [[9]]]);
});

test("A stop refuses a command whose last part is not proposed yet", () => {
  const parts = withLittleRoom({ partsOf: () => [Uint8Array.of(8), Uint8Array.of(9)] });
  const { writes, proposed, log, submit, turn } = parts;
  submit(1);
  turn();
  stop(parts);
  const data = Uint8Array.of(8);
  writes.commandApplied({ type: "command", group: 0, term: 4, index: 1, time: 0, data }, 0, "");
  turn();
  assert.deepEqual([log, proposed, writes.size], [["1: not-applied"], [[8]], 0]);
});

const NEVER_RUN: CallRunner<string> = {
  isCall: () => true,
  run: () => "alone",
  executionOf: () => assert.fail("no call runs"),
};
const MEBIBYTES_60 = new Uint8Array(60 * 1024 * 1024);

test("each overload is refused with its cause, and counted", () => {
  const causesOf = (
    { writes, service, turn }: ReturnType<typeof setUp>,
    commands: readonly Uint8Array[],
    { forward = true, isLate = false, hasTurn = false } = {},
  ): readonly string[] => {
    const reasons = new Set<string>();
    let count = 0;
    const done = (outcome: WriteOutcome<string>): void => {
      count += 1;
      reasons.add(outcome.kind === "not-applied" ? outcome.reason : outcome.kind);
    };
    for (const command of commands) writes.submit({ command, forward }, done);
    if (isLate) writes.tick(5_000);
    if (hasTurn) turn();
    assert.deepEqual(Object.values(service.overloads), [count]);
    assert.deepEqual(Object.keys(service.overloads), [...reasons]);
    return [...reasons];
  };
  const withNode = (parts: ReturnType<typeof setUp>, changes: Partial<Node>) => {
    Object.assign(parts.node, changes);
    return parts;
  };
  const leading = { role: "leader", leaderId: 2 } as const;
  const small = [Uint8Array.of(1)];
  const many = Array.from({ length: 100 }, () => MEBIBYTES_60.subarray(0, 1024 * 1024));
  const large = Array.from({ length: 5 }, () => MEBIBYTES_60);
  const full = withNode(setUp(), { ...leading, propose: () => ({ kind: "overloaded" }) });
  const causes = [
    causesOf(setUp(), many),
    causesOf(withNode(setUp(), { isLeaderChanging: true }), many, { forward: false }),
    causesOf(full, small, { hasTurn: true }),
    causesOf(withLittleRoom({}), large),
    causesOf(withLittleRoom({}), small, { isLate: true }),
    causesOf(withNode(setUp(undefined, NEVER_RUN), leading), small, { isLate: true }),
  ];
  assert.deepEqual(causes.flat(), [
    "forwarding-full",
    "leader-change-full",
    "log-full",
    "long-queue-full",
    "long-queue-slow",
    "calls-slow",
  ]);
});

test("a follower is told the cause of an overload", () => {
  const { node, writes } = setUp(undefined, NEVER_RUN);
  Object.assign(node, { role: "leader", leaderId: 2 });
  const requests = [{ id: 1, command: Uint8Array.of(9) }];
  const meant = { to: 2, leaderTerm: 4, originIncarnation: 5, sequence: 1, requests };
  writes.takeForward({ kind: "forward", from: 3, fence: 0, ...meant }, false);
  writes.tick(5_000);
  const told: string[] = [];
  writes.endTurn({
    forwardResults: ({ to, results }) => {
      for (const { outcome } of results)
        told.push(`${to}: ${"reason" in outcome && outcome.reason}`);
    },
  });
  assert.deepEqual(told, ["3: calls-slow"]);
});
