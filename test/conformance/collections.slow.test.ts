/** Collections through the client, with Redis commands as the other view of the data. */

import assert from "node:assert/strict";
import { afterEach, beforeEach, describe, test } from "node:test";
import type { ElementChange } from "../../clients/index.ts";
import { request } from "../../server/api/http/testing/http-fixture.ts";
import { encodeLease, encodeNested } from "../../server/kv/index.ts";
import { openKv } from "../../server/node/embed/memory/memory.ts";
import {
  closeAll,
  exported,
  imported,
  numbers,
  open,
  openFirst,
  post,
  store,
} from "./two-protocols.ts";

beforeEach(openFirst);
afterEach(closeAll);

describe("collections over HTTP", () => {
  test("elements of every type are added, read and removed", async () => {
    const { kv, redis } = store;
    const bytes = Uint8Array.of(0xff, 0);
    const changes: readonly ElementChange[] = [
      {
        type: "hash",
        add: [
          { name: "é", value: "1" },
          { name: bytes, value: bytes },
        ],
      },
      { type: "list", add: [{ value: "b" }, { value: "a" }] },
      { type: "set", add: [{ name: "" }, { name: "x" }] },
      {
        type: "sorted-set",
        add: [
          { name: "z", score: -Infinity },
          { name: "a", score: 1.5 },
        ],
      },
      {
        type: "stream",
        add: [
          {
            id: "1-1",
            fields: [
              ["a", "1"],
              ["a", bytes],
            ],
          },
          { id: "2-0", fields: [["", ""]] },
        ],
      },
    ];
    for (const { type, add = [] } of changes) {
      const added = await kv.changeElements(type, { type, add });
      assert.deepEqual(added.ok && [added.length, added.changed], [2, 2], type);
      assert.deepEqual((await kv.elements(type))?.elements, add);
      await kv.changeElements(type, { type, remove: add.slice(0, 1) });
      assert.deepEqual((await kv.elements(type))?.elements, add.slice(1));
    }
    assert.equal(await redis("ZSCORE sorted-set a"), "$3\r\n1.5\r\n");
    assert.equal(await redis("HGET hash \xff\0"), "$2\r\n\xff\0\r\n");
    assert.deepEqual((await kv.listKeys()).items, []);
  });

  test("pages of a list are not shifted by pops", async () => {
    const { kv, redis } = store;
    await redis("RPUSH l a b c d e");
    const first = await kv.elements("l", { limit: 2 });
    await redis("LPOP l");
    const second = await kv.elements("l", { limit: 2, cursor: first?.cursor });
    assert.deepEqual(second?.elements, [{ value: "c" }, { value: "d" }]);
    const last = await kv.elements("l", { limit: 3, reverse: true });
    const rest = await kv.elements("l", { reverse: true, cursor: last?.cursor });
    assert.deepEqual([rest?.elements, rest?.cursor], [[{ value: "b" }], undefined]);
  });

  test("the cursor of one key shows nothing of another", async () => {
    const { kv, redis } = store;
    await redis("SADD secret a b");
    await redis("SADD mine c");
    const { cursor } = (await kv.elements("secret", { limit: 1 })) ?? assert.fail();
    assert.deepEqual((await kv.elements("mine", { cursor }))?.elements, []);
  });

  test("keys of all types are listed with size and expiry, in folders of / and :", async () => {
    const { kv, redis } = store;
    for (const command of ["SET a:b 1", "SADD a/c 1", "SET n 123 PX 500", "RPUSH q x y"])
      await redis(command);
    const page = await kv.describeKeys({ delimiter: "/:", limit: 3 });
    const rest = await kv.describeKeys({ cursor: page.cursor });
    assert.deepEqual(page.prefixes, ["a/", "a:"]);
    const [value, list] = [...page.items, ...rest.items];
    assert.deepEqual([value?.key, value?.type, value?.bytes, value?.ttlMs], ["n", "text", 3, 500]);
    assert.deepEqual([list?.key, list?.type, list?.length], ["q", "list", 2]);
  });

  test("a repeated change is made once, and its answer can be looked up", async () => {
    const push = () =>
      post("/v1/collections/l", '{"type":"list","add":[{"value":"a"}]}', ["Idempotency-Key: k"]);
    const { status, ...answer } = await push();
    assert.deepEqual(await push(), { status, ...answer });
    assert.equal(await store.redis("LLEN l"), ":1\r\n");
    assert.deepEqual(
      JSON.parse((await request(store.port, "GET /v1/requests/k")).body).answer,
      answer,
    );
  });

  test("a bad change is refused as a whole", async () => {
    await store.redis("XADD s 5-0 a b");
    await store.redis("SET v 1");
    const { revision } = store.gateway.reader;
    const entry = (id: string) => `{"id":"${id}","fields":[["a","b"]]}`;
    for (const [key, body, code] of [
      ["k", '{"type":"map"}', "BAD_REQUEST"],
      ["k", '{"type":"set","ad":[]}', "BAD_REQUEST"],
      ["k", '{"type":"hash","add":[{"name":"a"}]}', "BAD_REQUEST"],
      ["k", '{"type":"set","add":[{"name":{"base64":"!"}}]}', "BAD_REQUEST"],
      ["k", '{"type":"set","add":[{"name":"\\ud800"}]}', "BAD_REQUEST"],
      [
        "k",
        JSON.stringify({ type: "set", add: numbers(1_001).map((name) => ({ name })) }),
        "BAD_REQUEST",
      ],
      ["k", '{"type":"set","moveFrom":"none"}', "NOT_FOUND"],
      ["k", '{"type":"set","moveFrom":"v"}', "WRONG_TYPE"],
      ["v", '{"type":"list","add":[{"value":"a"}]}', "WRONG_TYPE"],
      ["s", `{"type":"stream","add":[${entry("7-0")},${entry("6-0")}]}`, "BAD_REQUEST"],
      ["s", `{"type":"stream","add":[${entry("4-0")},${entry("6-0")}]}`, "BAD_REQUEST"],
      ["s", '{"type":"stream","maxLength":-1}', "BAD_REQUEST"],
    ]) {
      assert.equal((await post(`/v1/collections/${key}`, body)).error?.code, code, body);
    }
    assert.equal(store.gateway.reader.revision, revision);
  });

  test("replacing all elements keeps the expiry, and counts what was removed and added", async () => {
    const elementOf = {
      hash: (name: string) => ({ name, value: "new" }),
      list: (value: string) => ({ value }),
      set: (name: string) => ({ name }),
      "sorted-set": (name: string) => ({ name, score: 2 }),
    };
    const fill = {
      hash: "HSET k 0 old",
      list: "RPUSH k 0",
      set: "SADD k 0",
      "sorted-set": "ZADD k 1 0",
    };
    for (const type of ["hash", "list", "set", "sorted-set"] as const) {
      for (const [removed, added, changed] of [
        ["0", "1", 2],
        ["0", "0", type === "set" ? 1 : 2],
        ["01", "1", 2],
        ["100", "12", 3],
      ] as const) {
        for (const command of ["DEL k", fill[type], "PEXPIRE k 5000"]) await store.redis(command);
        const remove = [...removed].map((name) => (type === "list" ? { value: name } : { name }));
        const add = [...added].map((name) => elementOf[type](name));
        const body = JSON.stringify({ type, remove, add });
        const answer = await post("/v1/collections/k", body);
        assert.deepEqual([answer.length, answer.changed], [add.length, changed], body);
        const page = await store.kv.elements("k");
        assert.deepEqual([page?.elements, page?.ttlMs], [add, 5_000], body);
      }
    }
  });

  test("a list loses the first of equal items, and never one that the same call adds", async () => {
    const items = (values: string) => [...values].map((value) => ({ value }));
    const change = { type: "list", remove: items("aab"), add: items("ba") } as const;
    for (const [before, after] of [
      ["", "ba"],
      ["a0aca", "0caba"],
    ] as const) {
      await store.redis("DEL k");
      if (before !== "") await store.redis("RPUSH k", ...before);
      await store.kv.changeElements("k", change);
      assert.deepEqual((await store.kv.elements("k"))?.elements, items(after));
    }
  });

  test("a change that would meet a limit of its stream half-way changes nothing", async (t) => {
    const kv = openKv(":memory:");
    t.after(() => kv.close());
    const type = "stream";
    const groupsOf = (names: readonly string[]) => names.map((name) => ({ name, lastId: "0-0" }));
    const consumersOf = (names: readonly string[]) => names.map((name) => ({ group: "0", name }));
    const fields = [["a", "b"]] as const;
    const add = [{ id: "18446744073709551615-18446744073709551614", fields }];
    await kv.changeElements("s", { type, add, groups: groupsOf(numbers(999)) });
    const names = numbers(19_999);
    for (let at = 0; at < names.length; at += 1_000) {
      await kv.changeElements("s", { type, consumers: consumersOf(names.slice(at, at + 1_000)) });
    }
    const pending = ["x", "y"].map((consumer) => {
      return { group: "0", consumer, id: "1-0", idleMs: 0, deliveries: 1 };
    });
    const before = await kv.elements("s");
    for (const change of [
      { groups: groupsOf(["x", "y"]) },
      { consumers: consumersOf(["x", "y"]) },
      { pending },
      { add: [{ fields }, { fields }] },
    ]) {
      await assert.rejects(kv.changeElements("s", { type, maxLength: 0, ...change }), {
        code: "TOO_MANY_KEYS",
      });
      assert.deepEqual(await kv.elements("s"), before);
    }
    const due = pending.map((entry) => ({ ...entry, dueInMs: 1_000 }));
    await assert.rejects(kv.changeElements("s", { type, pending: due }), { code: "TOO_MANY_KEYS" });
    assert.deepEqual(await kv.elements("s"), before);
    const fitting = { groups: groupsOf(["0", "x"]), consumers: consumersOf(["0", "x"]) };
    const done = await kv.changeElements("s", { type, ...fitting });
    assert.equal(done.ok && done.changed, 2);
  });

  test("one call takes a thousand entries", async () => {
    const add = numbers(1_000).map((text) => ({ fields: [["n", text] as const] }));
    const done = await store.kv.changeElements(
      "s",
      { type: "stream", add, maxLength: 900 },
      { ttl: "1h" },
    );
    assert.deepEqual(done.ok && [done.length, done.ids?.length], [900, 1_000]);
  });
});

