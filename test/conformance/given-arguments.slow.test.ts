/** The client ignores nothing that a caller has given: a database, a bound, a condition, a name. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { format } from "node:util";
import * as z from "zod";
import type { KvClient } from "../../clients/index.ts";
import { openKv } from "../../server/node/embed/memory/memory.ts";
import { finished, OWNERS, ROWS } from "./every-call.ts";

const INVALID = { code: "INVALID_ARGUMENT", outcome: "not_applied" };

type Call<Argument> = (kv: KvClient, argument: Argument) => Promise<unknown>;

async function first<Item>(items: AsyncIterable<Item>): Promise<Item | undefined> {
  for await (const item of items) return item;
  return undefined;
}

const ROLE = { prefix: "a/", may: ["read"] } as const;
const IN_A_DATABASE: Readonly<Record<string, Call<{ readonly db?: number }>>> = {
  setQuota: (kv, place) => kv.admin.setQuota("", { keysMax: 10 }, place),
  "setQuota that removes": (kv, place) => kv.admin.setQuota("", null, place),
  createToken: (kv, place) =>
    kv.admin.createToken({
      name: "ann",
      roles: [
        { ...ROLE, db: 2 },
        { ...ROLE, ...place },
      ],
    }),
  setRole: (kv, place) => kv.admin.setRole("reader", [{ ...ROLE, ...place }]),
};

test("On the client of another database, a quota and a role must name their database", async () => {
  const kv = openKv(":memory:");
  for (const [name, call] of Object.entries(IN_A_DATABASE)) {
    await assert.rejects(call(kv.database(1), {}), { ...INVALID, message: /db: 1/u }, name);
    await call(kv.database(1), { db: 1 });
    await call(kv.database(1), { db: 0 });
  }
  await kv.database(0).admin.setQuota("", { keysMax: 10 });
  await kv.database(1).admin.setRole("reader", null);
});

test("Only null removes a quota or a role, since a missing setting is undefined", async () => {
  const { admin } = openKv(":memory:");
  await admin.setQuota("a/", { keysMax: 10 });
  await admin.setRole("staff", [ROLE]);
  const counts = async () => [(await admin.quotas()).length, (await admin.roles()).length];
  const refusal = { ...INVALID, message: /null/u };
  await assert.rejects(admin.setQuota("a/", undefined as never), refusal);
  await assert.rejects(admin.setRole("staff", undefined as never), refusal);
  assert.deepEqual(await counts(), [1, 1]);
  await admin.setQuota("a/", null);
  await admin.setRole("staff", null);
  assert.deepEqual(await counts(), [0, 0]);
});

test("A collection, a queue, a counter or a last page is no range of all keys", async () => {
  const kv = openKv(":memory:");
  await kv.put("users/ann", "1");
  const lastPage = await kv.list({ prefix: "users/" });
  for (const range of [kv.collection("users"), kv.queue("q"), kv.counter("n"), lastPage]) {
    for (const [name, read] of Object.entries(READS))
      await assert.rejects(read(kv, range as never), INVALID, name);
  }
  await kv.put("users/bob", "2");
  const next = await kv.list(await kv.list({ prefix: "users/", limit: 1 }));
  assert.equal(next.items[0]?.key, "users/bob");
});

test("A handler's transaction refuses a read, whose result no handler gets", async (context) => {
  const kv = openKv(":memory:");
  context.after(() => kv.close());
  for (const step of ["get", "range"] as const) {
    const queue = kv.queue(step);
    await queue.add(1);
    const end = await new Promise((resolve) => {
      const handler: Parameters<typeof queue.work>[0] = (_job, _signal, txn) => {
        const isSent = step === "get" ? txn.get("sent") : txn.range({ prefix: "sent" });
        if (!isSent) txn.put("sent", "1");
      };
      void queue.work(handler, { onError: resolve, onAcknowledged: resolve });
    });
    assert.match(String(end), /kv\.get/u, step);
  }
});

test("A job's id that is cut, or in the path of a call, acts on nothing else", async () => {
  const kv = openKv(":memory:");
  const queue = kv.queue("q");
  const [, id = ""] = (await queue.addMany(["ann", "bob"])) ?? [];
  const cut = String(Number.parseInt(id, 10));
  for (const call of [
    () => queue.cancel({ ids: [cut] }),
    () => queue.acknowledge(cut),
    () => queue.get(cut),
  ])
    await assert.rejects(call(), { code: "BAD_REQUEST" }, String(call));
  for (const path of [`ack/${id}`, `${id}/release/${id}`, id]) {
    const response = await kv.fetch(`http://kv/v1/queues/q/${path}`, {
      method: "POST",
      body: "{}",
    });
    assert.equal(response.status, 400, path);
  }
  assert.equal((await queue.counts()).waiting, 2);
  assert.equal((await kv.queues()).length, 1);
});

test("A call that returns an iterator refuses a callback at once, since no loop follows", () => {
  const kv = openKv(":memory:");
  const items = kv.collection("c");
  const callback = (() => {}) as never;
  for (const call of [
    () => kv.watch(callback),
    () => kv.watch("a/", callback),
    () => kv.entries("a/", callback),
    () => kv.keys("a/", callback),
    () => kv.exportLines(callback),
    () => kv.backup(callback),
    () => items.watch(callback),
    () => items.items(callback),
  ])
    assert.throws(call, { ...INVALID, message: /for await/u }, String(call));
});

const READS: Readonly<Record<string, Call<never>>> = {
  list: (kv, range) => kv.list(range),
  listKeys: (kv, range) => kv.listKeys(range),
  describeKeys: (kv, range) => kv.describeKeys(range),
  count: (kv, range) => kv.count(range),
  entries: (kv, range) => first(kv.entries(range)),
  keys: (kv, range) => first(kv.keys(range)),
  watch: (kv, range) => first(kv.watch(range)),
  exportLines: (kv, range) => first(kv.exportLines(range)),
  countCollections: (kv, range) => kv.admin.countCollections(range),
};

const RANGES: Readonly<Record<string, Call<never>>> = {
  ...READS,
  deleteRange: (kv, range) => kv.deleteRange(range),
  "txn.range": async (kv, range) => kv.txn().range(range).commit(),
  "txn.deleteRange": async (kv, range) => kv.txn().deleteRange(range).commit(),
  "txn.ifUnchanged": async (kv, range) => kv.txn().ifUnchanged(range, 1).commit(),
};

test("No call lets an undefined or null bound widen its range", async () => {
  const kv = openKv(":memory:");
  await kv.put("users/bob", "secret");
  for (const none of [undefined, null]) {
    const ranges = [none, { prefix: none }, { start: none, end: "z" }, { start: "a", end: none }];
    for (const [name, call] of Object.entries(RANGES)) {
      for (const [at, range] of ranges.entries())
        await assert.rejects(call(kv, range as never), INVALID, `${name}, range ${at}, ${none}`);
    }
    await assert.rejects(kv.queues(none as never), INVALID);
    await assert.rejects(first(kv.watch({ keys: none as never })), INVALID);
    await assert.rejects(first(kv.keys(none as never, { pageLimit: 1 })), INVALID);
  }
  assert.equal(await kv.count(), 1);
});

test("A range may leave a bound out, and have an undefined one that widens nothing", async () => {
  const kv = openKv(":memory:");
  await kv.put("a", "1");
  const ranges = [
    {},
    { prefix: "" },
    { start: "" },
    { end: "z" },
    { prefix: "a", start: undefined, end: undefined },
    { prefix: undefined, start: "a", end: "z" },
  ];
  for (const call of Object.values(READS))
    for (const range of ranges) await call(kv, range as never);
  assert.equal(await first(kv.keys()), "a");
  assert.equal((await kv.list({ prefix: "a", cursor: undefined })).items.length, 1);
  assert.deepEqual(await kv.queues(), []);
  await first(kv.watch({ keys: ["a"], prefix: undefined }));
});

const CONDITIONAL: Readonly<Record<string, Call<never>>> = {
  put: (kv, condition) => kv.put("c/k", "1", condition),
  putJson: (kv, condition) => kv.putJson("c/k", 1, condition),
  "collection.put": (kv, condition) => kv.collection("c").put("k", 1, condition),
  changeElements: (kv, condition) =>
    kv.changeElements("c/k", { type: "set", add: [{ name: "a" }] }, condition),
};

test("The revision 0 stands for an absent key in each write, and over HTTP", async () => {
  for (const [name, write] of Object.entries(CONDITIONAL)) {
    const kv = openKv(":memory:");
    const isWritten = async () => Object(await write(kv, { ifRevision: 0 } as never)).ok;
    assert.deepEqual([await isWritten(), await isWritten()], [true, false], name);
  }
  const kv = openKv(":memory:");
  const send = async (method: string) => {
    const init = { method, headers: { "if-match": '"0"' }, ...(method === "PUT" && { body: "1" }) };
    return (await kv.fetch("http://node/v1/kv/k", init)).status;
  };
  const statuses = [
    await send("DELETE"),
    await send("PUT"),
    await send("PUT"),
    await send("DELETE"),
  ];
  assert.deepEqual(statuses, [200, 200, 412, 412]);
});

test("Each write refuses ifExists: false, which would be no condition", async () => {
  const kv = openKv(":memory:");
  const writes: typeof CONDITIONAL = {
    ...CONDITIONAL,
    delete: (client, condition) => client.delete("c/k", condition),
  };
  for (const [name, write] of Object.entries(writes)) {
    const refusal = { ...INVALID, message: /ifAbsent: true/u };
    await assert.rejects(write(kv, { ifExists: false } as never), refusal, name);
  }
  assert.deepEqual((await kv.describeKeys()).items, []);
  assert.ok((await kv.put("k", "1", { ifAbsent: true, ifExists: false } as never)).ok);
});

test("Each write refuses a list of numbers as a value", async () => {
  const kv = openKv(":memory:");
  for (const list of [[1, 2, 3], []] as never[]) {
    for (const write of [
      () => kv.put("k", list),
      () => kv.update("k", () => list),
      () => kv.batch([["k", list]]),
      async () => kv.txn().append("k", list).commit(),
    ]) {
      await assert.rejects(write(), { ...INVALID, message: /putJson/u }, String(write));
    }
  }
});

test("A client refuses two collections of which one would list the other's items", async () => {
  for (const [one, other] of [
    ["users", "users/ann/cards"],
    ["users/ann/cards", "users"],
    ["users", "users/"],
  ] as const) {
    const kv = openKv(":memory:");
    kv.collection(one);
    assert.throws(() => kv.collection(other), { ...INVALID, message: /"users" would list/u });
    for (const name of [one, "users2", "user", "cards/users"]) kv.collection(name);
    kv.database(1).collection(other);
    await kv.collection(one).put("a/b", 1);
    assert.equal((await first(kv.collection(one).items()))?.id, "a/b");
  }
});

test("A client remembers the names of its first 1,000 collections", () => {
  const kv = openKv(":memory:");
  for (let at = 0; at <= 1_000; at += 1) kv.collection(`cards/${at}`);
  for (const at of [0, 999]) assert.throws(() => kv.collection(`cards/${at}/old`), INVALID);
  kv.collection("cards/1000/old");
});

test("The types take a number as an id and as a name", async () => {
  const kv = openKv(":memory:");
  const orders = kv.collection<number>(2027);
  await orders.put(17, 1);
  await orders.update(17n, (count = 0) => count + 1);
  assert.deepEqual(await orders.getMany([17]), [await orders.get(17)]);
  assert.equal((await kv.get("2027/17"))?.value, 2);
  assert.ok((await orders.delete(17)).deleted);
  await kv.txn().ifItem(orders, 1, undefined).putItem(orders, 1, 1).deleteItem(orders, 2).commit();
  await kv.queue(17).add(1);
  await kv.txn().enqueue(17, 2).commit();
  assert.equal((await kv.queue("17").counts()).waiting, 2);
  assert.equal((await kv.queues())[0]?.key, "17");
  assert.equal(await kv.lock(17, ({ name }) => name), "17");
  await (await kv.elect(17)).release();
});

test("No method ignores a surplus argument, such as a second key or further options", async () => {
  const kv = openKv(":memory:");
  /** Their rows leave out the last parameter. */
  const shorter = /^txn\.(?:range|delete)$/u;
  const ignoring: string[] = [];
  for (const [name, rows] of Object.entries(ROWS)) {
    const [owner = "", method = ""] = name.split(".");
    // Methods that end something may be handlers of events, which pass arguments.
    if (/^(?:lock|lease|job|worker|schedule)\.|close|Symbol/u.test(name)) continue;
    const [row] = [rows].flat().sort((one, other) => other.args.length - one.args.length);
    const target = Object((row?.owner ?? OWNERS[owner])?.(kv));
    const args = [...(row?.args ?? []), ...(shorter.test(name) ? [undefined] : [])];
    try {
      await target[method](...args, { ifAbsent: true });
      ignoring.push(name);
    } catch (error) {
      if (Object(error).code !== INVALID.code) ignoring.push(name);
    }
  }
  assert.deepEqual(ignoring, []);
  assert.equal((await Object(kv).put("k", "v", {}, undefined)).ok, true);
});

