/** No method of the client ignores an option silently. */
import assert from "node:assert/strict";
import { mock, test } from "node:test";
import { Transaction } from "../../clients/calls/transaction.ts";
import { forgetWarnings } from "../../clients/encoding/warnings.ts";
import { KvClient, KvClientError } from "../../clients/index.ts";
import { methodsOf } from "../../clients/testing/methods.ts";
import { tlsFetch } from "../../clients/tls.ts";
import { openKv } from "../../server/node/embed/memory/memory.ts";

async function warningsOf(call: () => unknown): Promise<readonly string[]> {
  forgetWarnings();
  const warn = mock.method(console, "warn", () => {});
  try {
    await call();
  } finally {
    mock.reset();
  }
  return warn.mock.calls.map(({ arguments: [text] }) => String(text));
}

const OPTIONS = {
  signal: AbortSignal.abort(),
  timeout: "0s",
  timeoutMs: 0,
  consistency: "stale",
  minRevision: 1,
  revision: 1,
  lock: { name: "l", token: 1 },
  lease: { id: 1 },
  previous: true,
  type: "binary",
  ttl: "1m",
  ttlMs: 5_000,
  keepExpiry: true,
  ifAbsent: true,
  ifExists: true,
  ifRevision: 9,
  prefix: "p",
  start: "a",
  end: "z",
  reverse: true,
  delimiter: "/",
  limit: 7,
  pageLimit: 7,
  cursor: "x",
  dryRun: true,
  db: 1,
  colour: "blue",
};

const RANGE = { prefix: "c/" };
const ITEMS = openKv(":memory:").collection("c");
const FILE = {
  async *[Symbol.asyncIterator]() {
    yield "key,value\na,1\n";
  },
};

/** The arguments before the options, by the last part of a method's name; by default none. */
const ARGUMENTS: readonly (readonly [RegExp, ...unknown[]])[] = [
  [/\.putItem$/u, ITEMS, "k", 2],
  [/\.deleteItem$/u, ITEMS, "k"],
  [/\.createIndex$/u, "i", { prefix: "c/", on: ["f"] }],
  [/\.dropIndex$/u, "i"],
  [/\.getBy$/u, "i", 1],
  [/\.(queryIndex|countIndex)$|^collection\.count$/u, "i", []],
  [/^collection\.(get|delete)$/u, "k"],
  [/^collection\.update$/u, "k", () => 2],
  [/^(kv|txn)\.(get|getJson|getBytes|delete|history|elements|elect|counter)$/u, "c/k"],
  [/\.(put|putJson|append)$|^txn\.add$/u, "c/k", "2"],
  [/\.(update|updateJson|lock)$/u, "c/k", () => "2"],
  [/\.deleteRange$/u, RANGE],
  [/\.(journal|revokeToken|promote|remove|transfer)$|^counter\.add$/u, 1],
  [/\.(limitToken|move)$/u, 1, {}],
  [/\.(setRole|setQuota)$/u, "name", null],
  [/\.(noteBackup|collection)$/u, "name", undefined],
  [/\.(createToken|changeSettings|members\.add)$/u, {}],
  [/\.changeElements$/u, "set", { type: "set", add: [{ name: "a" }] }],
  [/\.txnJson$/u, "{}"],
  [/\.batch$/u, [["a", "1"]]],
  [/\.importLines$/u, FILE],
  [/\.getMany$/u, ["c/k"]],
  [/\.rateLimit$/u, "c/k"],
];
/** The options without which a method refuses its call. */
const REQUIRED: Readonly<Record<string, object>> = { "kv.rateLimit": { limit: 1, window: "1s" } };
const WITHOUT_OPTIONS = /^kv\.(close|database)$|^txn\.(if\w*|else|range|acknowledge)$/u;
const OF_QUEUES = /queue/u;

