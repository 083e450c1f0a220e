/** Arguments for each method of the client. late-reads.slow.test.ts checks that none is missing. */
import assert from "node:assert/strict";
import { Transaction } from "../../clients/calls/transaction.ts";
import { KvClient } from "../../clients/index.ts";
import type { ObservedClient } from "./observed-client.ts";

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const times = (count: number): readonly number[] => Array.from({ length: count }, (_, at) => at);

const KEY = bytes("items/first");
const VALUE = bytes("some value");
const JSON_VALUE = { list: [1, { deep: true }] };
const PREFIX = bytes("items/");
const BOUNDS = { start: bytes("items/a"), end: bytes("items/z") };
const CALL = { signal: new AbortController().signal, timeout: "1m" };
/** `fill` enters the numbers of each new store. */
const LOCK = { name: "held", token: 0 };
const LEASE = { id: 0 };
const GUARDED = { ...CALL, lock: LOCK };
const LEASED = { ...GUARDED, lease: LEASE };
const DUE = { at: new Date(0), group: "a" };
const PAGED = { ...CALL, pageLimit: 1 };
/** More jobs than one request may name. */
const IDS = times(101).map((at) => `1-${at}`);
const MEMBER = { peerAddress: "n2:7002", clientAddress: "n2:8002" };
const ROLES = [{ prefix: "a/", may: ["read"] }];
const peopleOf = (kv: KvClient) =>
  kv.collection("people", undefined, { indexes: { byMail: { on: ["mail"], unique: true } } });
const ITEMS = new KvClient({ endpoints: "n1:8001" }).collection("items");

export async function fill(store: KvClient): Promise<void> {
  LOCK.token = (await store.elect(LOCK.name)).token;
  LEASE.id = (await store.lease()).id;
  await store.putJson("items/first", 1);
  await store.putJson("items/second", 2);
  await store.changeElements("members", { type: "set", add: [{ name: "a" }] });
  await store.queue("jobs").addMany(times(101), { group: "a" });
}

/** Adds one job more than a page of queues or groups has. */
async function enqueueMany(store: KvClient, place: (at: number) => readonly [string, string]) {
  for (const from of [0, 501]) {
    const txn = store.txn();
    for (const at of times(501)) {
      const [queue, group] = place(from + at);
      txn.enqueue(queue, at, { group });
    }
    await txn.commit();
  }
}

/** Each kind of object with methods that the client hands out. */
export const OWNERS: Readonly<Record<string, (kv: KvClient) => unknown>> = {
  kv: (kv) => kv,
  admin: (kv) => kv.admin,
  members: (kv) => kv.members,
  counter: (kv) => kv.counter("count"),
  collection: (kv) => kv.collection("items"),
  // With an item and a range, a commit has work to await before it writes.
  txn: (kv) => kv.txn().putItem(ITEMS, "0", 0).deleteRange({ prefix: "old/" }),
  lock: (kv) => kv.elect("own"),
  lease: (kv) => kv.lease(),
  queue: (kv) => kv.queue("jobs"),
  job: async (kv) => (await kv.queue("jobs").receive())[0],
  worker: (kv) => kv.queue("idle").work(() => {}),
  schedule: (kv) => kv.queue("idle").schedule("hourly", 1, { every: "1h" }),
};

export interface Row {
  readonly args: readonly unknown[];
  /** Replaces the object in `OWNERS`. */
  readonly owner?: (kv: KvClient) => unknown;
  readonly before?: (store: KvClient) => Promise<unknown>;
  /** Uses the result in a way that needs the arguments. */
  readonly after?: (result: never, client: ObservedClient) => Promise<unknown>;
  /** The store in memory refuses the request, after the client has sent it twice. */
  readonly isRefused?: true;
}

const row = (...args: readonly unknown[]): Row => ({ args });
const refused = (...args: readonly unknown[]): Row => ({ args, isRefused: true });

const ofIndex = (...args: readonly unknown[]): Row => ({
  args,
  before: (store) => peopleOf(store).createIndexes(),
});
const ofItems = (...args: readonly unknown[]): Row => ({ ...ofIndex(...args), owner: peopleOf });

async function* file(): AsyncGenerator<string> {
  yield "key,value\nimported,1\n";
}

