import assert from "node:assert/strict";
import { hostname } from "node:os";
import { test } from "node:test";
import { runInNewContext } from "node:vm";
import type { Entry } from "./entry.ts";
import { ClientClosedError, InvalidArgumentError, UnexpectedResponseError } from "./errors.ts";
import { KvClient } from "./kv-client.ts";
import type { FakeResponse, SeenRequest } from "./testing/fake-cluster.ts";
import { harness, rejection } from "./testing/harness.ts";

/** Creates a client whose server answers each request with `answer`. */
function answering(answer: (request: SeenRequest) => FakeResponse) {
  const { cluster, client } = harness();
  cluster.fault = (request) => (request.path.startsWith("/v1/kv") ? answer(request) : undefined);
  return { cluster, client };
}

test("what is put can be got, overwritten and deleted", async () => {
  const { client } = harness();
  assert.equal(await client.get("a"), undefined);
  assert.deepEqual(await client.put("a", "one"), {
    ok: true,
    revision: 1,
    createRevision: 1,
    version: 1,
  });
  await client.put("a", "two");
  const entry: Entry = {
    key: "a",
    type: "text",
    value: "two",
    revision: 2,
    createRevision: 1,
    version: 2,
  };
  assert.deepEqual(await client.get("a"), entry);
  assert.deepEqual(await client.delete("a"), { ok: true, deleted: true, revision: 3 });
  assert.deepEqual(await client.delete("a"), { ok: true, deleted: false, revision: 3 });
  await client.close();
});

test("a condition that does not hold is an answer with what is there instead", async () => {
  const { client, cluster } = harness();
  assert.equal((await client.put("a", "one", { ifAbsent: true })).ok, true);
  const taken = await client.put("a", "two", { ifAbsent: true });
  assert.equal(!taken.ok && !taken.omitted && taken.current?.value, "one");
  assert.equal((await client.put("a", "two", { ifRevision: 1 })).ok, true);
  assert.equal((await client.delete("a", { ifRevision: 1 })).ok, false);
  assert.deepEqual(await client.put("b", "x", { ifExists: true }), {
    ok: false,
    current: undefined,
  });
  assert.deepEqual(cluster.applied, ["PUT a one", "PUT a two"]);
});

test("values are declared as what they are", async () => {
  const seen: unknown[] = [];
  const { client } = answering(({ headers, body }) => {
    seen.push([headers.get("content-type"), body]);
    return { status: 200, body: { key: "k", revision: 1, createRevision: 1, version: 1 } };
  });
  const bytes = Uint8Array.of(0, 255);
  await client.put("k", "text");
  await client.put("k", bytes);
  await client.putJson("k", { a: [1, null] });
  await client.put("k", "12345678901234567890", { type: "json" });
  assert.deepEqual(seen, [
    ["text/plain; charset=utf-8", "text"],
    ["application/octet-stream", bytes],
    ["application/json", '{"a":[1,null]}'],
    ["application/json", "12345678901234567890"],
  ]);
});

test("records come back as they were declared, and keys that are not text as bytes", async () => {
  const numbers = { revision: 3, createRevision: 2, version: 1 };
  const wire = [
    { key: "j", value: { n: 1 }, type: "json", ...numbers },
    { key: "null", value: null, type: "json", ...numbers },
    { key: "t", value: "text", type: "text", ...numbers },
    { key: "/wA=", keyEncoding: "base64", value: "AP8=", type: "binary", ...numbers },
  ];
  const { client } = answering(() => ({ status: 200, body: { items: wire, revision: 3 } }));
  const page = await client.list();
  assert.deepEqual(page.items, [
    { key: "j", value: { n: 1 }, type: "json", ...numbers },
    { key: "null", value: null, type: "json", ...numbers },
    { key: "t", value: "text", type: "text", ...numbers },
    { key: Uint8Array.of(255, 0), value: Uint8Array.of(0, 255), type: "binary", ...numbers },
  ]);
  assert.deepEqual([page.revision, page.cursor], [3, undefined]);
});

