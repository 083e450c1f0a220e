/** The client's indexes, against the real routes and the real state machine. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { z } from "zod";
import { type Fetch, KvClient, RefusedError, type Transaction } from "../../../../clients/index.ts";
import { type MemoryKv, openKv } from "./memory.ts";

const user = z.object({
  email: z.string(),
  team: z.string(),
  age: z.number(),
  nick: z.string().optional(),
});
const indexes = {
  byMail: { on: ["email"], unique: true },
  byTeam: { on: ["team", "age"] },
  byNick: { on: ["nick"], unique: true, optional: true },
} as const;
const ANN = { email: "ann@x", team: "red", age: 30 };
const INVALID = { code: "INVALID_ARGUMENT" };

const usersOf = (kv: KvClient) => kv.collection("users", user, { indexes });
const idsOf = ({ items }: { readonly items: readonly { readonly id: string }[] }) =>
  items.map(({ id }) => id);

async function indexed() {
  const kv = openKv(":memory:");
  const users = usersOf(kv);
  await users.createIndexes();
  return { kv, users };
}

type Meddle = (url: string, pass: () => Promise<Response>) => Promise<Response>;

/** A client with a real clock, whose requests the test sees and may answer itself. */
function observed(store: MemoryKv, meddle: Meddle = (_url, pass) => pass(), timeoutMs = 5_000) {
  const requests: string[] = [];
  const fetch: Fetch = (url, { method, headers, body }) => {
    requests.push(`${method} ${new URL(url).pathname}`);
    return meddle(url, () => store.fetch(url, { method, headers, body }));
  };
  const kv = new KvClient({ endpoints: "memory:8001", fetch, timeoutMs });
  const verifications = () => requests.filter((each) => each === "GET /v1/indexes").length;
  return { kv, requests, verifications };
}

async function rewritten(answer: Promise<Response>, from: string, to: string): Promise<Response> {
  const response = await answer;
  return new Response((await response.text()).replaceAll(from, to), response);
}

test("a query with another type than its field is refused", async () => {
  const { kv, users } = await indexed();
  const untyped = Object(users);
  for (const query of [
    () => untyped.getBy("byMail", 7),
    () => untyped.list("byTeam", ["red", "30"]),
    () => untyped.list("byTeam", ["red"], { start: "1" }),
    () => untyped.count("byTeam", [], { end: 1 }),
    () => untyped.count("byNick", [true]),
  ])
    await assert.rejects(query, { ...INVALID, message: /schema allows no/u }, String(query));
  assert.equal(await users.count("byNick", [null]), 0);
  const mixed = z.looseObject({ a: z.union([z.email(), z.int().nullable()]), b: z.unknown() });
  const items = kv.collection(
    "mixed",
    mixed,
    Object({ indexes: { all: { on: ["a", "b", "c"] } } }),
  );
  await items.createIndexes();
  for (const a of ["no address", 0.5])
    assert.equal(await Object(items).count("all", [a, true, "c"]), 0);
  await assert.rejects(Object(items).count("all", [true]), INVALID);
});

test("indexes are also checked against unions and named schemas", async () => {
  const zip = z.string().meta({ id: "Zip" });
  const variants = [
    z.object({ kind: z.literal("a"), zip }),
    z.object({ kind: z.literal("b"), zip, floor: z.int() }),
  ] as const;
  const named = variants[1].meta({ id: "Place" });
  for (const schema of [named, z.union(variants), z.discriminatedUnion("kind", variants)]) {
    const kv = openKv(":memory:");
    const placesBy = (...on: string[]) =>
      kv.collection("places", schema, Object({ indexes: { by: { on, optional: true } } }));
    assert.throws(() => placesBy("zpi"), INVALID);
    const places = Object(placesBy("zip", "floor"));
    await places.createIndexes();
    assert.equal(await places.count("by", ["1", 2]), 0);
    await assert.rejects(places.count("by", [1]), INVALID);
    await assert.rejects(places.count("by", ["1", "2"]), INVALID);
  }
});

