/** Plain JavaScript can pass anything, and each method refuses what it cannot use. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";
import { Transaction } from "../../clients/calls/transaction.ts";
import { KvClient, KvClientError } from "../../clients/index.ts";
import { methodsOf } from "../../clients/testing/methods.ts";
import { openKv } from "../../server/node/embed/memory/memory.ts";

const INVALID = { code: "INVALID_ARGUMENT", outcome: "not_applied" };
const untyped = (value: unknown): never => value as never;

const ITEMS = openKv(":memory:").collection("c");
const RANGE = { prefix: "c/" };
const FILE = {
  async *[Symbol.asyncIterator]() {
    yield "key,value\na,1\n";
  },
};

/** Valid arguments, by the name of a method; by default only options. */
const ARGUMENTS: readonly (readonly [RegExp, ...unknown[]])[] = [
  [/\.putItem$/u, ITEMS, "k", 2, {}],
  [/\.deleteItem$/u, ITEMS, "k"],
  [/\.createIndex$/u, "i", { prefix: "i/", on: ["f"] }, {}],
  [/\.dropIndex$/u, "i", {}],
  [/\.getBy$/u, "i", 1, {}],
  [/\.(queryIndex|countIndex)$|^collection\.count$/u, "i", [], {}],
  [/\.ifItem$/u, ITEMS, "k", { revision: 1 }],
  [/^txn\.if$/u, "k", "version", "=", 1],
  [/^txn\.(ifRevision|add)$/u, "k", 1],
  [/^txn\.(ifUnchanged|range)$/u, RANGE, 1],
  [/\.(put|putJson|append|enqueue)$|^txn\.acknowledge$/u, "k", "2", {}],
  [/\.(update|updateJson|lock)$/u, "k", () => "2", {}],
  [/\.(deleteRange|count|entries|keys|watch)$/u, RANGE, {}],
  [/^queue\.(add|acknowledge|renew|promote|unschedule)$/u, "1-1", {}],
  [/\.(journal|revokeToken|promote|remove|transfer|database)$|^counter\.add$/u, 1, {}],
  [/\.(limitToken|move)$/u, 1, {}, {}],
  [/\.(setRole|setQuota)$/u, "name", null, {}],
  [/\.(noteBackup|collection)$/u, "name", undefined, {}],
  [/\.(createToken|changeSettings|members\.add)$/u, {}, {}],
  [/\.changeElements$/u, "set", { type: "set", add: [{ name: "a" }] }, {}],
  [/\.txnJson$/u, "{}", {}],
  [/\.batch$/u, [["a", "1"]], {}],
  [/\.importLines$/u, FILE, {}],
  [/\.(getMany|addMany)$/u, ["k"], {}],
  [/\.rateLimit$/u, "k", { limit: 1, window: "1s" }],
  [/\.addOnce$/u, "k", 1, { ttl: "1m" }],
  [/\.schedule$/u, "k", 1, { every: "1h" }],
  [/\.work$/u, () => {}, {}],
  [/^queue\.list$/u, "dead", {}],
  [/^counter\./u, {}],
  [/\.(get\w*|delete|history|elements|elect|counter|queues?|ifAbsent|ifExists)$/u, "k", {}],
];

const WRONG: readonly unknown[] = [
  undefined,
  null,
  Number.NaN,
  1.5,
  1n,
  true,
  "",
  "\ud800",
  Symbol("wrong"),
  {},
  Object.create(null),
  [undefined],
  new Uint8Array([255]),
  () => {},
];

/** The queue has its own reference, so `methodsOf` leaves it out. */
function allMethodsOf(kv: KvClient): ReturnType<typeof methodsOf> {
  const queue = kv.queue("q");
  const methods = new Map(methodsOf(kv));
  for (const name of Object.getOwnPropertyNames(Object.getPrototypeOf(queue))) {
    if (name !== "constructor")
      methods.set(`queue.${name}`, (...args) => Object(queue)[name](...args));
  }
  return methods;
}

/** Uses the result of a call, since some calls send nothing before that. */
async function use(result: unknown): Promise<void> {
  if (result instanceof Transaction) await result.commit();
  const { next, stop, release } = Object(result);
  await (next ?? stop ?? release)?.call(result);
  await Object(result).return?.();
}

