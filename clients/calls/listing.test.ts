import assert from "node:assert/strict";
import { test } from "node:test";
import type { Key } from "../encoding/key.ts";
import { CompactedError } from "../errors.ts";
import type { FakeResponse } from "../testing/fake-cluster.ts";
import { harness } from "../testing/harness.ts";

const COMPACTED = { code: "COMPACTED", message: "gone", outcome: "not_applied", retryable: false };

/** Returns a client that gets these answers in order, and the queries that it sends. */
function answering(...answers: readonly FakeResponse[]) {
  const { client, cluster } = harness();
  const queries: string[] = [];
  cluster.fault = ({ path }) => {
    queries.push(decodeURIComponent(path.slice("/v1/kv".length).replace("&forward=false", "")));
    return answers[queries.length - 1];
  };
  return { client, queries };
}

const page = (keys: readonly string[], cursor?: string): FakeResponse => ({
  status: 200,
  body: { items: keys.map((key) => ({ key })), revision: 9, cursor },
});
const compacted = { status: 410, body: { error: COMPACTED, oldestRevision: 20, cursor: "now" } };

test("a page shows what a delimiter groups, in either order, as it was", async () => {
  const body = {
    items: [],
    prefixes: [{ key: "b/" }, { key: "/w==", keyEncoding: "base64" }],
    revision: 7,
  };
  const { client, queries } = answering({ status: 200, body });
  const { prefixes } = await client.list({
    prefix: "a",
    delimiter: "/",
    reverse: true,
    revision: 7,
  });
  assert.deepEqual(prefixes, ["b/", Uint8Array.of(0xff)]);
  assert.deepEqual(queries, ["?prefix=a&reverse=true&delimiter=/&revision=7"]);
});

test("a count is one number", async () => {
  const { client, queries } = answering({ status: 200, body: { count: 3, revision: 9 } });
  assert.equal(await client.count("a/"), 3);
  assert.deepEqual(queries, ["?count=true&prefix=a/"]);
});

test("options beside a prefix count as those within one object", async () => {
  const empty = page([]);
  const { client, queries } = answering(
    { status: 200, body: { count: 3, revision: 9 } },
    empty,
    empty,
  );
  await client.count("a/", { revision: 7 });
  for await (const _ of client.keys("a/", { revision: 7 }));
  for await (const _ of client.entries("a/", { revision: 7 }));
  assert.deepEqual(queries, [
    "?count=true&prefix=a/&revision=7",
    "?keys=true&prefix=a/&revision=7",
    "?prefix=a/&revision=7",
  ]);
});

/** Returns all keys of a scan, and its error if there is one. */
async function scanned(keys: AsyncIterable<Key>): Promise<readonly unknown[]> {
  const seen: unknown[] = [];
  try {
    for await (const key of keys) seen.push(key);
  } catch (error) {
    seen.push(error);
  }
  return seen;
}

test("a scan that outlives history goes on with what is there by then, if told so", async () => {
  const { client, queries } = answering(
    page(["a"], "p2"),
    compacted,
    page(["b"], "p3"),
    page(["c"]),
  );
  assert.deepEqual(await scanned(client.keys({ whenCompacted: "continue" })), ["a", "b", "c"]);
  assert.deepEqual(queries, [
    "?keys=true",
    "?keys=true&cursor=p2",
    "?keys=true&cursor=now",
    "?keys=true&cursor=p3",
  ]);
});

test("by default such a scan ends with an error that says where to go on", async () => {
  for (const options of [{}, { whenCompacted: "fail" }, { revision: 9 }] as const) {
    const { client } = answering(page(["a", "b"], "p2"), compacted);
    const [a, b, error] = await scanned(client.keys(options));
    assert.deepEqual([a, b], ["a", "b"]);
    assert.ok(error instanceof CompactedError);
    assert.deepEqual([error.code, error.oldestRevision, error.cursor], ["COMPACTED", 20, "now"]);
  }
});

test("a single page fails, too, unless its caller lets it go on", async () => {
  const { client, queries } = answering(page(["a"], "p2"), compacted, compacted, page(["b"]));
  const { cursor } = await client.listKeys({ prefix: "x" });
  await assert.rejects(client.listKeys({ prefix: "x", cursor }), { code: "COMPACTED" });
  const { items } = await client.listKeys({ prefix: "x", cursor, whenCompacted: "continue" });
  assert.deepEqual([items, queries[3]], [["b"], "?keys=true&prefix=x&cursor=now"]);
});

test("the history of a key has its values and its deletions", async () => {
  const numbers = { revision: 3, createRevision: 3, version: 1 };
  const versions = [
    { key: "a", type: "deleted", cause: "expired", revision: 4, time: 1_000 },
    { key: "a", type: "binary", value: "AP8=", ...numbers, time: 900 },
  ];
  const { client, queries } = answering({
    status: 200,
    body: { versions, revision: 9, more: true },
  });
  assert.deepEqual(await client.history("a", { limit: 2 }), {
    versions: [versions[0], { ...versions[1], value: Uint8Array.of(0, 255) }],
    hasMore: true,
  });
  assert.deepEqual(queries, ["/a?history=true&limit=2"]);
  const { client: other } = harness();
  assert.deepEqual(await other.history("never"), { versions: [], hasMore: false });
});
