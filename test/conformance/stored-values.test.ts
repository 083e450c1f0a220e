/** What collections and `updateJson` store and refuse. */
import assert from "node:assert/strict";
import { afterEach, mock, test } from "node:test";
import { runInNewContext } from "node:vm";
import * as devalue from "devalue";
import superjson from "superjson";
import * as z from "zod";
import type { StandardSchema } from "../../clients/index.ts";
import { openKv } from "../../server/node/embed/memory/memory.ts";

const kv = openKv(":memory:");
afterEach(() => mock.reset());

const refusal = (message: RegExp) => ({ code: "INVALID_ARGUMENT", message });

const BEYOND_JSON: readonly (readonly [
  string,
  StandardSchema<unknown, unknown> | undefined,
  unknown,
])[] = [
  ["a Date", z.object({ at: z.date() }), { at: new Date(0) }],
  ["a Set", z.object({ roles: z.set(z.string()) }), { roles: new Set(["admin"]) }],
  ["a Map without a schema", undefined, [new Map([[1, 2]])]],
  ["a Set that a fallback hides", z.array(z.set(z.int()).catch(new Set())), [new Set([1])]],
  ["a Date at whose text the schema throws", z.any().refine((at) => at.getTime()), new Date(1)],
];

for (const [name, schema, value] of BEYOND_JSON) {
  test(`A collection refuses ${name}, or serializes it`, async () => {
    for (const options of [{}, { storeParsed: false }, { serializer: JSON }]) {
      const items = kv.collection(name, schema, options);
      await assert.rejects(items.put("c", value), refusal(/serializer/u));
      await assert.rejects(
        items.update("c", () => value),
        refusal(/serializer/u),
      );
    }
    assert.equal(await kv.count(`${name}/`), 0);
    for (const serializer of [superjson, devalue]) {
      const items = kv.collection(name, schema, { serializer });
      await items.put("d", value);
      assert.deepEqual((await items.get("d"))?.value, value);
    }
  });
}

test("Values that come back with the same data are not refused", async () => {
  class Point {
    readonly x = 1;
  }
  const foreign = runInNewContext("({ list: [1, { a: 2 }] })");
  for (const storeParsed of [false, true]) {
    await kv.collection("same", z.coerce.date(), { storeParsed }).put("a", new Date(0));
    for (const value of [{ a: undefined }, -0, null, new Point(), foreign]) {
      await kv.collection("same", undefined, { storeParsed }).put("a", value);
    }
  }
});

test("A value that keeps its data but loses the class that its schema needs is refused", async () => {
  const buffers = kv.collection("buffers", z.instanceof(Buffer), { serializer: devalue });
  await assert.rejects(buffers.put("a", Buffer.alloc(1)), refusal(/keeps this type/u));
});

test("A transform beside a Date is told to store the input", async () => {
  const began = z.coerce.date();
  for (const [schema, value] of [
    [z.object({ began, n: z.string().transform((n) => n.split(",")) }), { began: 0, n: "a,b" }],
    [z.object({ began, n: z.number().transform((n) => n * 100) }), { began: 0, n: 1 }],
  ] as const) {
    const items = (storeParsed: boolean) =>
      kv.collection<unknown>("rides", schema, { storeParsed });
    await assert.rejects(items(true).put("a", value), refusal(/use storeParsed: false$/u));
    await items(false).put("a", value);
    assert.deepEqual((await items(false).get("a"))?.value, schema.parse(value));
  }
});

test("A Set as the whole value is refused by put and update", async () => {
  const sets = kv.collection("sets");
  await assert.rejects(sets.put("a", new Set([1])), refusal(/option serializer/u));
  await assert.rejects(
    sets.update("a", () => new Set([1])),
    refusal(/option serializer/u),
  );
});

test("A default is drawn once, and a stripped field is stored only with storeParsed: false", async () => {
  let ids = 0;
  const user = z.object({ id: z.int().default(() => ++ids), name: z.string().trim() });
  const form = { name: " Ann ", password: "secret" };
  const users = kv.collection("users", user);
  await users.put("a", form);
  await users.update("b", () => ({ name: form.name }));
  await assert.rejects(
    users.update("b", () => form),
    refusal(/would not store the field password/u),
  );
  await kv.collection("users", user, { storeParsed: false }).put("c", form);
  const stored = (await kv.list({ prefix: "users/" })).items.map(({ value }) => value);
  assert.deepEqual(stored, [{ id: 1, name: "Ann" }, { id: 2, name: "Ann" }, form]);
  assert.deepEqual((await users.get("a"))?.value, stored[0]);
});

test("A value that a second parse would change is refused", async () => {
  for (const serializer of [undefined, superjson]) {
    for (const price of [z.int().transform((n) => n * 100), z.int().transform(String)]) {
      const prices = kv.collection("prices", z.object({ price }), { serializer });
      await assert.rejects(prices.put("a", { price: 1 }), refusal(/price.*storeParsed needs/u));
    }
    const later = z.coerce.date().transform((at) => new Date(at.getTime() + 1));
    const dates = kv.collection("prices", later, { serializer });
    await assert.rejects(dates.put("a", new Date(0)), refusal(/it would change/u));
  }
  assert.equal(await kv.count("prices/"), 0);
});

