/** An update keeps what its function has not touched, and stores what it has, or is refused. */
import assert from "node:assert/strict";
import { test } from "node:test";
import superjson from "superjson";
import * as z from "zod";
import type { KvClient } from "../../clients/index.ts";
import { openKv } from "../../server/node/embed/memory/memory.ts";

const INVALID = { code: "INVALID_ARGUMENT", outcome: "not_applied" };

type Fields = Record<string, unknown>;
type Change = (value: Fields) => Fields | undefined;

interface Update {
  readonly type: "json" | "text";
  readonly run: (kv: KvClient, change: Change) => Promise<unknown>;
}

const loose = z.looseObject({ list: z.array(z.number()).optional() });
const given = (change: Change) => (value: unknown) => change(Object(value));

/** These change the key `c/k`. */
const UPDATES: Readonly<Record<string, Update>> = {
  update: {
    type: "json",
    run: (kv, change) => kv.update("c/k", (entry) => JSON.stringify(given(change)(entry?.value))),
  },
  updateJson: { type: "json", run: (kv, change) => kv.updateJson("c/k", given(change)) },
  collection: { type: "json", run: (kv, change) => kv.collection("c").update("k", given(change)) },
  schema: {
    type: "json",
    run: (kv, change) => kv.collection("c", loose).update("k", given(change)),
  },
  serializer: {
    type: "text",
    run: (kv, change) => kv.collection("c", loose, { serializer: JSON }).update("k", given(change)),
  },
};

async function storedText(kv: KvClient): Promise<string> {
  return new TextDecoder().decode(await kv.getBytes("c/k"));
}

test("Each update refuses a function that changes its argument and returns nothing", async () => {
  const changes: readonly Change[] = [
    (value) => void Object(value["list"]).push(3),
    (value) => void Object(value["list"]).reverse(),
    (value) => void Object.assign(value, { other: 1 }),
    (value) => void Reflect.deleteProperty(value, "list"),
  ];
  for (const [name, { type, run }] of Object.entries(UPDATES)) {
    const kv = openKv(":memory:");
    const { revision } = await kv.put("c/k", '{"list":[1,2]}', { type });
    for (const change of changes)
      await assert.rejects(run(kv, change), { ...INVALID, message: /return the/u }, name);
    await run(kv, () => undefined);
    assert.equal((await kv.get("c/k"))?.revision, revision, name);
    await run(kv, (value) => Object.assign(value, { list: [] }));
    assert.equal(await storedText(kv), '{"list":[]}', name);
  }
});

interface Cart {
  list: object[];
  n: number;
  owner?: string | null;
  home: object;
}

/** These take any result of the function. */
const VALUE_UPDATES: readonly ((
  kv: KvClient,
  change: (cart: Cart) => unknown,
) => Promise<unknown>)[] = [
  (kv, change) => kv.updateJson<unknown>("c/k", (value) => change(value as Cart)),
  (kv, change) => kv.collection<unknown>("c").update("k", (value) => change(value as Cart)),
];

