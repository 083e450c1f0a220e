/** Tests that a write with another write's fingerprint gets none of that write's values. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { crc32 } from "node:zlib";
import { encodeCompactBefore, encodePut, NODE_AUTHOR, withAuthor } from "../../../kv/index.ts";
import type { Gateway } from "../../gateway.ts";
import { giveToken, requireToken } from "../../testing/three-ports.ts";
import { submit } from "../keys/write.ts";
import { request, startFixture } from "../testing/http-fixture.ts";
import { requestFingerprintOf } from "./retries.ts";

const SECRET = "the bank's secret";
const LENGTH = 400;

interface Write {
  readonly line: string;
  readonly body: string;
  readonly ifMatch?: string;
}

function fingerprintOf({ line, body, ifMatch }: Write): number {
  const [method = "", target = ""] = line.split(" ");
  const header = (name: string) => (name === "if-match" ? ifMatch : undefined);
  return requestFingerprintOf({ method, target, header }, Buffer.from(body));
}

/** Pads the body with spaces, so that all requests have the same length. */
function padded(write: Write): Write {
  const length = Math.floor(fingerprintOf(write) / 2 ** 32);
  return { ...write, body: write.body + " ".repeat(LENGTH - length) };
}

/** A CRC is linear, so tabs in place of some of the last spaces give it any value. */
function colliding(write: Write, first: Write): Write {
  const body = Buffer.from(write.body);
  const basis: { readonly change: number; readonly tabs: bigint }[] = [];
  const reduced = (change: number, tabs: bigint) =>
    basis.reduce(
      (left, row) =>
        (left.change ^ row.change) >>> 0 < left.change
          ? { change: (left.change ^ row.change) >>> 0, tabs: left.tabs ^ row.tabs }
          : left,
      { change: change >>> 0, tabs },
    );
  const withTabs = (tabs: bigint): Buffer =>
    Buffer.from(body.map((byte, at) => ((tabs >> BigInt(body.length - 1 - at)) & 1n ? 9 : byte)));
  for (let tab = 1n; tab < 1n << 64n; tab <<= 1n) {
    basis.push(reduced(crc32(withTabs(tab)) ^ crc32(body), tab));
  }
  const { tabs } = reduced(fingerprintOf(write) ^ fingerprintOf(first), 0n);
  const forged = { ...write, body: withTabs(tabs).toString() };
  assert.equal(fingerprintOf(forged), fingerprintOf(first));
  return forged;
}

function transaction(steps: readonly object[], query = ""): Write {
  return padded({ line: `POST /v1/txn${query}`, body: `{"then":${JSON.stringify(steps)}}` });
}

async function dropHistory(gateway: Gateway): Promise<void> {
  const { revision } = gateway.reader;
  // The history keeps the last change, so another one must follow.
  const later = encodePut({ key: "later", value: "1", type: "text" });
  for (const command of [later, encodeCompactBefore(revision + 1)]) {
    await submit(gateway, withAuthor(command, NODE_AUTHOR), true);
  }
  assert.equal(gateway.reader.compactedRevision, revision);
}

async function start(context: TestContext, way: "key" | "session") {
  const { port, gateway, close } = await startFixture();
  context.after(close);
  const tokens = await requireToken(gateway);
  const send = (token: string, { line, body, ifMatch }: Write, ...headers: string[]) => {
    if (ifMatch !== undefined) headers.push(`If-Match: ${ifMatch}`);
    return request(port, line, [`Authorization: Bearer ${token}`, ...headers], body);
  };
  const put = (key: string, body: string) => send(tokens.root, { line: `PUT /v1/kv/${key}`, body });
  await put("bank/a", SECRET);
  const opened = await send(tokens.root, { line: "POST /v1/sessions", body: "" });
  const { id } = JSON.parse(opened.body);
  /** Writes with the same number are retries of each other. */
  const write = (token: string, number: number, what: Write) =>
    send(token, what, way === "key" ? `Idempotency-Key: k${number}` : `Session: ${id};${number};1`);
  const compact = () => dropHistory(gateway);
  return { ...tokens, gateway, send, put, write, compact };
}

function conditional(condition: object, query = ""): Write {
  const then = [{ op: "delete", key: "shop/none" }];
  return padded({
    line: `POST /v1/txn${query}`,
    body: JSON.stringify({ compare: [condition], then }),
  });
}