test("A serializer keeps cycles and earlier JSON, and refuses what it would lose", async () => {
  const cycle: unknown[] = [];
  cycle.push({ cycle });
  await kv.putJson("mixed/old", { n: 1 });
  await kv.put("mixed/text", "no JSON");
  for (const serializer of [superjson, devalue]) {
    const items = kv.collection("mixed", undefined, { serializer });
    await items.put("new", cycle);
    assert.deepEqual((await items.get("new"))?.value, cycle);
    assert.deepEqual((await items.get("old"))?.value, { n: 1 });
    await assert.rejects(items.put("a", { run: () => 1 }), refusal(/serializer/u));
    await assert.rejects(items.get("text"), { code: "UNEXPECTED_RESPONSE" });
    await assert.rejects(kv.collection("mixed").get("new"), { code: "UNEXPECTED_RESPONSE" });
  }
});

test("Wrong, misspelled and misplaced options of a collection are refused", async () => {
  const open = (...args: unknown[]) => Reflect.apply(kv.collection, kv, ["c", ...args]);
  assert.throws(() => open(undefined, { serializer: {} }), refusal(/stringify and parse/u));
  assert.throws(
    () => open(undefined, { serialiser: JSON }),
    refusal(/cannot use the option serialiser/u),
  );
  await assert.rejects(open({ serializer: JSON }).put("a", 1), refusal(/a schema or undefined/u));
});

test("A client that returns JSON as text says what collections and updates need", async () => {
  const exact = openKv(":memory:", { client: { json: "text" } });
  await assert.rejects(
    exact.updateJson("a", () => 1),
    refusal(/use update/u),
  );
  await assert.rejects(exact.collection("exact").put("a", 1), refusal(/json: "text"/u));
  const items = exact.collection("exact", z.bigint(), { serializer: superjson });
  await items.put("a", 1n);
  assert.equal((await items.get("a"))?.value, 1n);
});

test("Concurrent calls of updateJson each return the value that they wrote", async () => {
  const add = () => kv.updateJson<{ n: number }>("n", (value) => ({ n: (value?.n ?? 0) + 1 }));
  const values = await Promise.all([add(), add(), add()]);
  assert.deepEqual(new Set(values.map((value) => value?.n)), new Set([1, 2, 3]));
  assert.equal(await kv.updateJson("n", () => undefined), undefined);
  const entry = await kv.get("n");
  assert.deepEqual([entry?.type, entry?.value, entry?.version], ["json", { n: 3 }, 3]);
});

test("update can turn JSON into text, which updateJson refuses to change", async () => {
  await kv.putJson("config", {});
  await kv.update("config", () => "{}", { type: "text" });
  await assert.rejects(
    kv.updateJson("config", () => 1),
    { outcome: "not_applied", message: /its type is text/u },
  );
});

test("A collection that stores the input runs its schema once for a write of plain JSON", async () => {
  const isFree = mock.fn(() => true);
  const names = kv.collection("names", z.unknown().refine(isFree), { storeParsed: false });
  await names.put("a", { name: "Ann", tags: [1, null, { admin: true }] });
  await names.update("b", () => runInNewContext("({ tags: [] })"));
  assert.equal(isFree.mock.callCount(), 2);
  class Point {}
  const points = kv.collection("points", z.array(z.instanceof(Point)), { storeParsed: false });
  await assert.rejects(points.put("a", [new Point()]), refusal(/cannot read a value back/u));
});

test("A replaced put gets a collection's write with all its options", async () => {
  const put = mock.method(kv, "put", async () => ({ ok: true }));
  const options = { ttlMs: 5, tenant: "acme" };
  await kv.collection("spied").put("a", [1], options);
  assert.deepEqual(put.mock.calls[0]?.arguments, ["spied/a", "[1]", { ...options, type: "json" }]);
});

test("A collection writes plain JSON as text once, and does not parse that text", async () => {
  const stringify = mock.method(JSON, "stringify");
  const parse = mock.method(JSON, "parse");
  mock.method(kv, "put", async () => ({ ok: true }));
  const value = { list: [1, "a", null, { is: true }] };
  await kv.collection("cheap").put("a", { ...value, optional: undefined });
  await kv.collection("cheap", z.any(), { storeParsed: false }).put("a", value);
  await kv.collection("cheap", undefined, { storeParsed: false }).put("a", value);
  assert.deepEqual([stringify.mock.callCount(), parse.mock.callCount()], [3, 0]);
});

test("No value that JSON changes passes for plain JSON", async () => {
  const items = kv.collection("changed");
  const changed = [Number.NaN, Infinity, [undefined], Array(1), () => 1, Symbol(), Object(1)];
  for (const field of changed) {
    const put = items.put("a", { list: [{ field }] });
    await assert.rejects(put, refusal(/list\.0\.field.*: JSON cannot hold/u), String(field));
  }
  const cycle: unknown[] = [];
  cycle.push(cycle, cycle);
  for (const value of [cycle, [1n]])
    await assert.rejects(items.put("a", value), refusal(/cannot be represented/u));
  await assert.rejects(items.put("a", undefined), refusal(/cannot hold undefined/u));
});