test("a query refuses a number for a date, which is stored as a string", async () => {
  const schema = z.object({ at: z.coerce.date(), until: z.coerce.date().nullable() });
  const indexes = Object({ by: { on: ["at", "until"] } });
  const events = Object(openKv(":memory:").collection("events", schema, { indexes }));
  await events.createIndexes();
  const at = new Date();
  await events.put("a", { at, until: at });
  await assert.rejects(events.count("by", [], { start: 0 }), INVALID);
  await assert.rejects(events.count("by", [at.toISOString(), at.getTime()]), INVALID);
  assert.equal(await events.count("by", [at.toISOString(), at.toISOString()]), 1);
});

test("an index on a field that the schema lacks is refused", () => {
  const misspelt = Object({ byMail: { on: ["mail"], unique: true, optional: true } });
  assert.throws(() => openKv(":memory:").collection("users", user, { indexes: misspelt }), {
    ...INVALID,
    message: /no field mail/u,
  });
});

test("a collection finds, lists and counts items that existed before its indexes", async () => {
  const kv = openKv(":memory:");
  const item = (age: number) => ({ email: `${age}@x`, team: age % 2 ? "red" : "blue", age });
  const plain = kv.collection("users", user);
  await Promise.all(Array.from({ length: 700 }, (_, age) => plain.put(age, item(age))));
  const users = usersOf(kv);
  await users.createIndexes();
  assert.deepEqual((await users.getBy("byMail", "7@x"))?.value, item(7));
  assert.equal(await users.getBy("byMail", "nobody@x", { timeout: "1s" }), undefined);
  const range = { start: 3, end: 11, reverse: true, limit: 3 };
  const first = await users.list("byTeam", ["red"], range);
  const second = await users.list("byTeam", ["red"], { ...range, cursor: first.cursor });
  assert.deepEqual(
    [idsOf(first), idsOf(second), second.cursor],
    [["9", "7", "5"], ["3"], undefined],
  );
  assert.equal(await users.count("byTeam", []), 700);
  assert.equal(await users.count("byTeam", ["blue"], { end: 10 }), 5);
  assert.equal(await users.count("byNick", [null]), 700);
});

test("a client that has verified an index gets no answer from its successor", async () => {
  const { kv: store, users } = await indexed();
  await users.put("ann", ANN);
  const { kv } = observed(store);
  assert.equal((await usersOf(kv).getBy("byMail", "ann@x"))?.id, "ann");
  await store.admin.dropIndex("users.byMail");
  await store.admin.createIndex("users.byMail", { prefix: "users/", on: ["team"], unique: true });
  await assert.rejects(usersOf(kv).getBy("byMail", "red"), { code: "INDEX_CONFLICT" });
  await assert.rejects(usersOf(kv).put("bob", { ...ANN, team: "b" }), { code: "INDEX_CONFLICT" });
  await kv.close();
});

test("any collection has pages by id, whose cursor outlasts the history", async () => {
  const kv = openKv(":memory:");
  const notes = kv.collection<number>("notes");
  for (const id of ["a", "b", "c"]) await notes.put(id, 1);
  await kv.put("other", "1");
  const first = await notes.list({ limit: 2, reverse: true });
  await kv.put("other", "2");
  await kv.advance(3_600_000);
  const second = await notes.list({ limit: 2, reverse: true, cursor: first.cursor });
  assert.deepEqual([idsOf(first), idsOf(second), second.cursor], [["c", "b"], ["a"], undefined]);
  assert.deepEqual(idsOf(await notes.list()), ["a", "b", "c"]);
  await assert.rejects(kv.collection("else").list({ reverse: true, cursor: first.cursor }));
  // @ts-expect-error: it would leave the collection.
  await assert.rejects(notes.list({ prefix: "" }), INVALID);
});