/** A client that can read one key. All other requests are refused, so nothing changes. */
async function observedClient(): Promise<{ kv: KvClient; requests: unknown[] }> {
  const store = openKv(":memory:");
  await store.putJson("c/k", 1, { ttl: "1h" });
  const indexes = [
    { name: "c.i", prefix: "c/", on: ["f"], unique: true, optional: false, state: "ready" },
  ];
  const requests: unknown[] = [];
  const kv = new KvClient({
    endpoints: store.endpoints,
    session: false,
    random: () => 0,
    fetch: async (url, { method, headers, body }) => {
      // A query is sent only once its collection has seen its index, which it then remembers.
      if (method === "GET" && new URL(url).pathname === "/v1/indexes")
        return Response.json({ indexes }, await store.fetch(url));
      requests.push([method, url, headers, body]);
      // A watch first reads its revision.
      if (body === '{"then":[]}') return store.fetch(url, { method, headers, body });
      const isServed = method === "GET" && /\/v1\/(kv|status)|healthz|readyz/u.test(url);
      return store.fetch(isServed ? url : new URL("/v1/nowhere", url));
    },
    clock: { now: () => 0, after: () => () => {} },
  });
  await kv.get("c/k");
  return { kv, requests };
}

async function outcomeOf(call: () => unknown): Promise<string> {
  try {
    const result = await call();
    if (result instanceof Transaction) await result.commit();
    else await Object(result).next?.();
    return "ok";
  } catch (error) {
    if (!(error instanceof KvClientError)) throw error;
    return error.code;
  }
}

test("Each option of each method changes the request, or is refused", async () => {
  const { kv, requests } = await observedClient();
  const silent: string[] = [];
  for (const [method, call] of methodsOf(kv)) {
    if (WITHOUT_OPTIONS.test(method) || OF_QUEUES.test(method)) continue;
    const [, ...args] = ARGUMENTS.find(([names]) => names.test(method)) ?? [];
    const observe = async (options: object) => {
      const outcome = await outcomeOf(() => call(...args, { ...REQUIRED[method], ...options }));
      return JSON.stringify([outcome, requests.splice(0)]);
    };
    requests.length = 0;
    const plain = await observe({});
    assert.doesNotMatch(plain, /INVALID_ARGUMENT/u, method);
    assert.equal(await observe({}), plain, method);
    for (const [name, value] of Object.entries(OPTIONS)) {
      // One of the two values of a flag is its default.
      const isSame = async (given: unknown) => (await observe({ [name]: given })) === plain;
      if ((await isSame(value)) && (value !== true || (await isSame(false))))
        silent.push(`${method} ${name}`);
    }
  }
  assert.deepEqual(silent, []);
});

test("The refusal of an option says what to use", async () => {
  const kv = openKv(":memory:");
  const loose = (options: object): Record<never, never> => options;
  const put = (options: object) => kv.txn().put("k", "v", options).commit();
  const cases: readonly (readonly [() => unknown, RegExp])[] = [
    [() => put({ ifAbsent: true }), /txn\(\).put cannot .* use txn\(\).ifAbsent\(key\)$/u],
    [() => put({ nx: true }), /nx; use txn\(\).ifAbsent\(key\)$/u],
    [() => kv.get("k", loose(RANGE)), /prefix; it takes signal/u],
    [() => put({ keepExpiry: true }), /keepExpiry; use kv.put/u],
    [() => put({ ttl: "1m", lease: { id: 1 } }), /lease beside a ttl; use only one/u],
    [() => put({ lease: 1 }), /lease without an id/u],
    [() => put({ type: "JSON" }), /type; use "text", "json"/u],
    [() => kv.put("k", "v", loose({ lease: Promise.resolve() })), /await kv.lease/u],
    [() => kv.put("k", "v", { ttl: "1m", ttlMs: 9_000 }), /use either ttl or ttlMs/u],
    [() => kv.keys(loose({ limit: 1 })).next(), /keys cannot use the option limit; use list/u],
    [() => kv.count({ delimiter: "/" }), /count cannot use the option delimiter/u],
    [() => kv.count({ reverse: true }), /count cannot use the option reverse/u],
    [() => kv.count("a", { prefix: "b" }), /prefix of its second argument/u],
    [() => kv.describeKeys(loose({ whenCompacted: "fail" })), /whenCompacted; use listKeys/u],
    [() => kv.txn().range(loose({ ...RANGE, limit: 1 })), /use range\(range, limit\)/u],
    [() => kv.txn().deleteRange(loose({ ...RANGE, limit: 1 })), /it takes prefix, start, end/u],
    [() => kv.txn().ifUnchanged(loose({ ...RANGE, key: "k" }), 1), /cannot use the option key/u],
    [() => openKv(":memory:", { client: loose({ password: "x" }) }), /password; it takes .*token/u],
    [() => openKv(":memory:", { client: { retry: loose({ count: 3 }) } }), /retry cannot use/u],
  ];
  for (const [call, message] of cases)
    await assert.rejects(async () => call(), { code: "INVALID_ARGUMENT", message });
});