test("a range is read page by page, only as far as it is taken", async () => {
  const paths: string[] = [];
  const { client } = answering(({ path }) => {
    paths.push(path);
    const page = /cursor=p(\d)/.exec(path)?.[1] ?? "1";
    const items = [{ key: `a${page}` }, { key: `b${page}` }];
    const next = page === "3" ? {} : { cursor: `p${Number(page) + 1}` };
    return { status: 200, body: { items, revision: 9, ...next } };
  });
  const all = [];
  for await (const key of client.keys({ prefix: "x/", pageLimit: 2 })) all.push(key);
  assert.deepEqual(all, ["a1", "b1", "a2", "b2", "a3", "b3"]);
  assert.deepEqual(paths, [
    "/v1/kv?keys=true&prefix=x%2F&limit=2&forward=false",
    "/v1/kv?keys=true&prefix=x%2F&limit=2&cursor=p2&forward=false",
    "/v1/kv?keys=true&prefix=x%2F&limit=2&cursor=p3&forward=false",
  ]);
  paths.length = 0;
  for await (const key of client.keys("x/")) {
    assert.equal(key, "a1");
    break;
  }
  assert.equal(paths.length, 1);
});

test("the bytes of a value come as they are", async () => {
  const { client, cluster } = answering(({ path }) =>
    path.includes("/absent")
      ? { status: 404, body: { error: errorBody("NOT_FOUND") } }
      : { status: 200, body: "12345678901234567890" },
  );
  const bytes = await client.getBytes("n");
  assert.equal(Buffer.from(bytes ?? []).toString(), "12345678901234567890");
  assert.equal(cluster.seen[0]?.path, "/v1/kv/n?raw=true&forward=false");
  assert.equal(await client.getBytes("absent"), undefined);
});

test("stale reads stay with one configured node and are never redirected", async () => {
  const { client, cluster } = harness({ endpoints: "n2:8002" });
  await client.put("a", "1");
  cluster.seen.length = 0;
  await client.get("a", { consistency: "stale", minRevision: 1 });
  assert.deepEqual(
    cluster.seen.map(({ endpoint, path }) => endpoint + path),
    ["http://n2:8002/v1/kv/a?consistency=stale&minRevision=1"],
  );
});

test("an answer of another shape is an error, with an unknown outcome for a write", async () => {
  const { client } = answering(() => ({ status: 200, body: "<html>welcome</html>" }));
  const read = await rejection(client.get("a"));
  assert.ok(read instanceof UnexpectedResponseError && read.outcome === "not_applied");
  const write = await rejection(client.put("a", "1"));
  assert.ok(write instanceof UnexpectedResponseError && write.outcome === "unknown");
});

test("what cannot be sent is refused before anything is sent", async () => {
  const { client, cluster } = harness();
  const circle: unknown[] = [];
  circle.push(circle);
  const attempts = [
    () => client.put("", "x"),
    () => client.put("a", "\ud800"),
    () => client.putJson("a", undefined),
    () => client.putJson("a", circle),
    () => client.put("a", "x", { ifRevision: 1.5 }),
    () => client.get("a", { minRevision: -1 }),
  ];
  for (const attempt of attempts) {
    const error = await rejection(attempt());
    assert.ok(error instanceof InvalidArgumentError && error.outcome === "not_applied");
  }
  assert.throws(() => new KvClient({ endpoints: [] }), InvalidArgumentError);
  assert.equal(cluster.seen.length, 0);
});

/** Returns a value of the wrong type, as plain JavaScript could pass it. */
function untyped<Wanted>(value: unknown): Wanted {
  return value as Wanted;
}