test("close refuses a timeout, and takes the arguments of an event", async () => {
  const kv = Object(openKv(":memory:"));
  const { signal } = new AbortController();
  for (const options of [{ timeout: "30s" }, { timeoutMs: 300 }, "30s", 300, "300", signal])
    assert.throws(() => kv.close(options), { ...INVALID, message: /worker\.stop/u });
  assert.equal((await kv.put("k", "v")).ok, true);
  await Promise.all([kv.close("SIGTERM"), kv.close(1), kv.close({ type: "pagehide" })]);
});

test("A record is no value for its own key, but for another one", async () => {
  const kv = openKv(":memory:");
  await kv.putJson("cart", { items: 1 });
  const record = await kv.getJson("cart");
  await assert.rejects(kv.putJson("cart", record), { ...INVALID, message: /its value/u });
  assert.throws(() => kv.txn().putJson("cart", record), INVALID);
  await assert.rejects(
    kv.updateJson("cart", () => record),
    INVALID,
  );
  await assert.rejects(
    kv.update("cart", (entry) => JSON.stringify({ ...entry, items: 2 })),
    INVALID,
  );
  await kv.putJson("archive", record);
  assert.deepEqual((await kv.getJson("cart"))?.value, { items: 1 });
});

test("An item is no value for a schema that would drop its value", async () => {
  const kv = openKv(":memory:");
  const users = kv.collection("u", z.object({ name: z.string(), credits: z.number().default(0) }));
  await users.put("ann", { name: "Ann", credits: 50 });
  const slip = { ...(await users.get("ann")), name: "Anna" };
  await assert.rejects(users.put("ann", slip), { ...INVALID, message: /its value/u });
  await assert.rejects(kv.txn().putItem(users, "ann", slip).commit(), INVALID);
  await assert.rejects(users.put("ann", { ...(await kv.get("u/ann")), name: "Anna" }), INVALID);
  await kv.queue("q").add({ credits: 50 });
  const change = { id: "ann", type: "put", item: await users.get("ann") };
  for (const wrapper of [...(await kv.queue("q").list("waiting")), change])
    await assert.rejects(users.put("ann", { ...wrapper, name: "Anna" }), INVALID);
  const { revision: _revision, ...rest } = slip;
  await assert.rejects(users.put("ann", rest), INVALID);
  await users.put("ann", { ...slip, ...slip.value, name: "Anna" });
  await users.put("bob", Object({ name: "Bob", value: 12, revision: 3 }));
  assert.equal((await users.get("ann"))?.value.credits, 50);
  await kv.collection("archive", z.object({ value: z.unknown() })).put("ann", Object(slip));
});