test("An update refuses the result of a change in place, which is not the new value", async () => {
  const text = '{"list":[{"a":1},{"a":2}],"n":0,"home":{}}';
  const slips: readonly ((cart: Cart) => unknown)[] = [
    (cart) => cart.list.push({}),
    (cart) => cart.list.pop(),
    (cart) => cart.list.reverse(),
    (cart) => cart.list.splice(0, 1),
    (cart) => cart.n++,
    (cart) => delete Object(cart).n,
    (cart) => cart.n > 0 && { ...cart, n: cart.n - 1 },
    (cart) => delete cart.owner,
    (cart) => (cart.owner = "ann"),
    (cart) => (cart.owner = null),
    async (cart) => Object.assign(cart.home, { city: "Rome" }),
    // These happen to change nothing.
    (cart) => (cart.n = 0),
    (cart) => (cart.list = cart.list.filter(Boolean)),
    (cart) => Object.assign(cart.home, {}),
    (cart) => cart.list.filter(Boolean),
    (cart) => cart.n && { ...cart, n: cart.n - 1 },
  ];
  const meant: readonly (readonly [(cart: Cart) => unknown, string])[] = [
    [(cart) => ({ ...cart.home }), "{}"],
    [(cart) => cart.list.pop() && { list: cart.list }, '{"list":[{"a":1}]}'],
    [(cart) => cart.list.pop() && null, "null"],
  ];
  for (const run of VALUE_UPDATES) {
    const kv = openKv(":memory:");
    await kv.put("c/k", text, { type: "json" });
    for (const slip of slips)
      await assert.rejects(run(kv, slip), { ...INVALID, message: /return the/u }, String(slip));
    assert.equal(await storedText(kv), text);
    for (const [change, expected] of meant) {
      await kv.put("c/k", text, { type: "json" });
      await run(kv, change);
      assert.equal(await storedText(kv), expected);
    }
    await run(kv, () => [1, 2]);
    await run(kv, (list) => Object(list).push(3) && Object(list).slice(-2));
    assert.equal(await storedText(kv), "[2,3]");
    await run(kv, (list) => ({ list }));
    assert.equal(await storedText(kv), '{"list":[2,3]}');
  }
});

test("An update that sets a stored field outside its schema is refused", async () => {
  const kv = openKv(":memory:");
  await kv.putJson("c/k", { name: "ann", admin: true });
  const items = kv.collection("c", z.object({ name: z.string() }));
  const setting = (admin: unknown) => items.update("k", () => Object({ name: "bob", admin }));
  for (const admin of [false, undefined])
    await assert.rejects(setting(admin), { ...INVALID, message: /admin; add it to the schema/u });
  await setting(true);
  assert.equal(await storedText(kv), '{"name":"bob","admin":true}');
});

test("An update that sets a new field outside its schema is refused", async () => {
  const kv = openKv(":memory:");
  const place = z.object({ city: z.string() });
  const items = kv.collection("c", z.object({ home: place, trips: z.array(place) }));
  const item = { home: { city: "Oslo" }, trips: [{ city: "Bonn" }] };
  const rome = { city: "Rome", zip: "00100" };
  const { revision } = await items.put("k", item);
  for (const [part, message] of [
    [{ banned: true }, /field banned; add it to the schema/u],
    [{ home: rome }, /field home\.zip;/u],
    [{ trips: [...item.trips, rome] }, /field trips\.1\.zip;/u],
  ] as const) {
    for (const id of ["k", "absent"]) {
      const update = items.update(id, (before = item) => ({ ...before, ...Object(part) }));
      await assert.rejects(update, { ...INVALID, message });
    }
  }
  assert.equal((await kv.list()).revision, revision);
});

test("An update may give a field that its schema turns into another one", async () => {
  const kv = openKv(":memory:");
  const login = z.object({ word: z.string().optional(), size: z.int().optional() });
  const items = kv.collection(
    "c",
    login.transform(({ word, size }) => ({ size: word?.length ?? size })),
  );
  await items.put("k", { word: "a" });
  await items.update("k", (before) => ({ ...before, word: "abc", other: undefined }));
  assert.equal(await storedText(kv), '{"size":3}');
});

test("An update is refused if it would transform an untouched value again", async () => {
  const kv = openKv(":memory:");
  const price = z.number().transform((n) => n * 100);
  const schema = z.object({ name: z.string().trim(), price, parts: z.array(z.object({ price })) });
  const items = kv.collection("c", schema, { storeParsed: false });
  const lamp = { name: " lamp", price: 49, parts: [{ price: 1 }, { price: 100 }] };
  const { revision } = await items.put("k", lamp);
  type Lamp = z.output<typeof schema>;
  const slips: readonly (readonly [(before: Lamp) => Lamp, RegExp])[] = [
    [(before) => ({ ...before, parts: [] }), /transform price again/u],
    [(before) => Object.assign(before, { parts: [] }), /transform price again/u],
    [({ parts }) => ({ ...lamp, parts: parts.slice(1) }), /transform parts\.1\.price again/u],
  ];
  for (const [slip, message] of slips) {
    const update = items.update("k", (before) => before && slip(before));
    await assert.rejects(update, { ...INVALID, message });
  }
  assert.equal((await items.get("k"))?.revision, revision);
  await items.update("k", (before) => before && { ...lamp, name: before.name });
  assert.equal(await storedText(kv), JSON.stringify({ ...lamp, name: "lamp" }));
});