test("each kind of write names the index that refuses it as its caller does", async () => {
  const { kv, users } = await indexed();
  await users.put("ann", ANN);
  await users.put("bob", { ...ANN, email: "bob@x" });
  const code = "UNIQUE_VIOLATION";
  const refusal = {
    code,
    index: "byMail",
    collection: "users",
    status: 409,
    outcome: "not_applied",
  };
  await assert.rejects(users.put("cy", ANN), refusal);
  await assert.rejects(
    users.update("bob", () => ANN),
    refusal,
  );
  const staff = kv.collection("staff", user, { indexes });
  await staff.createIndexes();
  const both = kv.txn().putItem(staff, "cy", ANN).putItem(users, "cy", ANN);
  await assert.rejects(both.commit(), refusal);
  await assert.rejects(kv.putJson("users/cy", ANN), { code, index: "users.byMail" });
  assert.equal(await kv.count({}), 2);
});

test("without its indexes, a collection only reads by id and deletes", async () => {
  const kv = openKv(":memory:");
  await kv.putJson("users/ann", ANN);
  await kv.putJson("users/bob", { ...ANN, email: "bob@x" });
  const users = usersOf(kv);
  const missing = { code: "NO_SUCH_INDEX", index: "byMail", message: /call createIndexes\(\)/u };
  await assert.rejects(users.put("cy", ANN), missing);
  await assert.rejects(
    users.update("ann", () => ANN),
    missing,
  );
  await assert.rejects(kv.txn().putItem(users, "cy", ANN).commit(), missing);
  await assert.rejects(users.getBy("byMail", "ann@x"), missing);
  await assert.rejects(users.list("byTeam", []), { ...missing, index: "byTeam" });
  await assert.rejects(users.count("byTeam", []), { ...missing, index: "byTeam" });
  assert.equal((await users.get("ann"))?.revision, 1);
  await users.delete("ann");
  await kv.txn().deleteItem(users, "bob").commit();
  assert.equal(await kv.count({}), 0);
  await usersOf(kv.another()).createIndexes();
  await users.put("ann", ANN);
});

test("another definition is refused before anything is declared", async () => {
  const { kv } = await indexed();
  const changed = kv.collection("users", user, {
    indexes: { byAge: { on: ["age"] }, byMail: { on: ["email"] } },
  });
  const conflict = { code: "INDEX_CONFLICT", index: "byMail", message: /another name/u };
  await assert.rejects(changed.createIndexes(), conflict);
  assert.equal((await kv.admin.indexes()).length, 3);
  await usersOf(kv).put("ann", ANN);
  const loose = kv.collection("users", user, { indexes: { byMail: { on: ["email"] } } });
  await assert.rejects(loose.put("ann", ANN), conflict);
});

test("a failed build names its keys, stops writes, and succeeds after a deletion", async () => {
  const kv = openKv(":memory:");
  await kv.putJson("users/ann", ANN);
  await kv.putJson("users/twin", ANN);
  const users = usersOf(kv);
  const failed = { code: "INDEX_FAILED", index: "byMail", keys: ["users/ann", "users/twin"] };
  await assert.rejects(users.createIndexes(), failed);
  await assert.rejects(users.put("bob", { ...ANN, email: "bob@x" }), failed);
  await users.delete("twin");
  await users.createIndexes();
  assert.equal((await users.getBy("byMail", "ann@x"))?.id, "ann");
});

test("a client that learns of a dropped index stops writing", async () => {
  const { kv, users } = await indexed();
  const others = usersOf(kv.another());
  await users.put("ann", ANN);
  await others.put("ann", ANN);
  await kv.admin.dropIndex("users.byMail");
  const missing = { code: "NO_SUCH_INDEX", index: "byMail" };
  await assert.rejects(users.put("twin", ANN), missing);
  await assert.rejects(others.getBy("byMail", "ann@x"), missing);
  await assert.rejects(others.put("twin", ANN), missing);
  await assert.rejects(kv.admin.dropIndex("users.byMail"), { code: "NO_SUCH_INDEX" });
});