describe("an export of all types", () => {
  const FILLING = [
    "SET value \xff PX 9000",
    "HSET hash \xff \0",
    "PEXPIRE hash 5000",
    "ZADD scores inf a -2.5 b",
    "XADD s 1-1 a b",
    "XADD s 2-1 a b a c",
    "XADD s 3-1 c d",
    "XADD s 4-1 e f",
    "XDEL s 4-1",
    "XGROUP CREATE s g 0",
    "XGROUP CREATE s late $",
    "XGROUP CREATECONSUMER s g idle",
    "XREADGROUP GROUP g ann COUNT 2 STREAMS s >",
    "XCLAIM s g ben 0 2-1 IDLE 300",
    "XTRIM s MINID 2",
    "XGROUP CREATE empty g $ MKSTREAM",
    "XADD emptied 7-7 a b",
    "XDEL emptied 7-7",
    `RPUSH long ${numbers(2_500).join(" ")}`,
    "PEXPIRE long 7000",
    `SADD wide ${"\x01".repeat(900_000)} ${"n".repeat(2_000)}`,
  ];
  const VIEWS = [
    "KEYS *",
    "GET value",
    "HGETALL hash",
    "ZRANGE scores 0 -1 WITHSCORES",
    "LRANGE long 0 -1",
    "SMEMBERS wide",
    ...["value", "hash", "long", "s"].map((key) => `PTTL ${key}`),
    ...["s", "empty", "emptied"].flatMap((key) => [`XINFO STREAM ${key}`, `XINFO GROUPS ${key}`]),
    "XRANGE s - +",
    "XPENDING s g - + 10",
    "XINFO CONSUMERS s g",
  ];

  test("is the same data after an import, which skips or replaces existing keys", async () => {
    for (const command of FILLING) assert.doesNotMatch(await store.redis(command), /^-/u, command);
    const text = await exported(store);
    const copy = await open();
    assert.deepEqual(await imported(copy, text), { written: 8, skipped: 0 });
    await assert.rejects(imported(copy, text), /line 1: its key exists already: emptied/u);
    assert.deepEqual(await imported(copy, text, { existing: "skip" }), { written: 0, skipped: 8 });
    for (const command of ["SET hash other", "RPUSH long more", "PEXPIRE s 100"])
      await copy.redis(command);
    assert.deepEqual(await imported(copy, text, { existing: "overwrite" }), {
      written: 8,
      skipped: 0,
    });
    for (const view of VIEWS) assert.equal(await copy.redis(view), await store.redis(view), view);
  });

  test("shows one moment, although the keys change while it is read", async () => {
    const { gateway, redis } = store;
    await redis("RPUSH a x y");
    const held = gateway.reader.holdKeys();
    for (const command of ["LMOVE a b LEFT LEFT", "DEL a", "SET a 1"]) await redis(command);
    gateway.machine.tidy();
    assert.deepEqual(
      held.view.elements("a", { limit: 9 }).items.map(({ value }) => value),
      ["x", "y"],
    );
    assert.equal(held.view.get("b"), undefined);
    held.giveUp();
    assert.equal(held.isReadable, false);
  });

  test("that lacks a line of a collection leaves no part of it", async () => {
    await store.redis(`RPUSH long ${numbers(2_500).join(" ")}`);
    const [first, second, third] = (await exported(store)).split("\n");
    const copy = await open();
    await assert.rejects(imported(copy, `${first}\n${second}\n`), /line 2: .* incomplete/u);
    await assert.rejects(imported(copy, `${first}\n${third}\n`), /line 2: the rest of/u);
    await assert.rejects(imported(copy, `${second}\n${third}\n`), /line 1: it continues/u);
    assert.equal(await copy.redis("DBSIZE"), ":0\r\n");
  });

  test("can be made with curl", async () => {
    await store.redis("SADD s a");
    const text = await (await fetch(`http://127.0.0.1:${store.port}/v1/export`)).text();
    assert.deepEqual(await imported(await open(), text), { written: 1, skipped: 0 });
  });

  test("does not make a key permanent whose lease has an id beyond 2^53", async () => {
    const lease = 7_587_869_753_155_394_567n;
    const put = {
      kind: "put",
      key: "held",
      value: "x",
      type: "text",
      lease,
      wantPrevious: false,
    } as const;
    for (const command of [
      encodeLease({ kind: "grant", lease, ttlMs: 60_000 }),
      encodeNested({ compares: [], whenMet: [put], otherwise: [] }),
    ]) {
      await new Promise((done) => store.gateway.submit({ command, forward: false }, done));
    }
    const text = await exported(store);
    assert.match(text, /"leaseId":"7587869753155394567"/u);
    assert.deepEqual(await imported(await open(), text), { written: 0, skipped: 0 });
  });
});