test("a value of a wrong type is refused, not stored as no bytes", async () => {
  const { client, cluster } = harness();
  const wrong = [undefined, null, 5, Number.NaN, {}, [1, 256], new Date(0), () => {}, true];
  for (const value of [...wrong, Uint16Array.of(1, 2), ["a"], Promise.resolve("x")]) {
    const error = await rejection(client.put("a", untyped(value)));
    assert.ok(error instanceof InvalidArgumentError, String(value));
    assert.match(error.message, /^a value must be a string or a Uint8Array, not /);
  }
  for (const key of [undefined, null, 5, {}, [1, 2], Uint16Array.of(1)]) {
    for (const call of [client.put(untyped(key), "x"), client.get(untyped(key))]) {
      assert.ok((await rejection(call)) instanceof InvalidArgumentError, String(key));
    }
  }
  assert.equal(cluster.seen.length, 0);
});

test("bytes are bytes, whatever holds them, and in any realm", async () => {
  const { client, cluster } = harness();
  const bytes = Uint8Array.of(104, 105);
  const other = ["Uint8Array.of(104, 105)", "Uint8Array.of(104, 105).buffer"];
  for (const value of [...other.map((code) => runInNewContext(code)), bytes.buffer]) {
    await client.put("a", untyped(value));
    assert.deepEqual(cluster.seen.at(-1)?.body, bytes);
  }
});

test("options are refused by name, before anything is sent", async () => {
  const { client, cluster } = harness();
  const refusals = [
    [client.get("a", { timeoutMs: Number.NaN }), "timeoutMs must be a number of milliseconds"],
    [client.get("a", { timeoutMs: -1 }), "timeoutMs must be a number of milliseconds"],
    [client.get("a", untyped({ timeoutMs: "5s" })), "timeoutMs must be a number of milliseconds"],
    [client.get("a", untyped({ consistency: "strong" })), 'consistency must be "linearizable" or'],
    [client.get("a", untyped(5)), "options must be an object, not 5"],
    [client.put("a", "x", untyped({ ifRevison: 7 })), "put cannot use the option ifRevison"],
    [client.put("a", "x", untyped({ signal: {} })), "signal must be an AbortSignal, not Object"],
    [client.put("a", "x", untyped({ type: "yaml" })), 'type must be "text" or "json" or "binary"'],
    [client.delete("a", untyped({ ifRevision: "7" })), "ifRevision must be a whole number from 0"],
    [client.list(untyped({ prefix: 5 })), "prefix must be a string or a Uint8Array, not 5"],
    [client.entries(untyped({ pagelimit: 5 })).next(), "entries cannot use the option pagelimit"],
    [client.status(untyped({ endpoint: 1 })), "endpoint must be a string, not 1"],
    [client.status(untyped({ endpoint: hostname })), "endpoint must be a string, not a function"],
  ] as const;
  for (const [call, message] of refusals) {
    const error = await rejection(call);
    assert.ok(error instanceof InvalidArgumentError);
    assert.ok(error.message.startsWith(message), error.message);
  }
  assert.equal(cluster.seen.length, 0);
});

test("an option of another call, or of the program itself, is refused", async () => {
  const { client, cluster } = harness();
  const calls = [
    client.put("a", "1", untyped({ consistency: "linearizable" })),
    client.put("a", "1", untyped({ requestId: 5 })),
    client.get("a", untyped({ previous: true })),
    client.get("a", untyped({ ifRevision: 3 })),
    client.update("a", () => "2", untyped({ minRevision: 1 })),
  ];
  for (const error of await Promise.all(calls.map(rejection)))
    assert.match(String(error), /^InvalidArgumentError.* cannot use the option /u);
  assert.equal(cluster.seen.length, 0);
});

test("what plain JavaScript hands in is taken for the only thing that it can mean", async () => {
  const { client, cluster } = harness();
  const own = { timeoutMs: "500", previous: null, consistency: undefined };
  await client.put("a", "1", untyped({ ...own, previous: 1 }));
  await client.get("a", untyped(own));
  assert.deepEqual(
    cluster.seen.slice(1).map(({ path }) => path),
    ["/v1/kv/a?prev=true&forward=false", "/v1/kv/a?forward=false"],
  );
});

