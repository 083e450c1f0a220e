/**
 * A node that repairs itself, or returns to its old cluster, begins again with an empty state. Its
 * ports stay open, and must neither trust the empty state nor remember the replaced one.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { encodePut } from "../kv/index.ts";
import { AdminToken, markOf } from "./access/admin-token.ts";
import { Keyring } from "./access/keyring.ts";
import { NamedRoles, setRole } from "./access/named-roles.ts";
import { asNode } from "./access/system-change.ts";
import { newToken } from "./access/token.ts";
import { requireTokens } from "./access/tokens.ts";
import { Identity } from "./etcd/identity.ts";
import { withPort } from "./etcd/testing/etcd-port.ts";
import { WATCH_REQUEST, WATCH_RESPONSE } from "./etcd/wire/watch-messages.ts";
import { FakeGateway } from "./http/testing/fake-gateway.ts";
import { request, startFixture } from "./http/testing/http-fixture.ts";
import { change, requireToken } from "./testing/three-ports.ts";

function replaceState(gateway: FakeGateway): void {
  const { machine, reader } = new FakeGateway();
  Object.assign(gateway, { machine, reader });
}

async function put(gateway: FakeGateway, key: string): Promise<void> {
  const command = encodePut({ key, value: Buffer.from("secret"), type: "text" });
  const { revision } = gateway.reader;
  await new Promise((done) => asNode(gateway).submit(command, true, done));
  assert.ok(gateway.reader.revision > revision, "the put is applied");
}

/** Lets a node with `--admin-token-file` record its token. */
async function withAdminToken() {
  const gateway = new FakeGateway();
  const token = newToken();
  const keyring = new Keyring(gateway, markOf(token));
  const adminToken = new AdminToken(token, gateway, gateway.clock, { info: () => {} });
  const settle = async (): Promise<void> => {
    for (let round = 0; round < 3; round += 1) {
      await put(gateway, "other");
      await nextTurn();
      gateway.clock.advance(1_000);
    }
  };
  await settle();
  return { gateway, token, keyring, adminToken, settle };
}

test("A node with an admin's token admits nobody until its new state has that token", async () => {
  const { gateway, token, keyring, settle } = await withAdminToken();
  assert.deepEqual([keyring.isReady, keyring.isOpen], [true, false]);
  replaceState(gateway);
  assert.deepEqual([keyring.isReady, keyring.isOpen], [false, false]);
  await settle();
  assert.deepEqual([keyring.isReady, keyring.isOpen], [true, false]);
  assert.equal(keyring.find(token)?.isAdmin, true);
});

test("A node that waits for its new state tells Prometheus only that it recovers", async (context) => {
  const { gateway, keyring } = await withAdminToken();
  const { port, close } = await startFixture({ keyring }, gateway);
  context.after(close);
  assert.equal((await request(port, "GET /metrics")).status, 401);
  replaceState(gateway);
  gateway.statusOverrides = { state: "recovering" };
  assert.equal((await request(port, "GET /metrics")).body, 'raft_kv_state{state="recovering"} 1\n');
  assert.equal((await request(port, "DELETE /v1/members/2")).status, 503);
  assert.equal(gateway.lastQuestion, undefined);
});

test("A node with an admin's token admits everybody once tokens are turned off", async () => {
  const { gateway, keyring } = await withAdminToken();
  await change(gateway, requireTokens(false));
  assert.equal(keyring.isOpen, true);
});

test("A node that has stopped records no admin's token in a new state", async () => {
  const { gateway, token, keyring, adminToken, settle } = await withAdminToken();
  adminToken.stop();
  replaceState(gateway);
  await settle();
  assert.equal(keyring.find(token), undefined);
});

test("A stop during the write of the admin's token leaves no timer", async (context) => {
  const gateway = new FakeGateway();
  const adminToken = new AdminToken(newToken(), gateway, gateway.clock, { info: () => {} });
  gateway.isHolding = true;
  gateway.clock.advance(1_000);
  while (gateway.submitted === 0) await nextTurn();
  adminToken.stop();
  const { mock } = context.mock.method(gateway.clock, "after");
  gateway.release();
  await nextTurn();
  assert.equal(mock.callCount(), 0);
});

test("A token of a replaced state is refused, although a new token has its number", async (context) => {
  const { gateway, port, close } = await startFixture();
  context.after(close);
  const statusWith = async (token: string): Promise<number> =>
    (await request(port, "GET /v1/kv", [`Authorization: Bearer ${token}`])).status;
  const old = await requireToken(gateway);
  assert.equal(await statusWith(old.root), 200);
  replaceState(gateway);
  const { root } = await requireToken(gateway);
  assert.deepEqual([await statusWith(old.root), await statusWith(root)], [401, 200]);
});

test("A role has the rights of the new state, although its revision is the same", async () => {
  const gateway = new FakeGateway();
  const roles = new NamedRoles(gateway);
  for (const prefix of ["bank/", "shop/"]) {
    replaceState(gateway);
    await change(gateway, setRole("staff", [{ prefix, may: ["read"] }]));
    assert.deepEqual(roles.of("staff"), [{ prefix, may: ["read"] }]);
  }
});

for (const query of ["from=0", "snapshot=true", "from=0&wait=30s"]) {
  test(`A watch without a token gets no data of a state that needs one: ${query}`, async (context) => {
    const { gateway, port, close } = await startFixture();
    context.after(close);
    gateway.readOutcome = { kind: "refused", reason: "starting", leader: undefined };
    const answer = fetch(`http://127.0.0.1:${port}/v1/watch?${query}`);
    while (gateway.lastRead === undefined) await nextTurn();
    gateway.readOutcome = undefined;
    await requireToken(gateway);
    await put(gateway, "key");
    assert.doesNotMatch(await (await answer).text(), /secret/u);
  });
}

test("An etcd watch without a token gets no data of a state that needs one", () =>
  withPort(async ({ gateway, client }) => {
    const stream = client.open("Watch/Watch");
    stream.send(WATCH_REQUEST, { create_request: { key: "key" } });
    await stream.take(WATCH_RESPONSE, 1);
    await requireToken(gateway);
    await put(gateway, "key");
    assert.equal((await stream.ended).code, 14);
    assert.doesNotMatch(stream.messages.join(), /secret/u);
  }));

for (const [what, revisionOf] of [
  ["header", (identity: Identity) => identity.header().revision],
  ["new watch", (identity: Identity) => identity.revision],
] as const) {
  test(`An etcd ${what} has no revision of the cluster that the node has left`, () => {
    const gateway = new FakeGateway();
    const identity = new Identity(gateway, gateway.clock);
    identity.header(500);
    gateway.clock.advance(1_000);
    assert.equal(revisionOf(identity), 500);
    gateway.statusOverrides = { clusterId: "another" };
    gateway.clock.advance(1_000);
    assert.equal(revisionOf(identity), 0);
  });
}