test("a service that is no admin can call createIndexes once they exist", async () => {
  let token = "";
  const kv = openKv(":memory:", { client: { token: () => token } });
  const root = await kv.admin.createToken({ name: "root", admin: true });
  const roles = [{ prefix: "users/", may: ["read", "write"] }] as const;
  const service = await kv.admin.createToken({ name: "service", roles });
  await kv.admin.changeSettings({ tokensRequired: true });
  const users = usersOf(kv);
  token = service.token;
  await assert.rejects(users.createIndexes(), { code: "NO_SUCH_INDEX", message: /an admin/u });
  token = root.token;
  await users.createIndexes();
  token = service.token;
  await users.createIndexes();
  await users.put("ann", ANN);
  assert.equal(await users.count("byTeam", ["red"]), 1);
});

test("each database has its own indexes, also with an awkward name", async () => {
  const kv = openKv(":memory:");
  const [zero, one] = [kv, kv.database(1)].map((db) => db.collection("a/b ü?", user, { indexes }));
  assert.ok(zero !== undefined && one !== undefined);
  await one.createIndexes();
  await one.put("ann", ANN);
  const found = await Promise.all([one.getBy("byMail", "ann@x"), one.getBy("byMail", "bob@x")]);
  assert.deepEqual([found[0]?.id, found[1]], ["ann", undefined]);
  await assert.rejects(zero.put("ann", ANN), { code: "NO_SUCH_INDEX" });
  assert.deepEqual(await kv.admin.indexes(), []);
  await kv.database(1).admin.dropIndex("a/b ü?.byMail");
  assert.equal((await kv.database(1).admin.indexes()).length, 2);
});

test("one read verifies all objects of a collection, and look-ups share a request", async () => {
  const { kv, requests, verifications } = observed((await indexed()).kv);
  const mails = Array.from({ length: 20 }, (_, at) => `${at}@x`);
  await Promise.all(mails.map((email) => usersOf(kv).put(email, { ...ANN, email })));
  assert.equal(verifications(), 1);
  requests.length = 0;
  const found = await Promise.all(mails.map((email) => usersOf(kv).getBy("byMail", email)));
  assert.deepEqual(
    found.map((item) => item?.id),
    mails,
  );
  assert.deepEqual(requests, ["POST /v1/batch"]);
  await kv.close();
});

test("writes keep their order and their values while the indexes are verified", async () => {
  const { kv: store } = await indexed();
  let answer = (): void => {};
  let asked = (): void => {};
  const isAsked = new Promise<void>((resolve) => {
    asked = resolve;
  });
  const { kv } = observed(store, async (url, pass) => {
    if (!url.includes("/v1/indexes")) return pass();
    await new Promise<void>((resolve) => {
      answer = resolve;
      asked();
    });
    return pass();
  });
  await kv.put("session", "open");
  const users = usersOf(kv);
  const value = { ...ANN };
  const first = users.put("ann", value);
  value.age = 31;
  await isAsked;
  const second = kv.put("plain", "1");
  const third = users.put("bob", { ...ANN, email: "bob@x" });
  await store.advance(0);
  const fourth = users.delete("bob");
  await store.advance(0);
  const closed = kv.close();
  answer();
  const written = await Promise.all([first, second, third, fourth]);
  assert.deepEqual(
    written.map(({ revision }) => revision - written[0].revision),
    [0, 1, 2, 3],
  );
  await closed;
  assert.deepEqual((await usersOf(store).get("ann"))?.value, ANN);
});

