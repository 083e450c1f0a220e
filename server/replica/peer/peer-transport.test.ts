import assert from "node:assert/strict";
import { createServer as createHttpServer } from "node:http";
import { afterEach, test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import type { Envelope } from "../../../raft/index.ts";
import { answerToCall } from "../../kv/index.ts";
import { LOWEST_SERVED_LEVEL } from "../../platform/features.ts";
import { Dial, type DialOutcome } from "./outbound/dial.ts";
import { DUPLICATE, OTHER_DISK, PeerCaller } from "./outbound/member-calls.ts";
import { StreamCarrier } from "./outbound/stream-carrier.ts";
import type { Forward, ForwardResults } from "./peer-message.ts";
import { Hop } from "./testing/hop.ts";
import {
  commandEntry,
  connectedNodes,
  envelope,
  LoopbackNode,
  memberAt,
  mixedForwards,
  SECRET,
} from "./testing/loopback.ts";
import type { Caller } from "./transport.ts";

const open: { close(): Promise<void> }[] = [];
const TIMEOUT = { timeout: 10_000 };

afterEach(async () => {
  for (const node of open.splice(0)) await node.close();
});

async function connected(count: number): Promise<LoopbackNode[]> {
  const nodes = await connectedNodes(count);
  open.push(...nodes);
  return nodes;
}

async function pair(): Promise<[LoopbackNode, LoopbackNode]> {
  const [first, second] = await connected(2);
  assert.ok(first !== undefined && second !== undefined);
  return [first, second];
}

async function single(id: number, listenAddress?: string): Promise<LoopbackNode> {
  const node = new LoopbackNode(id, 100 + id, listenAddress);
  await node.listen();
  open.push(node);
  return node;
}

function forwardOf(sequence: number): Forward {
  const requests = [{ id: sequence, command: Buffer.from(`command ${sequence}`) }];
  const ids = { from: 1, to: 2, leaderTerm: 7, originIncarnation: 101, sequence, fence: 0 };
  return { kind: "forward", ...ids, requests };
}

const LEVELS = { featureLevel: LOWEST_SERVED_LEVEL, lowestLevel: LOWEST_SERVED_LEVEL };

function append(index: number, byteLength = 10): Envelope {
  const entries = [commandEntry(index, byteLength)];
  const prev = { prevLogIndex: index - 1, prevLogTerm: 7, commitIndex: 0 };
  return envelope(1, 2, { kind: "append-entries", ...prev, entries });
}

test("a handshake tells each side who the other is", TIMEOUT, async () => {
  const [first, second] = await pair();
  assert.deepEqual(first.events, [
    { kind: "up", info: { id: 2, incarnation: 102, fresh: false, ...LEVELS } },
  ]);
  assert.deepEqual(second.events, [
    { kind: "up", info: { id: 1, incarnation: 101, fresh: false, ...LEVELS } },
  ]);
});

test("a node without a past says so", TIMEOUT, async () => {
  const first = await single(1);
  const second = await single(2);
  second.isFresh = true;
  first.transport.setMembers([first.member, second.member]);
  await first.untilUp(2);
  assert.deepEqual(first.events, [
    { kind: "up", info: { id: 2, incarnation: 102, fresh: true, ...LEVELS } },
  ]);
});

test("A node remembers that one member has said that tokens are needed", TIMEOUT, async () => {
  const [first, second, empty] = await Promise.all([single(1), single(2), single(3)]);
  second.needsTokens = true;
  assert.equal(first.transport.peerTokens.areNeeded, false);
  first.transport.setMembers([first.member, second.member]);
  await first.untilUp(2);
  first.transport.setMembers([first.member, second.member, empty.member]);
  await first.untilUp(3);
  assert.equal(first.transport.peerTokens.areNeeded, true);
});

for (const membership of ["member", "unknown", "wrong-incarnation"] as const) {
  test(
    `A caller learns of the cluster's tokens, also in a refusal: ${membership}`,
    TIMEOUT,
    async () => {
      const [first, second] = await Promise.all([single(1), single(2)]);
      second.membership = () => membership;
      second.needsTokens = true;
      second.revokedTokens = ["0123456789abcdef", "fedcba9876543210"];
      first.transport.setMembers([first.member, second.member]);
      while (!first.transport.peerTokens.areNeeded) await new Promise(setImmediate);
      assert.deepEqual([...first.transport.peerTokens.revoked], second.revokedTokens);
    },
  );
}

test("envelopes of three nodes reach whom they are for", TIMEOUT, async () => {
  const nodes = await connected(3);
  for (const node of nodes) {
    for (const to of [1, 2, 3]) {
      const message = { kind: "heartbeat", commitIndex: node.id, readRound: to, time: 0 } as const;
      node.transport.send([envelope(node.id, to, message)]);
    }
  }
  for (const node of nodes) {
    await node.untilMessages(2);
    const seen = node.messages.map((message) => {
      assert.ok(message.kind === "raft" && message.envelope.message.kind === "heartbeat");
      assert.equal(message.envelope.message.readRound, node.id);
      return message.envelope.from;
    });
    assert.deepEqual(
      seen.toSorted((a, b) => a - b),
      [1, 2, 3].filter((id) => id !== node.id),
    );
  }
});

test("order holds within a channel, through frames of every size", TIMEOUT, async () => {
  const [first, second] = await pair();
  const indexes: number[] = [];
  for (let index = 1; index <= 300; index += 1) {
    first.transport.send([append(index, index % 50 === 0 ? 60_000 : index)]);
    indexes.push(index);
    if (index % 20 === 0) await new Promise((resolve) => setImmediate(resolve));
  }
  await second.untilMessages(300);
  const seen = second.messages.map((message) => {
    assert.ok(message.kind === "raft" && message.envelope.message.kind === "append-entries");
    return message.envelope.message.entries[0]?.index;
  });
  assert.deepEqual(seen, indexes);
});

test("everything queued in one turn leaves in one write", TIMEOUT, async () => {
  const [first, second] = await pair();
  for (let index = 1; index <= 100; index += 1) first.transport.send([append(index)]);
  await second.untilMessages(100);
  assert.equal(first.transport.statistics.flushes, 1);
});

test("a flush sends the queued messages at once, and later ones follow", TIMEOUT, async () => {
  const [first, second] = await pair();
  first.transport.send([append(1)]);
  first.transport.flush();
  assert.equal(first.transport.statistics.flushes, 1);
  first.transport.send([append(2)]);
  await second.untilMessages(2);
  assert.equal(first.transport.statistics.flushes, 2);
});

test("a forwarded write and its answer arrive once", TIMEOUT, async () => {
  const [first, second] = await pair();
  assert.equal(first.transport.forward(forwardOf(1)), true);
  await second.untilMessages(1);
  const results: ForwardResults = {
    kind: "forward-results",
    from: 2,
    to: 1,
    originIncarnation: 101,
    results: [{ id: 1, outcome: { kind: "unknown", reason: "timeout" } }],
  };
  second.transport.forwardResults(results);
  await first.untilMessages(1);
  assert.deepEqual(first.messages, [results]);
  assert.equal(second.messages.length, 1);
});

test("Long forwarded commands arrive whole, in order with short ones", TIMEOUT, async () => {
  const [first, second] = await pair();
  const forwards = mixedForwards();
  for (const forward of forwards) assert.equal(first.transport.forward(forward), true);
  await second.untilMessages(forwards.length);
  assert.ok(isDeepStrictEqual(second.messages, forwards));
});

test("without a link nothing is forwarded and envelopes are dropped", TIMEOUT, async () => {
  const first = await single(1);
  first.transport.setMembers([first.member, memberAt(2, 1)]);
  assert.equal(first.transport.forward(forwardOf(1)), false);
  assert.equal(first.transport.forward({ ...forwardOf(1), to: 9 }), false);
  first.transport.send([append(1)]);
  assert.equal(first.transport.statistics.droppedMessages, 1);
});

test("a full outbox refuses forwards and drops envelopes, and drains", TIMEOUT, async () => {
  const [first, second] = await pair();
  let sent = 0;
  while (first.transport.statistics.droppedMessages === 0) {
    first.transport.send([append(sent + 1, 100_000)]);
    sent += 1;
  }
  assert.equal(first.transport.forward(forwardOf(1)), false);
  await second.untilMessages(sent - 1);
  await new Promise((resolve) => setImmediate(resolve));
  assert.equal(first.transport.forward(forwardOf(2)), true);
  await second.untilMessages(sent);
});

test("answers to forwarded writes wait for room in a full outbox", TIMEOUT, async () => {
  const [first, second] = await pair();
  const result = answerToCall(["x".repeat(1_000_000)]);
  for (let id = 1; id <= 12; id += 1) {
    const results = [{ id, outcome: { kind: "applied", result } }] as const;
    const ends = { from: 1, to: 2, originIncarnation: 5 };
    first.transport.forwardResults({ kind: "forward-results", ...ends, results });
  }
  assert.equal(first.transport.statistics.droppedMessages, 0);
  assert.equal(first.transport.isBehindWithResults(), true);
  while (second.messages.length < 12) {
    second.transport.send([envelope(2, 1, { kind: "heartbeat-response", readRound: 0 })]);
    await new Promise((resolve) => setImmediate(resolve));
  }
  assert.deepEqual(
    second.messages.map((message) => message.kind === "forward-results" && message.results[0]?.id),
    Array.from({ length: 12 }, (_, at) => at + 1),
  );
  assert.equal(first.transport.isBehindWithResults(), false);
});

test("a lost link is reported, comes back, and repeats no forward", TIMEOUT, async () => {
  const [first, second] = await pair();
  const { member } = second;
  await second.close();
  await first.until((event) => event.kind === "down" && event.id === 2);
  assert.equal(first.transport.forward(forwardOf(1)), false);
  first.forget();
  const again = await single(2, member.peerAddress);
  await first.untilUp(2);
  assert.equal(first.transport.forward(forwardOf(2)), true);
  await again.untilMessages(1);
  assert.deepEqual(
    again.messages.map((message) => (message.kind === "forward" ? message.sequence : 0)),
    [2],
  );
});

test("a forward that waited when the link broke is never sent", TIMEOUT, async () => {
  const first = await single(1);
  const second = await single(2);
  const hop = await Hop.to(second.port);
  open.push(hop);
  first.transport.setMembers([first.member, memberAt(2, hop.port)]);
  await first.untilUp(2);
  first.forget();
  assert.equal(first.transport.forward(forwardOf(1)), true);
  // The member moves away and back in the same turn, before the outbox is flushed.
  first.transport.setMembers([first.member]);
  first.transport.setMembers([first.member, memberAt(2, hop.port)]);
  await first.untilUp(2);
  assert.equal(first.transport.forward(forwardOf(2)), true);
  await second.untilMessages(1);
  assert.deepEqual(
    second.messages.map((message) => (message.kind === "forward" ? message.sequence : 0)),
    [2],
  );
});

/** Opens a connection, and returns a function that tells whether a keep-alive on it is answered. */
async function dial(from: LoopbackNode, to: LoopbackNode): Promise<() => Promise<boolean>> {
  const { clock, network } = from;
  const self = {
    ...from.member,
    incarnation: 101,
    clusterId: "loopback",
    featureLevel: LOWEST_SERVED_LEVEL,
  };
  const caller = new PeerCaller({
    self: { ...self, secrets: [SECRET] },
    clock,
    connect: network.connect.bind(network),
    isFresh: () => false,
    configurationIndex: () => 0,
  });
  const outcome = await new Promise<DialOutcome>(
    (resolve) => new Dial({ caller, clock, member: to.member, channel: "entries" }, resolve),
  );
  assert.ok(outcome.kind === "upgraded");
  let answered: (isAlive: boolean) => void = () => {};
  const events = { alive: () => answered(true), lost: () => answered(false) };
  const carrier = new StreamCarrier(outcome.stream, outcome.keys, events);
  open.push({ close: async () => carrier.close() });
  return () =>
    new Promise((resolve) => {
      answered = resolve;
      if (outcome.stream.isClosed) resolve(false);
      else carrier.ask();
    });
}

test("a second connection replaces the first one only when it is used", TIMEOUT, async () => {
  const first = await single(1);
  const second = await single(2);
  const askOlder = await dial(first, second);
  const askNewer = await dial(first, second);
  assert.deepEqual([await askOlder(), await askNewer(), await askOlder()], [true, true, false]);
});

test("a connection that is cut comes back by itself", TIMEOUT, async () => {
  const first = await single(1);
  const second = await single(2);
  const hop = await Hop.to(second.port);
  open.push(hop);
  first.transport.setMembers([first.member, memberAt(2, hop.port)]);
  await first.untilUp(2);
  for (let round = 1; round <= 3; round += 1) {
    first.forget();
    hop.cut();
    await first.until((event) => event.kind === "down");
    await first.untilUp(2);
    first.transport.send([append(round)]);
    await second.untilMessages(round);
  }
});

test("a peer that falls silent is given up by the side that dialled", TIMEOUT, async () => {
  const first = await single(1);
  const second = await single(2);
  const hop = await Hop.to(second.port);
  open.push(hop);
  first.transport.setMembers([first.member, memberAt(2, hop.port)]);
  await first.untilUp(2);
  hop.freeze();
  assert.equal(first.transport.forward(forwardOf(1)), true);
  await new Promise((resolve) => setImmediate(resolve));
  for (let tick = 0; tick < 4; tick += 1) first.clock.tick();
  assert.equal(first.transport.forward(forwardOf(2)), true);
  first.clock.tick();
  await first.until((event) => event.kind === "down" && event.id === 2);
});

test("answered keep-alives keep an idle link up", TIMEOUT, async () => {
  const [first, second] = await pair();
  for (let round = 0; round < 30; round += 1) {
    first.clock.tick();
    second.clock.tick();
    await roundTrip(first, second, round);
    await roundTrip(second, first, round);
  }
  assert.deepEqual(
    [...first.events, ...second.events].filter((event) => event.kind === "down"),
    [],
  );
});

/**
 * Sends one message in each direction on both channels. After that, everything that was sent before
 * has been answered.
 */
async function roundTrip(from: LoopbackNode, to: LoopbackNode, round: number): Promise<void> {
  const known = to.messages.length;
  const heartbeat = { kind: "heartbeat", commitIndex: 0, readRound: round, time: 0 } as const;
  const accepted = { kind: "append-entries-response", result: "accepted", matchIndex: 1 } as const;
  from.transport.send([envelope(from.id, to.id, heartbeat), envelope(from.id, to.id, accepted)]);
  await to.untilMessages(known + 2);
}

test(
  "a member that moved is reached at its new address, a removed one is let go",
  TIMEOUT,
  async () => {
    const [first, second] = await pair();
    const moved = await single(2);
    first.forget();
    first.transport.setMembers([first.member, moved.member]);
    assert.deepEqual(first.events, [{ kind: "down", id: 2 }]);
    await first.untilUp(2);
    first.transport.send([append(1)]);
    await moved.untilMessages(1);
    assert.deepEqual(second.messages, []);
    first.forget();
    first.transport.setMembers([first.member]);
    assert.deepEqual(first.events, [{ kind: "down", id: 2 }]);
  },
);

test("a caller is judged by what it says of itself", TIMEOUT, async () => {
  const first = await single(1);
  const second = await single(2);
  first.configurationIndex = 31;
  const callers: Caller[] = [];
  second.membership = (caller) => {
    callers.push(caller);
    return "guest";
  };
  first.transport.setMembers([first.member, second.member]);
  await first.untilUp(2);
  const guest = { id: 1, incarnation: 101, peerAddress: "127.0.0.1:0", configurationIndex: 31 };
  assert.deepEqual(callers[0], guest);
});

test("who stopped being a member loses the connections it opened", TIMEOUT, async () => {
  for (const left of [[], [{ ...memberAt(1, 1), incarnation: 5 }]]) {
    const [first, second] = await pair();
    second.membership = () => "unknown";
    second.transport.setMembers([...left, second.member]);
    await first.until((event) => event.kind === "down" && event.id === 2);
    await first.until((event) => event.kind === "notice" && event.notice.kind === "refused");
  }
});

test("a member with another incarnation than recorded is not talked to", TIMEOUT, async () => {
  const first = await single(1);
  const second = await single(2);
  first.transport.setMembers([first.member, { ...second.member, incarnation: 5 }]);
  await first.until((event) => event.kind === "notice");
  assert.deepEqual(first.events[0], {
    kind: "notice",
    notice: { kind: "refused", id: 2, channel: "control", reason: OTHER_DISK },
  });
});

function reasons(node: LoopbackNode): string[] {
  return node.events.flatMap((event) =>
    event.kind === "notice" && event.notice.kind === "refused" ? [event.notice.reason] : [],
  );
}

for (const isCopyFirst of [false, true]) {
  test(
    `a copy that starts ${isCopyFirst ? "before" : "after"} its member is refused`,
    TIMEOUT,
    async () => {
      const first = await single(1);
      const real = await single(2);
      const copy = await single(2);
      const members = [first.member, real.member];
      first.transport.setMembers(members);
      for (const node of isCopyFirst ? [copy, real] : [real, copy]) {
        node.transport.setMembers(members);
        await node.until((event) => event.kind === "up" || event.kind === "notice");
      }
      await copy.until(() => reasons(copy).includes(DUPLICATE));
      const notice = { kind: "duplicate", id: 2, reason: DUPLICATE };
      assert.deepEqual(duplicates(first), [{ kind: "notice", notice }]);
      const link = () => real.events.findLast(({ kind }) => kind === "up" || kind === "down");
      await real.until(() => link()?.kind === "up");
      assert.deepEqual(reasons(real), []);
    },
  );
}

test("a member that restarts is not taken for a copy", TIMEOUT, async () => {
  const first = await single(1);
  for (let start = 0; start < 3; start += 1) {
    const second = await single(2);
    first.forget();
    for (const node of [first, second]) node.transport.setMembers([first.member, second.member]);
    await Promise.all([first.untilUp(2), second.untilUp(1)]);
    assert.deepEqual([duplicates(first), reasons(second)], [[], []]);
    await second.close();
  }
});

function duplicates({ events }: LoopbackNode): readonly unknown[] {
  return events.filter((event) => event.kind === "notice" && event.notice.kind === "duplicate");
}

async function withSecrets(id: number, secrets: readonly string[]): Promise<LoopbackNode> {
  const node = new LoopbackNode(id, 100 + id, undefined, secrets);
  await node.listen();
  open.push(node);
  return node;
}

test("a node with another secret is not talked to, and is told apart", TIMEOUT, async () => {
  const first = await withSecrets(1, ["one secret"]);
  const second = await withSecrets(2, ["another secret"]);
  first.transport.setMembers([first.member, second.member]);
  await first.until((event) => event.kind === "notice");
  assert.deepEqual(reasons(first), ["it has another peer secret (--peer-secret-file)"]);
  assert.deepEqual(second.events, []);
});

test("a secret is replaced while the nodes talk to each other", TIMEOUT, async () => {
  const first = await withSecrets(1, ["a new secret", "an old secret"]);
  const second = await withSecrets(2, ["an old secret"]);
  const third = await withSecrets(3, ["a new secret"]);
  const members = [first.member, second.member, third.member];
  for (const node of [first, second, third]) node.transport.setMembers(members);
  await Promise.all([first.untilUp(2), second.untilUp(1), first.untilUp(3), third.untilUp(1)]);
  first.transport.send([append(1)]);
  await second.untilMessages(1);
});

test(
  "a wiped disk is told by a member that proves itself, and by nobody else",
  TIMEOUT,
  async () => {
    const isTold = ({ kind }: { readonly kind: string }): boolean => kind === "refused";
    const first = await single(1);
    const second = await single(2);
    second.membership = () => "wrong-incarnation";
    first.transport.setMembers([first.member, second.member]);
    await first.until(isTold);
    const stranger = createHttpServer((_request, response) => {
      response.writeHead(403, { "x-raft-refusal": "WRONG_INCARNATION" }).end();
    });
    await new Promise<void>((resolve) => {
      stranger.listen(0, "127.0.0.1", resolve);
    });
    const address = stranger.address();
    const port = typeof address === "object" && address !== null ? address.port : 0;
    const third = await single(3);
    third.transport.setMembers([third.member, memberAt(2, port)]);
    await third.until(({ kind }) => kind === "notice");
    assert.equal(third.events.some(isTold), false);
    await third.close();
    await new Promise((resolve) => void stranger.close(resolve));
  },
);

test("closing leaves nothing open", TIMEOUT, async () => {
  const nodes = await connectedNodes(3);
  for (const node of nodes) node.transport.send([envelope(node.id, 1, { kind: "timeout-now" })]);
  await Promise.all(nodes.map((node) => node.close()));
  const sockets = (): string[] =>
    process.getActiveResourcesInfo().filter((name) => name.startsWith("TCP"));
  // The operating system's handles are closed some turns after their owners.
  for (let turn = 0; turn < 20 && sockets().length > 0; turn += 1) {
    await new Promise((resolve) => setImmediate(resolve));
  }
  assert.deepEqual(sockets(), []);
});