describe("a database", () => {
  test("has its own keys in every call", async () => {
    const { kv } = store;
    const other = kv.database(15);
    await kv.put("a/1", "zero");
    await other.batch([
      ["a/1", "x"],
      ["a/2", "y"],
      ["b", "z"],
    ]);
    await other.changeElements("c", { type: "set", add: [{ name: "m" }] });
    await other.changeElements("d", { type: "set", moveFrom: "c" });
    const claimed = other.queue("q").claim({ wait: "30s" });
    await other.queue("q").add(1);
    assert.equal((await claimed)?.value, 1);
    const keys = [];
    for await (const key of other.keys({ pageLimit: 1, reverse: true })) keys.push(key);
    assert.deepEqual(keys, ["b", "a/2", "a/1"]);
    const page = await other.describeKeys({ delimiter: "/", limit: 2 });
    assert.deepEqual([page.prefixes, page.databases], [["a/"], [0, 15]]);
    assert.deepEqual(
      (await other.describeKeys({ cursor: page.cursor })).items.map(({ key }) => key),
      ["d", "q"],
    );
    await assert.rejects(kv.database(1).describeKeys({ cursor: page.cursor }), /another list/u);
    const { results } = await other.txn().range({ end: "b" }).commit();
    assert.equal(JSON.stringify(results).match(/"a\/\d"/gu)?.length, 2);
    const text = await exported({ ...store, kv: other });
    assert.deepEqual(await imported({ ...store, kv: other.database(2) }, text), {
      written: 5,
      skipped: 0,
    });
    assert.equal((await kv.database(2).history("b")).versions.length, 1);
    await assert.rejects(other.watch("a").next(), /only database 0/u);
    await assert.rejects(other.deleteRange(""), /all=true/u);
    assert.equal((await other.deleteRange({ all: true, collections: false })).deleted, 3);
    assert.deepEqual(
      (await kv.describeKeys()).items.map(({ key, bytes }) => [key, bytes]),
      [["a/1", 4]],
    );
  });
});