export const ROWS: Readonly<Record<string, Row | readonly Row[]>> = {
  "kv.database": row(1),
  "kv.get": row(KEY, CALL),
  "kv.getJson": row(KEY, CALL),
  "kv.getBytes": row(KEY, CALL),
  // A key with a collection causes a second request.
  "kv.getMany": row([KEY, bytes("members")], CALL),
  "kv.put": row(KEY, VALUE, LEASED),
  "kv.putJson": row(KEY, JSON_VALUE, LEASED),
  "kv.delete": row(KEY, GUARDED),
  "kv.update": row(KEY, () => "2", LEASED),
  "kv.updateJson": row(KEY, () => 2, LEASED),
  "kv.history": row(KEY, CALL),
  "kv.collection": {
    args: ["items", undefined, { storeParsed: false }],
    after: (items: typeof ITEMS) => items.put("first", 2),
  },
  "kv.counter": { args: [KEY], after: (counter: { add(): Promise<number> }) => counter.add() },
  "kv.rateLimit": row(bytes("rate/ann"), { ...GUARDED, limit: 1, window: "1m" }),
  "kv.queue": {
    args: ["jobs", { visibility: "1m", maxDeliveries: 2 }],
    after: (queue: { receive(): Promise<unknown> }) => queue.receive(),
  },
  "kv.queues": {
    args: ["", CALL],
    before: (store) => enqueueMany(store, (at) => [`jobs/${at}`, "a"]),
  },
  "kv.describeKeys": row({ ...CALL, prefix: PREFIX }),
  "kv.elements": row(bytes("members"), CALL),
  "kv.changeElements": row(bytes("members"), { type: "set", add: [{ name: VALUE }] }, GUARDED),
  "kv.txn": row(),
  "kv.txnJson": row('{"then":[{"op":"put","key":"a","value":"b"}]}', GUARDED),
  "kv.batch": row([[KEY, VALUE]], GUARDED),
  "kv.deleteRange": [row(PREFIX, GUARDED), row(BOUNDS, GUARDED)],
  "kv.list": row({ ...CALL, ...BOUNDS }),
  "kv.listKeys": row({ ...CALL, ...BOUNDS }),
  "kv.count": [row(PREFIX, CALL), row(BOUNDS)],
  "kv.entries": [row(PREFIX, PAGED), row({ ...PAGED, ...BOUNDS })],
  "kv.keys": [row(PREFIX, PAGED), row({ ...PAGED, ...BOUNDS })],
  "kv.watch": [row(PREFIX, { snapshot: true }), row({ keys: [KEY], snapshot: true })],
  "kv.exportLines": row({ ...CALL, prefix: PREFIX, after: KEY }),
  "kv.importLines": row(file(), GUARDED),
  "kv.backup": row(CALL),
  "kv.journal": refused(0, CALL),
  "kv.lock": row("own", () => {}, { ttl: "1m" }),
  "kv.elect": [row("own", { ttl: "1m" }), refused("held", { wait: "0s", owner: "ann" })],
  "kv.lease": row({ ...CALL, ttl: "1m" }),
  "kv.status": row(CALL),
  "kv.findings": refused(CALL),
  "kv.close": row(),
  [`kv.${String(Symbol.asyncDispose)}`]: row(),

  "admin.createToken": row({ name: "ann", roles: ROLES }, CALL),
  "admin.tokens": row(CALL),
  "admin.limitToken": refused(9, { watches: 1 }, CALL),
  "admin.revokeToken": refused(9, CALL),
  "admin.roles": row(CALL),
  "admin.setRole": row("reader", ROLES, CALL),
  "admin.quotas": row(CALL),
  "admin.freeBytes": refused(CALL),
  "admin.setQuota": row("a/", { keysMax: 1 }, { ...CALL, db: 1 }),
  "admin.countCollections": row({ ...CALL, prefix: PREFIX }),
  "admin.indexes": row(CALL),
  "admin.createIndex": row("byAge", { prefix: "people/", on: ["age"] }, CALL),
  "admin.dropIndex": ofIndex("people.byMail", CALL),
  "admin.queryIndex": ofIndex("people.byMail", ["a"], { ...CALL, limit: 1 }),
  "admin.countIndex": ofIndex("people.byMail", [], { ...CALL, start: "a" }),
  "admin.backups": row(CALL),
  "admin.noteBackup": row("disk", { everyMs: 60_000, failure: "full" }, CALL),
  "admin.clients": refused(CALL),
  "admin.checkup": refused(CALL),
  "admin.settings": row(CALL),
  "admin.changeSettings": row({ tokensRequired: false }, CALL),

  "members.list": row(CALL),
  "members.add": refused({ id: 2, ...MEMBER }, CALL),
  "members.promote": refused(2, CALL),
  "members.remove": refused(2, CALL),
  "members.move": refused(2, MEMBER, CALL),
  "members.transfer": refused(2, CALL),
  "members.finishUpgrade": refused(CALL),

  "counter.add": row(1, GUARDED),
  "counter.get": row(CALL),

  "collection.get": row("first", CALL),
  "collection.getMany": row(["first"], CALL),
  "collection.put": [row("first", JSON_VALUE, LEASED), ofItems("ann", { mail: "a" }, LEASED)],
  "collection.delete": row("first", GUARDED),
  "collection.update": [
    row("first", () => 2, LEASED),
    ofItems("ann", () => ({ mail: "a" }), LEASED),
  ],
  "collection.createIndexes": { args: [CALL], owner: peopleOf },
  "collection.getBy": ofItems("byMail", "a", CALL),
  "collection.list": [row({ ...CALL, limit: 1 }), ofItems("byMail", ["a"], { ...CALL, limit: 1 })],
  "collection.count": ofItems("byMail", [], { ...CALL, start: "a" }),
  "collection.items": row(PAGED),
  "collection.watch": row({ snapshot: true }),

  "txn.ifAbsent": row(KEY),
  "txn.ifExists": row(KEY),
  "txn.ifRevision": row(KEY, 1),
  "txn.ifItem": row(ITEMS, "first", { revision: 1 }),
  "txn.ifUnchanged": row(BOUNDS, 1),
  "txn.if": row(KEY, "value", "=", VALUE),
  "txn.else": row(),
  "txn.put": row(KEY, VALUE, { lease: LEASE }),
  "txn.putJson": row(KEY, JSON_VALUE, { lease: LEASE }),
  "txn.putItem": row(ITEMS, "first", JSON_VALUE, { lease: LEASE }),
  "txn.deleteItem": row(ITEMS, "first"),
  "txn.get": row(KEY),
  "txn.delete": row(KEY),
  "txn.deleteRange": row(BOUNDS),
  "txn.range": row(BOUNDS),
  "txn.add": row(KEY, 1),
  "txn.append": row(bytes("log/today"), VALUE),
  "txn.enqueue": row("jobs", JSON_VALUE, DUE),
  "txn.acknowledge": refused("jobs", "1-1.1"),
  "txn.commit": row(GUARDED),

  "lock.release": row(),
  "lease.revoke": row(),

  "queue.add": [row(VALUE, { ...GUARDED, ...DUE }), row(JSON_VALUE, { group: "a" })],
  "queue.addMany": [
    row([JSON_VALUE, VALUE], { ...GUARDED, ...DUE }),
    row([JSON_VALUE, VALUE], GUARDED),
  ],
  "queue.addOnce": [
    row("once", JSON_VALUE, { ...GUARDED, ...DUE, ttl: "1h" }),
    row("once", JSON_VALUE, { ...GUARDED, ttl: "1h" }),
  ],
  "queue.schedule": [JSON_VALUE, VALUE].map((job) => ({
    args: ["often", job, { every: "1s", group: "b" }],
    after: async (_, client) => {
      await client.store.advance(1_000);
      await client.sleep(2_000);
      assert.equal((await client.store.queue("jobs").counts()).waiting, 102);
    },
  })),
  "queue.schedules": row(CALL),
  "queue.unschedule": row("often", GUARDED),
  "queue.work": {
    args: [() => Promise.reject(new Error("failed")), { or: ["other"], onError: () => {} }],
    after: (_, client) => client.sleep(100),
  },
  "queue.receive": [
    row({ ...CALL, or: ["other"] }),
    {
      args: [{ ...CALL, or: ["other"], wait: "1ms" }],
      before: (store) => store.queue("jobs").empty(),
    },
  ],
  "queue.claim": row(CALL),
  "queue.acknowledge": row("1-1", CALL),
  "queue.renew": row("1-1", CALL),
  "queue.counts": row(CALL),
  "queue.list": row("waiting", CALL),
  "queue.redrive": [row(CALL), row({ ...CALL, ids: IDS })],
  "queue.get": row("1-1", CALL),
  "queue.promote": row("1-1", CALL),
  "queue.empty": row(GUARDED),
  "queue.cancel": [row({ ...GUARDED, group: "a" }), row({ ...GUARDED, ids: IDS })],
  "queue.setLimits": row({ concurrency: 2, eachGroup: { concurrency: 1 } }, GUARDED),
  "queue.limits": row({ ...CALL, group: "a" }),
  "queue.pause": row({ ...GUARDED, group: "a", for: "1m" }),
  "queue.resume": row({ ...GUARDED, group: "a" }),
  "queue.groups": {
    args: [CALL],
    before: (store) => enqueueMany(store, (at) => ["jobs", `group ${at}`]),
  },

  "job.acknowledge": row(GUARDED),
  "job.renew": row({ ...CALL, visibility: "1m" }),
  "job.release": row({ ...GUARDED, delay: "1m", error: { message: "failed" } }),

  "worker.stop": row({ timeout: "1s" }),
  "worker.lastError": row(),
  "schedule.stop": row(),
};

/** The own and the inherited members of an object, without those that all objects have. */
export function membersOf(value: object): ReadonlyMap<string, PropertyKey> {
  const members = new Map<string, PropertyKey>();
  for (let at = value; at !== Object.prototype; at = Object.getPrototypeOf(at)) {
    for (const key of Reflect.ownKeys(at)) if (key !== "constructor") members.set(String(key), key);
  }
  return members;
}

/** Commits a transaction, and reads an iterator to its end, or a watch to its first event. */
export async function finished(result: unknown, isEndless: boolean): Promise<unknown> {
  if (result instanceof Transaction) return result.commit();
  if (!(Symbol.asyncIterator in Object(result))) return result;
  const items: unknown[] = [];
  for await (const item of result as AsyncIterable<unknown>) {
    items.push(item);
    if (isEndless) break;
  }
  return items;
}
