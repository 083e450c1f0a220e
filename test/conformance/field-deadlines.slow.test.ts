/** The deadlines of fields in HTTP, in exports and in imports. */

import assert from "node:assert/strict";
import { afterEach, beforeEach, describe, test } from "node:test";
import type { ElementChange } from "../../clients/index.ts";
import type { FakeGateway } from "../../server/api/http/testing/fake-gateway.ts";
import { request } from "../../server/api/http/testing/http-fixture.ts";
import {
  closeAll,
  exported,
  imported,
  numbers,
  open,
  openFirst,
  post,
  store,
} from "./two-protocols.ts";

beforeEach(openFirst);
afterEach(closeAll);

type Fields = NonNullable<ElementChange<"hash">["add"]>;

function add(key: string, fields: Fields) {
  return store.kv.changeElements(key, { type: "hash", add: fields });
}

async function fieldsOf(key: string): Promise<Fields | undefined> {
  const page = await store.kv.elements(key, { limit: 1_000 });
  return page?.type === "hash" ? page.elements : undefined;
}

function wait({ clocks }: FakeGateway, durationMs: number): void {
  clocks.clusterTime += durationMs;
  clocks.wallTimeMs += durationMs;
}

/** Returns the lines of an export of one hash. */
function linesOf(key: string, ...pieces: readonly Fields[]): string {
  const lines = pieces.map((elements, at) => {
    const place = pieces.length === 1 ? {} : { piece: at + 1, more: at + 1 < pieces.length };
    return `${JSON.stringify({ key, type: "hash", elements, ...place })}\n`;
  });
  return lines.join("");
}

function many(prefix: string, deadline: object = {}): Fields {
  return numbers(600).map((at) => ({ name: prefix + at, value: "", ...deadline }));
}

