import assert from "node:assert/strict";
import { once } from "node:events";
import { type TestContext, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { Protocol } from "../../../clients/contract.ts";
import { FEATURE_LEVEL_MAX } from "../../kv/index.ts";
import { FakeGateway } from "../http/testing/fake-gateway.ts";
import { request, startFixture } from "../http/testing/http-fixture.ts";
import { encode, Talker } from "../resp/testing/talker.ts";
import {
  change,
  httpRequest,
  openPorts,
  PROTOCOLS,
  requireToken,
  say,
  writing,
} from "../testing/three-ports.ts";
import { AdminToken, markOf, revokedFileTokens } from "./admin-token.ts";
import { EVERYBODY, Keyring } from "./keyring.ts";
import { type GateParts, type GateRefusal, StateGate } from "./state-gate.ts";
import { newToken } from "./token.ts";
import { issue, requireTokens, revoke } from "./tokens.ts";

const RETRYABLE: Readonly<Record<Protocol, RegExp>> = {
  http: /^HTTP\/1.1 503 .*"STARTING"/su,
  redis: /^-LOADING this node is starting\r\n$/u,
  etcd: /^HTTP\/1.1 503 .*not capable/su,
};

function emptyNode(): FakeGateway {
  const gateway = FakeGateway.at(0);
  gateway.isConfirmed = false;
  return gateway;
}

function gateOf(gateway: FakeGateway, parts: Partial<GateParts> = {}): StateGate {
  return new StateGate({ gateway, keyring: new Keyring(gateway), clock: gateway.clock, ...parts });
}

/** `held` resolves when a request waits at the gate. */
async function portsOf(context: TestContext, gateway: FakeGateway) {
  const gate = gateOf(gateway);
  const { mock } = context.mock.method(gate, "wait");
  const held = async (): Promise<void> => {
    while (mock.callCount() === 0) await nextTurn();
  };
  return { ...(await openPorts(context, { gate }, gateway)), held };
}

for (const protocol of PROTOCOLS) {
  test(`A node without a state refuses a valid token so that it is retried: ${protocol}`, async (context) => {
    const gateway = emptyNode();
    const { ask, held } = await portsOf(context, gateway);
    const answer = ask(protocol, writing(protocol, "k".repeat(2_000), { token: newToken() }));
    await held();
    gateway.clock.advance(3_010);
    assert.match(await answer, RETRYABLE[protocol]);
    assert.equal(gateway.submitted, 0);
  });

  test(`A waiting request is judged by the state that arrives: ${protocol}`, async (context) => {
    const gateway = emptyNode();
    const { ask, held } = await portsOf(context, gateway);
    const token = newToken();
    const answer = ask(protocol, writing(protocol, "key", { token }));
    await held();
    gateway.clock.advance(2_900);
    gateway.raiseLevel(FEATURE_LEVEL_MAX);
    await change(
      gateway,
      issue(token, { name: "root", admin: true }, 0, () => {}),
    );
    await change(gateway, requireTokens(true));
    gateway.isConfirmed = true;
    gateway.clock.advance(10);
    assert.match(await answer, /^HTTP\/1.1 20[01] |^\+OK\r\n\+OK/u);
  });
}

test("etcd's Authenticate does not say that tokens are off before the node knows", async (context) => {
  const gateway = emptyNode();
  const { ask, held } = await portsOf(context, gateway);
  const login = JSON.stringify({ name: "root", password: newToken() });
  const answer = ask("etcd", httpRequest("POST /v3/auth/authenticate", login));
  await held();
  gateway.clock.advance(3_010);
  assert.match(await answer, RETRYABLE.etcd);
});

for (const login of [["AUTH"], ["HELLO", "3", "AUTH"]]) {
  test(`${login[0]} accepts nobody before the node knows whether tokens are needed`, async (context) => {
    const gateway = emptyNode();
    const { ask, held } = await portsOf(context, gateway);
    const answer = ask("redis", encode([...login, "default", ""]));
    await held();
    gateway.clock.advance(3_010);
    assert.match(await answer, RETRYABLE.redis);
  });
}

test("A body above the oldest release's limit gets no final refusal without a state", async (context) => {
  const gateway = emptyNode();
  gateway.statusOverrides = { state: "repairing" };
  const { port, close } = await startFixture({}, gateway);
  context.after(close);
  const { status, body } = await request(port, "PUT /v1/kv/a", [], "v".repeat(1_100_000));
  assert.deepEqual([status, JSON.parse(body).error.code], [503, "STARTING"]);
});

test("A Redis connection is closed behind a refused SELECT, and nothing after it is executed", async (context) => {
  const gateway = emptyNode();
  const { dial, held } = await portsOf(context, gateway);
  const socket = await dial("redis");
  const answer = say(socket, encode(["SELECT", "1"]) + encode(["SET", "a", "1"]));
  const ended = once(socket, "end");
  await held();
  gateway.clock.advance(3_010);
  gateway.isConfirmed = true;
  assert.match(await answer, RETRYABLE.redis);
  await ended;
  assert.equal(gateway.submitted, 0);
});

test("INFO says only that the node loads, and its connection works once the state is there", async () => {
  const gateway = emptyNode();
  const talker = new Talker(gateway);
  await talker.command("INFO");
  gateway.clock.advance(3_010);
  assert.equal(talker.sent, "$26\r\n# Persistence\r\nloading:1\r\n\r\n");
  gateway.isConfirmed = true;
  assert.equal(await talker.command("PING"), "+PONG\r\n");
});

for (const ping of [encode(["PING"]), encode(["ping"]), "PING\r\n", "ping\n"]) {
  test(`A probe gets its PONG at once from a node without a state: ${JSON.stringify(ping)}`, async (context) => {
    const gateway = emptyNode();
    const gate = gateOf(gateway);
    context.mock.method(gate, "wait", (done: (refusal: GateRefusal) => void) => {
      queueMicrotask(() => done("starting"));
    });
    const { ask } = await openPorts(context, { gate }, gateway);
    assert.equal(await ask("redis", ping), "+PONG\r\n");
  });
}

test("No command passes the gate behind a PING", async (context) => {
  const gateway = emptyNode();
  const { ask, held } = await portsOf(context, gateway);
  const answer = ask("redis", "PING\nDEL a\n");
  await held();
  gateway.clock.advance(3_010);
  assert.match(await answer, RETRYABLE.redis);
  assert.equal(gateway.submitted, 0);
});

for (const [what, overrides, hasLeader, refusal, waitsMs] of [
  ["a start with a leader", {}, true, "starting", 3_000],
  ["a start without a leader", {}, false, "starting", 1_000],
  ["a repair", { state: "repairing" }, false, "repairing", 10],
  ["a fenced state", { state: "fenced" }, true, "fenced", 10],
  ["a stop", { stopping: true }, true, "stopping", 10],
] as const) {
  test(`A request waits ${waitsMs} ms for ${what}, and learns the cause`, () => {
    const gateway = emptyNode();
    gateway.statusOverrides = overrides;
    if (!hasLeader) gateway.currentLeader = undefined;
    const told: (GateRefusal | undefined)[] = [];
    gateOf(gateway).wait((said) => told.push(said), 1_000);
    gateway.clock.advance(waitsMs - 1);
    assert.deepEqual(told, []);
    gateway.clock.advance(5_000);
    assert.deepEqual(told, [refusal]);
  });
}

test("A node without a state sends nginx to the next node at once, if nginx offers that", async (context) => {
  const gateway = emptyNode();
  const { ask, held } = await portsOf(context, gateway);
  const plain = writing("http", "key");
  const offering = plain.replace("\r\n", "\r\nX-Raft-Kv-Pass-On: 1\r\n");
  assert.match(await ask("http", offering), /^HTTP\/1.1 503 .*X-Accel-Redirect: @next_node/isu);
  const answer = ask("http", plain);
  await held();
  gateway.clock.advance(3_010);
  assert.doesNotMatch(await answer, /X-Accel-Redirect/iu);
  assert.equal(gateway.submitted, 0);
});

test("Diagnostics need no token until a flag, a member or the state says that tokens are needed", async () => {
  const adminToken = newToken();
  const withTokens = new FakeGateway();
  const gate = gateOf(withTokens);
  await requireToken(withTokens);
  assert.equal(gateOf(emptyNode()).observerOf(""), EVERYBODY);
  assert.equal(gateOf(emptyNode(), { adminToken }).observerOf(""), undefined);
  assert.equal(gateOf(emptyNode(), { adminToken }).observerOf(newToken()), undefined);
  assert.equal(gateOf(emptyNode(), { adminToken }).observerOf(adminToken), EVERYBODY);
  assert.equal(
    gateOf(emptyNode(), { peerTokens: () => ({ areNeeded: true, revoked: new Set() }) }).observerOf(
      "",
    ),
    undefined,
  );
  assert.equal(gate.observerOf(""), undefined);
});

test("The token in the file gets no diagnostics once a member or the disk knows its revocation", async () => {
  const old = newToken();
  const valid = newToken();
  const member = new FakeGateway();
  await requireToken(member);
  for (const token of [old, valid]) {
    const recording = new AdminToken(token, member, member.clock, { info() {}, warn() {} });
    while (member.reader.system.find(markOf(token)) === undefined) {
      member.clock.advance(100);
      await new Promise(setImmediate);
    }
    recording.stop();
  }
  await change(member, revoke(3));
  const revoked = new Set(revokedFileTokens(member.reader.system));
  assert.equal(revoked.size, 1);
  const peerTokens = () => ({ areNeeded: true, revoked });
  assert.equal(gateOf(emptyNode(), { adminToken: old, peerTokens }).observerOf(old), undefined);
  assert.equal(gateOf(member, { adminToken: old }).observerOf(old), undefined);
  assert.equal(gateOf(emptyNode(), { adminToken: valid, peerTokens }).observerOf(valid), EVERYBODY);
  assert.equal(gateOf(member, { adminToken: valid }).observerOf(valid), EVERYBODY);
});

test("Diagnostics admit the tokens of the node's own disk, but none from a part of a leader's log", async () => {
  const gateway = emptyNode();
  const joining = gateOf(gateway);
  gateway.raiseLevel(FEATURE_LEVEL_MAX);
  const { root } = await requireToken(gateway);
  assert.equal(joining.observerOf(root), undefined);
  const observer = gateOf(gateway).observerOf(root);
  assert.equal(typeof observer === "object" && observer.name, "root");
});

test("A node that waits for its new state tells Prometheus only that it recovers", async (context) => {
  const gateway = emptyNode();
  gateway.statusOverrides = { state: "recovering" };
  const gate = gateOf(gateway, { adminToken: newToken() });
  const { port, close } = await startFixture({ gate }, gateway);
  context.after(close);
  assert.equal((await request(port, "GET /metrics")).body, 'raft_kv_state{state="recovering"} 1\n');
  assert.equal((await request(port, "GET /v1/status")).status, 503);
  assert.equal((await request(port, "GET /livez")).status, 200);
});