test("a verification outlasts an aborted call, and a patient call repeats it", async () => {
  let isDown = true;
  const meddle: Meddle = (_url, pass) => (isDown ? Promise.reject(new Error("down")) : pass());
  const { kv } = observed((await indexed()).kv, meddle, 100);
  const users = usersOf(kv);
  const stop = new AbortController();
  const aborted = users.put("bob", ANN, { signal: stop.signal });
  const patient = users.put("ann", ANN, { timeout: "20s" });
  stop.abort();
  await assert.rejects(aborted, { code: "ABORTED" });
  await assert.rejects(users.put("cy", ANN, { timeoutMs: 250 }), {
    code: "TIMEOUT",
    outcome: "not_applied",
  });
  isDown = false;
  assert.equal((await patient).ok, true);
  await kv.close();
});

test("createIndexes waits for a build beyond the client's timeout, but not its own", async () => {
  let polls = Number.POSITIVE_INFINITY;
  const meddle: Meddle = (_url, pass) =>
    polls-- > 0 ? rewritten(pass(), '"ready"', '"building"') : pass();
  const { kv } = observed((await indexed()).kv, meddle, 500);
  await assert.rejects(usersOf(kv).createIndexes({ timeoutMs: 300 }), {
    code: "TIMEOUT",
    message: /users.byMail is still being built/u,
  });
  polls = 5;
  await usersOf(kv).createIndexes();
  assert.equal(polls, -1);
  await kv.close();
});

test("a query waits for a build, within its timeout", async () => {
  let refusals = Number.POSITIVE_INFINITY;
  const { kv } = observed((await indexed()).kv, async (url, pass) => {
    const { headers } = await pass();
    if (!url.includes("/query") || refusals-- <= 0) return pass();
    const error = { code: "INDEX_BUILDING", message: "", outcome: "not_applied", retryable: true };
    const body = JSON.stringify({ error: { ...error, index: "users.byTeam" } });
    return new Response(body, { status: 409, headers });
  });
  const building = { code: "INDEX_BUILDING", index: "byTeam" };
  await assert.rejects(usersOf(kv).count("byTeam", [], { timeoutMs: 500 }), building);
  refusals = 2;
  assert.equal(await usersOf(kv).count("byTeam", []), 0);
  await kv.close();
});

test("only a unique index refuses writes during its build, and a writer learns of a failure", async () => {
  const { kv: store } = await indexed();
  let state = "building";
  let nowMs = 0;
  const fetch: Fetch = (url, { method, headers, body }) =>
    rewritten(store.fetch(url, { method, headers, body }), '"ready"', `"${state}"`);
  const clock = { now: () => nowMs, after: () => () => {}, isManual: true };
  const kv = new KvClient({ endpoints: "memory:8001", fetch, clock, batch: false });
  // A unique index does not know the items that its build has yet to visit.
  await assert.rejects(usersOf(kv).put("ann", ANN), { code: "INDEX_BUILDING", index: "byMail" });
  const users = kv.collection("users", user, { indexes: { byTeam: indexes.byTeam } });
  await users.put("ann", ANN);
  state = "failed";
  nowMs += 1_000;
  await assert.rejects(users.put("ann", ANN), { code: "INDEX_FAILED" });
});

test("a duplicate in a handler's transaction fails the job, and drops nothing", async () => {
  const { kv, users } = await indexed();
  await users.put("ann", ANN);
  const queue = kv.queue<string>("sign-ups", { maxDeliveries: 2 });
  await queue.add("twin");
  const errors: unknown[] = [];
  const handler = ({ value }: { value: string }, _signal: AbortSignal, txn: Transaction) => {
    txn.put("welcomed", value).putItem(users, value, ANN);
  };
  const worker = await queue.work(handler, { onError: (error) => errors.push(error) });
  await kv.advance(60_000);
  await worker.stop();
  assert.deepEqual(
    errors.map((error) => error instanceof RefusedError && `${error.code} ${error.index}`),
    ["UNIQUE_VIOLATION byMail", "UNIQUE_VIOLATION byMail"],
  );
  assert.deepEqual(
    (await queue.list("dead")).map(({ value }) => value),
    ["twin"],
  );
  assert.equal(await kv.get("welcomed"), undefined);
});

