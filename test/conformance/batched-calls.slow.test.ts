/** Each call of the client gives the same result or error alone and in a batch. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { BATCH_PATH } from "../../clients/contract.ts";
import { type Fetch, KvClientError } from "../../clients/index.ts";
import { fill, finished, membersOf, OWNERS, ROWS, type Row } from "./every-call.ts";
import { ObservedClient } from "./observed-client.ts";

/** Tokens, names of stores, ids of leases and dates differ between two stores. */
const RANDOM = /(?:rkv_|memory-)[\w-]+|\d{12,}/gu;
/** These methods must share requests. Others may, as a part of their work. */
const SHORT =
  /^(?:kv\.(?:get.*|put.*|delete|update.*|txn.*|batch|rateLimit|lease)|counter\..*|collection\.(?:get.*|put|delete|update)|txn\..*|lock\..*|lease\..*|job\..*|queue\.(?:addMany|addOnce|acknowledge|renew))$/u;

/**
 * A second call of the first two would wait for the first call's lock, or read its stream. The
 * others show the store's name, date or hash, and always travel alone.
 */
const NOT_COMPARABLE = ["kv.elect", "kv.importLines", "kv.exportLines", "kv.backup", "kv.status"];

type Rights = "no token" | "a reader's token" | "an idler's token";

interface Run {
  readonly outcomes: readonly string[];
  readonly hasBatch: boolean;
}

/** Makes the call twice at once, since a lone call is never in a batch. */
async function run(name: string, row: Row, rights: Rights, batch: boolean): Promise<Run> {
  const [, ownerName = "", method = ""] = /^(\w+)\.(.*)$/u.exec(name) ?? [];
  let hasBatch = false;
  let token = "";
  const wrap =
    (fetch: Fetch): Fetch =>
    (url, init) => {
      hasBatch ||= url.includes(BATCH_PATH);
      return fetch(url, init);
    };
  const client = new ObservedClient({ batch, token: () => token }, wrap);
  const { kv, store } = client;
  await fill(store);
  await row.before?.(store);
  const ownerOf = () =>
    client.settleLoading(Promise.resolve((row.owner ?? OWNERS[ownerName])?.(kv)));
  // The two owners of a lock need two locks.
  const first = await ownerOf();
  const owners = [first, ownerName === "lock" ? await kv.elect("other") : await ownerOf()];
  if (rights !== "no token") {
    const prefix = rights === "a reader's token" ? "" : "nothing/";
    await store.admin.createToken({ name: "root", admin: true });
    ({ token } = await store.admin.createToken({
      name: "ann",
      roles: [{ prefix, may: ["read"] }],
    }));
    await store.admin.changeSettings({ tokensRequired: true });
  }
  hasBatch = false;
  const calls = owners.map(async (owner: unknown) => {
    const key = membersOf(Object(owner)).get(method) ?? assert.fail(name);
    return finished(await Object(owner)[key](...row.args), method === "watch");
  });
  const outcomes = (await client.settleLoading(Promise.allSettled(calls))).map(textOf);
  const result = { outcomes, hasBatch };
  await client.clock.settle(kv.close());
  return result;
}

function hasGroup({ args }: Row): boolean {
  return args.some((argument) => "group" in Object(argument));
}

function textOf(settled: PromiseSettledResult<unknown>): string {
  if (settled.status === "fulfilled")
    return `${JSON.stringify(settled.value)}`.replace(RANDOM, "…");
  const { reason } = settled;
  if (!(reason instanceof KvClientError)) throw reason;
  const { name, code, outcome, status, message } = reason;
  return `${name} ${code} ${outcome} ${status}: ${message}`.replace(RANDOM, "…");
}

for (const rights of ["no token", "a reader's token", "an idler's token"] as const) {
  test(`Each call ends the same alone and in a batch, with ${rights}`, async () => {
    let refusals = 0;
    for (const [name, rows] of Object.entries(ROWS)) {
      if (NOT_COMPARABLE.includes(name)) continue;
      for (const row of [rows].flat()) {
        const alone = await run(name, row, rights, false);
        const together = await run(name, row, rights, true);
        assert.deepEqual(together.outcomes, alone.outcomes, name);
        assert.ok(!alone.hasBatch, name);
        // The second add to a group waits for the first.
        const isShort = SHORT.test(name) && !(name.startsWith("queue.add") && hasGroup(row));
        if (rights === "no token" && isShort) assert.ok(together.hasBatch, name);
        if (together.hasBatch && together.outcomes.join().includes("FORBIDDEN")) refusals += 1;
      }
    }
    assert.equal(refusals > 20, rights !== "no token", `${refusals} refusals in batches`);
  });
}

test("Locks that are asked for at once share requests, and a taken one fails no other", async () => {
  const paths: string[] = [];
  const { kv, store } = new ObservedClient({}, (fetch) => (url, init) => {
    paths.push(new URL(url).pathname);
    return fetch(url, init);
  });
  await store.elect("taken");
  const asked = ["a", "taken", "b"].map((name) => kv.elect(name, { waitMs: 0 }));
  const ends = await Promise.allSettled(asked);
  assert.deepEqual(
    ends.map((end) => (end.status === "fulfilled" ? end.value.name : end.reason.code)),
    ["a", "LOCK_HELD", "b"],
  );
  assert.deepEqual(paths, [BATCH_PATH]);
});

const VALUES = {
  text: 'größe\n"\\\u2028',
  bytes: new Uint8Array([0, 255, 10, 128]),
  empty: "",
  "a value that leaves no room for all": "x".repeat(30_000),
  "a large value": "ü".repeat(100_000),
};

for (const [name, value] of Object.entries(VALUES)) {
  test(`Calls in batches keep ${name}, in every database`, async () => {
    const client = new ObservedClient();
    const keys = Array.from({ length: 60 }, (_, at) => `a//../${at}`);
    const all = <Result>(call: (key: string) => Promise<Result>) =>
      client.clock.settle(Promise.all(keys.map(call)));
    for (const kv of [client.kv, client.kv.database(3)]) {
      assert.deepEqual(await all((key) => kv.get(key)), Array(60).fill(undefined));
      await all((key) => kv.put(key, value));
      const found = [
        ...(await all((key) => kv.get(key))),
        ...(await all((key) => kv.getMany([key]))).flat(),
        ...(await all((key) => kv.put(key, value, { previous: true }))).map((one) => one.previous),
      ];
      for (const entry of found) assert.deepEqual(entry?.value, value);
      for (const bytes of await all((key) => kv.getBytes(key)))
        assert.deepEqual(bytes, new Uint8Array(Buffer.from(value)));
    }
  });
}

test('With json: "text", calls in a batch keep digits and line breaks', async () => {
  const { kv } = new ObservedClient({ json: "text" });
  const texts = ['{"id":1234567890123456789}', '{\n  "id": 1.10\n}'];
  await Promise.all(texts.map((text, at) => kv.put(`${at}`, text, { type: "json" })));
  const entries = await Promise.all(texts.map((_, at) => kv.get(`${at}`)));
  assert.deepEqual(
    entries.map((entry) => entry?.value),
    texts,
  );
});