test("An update is refused if it would transform a default again, but may store one", async () => {
  const kv = openKv(":memory:");
  let now = 0;
  const fee = z.int().default(5);
  const schema = z.object({ at: z.int().default(() => now++), fee: fee.transform((n) => n * 100) });
  const items = kv.collection("c", schema, { storeParsed: false });
  await items.put("k", {});
  const again = items.update("k", (before) => before);
  await assert.rejects(again, { ...INVALID, message: /transform fee again/u });
  await items.update("k", (before) => ({ at: before?.at }));
  assert.match(await storedText(kv), /^\{"at":\d+\}$/u);
});

test("An update is refused if its schema drops items of a stored list", async () => {
  const kv = openKv(":memory:");
  const known = z.array(z.literal("card").nullable().catch(null));
  const schema = z.object({ n: z.int(), kinds: known.transform((all) => all.filter(Boolean)) });
  const items = kv.collection("c", schema);
  const touch = () => items.update("k", (before) => before && { ...before, n: 2 });
  await kv.putJson("c/k", { n: 1, kinds: ["card", "sepa"] });
  await assert.rejects(touch, { ...INVALID, message: /items of the stored kinds/u });
  await items.put("k", { n: 1, kinds: ["card", null] });
  await touch();
  assert.equal(await storedText(kv), '{"n":2,"kinds":["card"]}');
});

test("An update takes a valid value that its schema converts into the fallback", async () => {
  const kv = openKv(":memory:");
  const language = z.string().trim().toLowerCase().catch("en");
  const items = kv.collection("c", z.object({ n: z.coerce.number().catch(0), language }));
  await kv.putJson("c/k", { n: "0", language: " EN" });
  await items.update("k", (before) => before);
  assert.equal(await storedText(kv), '{"n":0,"language":"en"}');
});

test("An update may return a text for an object if its schema reads one", async () => {
  const kv = openKv(":memory:");
  const words = z.string().transform((text) => text.split(" "));
  const items = kv.collection("c", words, { storeParsed: false });
  await items.put("k", "a b");
  await items.update("k", (before = []) => [...before, "c"].join(" "));
  assert.equal(await storedText(kv), '"a b c"');
});

test("An update of an absent key refuses a function that has no return", async () => {
  const kv = openKv(":memory:");
  const items = kv.collection<number[]>("c");
  type Adder = (list?: number[]) => undefined;
  const slips: readonly Adder[] = [
    (list = []) => {
      list.push(1);
    },
    (list) => {
      const changed = list ?? [];
      changed.push(1);
    },
  ];
  for (const slip of slips) {
    await assert.rejects(kv.updateJson("c/k", slip), { ...INVALID, message: /return the/u });
    await assert.rejects(items.update("k", slip), { ...INVALID, message: /return the/u });
  }
  const skip = (list: number[] = []): number[] | undefined => {
    if (list.length === 0) return;
    return list;
  };
  for (const change of [skip, skip.bind(undefined), () => undefined])
    await items.update("k", change);
  await kv.updateJson<object>("c/k", (value = {}) => ("n" in value ? { n: 1 } : undefined));
  assert.equal(await kv.get("c/k"), undefined);
});

test("A change in place is noticed in bytes, a Set and a Date, and a default is none", async () => {
  const kv = openKv(":memory:");
  await kv.put("bytes", new Uint8Array([1]));
  const fill = kv.update("bytes", (entry) => void Object(entry?.value).fill(2));
  await assert.rejects(fill, INVALID);
  let count = 0;
  const schema = z.object({
    set: z.set(z.int()),
    at: z.date(),
    id: z.int().default(() => count++),
  });
  const items = kv.collection("c", schema, { serializer: superjson, storeParsed: false });
  await items.put("k", { set: new Set(), at: new Date(0) });
  await assert.rejects(
    items.update("k", (item) => void item?.set.add(1)),
    INVALID,
  );
  await assert.rejects(
    items.update("k", (item) => void item?.at.setTime(1)),
    INVALID,
  );
  await items.update("k", () => undefined);
});