test("a record or a page may be handed in as options", async () => {
  const { client, cluster } = harness();
  await client.put("a", "1");
  const entry = { ...(await client.get("a")), type: "text", time: 5, principal: "me" } as const;
  await client.put("b", "2", entry);
  const page = { items: [entry], prefixes: [], revision: 1, cursor: undefined };
  await client.list({ ...page, prefix: "b" }).catch(() => {});
  assert.deepEqual(
    cluster.seen.slice(-2).map(({ path }) => path),
    ["/v1/kv/b?forward=false", "/v1/kv?prefix=b&forward=false"],
  );
});

test("what sounds like a condition is never passed over", async () => {
  const { client, cluster } = harness();
  const wishes = [
    "ifVersion",
    "ifrevision",
    "ifAbsnt",
    "expectedRevision",
    "match",
    "revision",
    "ttl",
    "nx",
    "XX",
    "ex",
    "px",
    "cas",
  ];
  for (const name of [...wishes, "lokc", "typ"]) {
    const error = await rejection(client.put("a", "1", untyped({ [name]: 7 })));
    assert.ok(error instanceof InvalidArgumentError, name);
  }
  for (const name of ["prefx", "strat", "ned", "limitt"]) {
    const error = await rejection(client.list(untyped({ [name]: "a" })));
    assert.ok(error instanceof InvalidArgumentError, name);
  }
  for (const options of [{ ifRevision: null }, { lock: null }]) {
    const error = await rejection(client.put("a", "1", untyped(options)));
    assert.ok(error instanceof InvalidArgumentError);
  }
  assert.ok(
    (await rejection(client.update("a", () => "1", untyped({ ifRevision: 7 })))) instanceof
      InvalidArgumentError,
  );
  assert.equal(cluster.seen.length, 0);
});

test("what Redis calls otherwise is refused with its name here, and a lock needs its work", async () => {
  const { client, cluster } = harness();
  const refused = await rejection(client.put("a", "1", untyped({ nx: true })));
  assert.match(String(refused), /cannot use the option nx; use ifAbsent/u);
  const idle = await rejection(client.lock("a", untyped(undefined)));
  assert.match(String(idle), /takes a function to run; elect gives the lock/u);
  assert.equal(cluster.seen.length, 0);
});

