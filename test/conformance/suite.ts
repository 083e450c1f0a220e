/**
 * The guarantees for users of the client. They hold for a cluster, for a node within a program, and
 * for the store in memory that replaces them in unit tests. Each test has its own keys.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as z from "zod";
import {
  DelayedError,
  type Entry,
  type KvClient,
  KvClientError,
  UnrecoverableError,
  type WatchEvent,
} from "../../clients/index.ts";
import { indexes } from "./indexes.ts";
import { jobGroups } from "./job-groups.ts";

export interface Subject {
  readonly kv: KvClient;
  /** Another client of the same store. */
  readonly other: KvClient;
  /** Sends a request to the HTTP API. The target is the path with the query. */
  readonly ask: (target: string, init?: RequestInit) => Promise<Response>;
  /** Lets at least this much time pass. */
  readonly pass: (durationMs: number) => Promise<void>;
}

const TTL_MS = 1_000;
const ENOUGH_MS = 2_500;
/** No machine pauses for this long. */
const LONG_MS = 600_000;

export function conformance(subject: () => Subject): void {
  valuesAndConditions(subject);
  transactions(subject);
  ranges(subject);
  watches(subject);
  time(subject);
  locks(subject);
  plainHttp(subject);
  kinds(subject);
  redisCommands(subject);
  services(subject);
  jobGroups(subject);
  indexes(subject);
}

function services(subject: () => Subject): void {
  test("getMany returns what get returns, in the order of the keys", async () => {
    const { kv } = subject();
    const odd = new Uint8Array([0x6d, 0xff]);
    await kv.txn().put("many/a", "text").putJson("many/b", { n: 1 }).put(odd, odd).commit();
    await kv.put("many/hour", "1", { ttl: "1h" });
    await kv.changeElements("many/set", { type: "set", add: [{ name: "a" }] });
    const keys = ["many/b", "many/none", odd, "many/a", "many/b"];
    for (const asked of [keys, ["many/set", ...keys]]) {
      const [expiring, ...entries] = await kv.getMany(["many/hour", ...asked]);
      assert.deepEqual(entries, await Promise.all(asked.map((key) => kv.get(key))));
      const ttlMs = expiring?.ttlMs ?? 0;
      assert.ok(ttlMs > 3_600_000 - LONG_MS && ttlMs <= 3_600_000, `${ttlMs}`);
    }
  });

  test("concurrent callers of rateLimit get exactly the limit, and the rest of the window", async () => {
    const { kv, other, pass } = subject();
    const rule = { limit: 25, windowMs: LONG_MS };
    const calls = Array.from({ length: 40 }, (_, at) =>
      (at % 2 ? kv : other).rateLimit("rate", rule),
    );
    const allowed = (await Promise.all(calls)).filter((result) => result.allowed);
    assert.deepEqual(
      allowed.map(({ remaining }) => remaining).toSorted((a, b) => a - b),
      [...Array(25).keys()],
    );
    await pass(TTL_MS);
    const { resetMs, ...refused } = await kv.rateLimit("rate", rule);
    assert.deepEqual(refused, { allowed: false, remaining: 0 });
    assert.ok(resetMs > LONG_MS / 2 && resetMs < LONG_MS, `${resetMs}`);
  });

  test("a handler delays its job without a delivery, and then gives the job up", async () => {
    const queue = subject().kv.queue("decided", { maxDeliveries: 2 });
    const id = await queue.add("hook");
    const seen: string[] = [];
    let onLastRun = (): void => {};
    const lastRun = new Promise<void>((resolve) => {
      onLastRun = resolve;
    });
    const worker = await queue.work((job) => {
      if (seen.push(`${job.id} ${job.deliveries}`) < 4) throw new DelayedError("0s");
      onLastRun();
      throw new UnrecoverableError("gone");
    });
    await lastRun;
    await worker.stop();
    assert.deepEqual(seen, Array(4).fill(`${id} 1`));
    const dead = await queue.list("dead");
    assert.deepEqual(
      dead.map(({ failure }) => failure?.error),
      ["gone"],
    );
  });
}

function redisCommands(subject: () => Subject): void {
  test("Redis commands and scripts over HTTP share the client's keys", async () => {
    const { kv, ask } = subject();
    await kv.put("redis/n", "1");
    const body = `[["INCR","redis/n"],["EVAL","return redis.call('incr','redis/n')",0]]`;
    const answer = await ask("/v1/redis/multi-exec", { method: "POST", body });
    assert.deepEqual(await answer.json(), [{ result: 2 }, { result: 3 }]);
    assert.equal((await kv.get("redis/n"))?.value, "3");
  });
}

async function codeOf(call: Promise<unknown>): Promise<string> {
  const error = await call.then(
    () => assert.fail("it was not refused"),
    (reason: unknown) => reason,
  );
  assert(error instanceof KvClientError, String(error));
  return `${error.code} ${error.outcome}`;
}

