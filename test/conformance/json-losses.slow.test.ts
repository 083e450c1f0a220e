/** No call writes JSON that has lost a part of its value, and `update` keeps the type JSON. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { runInNewContext } from "node:vm";
import superjson from "superjson";
import * as z from "zod";
import type { KvClient } from "../../clients/index.ts";
import { openKv } from "../../server/node/embed/memory/memory.ts";

type Write = (kv: KvClient, value: unknown) => Promise<unknown>;

const INVALID = { code: "INVALID_ARGUMENT", outcome: "not_applied" };

/** These write the key `c/k`, and return a `Date` as a string. */
const PUTS: Readonly<Record<string, Write>> = {
  putJson: (kv, value) => kv.putJson("c/k", value),
  updateJson: (kv, value) => kv.updateJson("c/k", () => value),
  "txn.putJson": async (kv, value) => kv.txn().putJson("c/k", value).commit(),
};

const WRITES: Readonly<Record<string, Write>> = {
  ...PUTS,
  "collection.put": (kv, value) => kv.collection("c").put("k", value),
  "collection.update": (kv, value) => kv.collection("c").update("k", () => value),
  "txn.putItem": (kv, value) => kv.txn().putItem(kv.collection("c"), "k", value).commit(),
  "txn.enqueue": async (kv, value) => kv.txn().enqueue("q", value).commit(),
  "queue.add": (kv, value) => kv.queue("q").add(value),
  "queue.addMany": (kv, value) => kv.queue("q").addMany([value]),
  "queue.addOnce": (kv, value) => kv.queue("q").addOnce("once", value, { ttl: "1m" }),
};

class Price {
  readonly currency = "EUR";
  readonly #cents = 4_900;
  cents(): number {
    return this.#cents;
  }
}

async function storedText(kv: KvClient, key = "c/k"): Promise<string> {
  return new TextDecoder().decode(await kv.getBytes(key));
}

test("Each call refuses each part that JSON would lose, and names its place", async () => {
  const kv = openKv(":memory:");
  class Money {
    readonly #cents = 5;
    get cents(): number {
      return this.#cents;
    }
  }
  const hidden = new WeakMap<object, number>();
  const parts: readonly unknown[] = [
    new Money(),
    new (class extends Money {})(),
    new Price(),
    new (class extends Price {})(),
    new (class {
      cents(): unknown {
        return hidden.get(this);
      }
    })(),
    new (class {
      readonly currency = "EUR";
      cents(): unknown {
        return hidden.get(this);
      }
    })(),
    new Set([1]),
    Object.assign([], { lamp: 2 }),
    Object.assign([1], { [-1]: 2 }),
    new Map([[1, 2]]),
    Object.assign(new Map([[1, 2]]), { name: "with a field" }),
    runInNewContext("new Set([1])"),
    Number.NaN,
    Number.NEGATIVE_INFINITY,
    new Date(Number.NaN),
    Promise.resolve(1),
    Object.assign(new Error("with a field"), { code: 1 }),
    /a/u,
    new Uint8Array([1]),
    new URLSearchParams("a=1"),
    [1].values(),
    () => 1,
    Symbol("a"),
    { toJSON: () => new Set([1]) },
  ];
  for (const [name, write] of Object.entries(WRITES)) {
    for (const [at, part] of parts.entries()) {
      const refusal = { ...INVALID, message: /^a\.1\.b: JSON cannot hold / };
      await assert.rejects(write(kv, { a: [0, { b: part }] }), refusal, `${name}, part ${at}`);
    }
    for (const value of [Number.NaN, new Set([1]), [undefined], { big: 1n }]) {
      await assert.rejects(write(kv, value), INVALID, name);
    }
  }
  assert.deepEqual((await kv.describeKeys()).items, []);
});