test("Calls that are made of other calls do not refuse their own options", async () => {
  const kv = openKv(":memory:", { client: { timeout: "5s" } });
  const call = { timeout: "5s", signal: new AbortController().signal } as const;
  const guarded = { ...call, lock: await kv.elect("l") };
  const warnings = await warningsOf(async () => {
    const options = { ...guarded, ttl: "1m", keepExpiry: true } as const;
    await kv.updateJson("c/1", () => 1, options);
    await kv.collection("c").update("1", () => 2, options);
    await kv.collection("c").put("2", 2, guarded);
    for await (const _ of kv.collection("c").items({ ...call, pageLimit: 1, reverse: true }));
    for await (const _ of kv.exportLines(call));
    for await (const _ of kv.importLines(FILE, guarded));
    await kv.list({ ...(await kv.list({ limit: 1 })) });
    await kv.update("c/1", () => null, options);
    await kv.database(1).counter("n").add(1, call);
  });
  assert.deepEqual(warnings, []);
});

test("A record as the options of a transaction's put gives its type and expiry", async () => {
  const kv = openKv(":memory:");
  await kv.put("draft", "hello", { ttl: "1h" });
  const record = (await kv.get("draft")) ?? assert.fail();
  assert.deepEqual(await warningsOf(() => kv.txn().put("post", "hello", record).commit()), []);
  assert.equal((await kv.get("post"))?.ttlMs, 3_600_000);
});

test("A transaction takes a record of JSON as the options of putJson and putItem", async () => {
  const kv = openKv(":memory:");
  await kv.putJson("draft", 1, { ttl: "1h" });
  const record = (await kv.get("draft")) ?? assert.fail();
  await kv.txn().putJson("post", 1, record).putItem(ITEMS, "post", 1, record).commit();
  for (const key of ["post", "c/post"]) assert.equal((await kv.get(key))?.ttlMs, 3_600_000);
});

test("An update that deletes its key is refused after its lock was lost", async () => {
  const kv = openKv(":memory:");
  await kv.put("k", "kept");
  const lock = await kv.elect("l");
  await lock.release();
  await assert.rejects(
    kv.update("k", () => null, { lock }),
    { code: "LOCK_LOST" },
  );
  assert.equal((await kv.get("k"))?.value, "kept");
});

test("A backup and an export that have begun outlast their signal, with a warning", async () => {
  const store = openKv(":memory:");
  const { headers } = await store.fetch("http://memory/v1/status");
  const lines = new TextEncoder().encode('{"revision":1}\n{"key":"a","value":"1"}\n');
  const cancel = mock.fn();
  const endless = () => new ReadableStream({ pull: (stream) => stream.enqueue(lines), cancel });
  const kv = new KvClient({
    endpoints: store.endpoints,
    fetch: async (url) =>
      /backup|export/u.test(url) ? new Response(endless(), { headers }) : store.fetch(url),
  });
  const ending = new AbortController();
  const { signal } = ending;
  const backup = kv.backup({ signal });
  const exported = kv.exportLines({ signal, allDatabases: true });
  await backup.next();
  await exported.next();
  assert.deepEqual(await warningsOf(() => backup.next()), []);
  ending.abort();
  for (const download of [backup, exported]) {
    const [warning = ""] = await warningsOf(async () => {
      assert.equal((await download.next()).done, false);
    });
    assert.match(warning, /ignores its signal once it has begun; leave its loop/u);
    await download.return();
  }
  assert.equal(cancel.mock.callCount(), 2);
});

test("tlsFetch warns of an option that a secure context does not have", async () => {
  const options = { ca: undefined, minVersion: "TLSv1.3", passphrase: "x", servername: "kv" };
  const [first = "", ...more] = await warningsOf(() => tlsFetch(options));
  assert.match(first, /tlsFetch ignores the option servername; it takes cert, key, ca/u);
  assert.deepEqual(more, []);
});