function valuesAndConditions(subject: () => Subject): void {
  test("values of all kinds come back as they were written", async () => {
    const { kv } = subject();
    await kv.put("v/text", "grüße");
    await kv.put("v/empty", "");
    await kv.put("v/bytes", new Uint8Array([0, 255]));
    await kv.putJson("v/json", { a: [1, null] });
    const odd = new Uint8Array([0x76, 0xff]);
    await kv.put(odd, "a key that is no text");
    assert.equal((await kv.get("v/text"))?.value, "grüße");
    assert.equal((await kv.get("v/empty"))?.value, "");
    assert.deepEqual((await kv.get("v/bytes"))?.value, new Uint8Array([0, 255]));
    assert.deepEqual((await kv.get("v/json"))?.value, { a: [1, null] });
    assert.deepEqual((await kv.get(odd))?.key, odd);
    assert.equal(await kv.get("v/absent"), undefined);
  });

  test("a write on a condition says what was there instead", async () => {
    const { kv } = subject();
    const first = await kv.put("c", "1", { ifAbsent: true });
    assert(first.ok);
    const taken = await kv.put("c", "2", { ifAbsent: true });
    assert(!taken.ok && taken.omitted === undefined);
    assert.equal(taken.current?.value, "1");
    assert((await kv.put("c", "2", { ifRevision: first.revision })).ok);
    assert(!(await kv.delete("c", { ifRevision: first.revision })).ok);
    const gone = await kv.delete("c", { previous: true });
    assert.equal(gone.previous?.value, "2");
    assert.equal((await kv.delete("c")).deleted, false);
  });

  test("updates of one key at the same time are all done", async () => {
    const { kv, other } = subject();
    const raise = ({ value = "0" }: Partial<Entry> = {}) => String(Number(value) + 1);
    await Promise.all(
      Array.from({ length: 10 }, (_, index) =>
        (index % 2 ? kv : other).update("u", raise, { timeoutMs: LONG_MS }),
      ),
    );
    assert.equal((await kv.get("u"))?.value, "10");
  });

  test("what is beyond a limit is refused, with nothing done", async () => {
    const { kv } = subject();
    const tooLong = "x".repeat(32 * 1024 * 1024 + 1);
    assert.equal(await codeOf(kv.put("l", tooLong)), "BODY_TOO_LARGE not_applied");
    assert.equal(await codeOf(kv.put("k".repeat(16_385), "")), "INVALID_ARGUMENT not_applied");
    assert.equal(await kv.get("l"), undefined);
  });
}

function transactions(subject: () => Subject): void {
  test("a transaction is done whole, or its other branch is", async () => {
    const { kv } = subject();
    const sell = (to: string) =>
      kv.txn().ifAbsent("t/seat").put("t/seat", to).add("t/sold", 1).else().get("t/seat").commit();
    const sale = await sell("ann");
    assert(sale.succeeded);
    assert.equal(sale.results[1].value, "1");
    const late = await sell("bob");
    assert(!late.succeeded);
    assert.equal(late.results[0]?.value, "ann");
    const { revision } = await kv.batch([
      ["t/1", "one"],
      ["t/seat", null],
    ]);
    assert.deepEqual(
      [(await kv.get("t/1"))?.revision, await kv.get("t/seat")],
      [revision, undefined],
    );
  });
}

function ranges(subject: () => Subject): void {
  test("pages show one moment, forwards, backwards and in folders", async () => {
    const { kv } = subject();
    await kv.batch(["r/a", "r/b/1", "r/b/2", "r/c"].map((key) => [key, "old"] as const));
    const first = await kv.list({ prefix: "r/", limit: 2 });
    await kv.put("r/c", "new");
    const rest = await kv.list({ prefix: "r/", limit: 2, cursor: first.cursor });
    assert.deepEqual(
      rest.items.map(({ key, value }) => [key, value]),
      [
        ["r/b/2", "old"],
        ["r/c", "old"],
      ],
    );
    const folders = await kv.listKeys({ prefix: "r/", delimiter: "/", reverse: true });
    assert.deepEqual([folders.items, folders.prefixes], [["r/c", "r/a"], ["r/b/"]]);
    assert.equal(await kv.count("r/"), 4);
    assert.equal((await kv.deleteRange("r/b/")).deleted, 2);
    assert.equal(await kv.count("r/"), 2);
  });

  test("the past can be read, and the versions of a key", async () => {
    const { kv } = subject();
    const { revision } = await kv.put("h", "1");
    await kv.put("h", "2");
    await kv.delete("h");
    assert.equal((await kv.get("h", { revision }))?.value, "1");
    const { versions } = await kv.history("h");
    assert.deepEqual(
      versions.map((version) => (version.type === "deleted" ? version.cause : version.value)),
      ["write", "2", "1"],
    );
  });
}