test("A schema hides neither a promise nor the named fields of a list", async () => {
  const optional = z.object({ on: z.boolean().optional() });
  const schema = optional.extend({
    inner: optional.optional(),
    list: z.number().array().optional(),
  });
  const kv = openKv(":memory:");
  const items = kv.collection("c", schema);
  const promise = Promise.resolve({ on: true });
  for (const value of [promise, { inner: promise }, { list: Object.assign([1], { [-1]: 2 }) }]) {
    const refusal = { code: "INVALID_ARGUMENT", message: /promise|field -1/u };
    await assert.rejects(items.put("k", value as never), refusal);
    await assert.rejects(
      kv
        .txn()
        .putItem(items, "k", value as never)
        .commit(),
      refusal,
    );
    if (value !== promise)
      await assert.rejects(
        items.update("k", () => value as never),
        refusal,
      );
  }
  const ofClass = new (class {
    readonly inner = promise;
  })();
  await assert.rejects(items.put("k", ofClass as never), { message: /promise/u });
  assert.equal(await kv.count(), 0);

  const stripped = {
    on: true,
    ready: promise,
    parts: /a/u.exec("a"),
    get unused(): never {
      throw new Error("the schema does not read this field");
    },
  };
  await items.put("k", stripped);
  assert.equal(await storedText(kv), '{"on":true}');
});

test("Each call takes what JSON keeps, and an undefined field", async () => {
  const kv = openKv(":memory:");
  const values: readonly unknown[] = [
    null,
    { a: undefined, b: null, c: {}, d: [[], {}], e: "NaN" },
    { constructor: 1, toJSON: 2 },
    Object.assign(Object.create(null), { a: 1 }),
    runInNewContext("({ a: [{}] })"),
    [1e18, 2 ** 70, 6.02214076e23, Number.MAX_VALUE, Number.MAX_SAFE_INTEGER],
  ];
  for (const [name, write] of Object.entries(WRITES)) {
    for (const value of values) {
      await write(kv, value);
      if (!/queue/u.test(name)) assert.equal(await storedText(kv), JSON.stringify(value), name);
    }
  }
});

test("A Date and an instance of a class stay allowed in puts, and a job refuses a Date", async () => {
  const kv = openKv(":memory:");
  class Point {
    readonly x = 1;
    get double(): number {
      return this.#times(2);
    }
    #times(factor: number): number {
      return factor * this.x;
    }
  }
  class Shown extends Price {
    toJSON(): number {
      return this.cents();
    }
  }
  const inherited = Object.assign(Object.create({ method: () => 1 }), { own: 1 });
  const value = [
    new Date(0),
    new URL("http://a/"),
    new Point(),
    new Shown(),
    new (class {})(),
    inherited,
  ];
  for (const [name, write] of Object.entries(PUTS)) {
    await write(kv, value);
    assert.equal(await storedText(kv), JSON.stringify(value), name);
  }
  await assert.rejects(kv.queue("q").add({ at: new Date(0) }), INVALID);
});

test("The calls of an admin refuse a NaN, which would remove a limit as null", async () => {
  const kv = openKv(":memory:");
  const { NaN: nan } = Number;
  for (const call of [
    () => kv.admin.changeSettings({ historyMs: nan }),
    () => kv.admin.setQuota("a", { bytesMax: nan }),
    () => kv.admin.createToken({ name: "a", admin: true, ttlMs: nan }),
    () => kv.members.transfer(nan),
    () => kv.changeElements("z", { type: "sorted-set", add: [{ name: "a", score: nan }] }),
  ]) {
    await assert.rejects(call(), { ...INVALID, message: /JSON cannot hold NaN/u }, String(call));
  }
});

const ID = 1234567890123456789n;

test("Each call writes the digits of a large integer that a read has returned", async () => {
  for (const [name, write] of Object.entries(WRITES)) {
    for (const id of [ID, -106242075399214372653n, 2n ** 128n - 1n, 2n ** 53n + 1n, 10n ** 400n]) {
      const kv = openKv(":memory:");
      const text = `{"note":"\\"\\\\ bigint1 ${id}","ids":[${id}],"unread":1}`;
      await kv.put("c/k", text, { type: "json" });
      const changed = { ...Object((await kv.get("c/k"))?.value), unread: 0 };
      assert.deepEqual(changed.ids, [id]);
      await write(kv, changed);
      if (/queue/u.test(name))
        assert.deepEqual((await kv.queue("q").claim())?.value, changed, name);
      else assert.equal(await storedText(kv), text.replace(":1}", ":0}"), name);
    }
  }
});