test("A schema that changes its input in place is no change by the update", async () => {
  const kv = openKv(":memory:");
  await kv.putJson("c/k", {});
  const schema = z.preprocess((value) => Object.assign(Object(value), { list: [] }), loose);
  await kv.collection("c", schema).update("k", () => undefined);
  assert.equal(await storedText(kv), "{}");
});

test("Each update refuses to round a number that it has not touched", async () => {
  for (const [name, { type, run }] of Object.entries(UPDATES)) {
    for (const number of [
      "1234.567890123456789012",
      "-1.000000000000000001",
      "1.2345678901234567891E5",
    ]) {
      const kv = openKv(":memory:");
      for (const text of [`{"a": ${number},"n":0}`, `{"a":[7,${number}],"n":0}`]) {
        await kv.put("c/k", text, { type });
        const refusal = { ...INVALID, message: new RegExp(`would round ${number}`, "u") };
        await assert.rejects(
          run(kv, (value) => ({ ...value, n: 2 })),
          refusal,
          name,
        );
        assert.equal(await storedText(kv), text);
      }
    }
  }
});

test("Each update may replace a long number, and keep a double with 17 digits", async () => {
  for (const [name, { type, run }] of Object.entries(UPDATES)) {
    const kv = openKv(":memory:");
    const kept = '"text":"0.12345678901234567891","version":1';
    const text = `{"a":1.000000000000000001,"b":0.10000000000000001,"c":2.50000000000000000000,${kept}}`;
    await kv.put("c/k", text, { type });
    await run(kv, (value) => ({ ...value, a: 5 }));
    assert.equal(await storedText(kv), `{"a":5,"b":0.1,"c":2.5,${kept}}`, name);
  }
});

test("An update changes no untouched integer by a conversion to a bigint or from one", async () => {
  const kv = openKv(":memory:");
  const touch = () => kv.updateJson<Fields>("c/k", (value) => ({ ...value, n: 1 }));
  const store = (id: string) => kv.put("c/k", `{"id":${id},"n":0}`, { type: "json" });
  await store("1234569806920441000");
  const coerced = kv.updateJson("c/k", (value) => ({ id: BigInt(Object(value).id), n: 1 }));
  await assert.rejects(coerced, { ...INVALID, message: /would round 1234569806920441000/u });
  for (const id of ["1234569806920441000", "25000000000000000000000"]) {
    await store(id);
    await touch();
    assert.equal(await storedText(kv), `{"id":${id},"n":1}`);
  }
  await store("1234567890123456789");
  for (const convert of [String, Number]) {
    const toJSON = function (this: bigint): unknown {
      return convert(this);
    };
    Object.defineProperty(BigInt.prototype, "toJSON", { value: toJSON, configurable: true });
    try {
      await assert.rejects(touch, INVALID);
      await kv.putJson("small", 5n);
    } finally {
      Reflect.deleteProperty(BigInt.prototype, "toJSON");
    }
  }
});

test("An update is refused if it moves an object that has an unknown field", async () => {
  const kv = openKv(":memory:");
  const item = z.object({ id: z.int(), savedAt: z.int().optional() });
  const schema = z.object({ cart: z.array(item), saved: z.record(z.string(), item) });
  await kv.putJson("c/k", { cart: [{ id: 1, gift: "x" }], saved: {} });
  const moved = kv.collection("c", schema).update("k", (before) => ({
    cart: [],
    saved: { first: { id: 0, ...before?.cart[0], savedAt: 5 } },
  }));
  await assert.rejects(moved, { ...INVALID, message: /cart\.0\.gift/u });
});

test("An export of all databases refuses an undefined prefix", async () => {
  const all = openKv(":memory:").exportLines({ prefix: undefined, allDatabases: true });
  await assert.rejects(async () => all[Symbol.asyncIterator]().next(), INVALID);
});

