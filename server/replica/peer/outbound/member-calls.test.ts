import assert from "node:assert/strict";
import { test } from "node:test";
import { LOWEST_SERVED_LEVEL } from "../../../platform/features.ts";
import { CHALLENGE_LIFETIME_MS } from "../security/challenges.ts";
import { LoopbackNode, SECRET } from "../testing/loopback.ts";
import { VOUCH_PATH } from "../vouching/vouch.ts";
import type { WireConnection } from "../wire.ts";
import { type CallOutcome, PeerCaller, TOO_OLD } from "./member-calls.ts";

const SELF = {
  id: 1,
  incarnation: 101,
  clusterId: "loopback",
  featureLevel: LOWEST_SERVED_LEVEL,
  secrets: [SECRET],
};

function beforeEachAnswer(connection: WireConnection, work: () => void): WireConnection {
  return {
    close: () => connection.close(),
    request: (request, events) =>
      connection.request(request, {
        ...events,
        answered: (answer) => {
          work();
          events.answered(answer);
        },
      }),
  };
}

for (const [lateAt, name] of ["a requested challenge", "the challenge of an answer"].entries()) {
  test(`${name} is replaced if it has expired during long work`, async (context) => {
    const callee = new LoopbackNode(2);
    let nowMs = 0;
    let answers = 0;
    await callee.listen();
    const work = (): void => {
      if (answers++ !== lateAt) return;
      for (; nowMs <= CHALLENGE_LIFETIME_MS; nowMs += 1_000) callee.clock.tick();
    };
    const caller = new PeerCaller({
      self: { ...SELF, peerAddress: "127.0.0.1:1" },
      clock: { now: () => nowMs },
      isFresh: () => false,
      configurationIndex: () => 0,
      connect: (...to) => beforeEachAnswer(callee.network.connect(...to) ?? assert.fail(), work),
    });
    const conversation = caller.open(callee.member) ?? assert.fail();
    context.after(() => {
      conversation.close();
      return callee.close();
    });
    for (const _ of [1, 2]) {
      const outcome = await new Promise<CallOutcome>((done) =>
        conversation.call({ method: "GET", path: VOUCH_PATH, headers: {} }, () => {}, done),
      );
      assert.equal(outcome.kind, "answered", JSON.stringify(outcome));
    }
  });
}

test("two calls that are refused together change the secret once", async (context) => {
  const callee = new LoopbackNode(2);
  await callee.listen();
  context.after(() => callee.close());
  const caller = new PeerCaller({
    self: { ...SELF, secrets: ["a new secret", SECRET], peerAddress: "127.0.0.1:1" },
    clock: { now: () => 0 },
    isFresh: () => false,
    configurationIndex: () => 0,
    connect: (...to) => callee.network.connect(...to),
  });
  const ask = async (): Promise<CallOutcome["kind"]> => {
    const conversation = caller.open(callee.member) ?? assert.fail();
    const { kind } = await new Promise<CallOutcome>((done) =>
      conversation.call({ method: "GET", path: VOUCH_PATH, headers: {} }, () => {}, done),
    );
    conversation.close();
    return kind;
  };
  const together = await Promise.all([ask(), ask()]);
  assert.deepEqual([...together, await ask()], ["refused", "refused", "answered"]);
});

for (const [name, featureLevel] of [
  ["does not support the lowest served level", LOWEST_SERVED_LEVEL - 1],
  ["has another meaning of the lowest served level", 100 * LOWEST_SERVED_LEVEL + 99],
] as const) {
  test(`a member is refused if its version ${name}`, async (context) => {
    const callee = new LoopbackNode(
      2,
      102,
      "127.0.0.1:0",
      [SECRET],
      "off",
      "loopback",
      featureLevel,
    );
    await callee.listen();
    const caller = new PeerCaller({
      self: { ...SELF, peerAddress: "127.0.0.1:1" },
      clock: { now: () => 0 },
      isFresh: () => false,
      configurationIndex: () => 0,
      connect: (...to) => callee.network.connect(...to),
    });
    const conversation = caller.open(callee.member) ?? assert.fail();
    context.after(() => {
      conversation.close();
      return callee.close();
    });
    const outcome = await new Promise<CallOutcome>((done) =>
      conversation.call({ method: "GET", path: VOUCH_PATH, headers: {} }, () => {}, done),
    );
    assert.deepEqual(outcome, { kind: "refused", reason: TOO_OLD, code: "TOO_OLD" });
  });
}