test("a token reaches only the collections and queues of its prefix and database", async () => {
  let token = "";
  const kv = openKv(":memory:", { client: { token: () => token } });
  const set = { type: "set", add: [{ name: "m" }] } as const;
  for (const key of ["own/s", "seen/s", "other"]) await kv.changeElements(key, set);
  await kv.database(1).changeElements("own/s", set);
  await kv.admin.createToken({ name: "root", admin: true });
  const roles = [
    { prefix: "own/", may: ["read", "write"] },
    { prefix: "seen/", may: ["read"] },
  ] as const;
  const shop = await kv.admin.createToken({ name: "shop", roles });
  await kv.admin.changeSettings({ tokensRequired: true });
  ({ token } = shop);
  assert.equal((await kv.elements("seen/s"))?.length, 1);
  assert.deepEqual((await kv.describeKeys({ prefix: "own/" })).databases, []);
  assert.equal((await kv.exportLines({ prefix: "own/" }).next()).value?.count, 1);
  await kv.queue("own/q").add(1);
  assert.equal((await kv.queue("own/q").claim())?.value, 1);
  for (const call of [
    () => kv.elements("other"),
    () => kv.database(1).elements("own/s"),
    () => kv.describeKeys(),
    () => kv.changeElements("seen/s", set),
    () => kv.changeElements("own/t", { type: "set", moveFrom: "seen/s" }),
    () => kv.queue("seen/q").add(1),
    () => kv.queue("seen/q").claim(),
    () => kv.queue("seen/q").acknowledge("1-1"),
  ]) {
    await assert.rejects(call, { code: "FORBIDDEN" }, String(call));
  }
  const headers = { authorization: `Bearer ${token}` };
  assert.equal((await kv.fetch("http://localhost/v1/export", { headers })).status, 403);
  await kv.close();
});

test("an export of all databases has only those that the token may read", async () => {
  let token = "";
  const kv = openKv(":memory:", { client: { token: () => token } });
  for (const db of [0, 1, 2]) await kv.database(db).put(`in ${db}`, "value");
  await kv.admin.createToken({ name: "root", admin: true });
  const roles = [
    { prefix: "", may: ["read"] },
    { prefix: "in", may: ["read"], db: 1 },
    { prefix: "", may: ["read"], db: 2 },
  ] as const;
  const reader = await kv.admin.createToken({ name: "reader", roles });
  await kv.admin.changeSettings({ tokensRequired: true });
  ({ token } = reader);
  let text = "";
  for await (const { bytes } of kv.exportLines({ allDatabases: true })) text += Buffer.from(bytes);
  assert.deepEqual(text.match(/in \d/gu), ["in 0", "in 2"]);
  await assert.rejects(kv.exportLines({ allDatabases: true, prefix: "in" }).next(), /all keys/u);
  await assert.rejects(kv.database(2).exportLines({ allDatabases: true }).next(), /Give either/u);
  await kv.close();
});