function watches(subject: () => Subject): void {
  test("a watch tells what is there, then each change once, whole transactions at a time", async () => {
    const { kv, other } = subject();
    await kv.put("w/1", "first");
    const told: unknown[] = [];
    for await (const event of kv.watch({ prefix: "w/", snapshot: true })) {
      told.push(shown(event));
      if (event.kind === "synced") {
        await other.batch([
          ["w/1", null],
          ["w/2", "second"],
        ]);
        await other.put("x", "not watched");
        await other.put("w/3", "third");
      }
      if (told.length === 4) break;
    }
    assert.deepEqual(told, [["w/1=first"], "synced", ["-w/1", "w/2=second"], ["w/3=third"]]);
  });
}

function shown(event: WatchEvent): unknown {
  if (event.kind === "snapshot") return event.entries.map(({ key, value }) => `${key}=${value}`);
  if (event.kind !== "change") return event.kind;
  return event.changes.map((change) =>
    change.type === "put" ? `${change.key}=${change.entry.value}` : `-${change.key}`,
  );
}

function time(subject: () => Subject): void {
  test("keys go when their time or their lease ends, and a write clears the time", async () => {
    const { kv, pass } = subject();
    const lease = await kv.lease();
    await kv.put("e/short", "", { ttlMs: TTL_MS });
    await kv.put("e/kept", "", { ttlMs: TTL_MS });
    await kv.put("e/kept", "");
    await kv.put("e/leased", "", { lease });
    await kv.put("e/long", "", { ttlMs: LONG_MS });
    await pass(ENOUGH_MS);
    const { ttlMs = 0 } = (await kv.get("e/long")) ?? {};
    assert(ttlMs > 0 && ttlMs < LONG_MS, `${ttlMs} ms`);
    await kv.delete("e/long");
    const left = async () => (await kv.listKeys({ prefix: "e/" })).items;
    assert.deepEqual(await left(), ["e/kept", "e/leased"]);
    await lease.revoke();
    assert.deepEqual(await left(), ["e/kept"]);
    const { versions } = await kv.history("e/short");
    assert.equal(versions[0]?.type === "deleted" && versions[0].cause, "expired");
  });
}

function locks(subject: () => Subject): void {
  test("a lock is held by one, goes to whoever waits, and fences the one before", async () => {
    const { kv, other } = subject();
    const mine = await kv.elect("boss", { ttlMs: LONG_MS });
    assert.equal(await codeOf(other.elect("boss", { waitMs: 0 })), "LOCK_HELD not_applied");
    await kv.put("b", "mine", { lock: mine });
    const next = other.elect("boss");
    await mine.release();
    const theirs = await next;
    assert(theirs.token > mine.token);
    assert.equal(await codeOf(kv.put("b", "late", { lock: mine })), "LOCK_LOST not_applied");
    assert.equal((await other.get("b"))?.value, "mine");
    await theirs.release();
  });
}

function plainHttp(subject: () => Subject): void {
  test("HTTP says the same: entity tags, repeated writes, and errors with their outcome", async () => {
    const { ask } = subject();
    const put = () =>
      ask("/v1/kv/p", { method: "PUT", body: "1", headers: { "Idempotency-Key": "once" } });
    const first = await put();
    assert.deepEqual([first.status, await first.text()], [200, await (await put()).text()]);
    const tag = (await ask("/v1/kv/p")).headers.get("ETag") ?? "";
    assert.equal((await ask("/v1/kv/p", { headers: { "If-None-Match": tag } })).status, 304);
    const init = { method: "PUT", body: "2", headers: { "If-None-Match": "*" } };
    const refused = await ask("/v1/kv/p", init);
    assert.equal(refused.status, 412);
    assert.match(await refused.text(), /"outcome":"not_applied"/u);
    assert.equal((await ask("/v1/nothing")).status, 404);
  });
}

function kinds(subject: () => Subject): void {
  test("a collection takes and gives only what its schema knows", async () => {
    const { kv } = subject();
    const schema = z.object({ name: z.string(), age: z.number().default(0) });
    const users = kv.collection("users", schema);
    await users.put("ann", { name: "Ann" });
    await users.put("bob", { name: "Bob", age: 7 });
    await users.update("bob", (bob) => bob && { ...bob, age: bob.age + 1 });
    assert.deepEqual((await users.get("ann"))?.value, { name: "Ann", age: 0 });
    const ages = new Map<string, number>();
    for await (const { id, value } of users.items()) ages.set(id, value.age);
    assert.deepEqual(
      [...ages],
      [
        ["ann", 0],
        ["bob", 8],
      ],
    );
    const wrong = users.put("eve", JSON.parse('{"name":7}'));
    assert.equal(await codeOf(wrong), "INVALID_ARGUMENT not_applied");
    assert.equal(await users.get("eve"), undefined);
    await kv.put("users/eve", "no user");
    assert.equal(await codeOf(users.get("eve")), "UNEXPECTED_RESPONSE not_applied");
  });

  test("a counter loses nothing when many raise it", async () => {
    const { kv, other } = subject();
    await Promise.all([kv, other, kv, other].map((each) => each.counter("hits").add(2)));
    assert.deepEqual([await kv.counter("hits").get(), await kv.counter("none").get()], [8, 0]);
  });
}