test("An item is no value in its own collection, and no condition in another", async () => {
  const kv = openKv(":memory:");
  const flags = kv.collection<object>("flags");
  const archive = kv.collection<object>("archive");
  await kv.txn().putItem(flags, "a", { on: true }).putItem(archive, "a", {}).commit();
  const item = await flags.get("a");
  await assert.rejects(flags.put("a", { ...item, note: "x" }), INVALID);
  assert.throws(() => kv.txn().ifItem(archive, "a", item), INVALID);
  const txn = kv.txn().ifItem(kv.collection("flags"), "a", item);
  assert.equal((await txn.putItem(archive, "a", { ...item }).commit()).succeeded, true);
});

test("A schedule refuses a next that counts its calls, and not its argument", async () => {
  const kv = openKv(":memory:");
  let dateMs = 4_000_000_000_000;
  const schedule = (next: () => Date) => kv.queue("q").schedule("s", 1, { next });
  await assert.rejects(
    schedule(() => {
      dateMs += 3_600_000;
      return new Date(dateMs);
    }),
    { ...INVALID, message: /its argument/u },
  );
  await schedule(() => new Date(dateMs));
  await kv.close();
});

test("A transaction takes nothing more after its commit, but can be sent again", async () => {
  const kv = openKv(":memory:");
  const txn = kv.txn().add("sum", 1);
  await txn.commit();
  assert.throws(() => txn.add("other", 1), { ...INVALID, message: /kv\.txn\(\)/u });
  assert.throws(() => txn.ifAbsent("other"), INVALID);
  assert.equal((await txn.commit()).results[0]?.value, "2");
});