const STORAGES = [{}, { storeParsed: false }, { serializer: superjson }] as const;

test("An update keeps the fields that its schema does not know, and a put drops them", async () => {
  let count = 0;
  const old = z.object({
    name: z.string(),
    nick: z.string().optional(),
    id: z.int().default(() => count++),
  });
  for (const options of STORAGES) {
    const kv = openKv(":memory:");
    const fresh = kv.collection<Fields>("c", undefined, options);
    const stored = async () => ({ ...(await fresh.get("k"))?.value, id: 0 });
    await fresh.put("k", { name: "Ann", nick: "A", plan: { level: 2 }, paid: null });
    await kv.collection("c", old, options).update("k", () => ({ name: "Anne" }));
    assert.deepEqual(await stored(), { name: "Anne", plan: { level: 2 }, paid: null, id: 0 });
    await kv.collection("c", old, options).put("k", { name: "Anne" });
    assert.deepEqual(await stored(), { name: "Anne", id: 0 });
  }
});

test("An update is refused if it would lose a nested field, unless it removes its object", async () => {
  const place = z.object({ city: z.string() });
  const old = z.object({ n: z.int(), home: place.optional(), trips: z.array(place).optional() });
  const rome = { city: "Rome", zip: "00100" };
  for (const options of STORAGES) {
    for (const [part, path] of [
      [{ home: rome }, /home\.zip/u],
      [{ trips: [{ city: "Oslo" }, rome] }, /trips\.1\.zip/u],
    ] as const) {
      const kv = openKv(":memory:");
      const { revision } = await kv.collection("c", undefined, options).put("k", { n: 0, ...part });
      const items = kv.collection("c", old, options);
      const refusal = { ...INVALID, message: path };
      await assert.rejects(
        items.update("k", (item) => ({ ...item, n: 1 })),
        refusal,
      );
      const shift = items.update("k", (item) => ({ ...item, n: 1, trips: item?.trips?.slice(1) }));
      await assert.rejects(shift, refusal);
      assert.equal((await items.get("k"))?.revision, revision);
      await items.update("k", () => ({ n: 1, trips: [] }));
    }
  }
});

test("An update does not lose a field of an object in a Map", async () => {
  const kv = openKv(":memory:", { client: { serializer: superjson } });
  await kv.collection("c").put("k", new Map([["a", { n: 1, newer: 2 }]]));
  const items = kv.collection("c", z.map(z.string(), z.object({ n: z.int() })));
  await assert.rejects(
    items.update("k", (map) => map),
    { ...INVALID, message: /newer/u },
  );
});

test("An update brings back no field that its schema reads under another name", async () => {
  const kv = openKv(":memory:");
  const names = z.object({ first: z.string(), last: z.string().optional() });
  const joined = names.transform(({ first, last }) => ({ name: `${first} ${last}` }));
  await kv.putJson("c/k", { first: "Ann", last: "Lee", plan: "pro" });
  await kv.collection("c", joined, { storeParsed: false }).update("k", () => ({ first: "Anne" }));
  assert.equal(await storedText(kv), '{"first":"Anne","plan":"pro"}');
  const migrate = (value: unknown) => ({ name: Object(value).first ?? Object(value).name });
  const migrated = z.preprocess(migrate, z.object({ name: z.string() }));
  await kv.collection("c", migrated).update("k", () => ({ name: "Bob" }));
  assert.equal(await storedText(kv), '{"name":"Bob","plan":"pro"}');
});

test("An update to another variant of a union drops the fields of the first one", async () => {
  const kv = openKv(":memory:");
  const open = z.object({ state: z.literal("open"), due: z.int() });
  const items = kv.collection("c", z.union([open, z.object({ state: z.literal("paid") })]));
  await kv.putJson("c/k", { state: "open", due: 1, newer: 2 });
  await items.update("k", () => ({ state: "paid" as const }));
  assert.equal(await storedText(kv), '{"state":"paid","newer":2}');
});