const ABSENT = { key: "bank/a", target: "exists", value: false };
const UNCHANGED = { prefix: "bank/", target: "changed", value: 1 };
const OWN = { op: "put", key: "shop/b", value: "1" };
const GET = { op: "get", key: "bank/a" };
const RANGE = { op: "range", prefix: "bank/" };
const BANK = { prefix: "bank/", may: ["read" as const, "write" as const] };
const CLERK = { prefix: "bank/", may: ["write" as const] };

for (const way of ["key", "session"] as const) {
  test(`a forged retry gets no value that its token may not read: ${way}`, async (context) => {
    const { root, gateway, write } = await start(context, way);
    // Only a token of the same name finds the answer to an Idempotency-Key.
    const shop = await giveToken(gateway, { name: "root", roles: [{ ...BANK, prefix: "shop/" }] });
    const clerk = await giveToken(gateway, { name: "root", roles: [CLERK] });
    const third = await giveToken(gateway, { name: "root", roles: [{ ...BANK, db: 3 }] });
    const plainPut = padded({ line: "PUT /v1/kv/bank/a", body: "" });
    const failedPut = padded({ line: "PUT /v1/kv/bank/a", body: "", ifMatch: '"99"' });
    const change = { op: "delete", key: "bank/none" };
    const forgeries = [
      [transaction([OWN, GET]), shop, transaction([OWN, { ...GET, key: "shop/a" }])],
      [transaction([OWN, GET]), shop, transaction([OWN])],
      [transaction([OWN, GET]), clerk, plainPut],
      [transaction([OWN, GET]), clerk, transaction([change, { ...OWN, key: "bank/a" }])],
      [transaction([OWN, GET]), third, transaction([change, GET], "?db=3")],
      [transaction([OWN, RANGE]), shop, transaction([OWN, { ...RANGE, prefix: "shop/" }])],
      [transaction([OWN, RANGE]), third, transaction([change, RANGE], "?db=3")],
      [failedPut, clerk, plainPut],
      [failedPut, shop, padded({ line: "PUT /v1/kv/shop/a", body: "", ifMatch: '"99"' })],
    ] as const;
    for (const [at, [honest, token, forged]] of forgeries.entries()) {
      const first = await write(root, at + 1, honest);
      assert.ok(first.body.includes(SECRET), first.body);
      const { revision } = gateway.reader;
      const answer = await write(token, at + 1, colliding(forged, honest));
      assert.equal(answer.status, first.status, `${at}: ${answer.body}`);
      assert.doesNotMatch(answer.body, /secret|bank/u, `${at}`);
      assert.match(answer.body, /"omitted"/u);
      assert.equal(gateway.reader.revision, revision);
      assert.equal((await write(root, at + 1, honest)).body, first.body);
    }
  });

  test(`only a retry that reads the same keys learns which conditions failed: ${way}`, async (context) => {
    const { root, gateway, write } = await start(context, way);
    const SHOP = { ...BANK, prefix: "shop/" };
    const issue = (...roles: (typeof BANK & { db?: number })[]) =>
      giveToken(gateway, { name: "root", roles });
    const shop = await issue(SHOP);
    const third = await issue({ ...BANK, db: 3 }, { ...SHOP, db: 3 });
    const next = await issue(BANK, SHOP);
    const forgeries = [
      [conditional(ABSENT), shop, conditional({ ...ABSENT, key: "shop/a" })],
      [conditional(ABSENT), shop, transaction([OWN])],
      [conditional(ABSENT), shop, padded({ line: "PUT /v1/kv/shop/a", body: "" })],
      [conditional(ABSENT), third, conditional(ABSENT, "?db=3")],
      [conditional(UNCHANGED), shop, conditional({ ...UNCHANGED, prefix: "shop/" })],
    ] as const;
    for (const [at, [honest, token, forged]] of forgeries.entries()) {
      const first = await write(root, at + 1, honest);
      const { failed, ...rest } = JSON.parse(first.body);
      assert.equal(failed.length, 1);
      const answer = await write(token, at + 1, colliding(forged, honest));
      assert.deepEqual(JSON.parse(answer.body), rest, `${at}`);
      assert.equal((await write(next, at + 1, honest)).body, first.body);
    }
  });

  test(`only a retry of the same rate limit learns its count: ${way}`, async (context) => {
    const { root, gateway, write } = await start(context, way);
    const shop = await giveToken(gateway, { name: "root", roles: [{ ...BANK, prefix: "shop/" }] });
    const next = await giveToken(gateway, { name: "root", roles: [BANK] });
    const limit = (key: string) =>
      padded({
        line: "POST /v1/rate-limit",
        body: JSON.stringify({ key, limit: 9, window: "1m" }),
      });
    await write(shop, 9, limit("shop/rate"));
    const costly = padded({
      line: "POST /v1/rate-limit",
      body: '{"key":"bank/none","limit":9,"cost":10,"window":"1m"}',
    });
    const refused = await write(root, 8, costly);
    assert.equal((await write(next, 8, costly)).body, refused.body, "no counter needs no history");
    for (const [at, forged] of [limit("shop/rate"), transaction([OWN])].entries()) {
      const honest = limit("bank/rate");
      const first = await write(root, at + 1, honest);
      assert.equal(JSON.parse(first.body).remaining, 8 - at);
      const answer = await write(shop, at + 1, colliding(forged, honest));
      assert.deepEqual(JSON.parse(answer.body), { allowed: true, remaining: 0, resetMs: 1 });
      assert.equal((await write(next, at + 1, honest)).body, first.body);
    }
  });

  test(`an honest retry gets the first response, also after a rotation: ${way}`, async (context) => {
    const { gateway, put, write } = await start(context, way);
    const count = { op: "add", key: "bank/count", by: 1 };
    const writes = [
      [BANK, transaction([count, GET, RANGE, { op: "delete", key: "bank/a" }])],
      [{ ...BANK, db: 3 }, transaction([count, RANGE], "?db=3")],
      [BANK, transaction([{ op: "append", key: "bank/count", value: "0" }, RANGE])],
      [CLERK, transaction([{ ...OWN, key: "bank/b" }])],
      [CLERK, padded({ line: "PUT /v1/kv/bank/b", body: "" })],
    ] as const;
    for (const [at, [role, what]] of writes.entries()) {
      const issue = () => giveToken(gateway, { name: "bank", roles: [role] });
      const first = await write(await issue(), at + 1, what);
      assert.equal(first.status, 200, first.body);
      await put("bank/count", "100");
      const next = await issue();
      const { revision } = gateway.reader;
      assert.equal((await write(next, at + 1, what)).body, first.body);
      assert.equal(gateway.reader.revision, revision);
    }
  });

  test(`only another token's session retry needs the history: ${way}`, async (context) => {
    const { root, gateway, put, write, compact } = await start(context, way);
    const roles = [BANK, { ...BANK, prefix: "shop/" }];
    const next = await giveToken(gateway, { name: "root", roles });
    const what = transaction([OWN, GET]);
    const first = await write(root, 1, what);
    await compact();
    assert.equal((await write(root, 1, what)).body, first.body);
    await put("bank/a", "new");
    await compact();
    assert.equal((await write(root, 1, what)).body, first.body);
    const { succeeded, revision } = JSON.parse(first.body);
    const expected =
      way === "key" ? JSON.parse(first.body) : { succeeded, revision, omitted: "results" };
    assert.deepEqual(JSON.parse((await write(next, 1, what)).body), expected);
  });
}