test("No write creates an item with an empty id, and a stored one stays usable", async () => {
  const kv = openKv(":memory:");
  const carts = kv.collection<number>("carts");
  await assert.rejects(carts.put("", 1), INVALID);
  await assert.rejects(
    carts.update("", () => 1),
    INVALID,
  );
  assert.throws(() => kv.txn().putItem(carts, "", 1), INVALID);
  await kv.putJson("carts/", 1);
  await carts.update("", (count = 0) => count + 1);
  assert.deepEqual([(await carts.get(""))?.value, (await carts.delete("")).deleted], [2, true]);
});

test("An update does not store what another write has returned", async () => {
  const kv = openKv(":memory:");
  const carts = kv.collection<object>("carts");
  await carts.put("ann", { items: [1] });
  const writes: readonly (() => Promise<object>)[] = [
    () => kv.putJson("audit", 1),
    () => kv.put("audit", "1", { ifAbsent: true }),
    () => kv.delete("audit"),
    () => kv.txn().put("audit", "1").commit(),
    () => kv.batch([["audit", null]]),
    () => kv.deleteRange({ prefix: "audit" }),
    () => kv.queue("audits").addOnce("ann", 1, { ttl: "1m" }),
    () => kv.rateLimit("rate", { limit: 100, window: "1m" }),
  ];
  for (const write of writes) {
    await assert.rejects(kv.updateJson("carts/ann", write), INVALID);
    await assert.rejects(carts.update("ann", write), INVALID);
  }
  assert.deepEqual((await carts.get("ann"))?.value, { items: [1] });
  await kv.putJson("list", [1]);
  await assert.rejects(
    kv.updateJson("list", () => Promise.all([kv.put("audit", "1")])),
    INVALID,
  );
  for (const revision of [1, 2])
    assert.deepEqual(await kv.updateJson("last", () => ({ revision })), { revision });
  const own = { ok: true, revision: 3, by: "ann" };
  assert.deepEqual(await kv.updateJson("carts/ann", () => own), own);
});