test("what would write less than it seems to is refused", async () => {
  const { client, cluster } = harness();
  for (const value of [new Map([["a", 1]]), new Set([1]), Promise.resolve({ a: 1 })]) {
    const error = await rejection(client.putJson("a", value));
    assert.match(String(error), /JSON cannot hold what is in a (?:Map|Set|Promise)$/u);
  }
  for (const name of ["prefix", "recurse", "recursive"]) {
    const error = await rejection(client.delete("a/", untyped({ [name]: true })));
    assert.match(String(error), /cannot use the option \w+; use deleteRange$/u);
  }
  for (const entries of [{ a: "1" }, [{ key: "a", value: "1" }], "ab", undefined]) {
    const error = await rejection(client.batch(untyped(entries)));
    assert.match(String(error), /batch takes pairs of a key and a value/u);
  }
  const number = await rejection(client.update("a", () => untyped(5)));
  assert.match(String(number), /not 5; for JSON, use putJson, or JSON\.stringify and \{ type/u);
  assert.ok(cluster.seen.every(({ method }) => method !== "PUT" && method !== "DELETE"));
});

test("a client's own options are checked when it is made", () => {
  const wrong = [
    [{ endpoints: undefined }, /^at least one endpoint is needed/],
    [{ timeoutMs: Number.NaN }, /^timeoutMs must be/],
    [{ retry: { tryTimeoutMs: -1 } }, /^tryTimeoutMs must be/],
    [{ retry: { tryTimeout: 5 } }, /^retry cannot use the option tryTimeout;/],
    [{ session: "no" }, /^session must be true or false/],
    [{ endpoints: 8001 }, /^endpoints must be a string or a list of strings, not 8001/],
  ] as const;
  for (const [options, message] of wrong) {
    assert.throws(
      () => new KvClient(untyped({ endpoints: "n1:8001", ...options })),
      (error) => error instanceof InvalidArgumentError && message.test(error.message),
    );
  }
});

test("closing lets writes finish, returns the session and refuses what comes after", async () => {
  const { client, cluster } = harness();
  const writes = [client.put("a", "1"), client.put("b", "2")];
  const closed = client.close();
  const late = rejection(client.put("c", "3"));
  await closed;
  await Promise.all(writes);
  assert.ok((await late) instanceof ClientClosedError);
  assert.ok((await rejection(client.get("a"))) instanceof ClientClosedError);
  assert.deepEqual(cluster.applied, ["PUT a 1", "PUT b 2"]);
  assert.equal(cluster.sessions.size, 0);
  await client.close();
});

test("closing twice waits for the same end", async () => {
  const { client, cluster } = harness();
  const write = client.put("a", "1");
  const closings = [client.close(), client[Symbol.asyncDispose]()];
  await closings[1];
  assert.equal(cluster.sessions.size, 0);
  await Promise.all([write, ...closings]);
});

test("closing never fails, and a client that wrote nothing has nothing to close", async () => {
  const { client, cluster, clock } = harness();
  await client.put("a", "1");
  cluster.fault = () => "refused";
  await clock.settle(client.close());
  const idle = harness();
  await idle.client.close();
  assert.equal(idle.cluster.seen.length, 0);
});

function errorBody(code: string) {
  return { code, message: "m", outcome: "not_applied", retryable: false };
}

test("times have a unit wherever they are given, and are sent as milliseconds", async () => {
  const sent: string[] = [];
  const { cluster, client } = harness();
  cluster.fault = ({ path, body }) => {
    sent.push(`${path.replace(/[?&]forward=false/u, "")} ${body ?? ""}`);
    if (path.startsWith("/v1/locks/a?")) return { status: 200, body: { token: 7 } };
    if (path.startsWith("/v1/txn")) return { status: 200, body: { succeeded: true, revision: 1 } };
    return undefined;
  };
  await client.put("a", "1", { ttl: "30m", timeout: "2s" });
  await client.update("a", () => "2", { ttl: "90s", timeout: "2s" });
  await client.txn().put("a", "3", { ttl: "1h" }).commit();
  await client.elect("a", { owner: "me", ttl: "20s", wait: "5s" });
  const wanted = [
    "/v1/kv/a?ttlMs=1800000 1",
    "/v1/kv/a?ttlMs=90000 2",
    '/v1/txn {"compare":[],"then":[{"op":"put","key":"a","value":"3","ttlMs":3600000}],"else":[]}',
    '/v1/locks/a {"owner":"me","ttlMs":20000,"waitMs":5000}',
  ];
  assert.deepEqual(
    wanted.filter((each) => !sent.includes(each)),
    [],
    sent.join("\n"),
  );
  const wrong: object = { ttl: 30 };
  const error = await rejection(client.put("a", "1", wrong));
  assert.ok(error instanceof InvalidArgumentError);
  assert.match(error.message, /ttl must be a time such as 30s, 5m or 1h, not 30/u);
});

test("the time of all calls can be given with a unit, too", async () => {
  const { cluster, clock, client } = harness({ timeout: "3s" });
  cluster.fault = () => "refused";
  const startMs = clock.now();
  const error = await clock.settle(rejection(client.get("a")));
  assert.match(String(error), /no answer within 3000 ms/u);
  assert.ok(clock.now() - startMs <= 3_000);
});

test("a client that wants JSON as text gets all digits, and writes them back", async () => {
  const { client, cluster } = harness({ json: "text" });
  const stored = '{"user":106242075399214372653}';
  const numbers = '"revision":1,"createRevision":1,"version":1';
  const record = `{"key":"chat","value":${stored},"type":"json",${numbers}}`;
  cluster.fault = ({ method }) => (method === "GET" ? { status: 200, body: record } : undefined);
  const entry = await client.get<string>("chat");
  assert.equal(entry?.value, stored);
  await client.put("chat", String(entry?.value), { type: "json" });
  assert.deepEqual(cluster.applied, [`PUT chat ${stored}`]);
});