test("Each kind of read returns a bigint for an integer that a number would change", async () => {
  const kv = openKv(":memory:");
  await kv.put("c/k", `${ID}`, { type: "json" });
  await kv.txnJson(`{"then":[{"op":"enqueue","key":"q","value":${ID},"type":"json"}]}`);
  const reads: readonly (() => Promise<unknown>)[] = [
    async () => (await kv.getJson("c/k"))?.value,
    async () => (await Promise.all([kv.get("c/k"), kv.get("c/k")]))[1]?.value,
    async () => (await kv.getMany(["c/k"]))[0]?.value,
    async () => (await kv.list()).items[0]?.value,
    async () => Object((await kv.history("c/k")).versions[0]).value,
    async () => (await kv.txn().get("c/k").commit()).results[0]?.value,
    async () => Object(await kv.put("c/k", "", { ifAbsent: true })).current.value,
    async () => (await kv.collection("c").get("k"))?.value,
    () => kv.updateJson("c/k", (value) => value),
    async () => (await kv.queue("q").list("waiting"))[0]?.value,
    async () => (await kv.queue("q").receive())[0]?.value,
    async () => {
      for await (const event of kv.watch({ snapshot: true })) return Object(event).entries[0].value;
    },
  ];
  for (const read of reads) assert.equal(await read(), ID, String(read));
});

test("A number that JavaScript has written stays a number, beside a bigint", async () => {
  const kv = openKv(":memory:");
  const numbers = [1e18, 2 ** 60, -(2 ** 70), 1_799_150_000_123 * 1e6, 0.1 + 0.2, `${ID}`];
  const text = `{"__proto__": ${ID}.00,"numbers":${JSON.stringify(numbers)}}`;
  await kv.put("k", text, { type: "json" });
  assert.deepEqual(Object.entries(Object((await kv.get("k"))?.value)), [
    ["__proto__", ID],
    ["numbers", numbers],
  ]);
});

/** A double prints these digits, but has the value 1234569806920441088. */
const LIKE_DOUBLE = 1234569806920441000n;

test("A read and a write keep the digits of each 64-bit id", async () => {
  const kv = openKv(":memory:");
  const ids = Array.from({ length: 3_000 }, (_, at) =>
    BigInt.asUintN(64 - (at % 11), ID * BigInt(at)),
  );
  const text = `[${LIKE_DOUBLE},${ids}]`;
  await kv.put("c/k", text, { type: "json" });
  const read = (await kv.getJson<unknown[]>("c/k"))?.value;
  assert.equal(`[${read}]`, text);
  for (const [name, write] of Object.entries(WRITES)) {
    await write(kv, read);
    if (/queue/u.test(name)) assert.deepEqual((await kv.queue("q").claim())?.value, read, name);
    else assert.equal(await storedText(kv), text, name);
  }
});

test("A schema that wants a bigint gets the digits of an id that prints like a double", async () => {
  for (const id of [z.bigint(), z.coerce.bigint()]) {
    const kv = openKv(":memory:");
    const items = kv.collection("c", z.object({ ids: z.array(id), n: z.int() }));
    await items.put("k", { ids: [LIKE_DOUBLE, ID], n: 0 });
    assert.deepEqual((await items.get("k"))?.value.ids, [LIKE_DOUBLE, ID]);
    await kv.put("c/k", `{"ids":[${LIKE_DOUBLE}],"n":0,"newer":1}`, { type: "json" });
    await items.update("k", (item) => item && { ...item, n: 1 });
    assert.equal(await storedText(kv), `{"ids":[${LIKE_DOUBLE}],"n":1,"newer":1}`);
  }
  const kv = openKv(":memory:");
  await kv.put("c/k", `{"id":${LIKE_DOUBLE},"ns":${2 ** 60}}`, { type: "json" });
  const numbers = kv.collection("c", z.object({ ns: z.number() }));
  assert.deepEqual((await numbers.get("k"))?.value, { ns: 2 ** 60 });
  const mixed = kv.collection("c", z.object({ id: z.coerce.bigint(), ns: z.number() }));
  assert.deepEqual((await mixed.get("k"))?.value, { id: LIKE_DOUBLE, ns: 2 ** 60 });
});

