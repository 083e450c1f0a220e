/** An Idempotency-Key belongs to the name of its token. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { FEATURE_LEVEL_MAX } from "../../../kv/index.ts";
import { captureChunks, restoreFrom } from "../../../kv/testing/entries.ts";
import { requireTokens, revoke } from "../../access/tokens.ts";
import { change, giveToken, openPorts, requireToken } from "../../testing/three-ports.ts";
import { FakeGateway } from "../testing/fake-gateway.ts";
import { request } from "../testing/http-fixture.ts";

const EVERYTHING = [{ prefix: "", may: ["read" as const, "write" as const] }];

async function start(context: TestContext, level = FEATURE_LEVEL_MAX) {
  const gateway = new FakeGateway(undefined, undefined, level);
  const { servers } = await openPorts(context, { connectionsMax: 64 }, gateway);
  await requireToken(gateway);
  const send = (token: string, line: string, headers: readonly string[] = [], body = "") =>
    request(servers.http.port, line, [`Authorization: Bearer ${token}`, ...headers], body);
  const add = (token: string, key: string, by = 1) => {
    const body = JSON.stringify({ then: [{ op: "add", key: "n", by }] });
    return send(token, "POST /v1/txn", [`Idempotency-Key: ${key}`], body);
  };
  const outcomeOf = async (token: string, line: string): Promise<string> =>
    JSON.parse((await send(token, line)).body).outcome;
  return {
    gateway,
    add,
    tokenOf: (name: string) => giveToken(gateway, { name, roles: EVERYTHING }),
    look: (token: string, key: string) => outcomeOf(token, `GET /v1/requests/${key}`),
    settle: (token: string, key: string) => outcomeOf(token, `POST /v1/requests/${key}/settle`),
    sum: () => Number(gateway.reader.get("n")?.value ?? 0),
  };
}

test("Tokens with other names neither share, see nor settle a key", async (context) => {
  const { add, tokenOf, look, settle, sum } = await start(context);
  const first = await tokenOf("app");
  await add(first, "order-17");
  for (const name of ["blog", "ap", "app2", "äpp"]) {
    const other = await tokenOf(name);
    const before = sum();
    assert.equal(await look(other, "order-17"), "unknown");
    assert.equal((await add(other, "order-17")).status, 200);
    assert.equal(await settle(other, `to-${before}`), "not_applied");
    assert.equal((await add(first, `to-${before}`, 10)).status, 200);
    assert.equal(await look(other, `to-${before}`), "not_applied");
    assert.equal(await look(first, `to-${before}`), "applied");
    assert.equal(sum(), before + 11);
  }
});

type Scene = Awaited<ReturnType<typeof start>>;

/** Each resolves with the token for the retry. */
const CHANGES: Readonly<Record<string, (scene: Scene, token: string) => Promise<string>>> = {
  "a rotation": async ({ gateway, tokenOf }) => {
    await change(gateway, revoke(3));
    return tokenOf("app");
  },
  "a snapshot": async ({ gateway }, token) => {
    restoreFrom(gateway.machine, captureChunks(gateway.machine));
    return token;
  },
  "a switch of the setting tokens": async ({ gateway }, token) => {
    await change(gateway, requireTokens(!gateway.reader.system.needsTokens));
    return token;
  },
};

for (const [what, between] of Object.entries(CHANGES)) {
  test(`A retry after ${what} does not write twice, also across the upgrade`, async (context) => {
    for (const level of [12, FEATURE_LEVEL_MAX]) {
      for (const needsTokens of [true, false]) {
        const scene = await start(context, level);
        const { gateway, add, look, settle, sum } = scene;
        const old = await scene.tokenOf("app");
        await change(gateway, requireTokens(needsTokens));
        const first = await add(old, "done");
        assert.equal(await settle(old, "late"), "not_applied");
        if (level === 12) gateway.raiseLevel(FEATURE_LEVEL_MAX);
        const token = await between(scene, old);
        assert.equal((await add(token, "done")).body, first.body);
        assert.equal((await add(token, "done", 2)).status, 409);
        assert.equal(await look(token, "done"), "applied");
        assert.equal(await settle(token, "done"), "applied");
        await add(token, "late");
        assert.equal(sum(), 1);
        await add(token, "don");
        assert.equal(sum(), 2, "the beginning of a key is another key");
      }
    }
  });
}

test("After tokens=off, each application's retry finds its own answer", async (context) => {
  const { gateway, add, tokenOf, sum } = await start(context);
  const firsts = [await add(await tokenOf("a"), "k", 1), await add(await tokenOf("b"), "k", 2)];
  await change(gateway, requireTokens(false));
  for (const [at, { body }] of firsts.entries())
    assert.equal((await add("", "k", at + 1)).body, body);
  assert.equal(sum(), 3);
});

test("At feature level 12, all tokens share their keys, as in release 1.1.0", async (context) => {
  const { add, tokenOf, sum } = await start(context, 12);
  await add(await tokenOf("app"), "k");
  await add(await tokenOf("blog"), "k");
  assert.equal(sum(), 1);
});