test("a handler's transaction verifies the indexes of its items", async () => {
  const kv = openKv(":memory:");
  const queue = kv.queue<string>("sign-ups", { maxDeliveries: 1 });
  await queue.add("ann");
  const errors: unknown[] = [];
  const handler = ({ value }: { value: string }, _signal: AbortSignal, txn: Transaction) => {
    txn.putItem(usersOf(kv), value, ANN);
  };
  const worker = await queue.work(handler, { onError: (error) => errors.push(Object(error).code) });
  await kv.advance(1_000);
  await worker.stop();
  assert.deepEqual([errors, await kv.get("users/ann")], [["NO_SUCH_INDEX"], undefined]);
});

test("a mistake in a query neither compiles nor runs", async () => {
  const { users } = await indexed();
  const mistakes = [
    // @ts-expect-error: no such index.
    users.getBy("byMale", "ann@x"),
    // @ts-expect-error: not unique.
    users.getBy("byTeam", "red", 30),
    // @ts-expect-error: null is not unique.
    users.getBy("byNick", null),
    // @ts-expect-error: no value.
    users.getBy("byMail"),
    // @ts-expect-error: a value too many.
    users.getBy("byMail", "ann@x", "red"),
    // @ts-expect-error: undefined is no value.
    users.getBy("byMail", undefined),
    // @ts-expect-error: nor here, where JSON would make it null.
    users.list("byNick", [undefined]),
    // @ts-expect-error: no list.
    users.list("byTeam", "red"),
    // @ts-expect-error: no values.
    users.list("byTeam"),
    // @ts-expect-error: no index.
    users.list(undefined, ["red"]),
    // @ts-expect-error: it would widen the query.
    users.list("byTeam", ["red"], { start: undefined }),
    // @ts-expect-error: so would this.
    users.count("byTeam", ["red"], { end: null }),
    // @ts-expect-error: a misspelt option.
    users.list("byTeam", ["red"], { strat: 3 }),
    // @ts-expect-error: a count has no limit.
    users.count("byTeam", [], { limit: 3 }),
    // @ts-expect-error: JSON has no dates.
    users.list("byTeam", ["red"], { start: new Date(0) }),
    // @ts-expect-error: nor bigints.
    users.list("byTeam", ["red", 30n]),
    users.list("byTeam", ["red", Number.NaN]),
    users.count("byTeam", ["red"], { end: Number.POSITIVE_INFINITY }),
  ];
  await Promise.all(mistakes.map((call, at) => assert.rejects(call, INVALID, `mistake ${at}`)));
});

test("a mistake in a definition is refused at once", () => {
  const kv = openKv(":memory:");
  const serializer = { stringify: JSON.stringify, parse: JSON.parse };
  const mistakes = [
    // @ts-expect-error: a misspelt option.
    () => kv.collection("a", user, { indexes: { i: { on: ["email"], uniqe: true } } }),
    // @ts-expect-error: no field.
    () => kv.collection("a", user, { indexes: { i: { on: [] } } }),
    // @ts-expect-error: no list.
    () => kv.collection("a", user, { indexes: { i: { on: "email" } } }),
    // @ts-expect-error: the prefix is that of the collection.
    () => kv.collection("a", user, { indexes: { i: { on: ["email"], prefix: "b/" } } }),
    // @ts-expect-error: no definition.
    () => kv.collection("a", user, { indexes: { i: undefined } }),
    () => kv.collection("a", user, { indexes: { i: { on: ["email", "email"] } } }),
    () => kv.collection("a", user, { indexes, serializer }),
    () => kv.collection("a", user, { indexes, storeParsed: false }),
    () => usersOf(openKv(":memory:", { client: { serializer } })),
  ];
  for (const [at, mistake] of mistakes.entries()) assert.throws(mistake, INVALID, `mistake ${at}`);
});