describe("the deadline of a field over HTTP", () => {
  test("stands in its element, and a later copy has the same", async () => {
    const { redis, gateway } = store;
    await redis("HSET h a 1 b 2");
    await redis("HPEXPIRE h 5000 FIELDS 1 a");
    const expiresAt = gateway.clocks.wallTimeMs + 5_000;
    const read = (await fieldsOf("h")) ?? assert.fail();
    const lasting = { name: "b", value: "2" };
    assert.deepEqual(read, [{ name: "a", value: "1", ttlMs: 5_000, expiresAt }, lasting]);
    wait(gateway, 2_000);
    const copied = await add("copy", read);
    assert.deepEqual(copied.ok && [copied.length, copied.changed], [2, 2]);
    assert.deepEqual(await fieldsOf("copy"), [{ ...read[0], ttlMs: 3_000 }, lasting]);
    await store.kv.changeElements("copy", { type: "hash", remove: read });
    assert.equal(await fieldsOf("copy"), undefined);
  });

  test("is the earlier of two times, and an add without one clears it", async () => {
    const expiresAt = store.gateway.clocks.wallTimeMs + 700;
    const left = () => store.redis("HPTTL h FIELDS 3 a b c");
    await add("h", [
      { name: "a", value: "", ttlMs: 500, expiresAt },
      { name: "b", value: "", expiresAt },
      { name: "c", value: "", ttlMs: 900 },
    ]);
    assert.equal(await left(), "*3\r\n:500\r\n:700\r\n:900\r\n");
    await add("h", [{ name: "a", value: "" }]);
    await add("h", [
      { name: "b", value: "" },
      { name: "c", value: "", ttlMs: 1 },
    ]);
    assert.equal(await left(), "*3\r\n:-1\r\n:-1\r\n:1\r\n");
  });

  for (const kind of ["expiresAt", "ttlMs"] as const) {
    const counts = kind === "ttlMs" ? "from its entry" : "as a date";
    test(`counts ${counts} if a write with ${kind} is delayed`, async (t) => {
      const { gateway, kv } = store;
      // The delay must not strike the opening of the client's session.
      await kv.put("first", "");
      const { clusterTime, wallTimeMs } = gateway.clocks;
      assert.notEqual(clusterTime, wallTimeMs);
      const submit = gateway.submit.bind(gateway);
      t.mock.method(gateway, "submit", (...write: Parameters<typeof submit>) => {
        gateway.clocks.clusterTime = clusterTime + 300;
        gateway.clocks.wallTimeMs = wallTimeMs + 300;
        submit(...write);
      });
      const deadline = { expiresAt: wallTimeMs + 1_000, ttlMs: 1_000 };
      await add("h", [{ name: "a", value: "", [kind]: deadline[kind] }]);
      const ttlMs = kind === "ttlMs" ? 1_000 : 700;
      const expiresAt = wallTimeMs + 300 + ttlMs;
      assert.deepEqual(await fieldsOf("h"), [{ name: "a", value: "", ttlMs, expiresAt }]);
    });
  }

  test("is accepted if it is due, or as far away as Redis allows", async () => {
    const { redis, gateway } = store;
    await redis("HSET h due 1 far 2");
    await redis("HPEXPIRE h 5 FIELDS 1 due");
    await redis(`HPEXPIREAT h ${2 ** 46 - 1} FIELDS 1 far`);
    wait(gateway, 10);
    // Only a stale read shows a due field.
    const page = await store.kv.elements("h", { consistency: "stale" });
    const [due, far] = page?.type === "hash" ? page.elements : [];
    assert.ok(due?.ttlMs === 0 && far !== undefined);
    await redis("HSET copy due old");
    await add("copy", [due, far]);
    assert.deepEqual(await fieldsOf("copy"), [far]);
  });

  test("is refused if it is wrong, or not in a hash, and nothing is written", async () => {
    for (const [body, why] of [
      ['"hash","add":[{"name":"a","value":"","ttlMs":-1}]', /add\[0\]: .* negative/u],
      ['"hash","add":[{"name":"a","value":"","ttlMs":1.5}]', /add\[0\]\.ttlMs/u],
      ['"hash","add":[{"name":"a","value":"","expiresAt":"soon"}]', /add\[0\]\.expiresAt/u],
      ['"hash","add":[{"name":"a","value":"","expiresAt":1800000000000000}]', /milliseconds/u],
      ['"hash","add":[{"name":"a","ttlMs":1}]', /has name and value/u],
      ['"set","add":[{"name":"a","ttlMs":1}]', /a set has name/u],
    ] as const) {
      const { status, error } = await post("/v1/collections/h", `{"type":${body}}`);
      assert.equal(status, 400, body);
      assert.match(error.message, why);
    }
    assert.equal(await store.redis("DBSIZE"), ":0\r\n");
  });

  test("does not keep a late retry from getting the first answer", async () => {
    const expiresAt = store.gateway.clocks.wallTimeMs + 500;
    const body = JSON.stringify({ type: "hash", add: [{ name: "a", value: "", expiresAt }] });
    const send = () => post("/v1/collections/h", body, ["Idempotency-Key: k"]);
    const first = await send();
    assert.equal(first.length, 1);
    wait(store.gateway, 1_000);
    assert.deepEqual(await send(), first);
  });

  test("changes no answer about its hash, whatever has changed the hash last", async () => {
    const { kv, redis, gateway, port } = store;
    await redis("HSET h a 1 b 2");
    const answers = async (): Promise<readonly unknown[]> => [
      (await kv.describeKeys()).items[0]?.type,
      (await kv.elements("h"))?.type,
      /"key":"h","type":"\w+"/u.exec(await exported(store))?.[0],
      (await request(port, "GET /v1/kv/h?history=true")).status,
      (await post("/v1/txn", '{"then":[{"op":"get","key":"h"}]}')).status,
      (await post("/v1/txn", '{"then":[{"op":"range","prefix":"h"}]}')).results,
      JSON.parse((await request(port, "PUT /v1/kv/h", ["If-None-Match: *"], "")).body).current,
      await redis("TYPE h"),
      await redis("OBJECT ENCODING h"),
    ];
    const before = await answers();
    assert.deepEqual(before.slice(0, 2), ["hash", "hash"]);
    await redis("HPEXPIRE h 5 FIELDS 1 a");
    const withDeadline = await answers();
    wait(gateway, 10);
    await redis("DEL other");
    assert.equal(await redis("HLEN h"), ":1\r\n");
    assert.deepEqual([withDeadline, await answers()], [before, before]);
  });
});

describe("an import of fields that expire", () => {
  test("keeps the dates of an export, also in a hash of several lines", async () => {
    await add("small", [{ name: "a", value: "1", ttlMs: 9_000 }]);
    await add("large", many("a", { ttlMs: 7_000 }));
    await add("large", many("b"));
    const text = await exported(store);
    const other = await open();
    other.gateway.clocks.wallTimeMs = store.gateway.clocks.wallTimeMs;
    for (const { gateway } of [store, other]) wait(gateway, 2_000);
    for (const existing of ["refuse", "overwrite"] as const) {
      assert.deepEqual(await imported(other, text, { existing }), { written: 2, skipped: 0 });
      const [ours, theirs] = [await exported(store), await exported(other)].map((lines) =>
        lines.match(/"key":"[^"]*"|"elements":\[.*\]/gu),
      );
      assert.deepEqual(theirs, ours);
    }
  });

  test("leaves out past fields, even if they fill the first calls or the whole hash", async () => {
    const past = many("a", { expiresAt: 5 });
    const lasting = [{ name: "z", value: "" }];
    const text = linesOf("some", past, lasting) + linesOf("none", past, past);
    await imported(store, text);
    assert.deepEqual(await fieldsOf("some"), lasting);
    assert.deepEqual(await imported(store, linesOf("small", past)), { written: 0, skipped: 0 });
    assert.equal(await store.redis("KEYS *"), "*1\r\n$4\r\nsome\r\n");
  });

  test("refuses a wrong time, and names its line", async () => {
    const text = linesOf("h", [{ name: "a", value: "", ttlMs: -1 }]);
    await assert.rejects(imported(store, text), /line 1: the ttlMs of a field cannot be negative/u);
  });
});