test("A number beyond 2^53 is no id and no name, since it may have been rounded", async () => {
  const kv = openKv(":memory:");
  const items = kv.collection("c");
  const calls: readonly ((id: number) => unknown)[] = [
    (id) => items.put(id, 1),
    (id) => items.get(id),
    (id) => items.getMany([id]),
    (id) => items.delete(-id),
    (id) => kv.txn().putItem(items, id, 1).commit(),
    (id) => kv.collection(id),
    (id) => kv.queue(id),
    (id) => kv.lock(id, () => {}),
  ];
  for (const call of calls) {
    await assert.rejects(async () => call(Number(ID)), { ...INVALID, message: /as a string/u });
    await call(Number.MAX_SAFE_INTEGER);
  }
  await items.put(ID, 1);
  await items.put(1.5, 2);
  assert.equal(await storedText(kv, `c/${ID}`), "1");
});

test("An item whose serializer would round an integer is an error", async () => {
  const kv = openKv(":memory:");
  await kv.put("c/k", `{"id":${ID}}`);
  const items = kv.collection("c", undefined, { serializer: JSON });
  await assert.rejects(items.get("k"), { code: "UNEXPECTED_RESPONSE", message: RegExp(`${ID}`) });
  const serializer = { parse: String, stringify: String };
  assert.ok(await kv.collection("c", undefined, { serializer }).get("k"));
});

test("A client that reads texts keeps all digits in an update", async () => {
  const kv = openKv(":memory:", { client: { json: "text" } });
  await kv.put("k", '{"a":0.12345678901234567891,"n":1}', { type: "json" });
  await kv.update("k", (entry) => String(entry?.value).replace('"n":1', '"n":2'));
  assert.equal(await storedText(kv, "k"), '{"a":0.12345678901234567891,"n":2}');
});

test("A serializer does not drop private fields", async () => {
  const kv = openKv(":memory:", { client: { serializer: superjson } });
  await assert.rejects(kv.queue("q").add({ total: new Price() }), INVALID);
  await assert.rejects(kv.collection("c").put("k", { total: new Price() }), INVALID);
});

test("An update may replace a large number, and keep one that no read has rounded", async () => {
  const kv = openKv(":memory:");
  const kept = `"a":7000000000000000000,"b":"x:7000000000000000001","c":0.1,"d":1e+21`;
  const text = `{${kept},"e":0.10000000000000001,"f":1000000000000000000000,"id":7134567890123456789}`;
  await kv.put("c/k", text, { type: "json" });
  await kv.updateJson<object>("c/k", (value) => ({ ...value, id: "7134567890123457000" }));
  assert.equal(
    await storedText(kv),
    `{${kept},"e":0.1,"f":1000000000000000000000,"id":"7134567890123457000"}`,
  );
});

test("getJson returns a record with a typed value, and refuses another type", async () => {
  const kv = openKv(":memory:");
  assert.equal(await kv.getJson("k"), undefined);
  const { revision } = await kv.putJson("k", { retries: 3 });
  await kv.put("k", '{"retries":4}');
  await assert.rejects(kv.getJson("k"), { code: "UNEXPECTED_RESPONSE", message: /use get$/u });
  const entry = await kv.getJson<{ retries: number }>("k", { revision });
  const retries: number | undefined = entry?.value.retries;
  assert.deepEqual([retries, entry?.revision], [3, revision]);
  await assert.rejects(openKv(":memory:", { client: { json: "text" } }).getJson("k"), INVALID);
});

test("An update keeps the type JSON, unless it names another type", async () => {
  const kv = openKv(":memory:");
  const stored = async () => {
    const entry = await kv.get("k");
    return [entry?.type, entry?.value];
  };
  await kv.putJson("k", "hello");
  for (const result of ["hello!", new Uint8Array([255])]) {
    const refusal = { ...INVALID, message: /updateJson.*type: "text"/u };
    await assert.rejects(
      kv.update("k", () => result),
      refusal,
    );
  }
  await kv.update("k", () => '{"retries":4}');
  assert.deepEqual(await stored(), ["json", { retries: 4 }]);
  await kv.update("k", () => new TextEncoder().encode("[5]"));
  assert.deepEqual(await stored(), ["json", [5]]);
  await kv.update("k", () => "hello!", { type: "text" });
  await kv.update("k", () => "[6]");
  assert.deepEqual(await stored(), ["text", "[6]"]);
});