test("No method takes a number or an error for its options", async () => {
  const ignoring: string[] = [];
  for (const [name, rows] of Object.entries(ROWS)) {
    const [owner = "", method = ""] = name.split(".");
    const [row] = [rows].flat().sort((one, other) => other.args.length - one.args.length);
    const last = Object(row?.args.at(-1));
    if (row === undefined || !("signal" in last || "timeout" in last || "ttl" in last)) continue;
    for (const wrong of [60, new Error("failed")]) {
      const kv = openKv(":memory:");
      await kv.queue("jobs").add(1);
      const target = Object(await (row.owner ?? OWNERS[owner])?.(kv));
      const call = async () => finished(await target[method](...row.args.with(-1, wrong)), true);
      const code = await call()
        .then(String, (error) => error.code)
        .catch(String);
      if (code !== INVALID.code) ignoring.push(`${name}: ${wrong}`);
      await kv.close();
    }
  }
  assert.deepEqual(ignoring, []);
});

test("A lock is held until the promises in the result of its function have settled", async () => {
  const kv = openKv(":memory:");
  const add = async (): Promise<void> => {
    await kv.put("n", String(Number((await kv.get("n"))?.value ?? 0) + 1));
  };
  const slowly = async (): Promise<void> => {
    for (let reads = 0; reads < 20; reads += 1) await kv.get("n");
    await add();
  };
  const results = await kv.lock("l", () => [slowly()]);
  assert.equal((await kv.get("n"))?.value, "1");
  assert.ok(results[0] instanceof Promise);
  await assert.rejects(
    kv.lock("l", () => kv.txn().put("n", "2")),
    { code: "INVALID_ARGUMENT", message: /commit/u },
  );
  await assert.rejects(
    kv.lock("l", () => [kv.txn().put("n", "2")]),
    { message: /commit/u },
  );
});