test("the outcome of a write names failed conditions only to a token that may read them", async (context) => {
  const { root, gateway, send, write } = await start(context, "key");
  const shop = await giveToken(gateway, { name: "root", roles: [{ ...BANK, prefix: "shop/" }] });
  for (const [at, condition] of [ABSENT, UNCHANGED].entries()) {
    const first = JSON.parse((await write(root, at, conditional(condition))).body);
    const { failed: _failed, ...rest } = first;
    for (const line of [`GET /v1/requests/k${at}`, `POST /v1/requests/k${at}/settle`]) {
      const told = async (token: string) =>
        JSON.parse((await send(token, { line, body: "" })).body);
      assert.deepEqual([(await told(root)).answer, (await told(shop)).answer], [first, rest]);
    }
  }
});

test("without tokens, a session repeats values that have left the history", async (context) => {
  const { port, gateway, close } = await startFixture();
  context.after(close);
  const { id } = JSON.parse((await request(port, "POST /v1/sessions")).body);
  const { line, body } = transaction([{ op: "add", key: "count", by: 1 }]);
  const send = () => request(port, line, [`Session: ${id};1;1`], body);
  const first = await send();
  assert.equal(JSON.parse(first.body).results[0].value, "1");
  await request(port, "PUT /v1/kv/count", [], "100");
  await dropHistory(gateway);
  assert.equal((await send()).body, first.body);
});