test("Each method fails only with a KvClientError, whatever an argument is", async () => {
  const store = openKv(":memory:");
  const kv = new KvClient({
    endpoints: store.endpoints,
    // A watch would wait for a change.
    fetch: (url, init) => store.fetch(url.replace("/v1/watch", "/v1/nowhere"), init),
  });
  const foreign = new Map<string, string>();
  for (const [method, call] of allMethodsOf(kv)) {
    if (method === "kv.close") continue;
    const [, ...valid] = ARGUMENTS.find(([names]) => names.test(method)) ?? [method, {}];
    for (const at of valid.keys()) {
      for (const wrong of WRONG) {
        try {
          await use(await call(...valid.with(at, wrong)));
        } catch (error) {
          if (error instanceof KvClientError) continue;
          foreign.set(`${method} ${at}: ${String(error).slice(0, 45)}`, inspect(wrong));
        }
      }
    }
  }
  await kv.close();
  assert.deepEqual([...foreign].map(String), []);
});

test("An undefined id of a job acts on no job", async () => {
  const queue = openKv(":memory:").queue("q");
  await queue.add(1);
  await queue.add(2, { delay: "1h" });
  const id = untyped(undefined);
  for (const call of [
    () => queue.acknowledge(id),
    () => queue.renew(id),
    () => queue.promote(id),
    () => queue.redrive({ ids: [id] }),
  ]) {
    await assert.rejects(call(), { outcome: "not_applied" }, String(call));
  }
});

test("A number in place of the options is refused, since it would be ignored", async () => {
  const kv = openKv(":memory:");
  const seconds = untyped(60);
  for (const call of [
    () => kv.putJson("k", 1, seconds),
    () => kv.collection("c").put("k", 1, seconds),
    () => kv.collection("c").update("k", () => 1, seconds),
    () => kv.txn().put("k", "1", seconds),
    () => kv.txn().putJson("k", 1, seconds),
    () => kv.txn().putItem(kv.collection("c"), "k", 1, seconds),
  ]) {
    await assert.rejects(async () => call(), INVALID, String(call));
  }
});

test("Bytes that are no text, and an amount that is no integer, are refused", async () => {
  const kv = openKv(":memory:");
  assert.throws(() => kv.txn().put("k", new Uint8Array([255]), { type: "text" }), INVALID);
  for (const by of [0.5, Number.NaN, null, "", true]) {
    await assert.rejects(kv.counter("k").add(untyped(by)), INVALID);
  }
  assert.equal(await kv.counter("k").add(-2), -2);
});

/** Each uses its argument in a key or a path. */
const NAMING: readonly ((kv: KvClient, name: string) => unknown)[] = [
  (kv, id) => kv.collection("c").get(id),
  (kv, id) => kv.collection("c").getMany([id]),
  (kv, id) => kv.collection("c").put(id, 1),
  (kv, id) => kv.collection("c").update(id, () => 1),
  (kv, id) => kv.collection("c").delete(id),
  (kv, id) => kv.txn().ifItem(kv.collection("c"), id, undefined),
  (kv, id) => kv.txn().putItem(kv.collection("c"), id, 1),
  (kv, id) => kv.txn().deleteItem(kv.collection("c"), id),
  (kv, name) => kv.collection(name),
  (kv, name) => kv.queue(name),
  (kv, name) => kv.lock(name, () => {}),
  async (kv, name) => (await kv.elect(name)).release(),
  (kv, prefix) => kv.admin.setQuota(prefix, { keysMax: 100 }),
];

test("An id or a name must be a string or a number", async () => {
  const kv = openKv(":memory:");
  for (const call of NAMING) {
    for (const name of [undefined, null, Number.NaN, {}, Promise.resolve("a"), true]) {
      await assert.rejects(async () => call(kv, untyped(name)), INVALID, `${call}, ${name}`);
    }
    for (const name of ["undefined", 0, 7n]) await call(kv, untyped(name));
  }
  await kv.collection("c").put(untyped(7), "seven");
  assert.equal((await kv.get("c/7"))?.value, "seven");
});