test("A batch refuses an entry that is no pair, and writes nothing", async () => {
  const kv = openKv(":memory:");
  for (const entry of [["b", "1", { ttl: "1s" }], ["put", "b", "1"], ["b"]])
    await assert.rejects(kv.batch([["a", "1"], entry as never]), INVALID, String(entry));
  assert.equal(await kv.count(), 0);
});

test("ifItem refuses the item of another id, which may have the same revision", async () => {
  const kv = openKv(":memory:");
  const items = kv.collection("c");
  await kv.txn().putItem(items, 1, "a").putItem(items, 2, "b").commit();
  const first = await items.get(1);
  assert.throws(() => kv.txn().ifItem(items, 2, first), { ...INVALID, message: /"1"/u });
  assert.equal((await kv.txn().ifItem(items, 1, first).commit()).succeeded, true);
});

test("The error for a secret in place of a token's id does not repeat the secret", async () => {
  const { admin } = openKv(":memory:");
  await assert.rejects(admin.revokeToken("rkv_secret" as never), {
    ...INVALID,
    message: /^(?!.*rkv_secret).*its id/u,
  });
});

test("A record is no value for its own key, also if that key is given as bytes", async () => {
  const kv = openKv(":memory:");
  const key = Buffer.from("cart");
  await kv.putJson(key, { items: 1 });
  const record = await kv.getJson(key);
  await assert.rejects(kv.putJson(key, record), { ...INVALID, message: /its value/u });
  await assert.rejects(
    kv.update(key, (entry) => JSON.stringify({ ...entry, items: 2 })),
    INVALID,
  );
  await kv.putJson(Buffer.from("archive"), record);
});

test("A counter does not read a queue as 0", async () => {
  const kv = openKv(":memory:");
  await kv.queue("mails").add(1);
  await assert.rejects(kv.counter("mails").get(), { code: "UNEXPECTED_RESPONSE" });
  assert.deepEqual([await kv.counter("free").get(), await kv.get("mails")], [0, undefined]);
});

test("Neither a deletion nor the close overtakes the put of an item", async () => {
  const kv = openKv(":memory:");
  await kv.put("session", "open");
  for (const schema of [undefined, z.object({ on: z.boolean() })]) {
    const items = kv.collection("items", schema);
    await Promise.all([items.put("a", { on: true }), items.delete("a")]);
    assert.equal(await items.get("a"), undefined);

    const other = kv.another();
    await Promise.all([other.collection("items", schema).put("b", { on: true }), other.close()]);
    assert.deepEqual((await items.get("b"))?.value, { on: true });
  }
});

test("An update refuses a function that takes the record for a text or a number", async () => {
  const kv = openKv(":memory:");
  await kv.put("n", "5");
  const slips: readonly ((record: unknown) => string | Uint8Array)[] = [
    (record) => `${record}b`,
    (record) => `b,${record}`,
    (record) => Buffer.from(String(record)),
    (record) => `${Number(record?.toString()) + 1} EUR`,
    (record) => String((Number(record) || 0) + 1),
    (record) => encodeURIComponent(Object(record)),
  ];
  for (const slip of slips)
    await assert.rejects(kv.update("n", slip), { ...INVALID, message: /its value/u });
  await assert.rejects(kv.update("absent", (() => {}) as never), { message: /returns nothing/u });
  await kv.update("n", (entry) => {
    assert.match(format("%s", entry), /value: '5'/u);
    return `${entry?.value}0`;
  });
  assert.equal((await kv.get("n"))?.value, "50");
  await kv.update("n", (entry) => format("%s %o", entry, entry) && "NaN");
  await kv.update("n", (entry) => `${entry} ${structuredClone(entry)?.value}`);
  assert.equal((await kv.get("n"))?.value, "[object Object] NaN");
});