test("An update is refused if its function gets a schema's fallback for a value", async () => {
  let count = 0;
  const role = z.enum(["user", "admin"]).catch("user");
  const cases: readonly (readonly [z.ZodType, unknown, RegExp])[] = [
    [role, "owner", /stored a,/u],
    [z.int().optional().catch(undefined), "many", /stored a,/u],
    [z.int().catch(() => count++), "many", /stored a,/u],
    [z.array(z.int()).catch([]), [1, "2"], /stored a,/u],
    [z.object({ role }), { role: "owner" }, /stored a\.role,/u],
    [z.array(z.object({ role })), [{ role: "admin" }, { role: "owner" }], /stored a\.1\.role,/u],
  ];
  for (const options of STORAGES) {
    for (const [a, stored, message] of cases) {
      const kv = openKv(":memory:");
      const { revision } = await kv.collection("c", undefined, options).put("k", { a: stored });
      const items = kv.collection("c", z.object({ a, n: z.int().optional() }), options);
      const touch = items.update("k", (item) => ({ a: item?.a, n: 1 }));
      await assert.rejects(touch, { ...INVALID, message });
      assert.equal((await items.get("k"))?.revision, revision);
    }
  }
  const kv = openKv(":memory:");
  await kv.putJson("c/k", ["admin", "owner"]);
  const shift = kv.collection("c", z.array(role)).update("k", (roles) => roles?.slice(1));
  await assert.rejects(shift, INVALID);
  const roles = kv.collection("c", z.array(z.enum(["user", "admin"])).catch([]));
  await assert.rejects(
    roles.update("k", (before = []) => [...before, "user" as const]),
    INVALID,
  );
  await roles.update("k", () => undefined);
  assert.equal(await storedText(kv), '["admin","owner"]');
});

test("An update may store the fallback of an absent value, and what a schema converts", async () => {
  const kv = openKv(":memory:");
  const schema = z.object({
    role: z.enum(["user", "admin"]).catch("user"),
    absent: z.int().catch(7),
    view: z.object({ rows: z.int().default(9) }).catch({ rows: 9 }),
    n: z.coerce.number().catch(0),
    name: z.string().trim(),
    text: z.coerce.string(),
    on: z.coerce.boolean(),
    off: z.coerce.boolean(),
    tags: z.preprocess(
      (tags) => Object(tags).split?.(",") ?? Object(tags).slice(),
      z.array(z.string()),
    ),
  });
  await kv.putJson("c/k", {
    role: "user",
    view: {},
    n: "5",
    name: " A",
    text: 1,
    on: 1,
    off: 0,
    tags: "a,b",
  });
  await kv.collection("c", schema).update("k", (item) => item && { ...item, role: "admin" });
  assert.equal(
    await storedText(kv),
    '{"role":"admin","absent":7,"view":{"rows":9},"n":5,"name":"A","text":"1","on":true,"off":false,"tags":["a","b"]}',
  );
});

test("An update refuses the result of splice, but takes the list that splice has changed", async () => {
  type Lists = [number[], ...unknown[]];
  const slips: readonly ((list: Lists) => unknown)[] = [
    (list) => list.splice(1, 1),
    (list) => list.splice(1, 0, "new"),
    (list) => list.splice(9, 1),
    async (list) => list[0].splice(0, 1),
  ];
  const meant: readonly (readonly [(list: Lists) => unknown, string])[] = [
    [(list) => list.splice(1, 1) && list, "[[1,2],3]"],
    [(list) => [...list.splice(1, 1), ...list], "[3,[1,2],3]"],
    [(list) => list.toSpliced(0, 1), "[3,3]"],
  ];
  for (const run of VALUE_UPDATES) {
    const kv = openKv(":memory:");
    const update = (change: (list: Lists) => unknown) => run(kv, (list) => change(Object(list)));
    await kv.putJson("c/k", [[1, 2], 3, 3]);
    for (const slip of slips)
      await assert.rejects(update(slip), { ...INVALID, message: /splice/u }, String(slip));
    assert.equal(await storedText(kv), "[[1,2],3,3]");
    for (const [change, expected] of meant) {
      await kv.putJson("c/k", [[1, 2], 3, 3]);
      await update(change);
      assert.equal(await storedText(kv), expected);
    }
  }
});