test("An undefined revision is refused, unless ifAbsent takes its place", async () => {
  const kv = openKv(":memory:");
  const writes: readonly ((options: never) => Promise<{ readonly ok: boolean }>)[] = [
    (options) => kv.put("k", "1", options),
    (options) => kv.putJson("k", 1, options),
    (options) => kv.delete("k", options),
    (options) => kv.collection("c").put("k", 1, options),
    (options) => kv.collection("c").delete("k", options),
    (options) => kv.changeElements("k", { type: "set", add: [{ name: "a" }] }, options),
  ];
  const refusal = { ...INVALID, message: /ifRevision.*ifAbsent/u };
  for (const write of writes) {
    await assert.rejects(write(untyped({ ifRevision: undefined })), refusal);
    await assert.rejects(write(untyped({ ifRevision: undefined, ifAbsent: false })), refusal);
    assert.equal((await write(untyped({ ifRevision: undefined, ifAbsent: true }))).ok, true);
    await kv.delete("k", { collections: true });
    await kv.delete("c/k");
  }
  assert.throws(() => kv.txn().ifRevision("k", untyped(undefined)), refusal);
});

test("A watch of no keys is refused, and one beside a range watches the range", async () => {
  const kv = openKv(":memory:");
  await kv.batch([
    ["a", "1"],
    ["b", "2"],
  ]);
  for (const keys of [[], [undefined], ["a", undefined]]) {
    await assert.rejects(kv.watch({ keys: untyped(keys), snapshot: true }).next(), INVALID);
  }
  const events = kv.watch({ keys: [], prefix: "b", snapshot: true });
  const { entries } = Object((await events.next()).value);
  await events.return();
  assert.deepEqual([entries.length, entries[0].key], [1, "b"]);
});

test("A schema succeeds with any issues that are falsy", async () => {
  const kv = openKv(":memory:");
  for (const issues of [undefined, null, false]) {
    const validate = (value: unknown) => ({ value, issues });
    const items = kv.collection(
      "c",
      untyped({ "~standard": { version: 1, vendor: "own", validate } }),
    );
    await items.put("k", String(issues));
    assert.equal((await items.get("k"))?.value, String(issues));
  }
});

test("A date, a promise and the like are no options, and no range of all keys", async () => {
  const kv = openKv(":memory:");
  const queue = kv.queue("q");
  await kv.put("k", "old");
  await kv.queue("q:dead").add(1);
  const { signal } = new AbortController();
  const promise = Promise.resolve("users/");
  for (const value of [new Date(), promise, new Set(["1-0"]), new Map(), [], /k/u, signal]) {
    const given = untyped(value);
    const calls: readonly (() => unknown)[] = [
      () => kv.put("k", "new", given),
      () => kv.putJson("k", "new", given),
      () => kv.updateJson("j", () => 1, given),
      () => kv.delete("k", given),
      () => kv.txn().put("k", "new", given),
      () => kv.collection("c").put("k", 1, given),
      () => kv.list(given),
      () => kv.count(given),
      () => kv.count(given, {}),
      () => kv.count("k", given),
      () => kv.entries(given).next(),
      () => kv.watch(given, { snapshot: true }).next(),
      () => queue.add(1, given),
      () => queue.pause(given),
      () => queue.redrive(given),
    ];
    for (const call of calls)
      await assert.rejects(async () => call(), INVALID, `${call} with ${inspect(value)}`);
  }
  assert.equal((await kv.get("k"))?.value, "old");
  assert.deepEqual(await queue.counts(), {
    waiting: 0,
    delayed: 0,
    claimed: 0,
    dead: 1,
    oldestMs: 0,
  });
});

test("A condition after else() is refused, since it would decide about the first branch", () => {
  const otherwise = () => openKv(":memory:").txn().ifExists("a").put("b", "1").else();
  const refusal = { ...INVALID, message: /before else\(\)/u };
  assert.throws(() => otherwise().ifAbsent("c"), refusal);
  assert.throws(() => otherwise().if("c", "value", "=", "1"), refusal);
  assert.throws(() => otherwise().ifItem(ITEMS, "c", undefined), refusal);
  assert.throws(() => otherwise().ifUnchanged(RANGE, 1), refusal);
});
