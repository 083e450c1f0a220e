/** A schema stores no default in place of data that an object keeps outside its fields. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { Readable } from "node:stream";
import { test } from "node:test";
import * as z from "zod";
import type { KvClient } from "../../clients/index.ts";
import { openKv } from "../../server/node/embed/memory/memory.ts";

const FIELDS = { id: z.string().default(randomUUID), theme: z.string().default("light") };
const SCHEMAS = {
  defaults: z.object(FIELDS),
  "optional fields": z.object({ theme: z.string().optional() }),
};

class Private {
  readonly #theme = "dark";
  getTheme(): string {
    return this.#theme;
  }
}

class Model {
  readonly data = { theme: "dark" };
  toJSON(): object {
    return this.data;
  }
}

/** Each value has the theme "dark", but no such field. */
async function hidingValues(kv: KvClient): Promise<readonly unknown[]> {
  const form = new FormData();
  form.set("theme", "dark");
  const others = kv.collection("others");
  await others.put("a", { theme: "dark" });
  await kv.put("text", '{"theme":"dark"}');
  const maps = [form, new Map([["theme", "dark"]]), new URLSearchParams("theme=dark")];
  const wrappers = [await others.get("a"), await kv.get("others/a"), await kv.get("text")];
  const json = '{"theme":"dark"}';
  const bytes = [Buffer.from(json), new Blob([json]), Readable.from([json]), new Response(json)];
  const lists = [new Set(["dark"]), form.entries()];
  return [...maps, ...wrappers, ...bytes, ...lists, new Private(), new Model()];
}

for (const [name, schema] of Object.entries(SCHEMAS)) {
  test(`A schema of ${name} refuses data that it has not read, at any depth`, async () => {
    const kv = openKv(":memory:");
    const flat = kv.collection("flat", schema);
    const deep = kv.collection("deep", z.object({ list: z.array(z.object({ inner: schema })) }));
    const refusal = { code: "INVALID_ARGUMENT", message: /does not read/u };
    for (const hiding of await hidingValues(kv)) {
      const value = Object(hiding);
      const nested = { list: [{ inner: {} }, { inner: value }] };
      await assert.rejects(flat.put("k", value), refusal);
      await assert.rejects(deep.put("k", nested), { message: /^list\.1\.inner: /u });
      await assert.rejects(kv.txn().putItem(deep, "k", nested).commit(), refusal);
      await assert.rejects(
        deep.update("k", () => nested),
        refusal,
      );
    }
    assert.deepEqual([await flat.get("k"), await deep.get("k")], [undefined, undefined]);
  });
}

test("The size of a map is not stored in place of its entry of that name", async () => {
  const kv = openKv(":memory:");
  for (const size of [z.coerce.number(), z.number()]) {
    const shoes = kv.collection("shoes", z.object({ size }));
    await assert.rejects(shoes.put("k", new URLSearchParams("size=44")), { message: /not read/u });
  }
});

test("A model keeps its optional data, although the schema reads one of its fields", async () => {
  const schema = z.object({ id: z.string(), theme: z.string().optional() });
  const putting = openKv(":memory:")
    .collection("c", schema)
    .put("k", Object.assign(new Model(), { id: "k" }));
  await assert.rejects(putting, { message: /toJSON/u });
});

test("A schema may convert a form, bytes or a list, also to nothing but its defaults", async () => {
  const read = (given: unknown): unknown => {
    if (given instanceof URLSearchParams) return { size: Number(given.get("size")) || undefined };
    if (Array.isArray(given)) return {};
    return given instanceof Uint8Array ? JSON.parse(new TextDecoder().decode(given)) : given;
  };
  const schema = z.preprocess(read, z.object({ size: z.number().default(44) }));
  const items = openKv(":memory:").collection("c", schema);
  const forms = ["size=", "size=44"].map((query) => new URLSearchParams(query));
  for (const value of [...forms, Buffer.from("{}"), []]) {
    await items.put("k", value);
    assert.deepEqual((await items.get("k"))?.value, { size: 44 });
  }
});

test("A schema may read entries itself, also those that equal its defaults", async () => {
  const read = (given: unknown) =>
    given instanceof URLSearchParams
      ? { theme: given.get("theme"), tags: given.getAll("tags") }
      : given;
  const schema = z.object({ ...FIELDS, tags: z.string().array().optional() });
  const items = openKv(":memory:").collection("c", z.preprocess(read, schema));
  for (const theme of ["dark", "light"]) {
    await items.put("k", new URLSearchParams(`theme=${theme}&tags=a&tags=b`));
    const { value } = (await items.get("k")) ?? assert.fail();
    assert.deepEqual([value.theme, value.tags], [theme, ["a", "b"]]);
  }
});

test("A schema may pick the fields of any object, also those that equal its defaults", async () => {
  const kv = openKv(":memory:");
  await kv.queue("q").addMany([{ to: "ann" }, { to: "long".repeat(2_000) }]);
  const [job, long] = await kv.queue("q").list("waiting");
  const named = Object.assign(new Model(), { name: "Ann" });
  const picks: readonly (readonly [z.ZodType, unknown, object])[] = [
    [z.object({ status: z.number().default(200) }), new Response("x"), { status: 200 }],
    [z.object({ host: z.string().default("a") }), new URL("https://a/"), { host: "a" }],
    [z.object({ code: z.string().default("none") }), new Error("failed"), { code: "none" }],
    [z.object({ deliveries: z.number() }), job, { deliveries: 0 }],
    [z.object({ deliveries: z.number() }), long, { deliveries: 0 }],
    [z.object({ to: z.string().optional() }), { ...job, to: undefined }, {}],
    [z.looseObject({ name: z.string() }), named, { name: "Ann", data: { theme: "dark" } }],
  ];
  for (const [schema, value, stored] of picks) {
    await kv.collection("c", schema).put("k", value);
    assert.deepEqual((await kv.get("c/k"))?.value, stored);
  }
});
