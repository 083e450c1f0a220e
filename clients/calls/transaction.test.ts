import assert from "node:assert/strict";
import { test } from "node:test";
import type { Entry } from "../entry.ts";
import { InvalidArgumentError, TimeoutError, UnexpectedResponseError } from "../errors.ts";
import type { SeenRequest } from "../testing/fake-cluster.ts";
import { harness, rejection } from "../testing/harness.ts";

const VERSIONS = { revision: 7, createRevision: 7, version: 1 };
const RECORD = { key: "a", value: "1", type: "text", ...VERSIONS } as const;

/** Creates a client whose transactions get this answer, and records the requests. */
function answering(answer: object) {
  const { client, cluster } = harness();
  const sent: SeenRequest[] = [];
  cluster.fault = (request) => {
    if (request.path.split("?")[0] !== "/v1/txn") return undefined;
    sent.push(request);
    return { status: 200, body: { succeeded: true, revision: 7, ...answer } };
  };
  const bodies = () => sent.map(({ body }) => JSON.parse(String(body)));
  return { client, sent, bodies };
}

test("a transaction is sent as the server takes it", async () => {
  const { client, sent, bodies } = answering({ succeeded: false, results: [] });
  await client
    .txn()
    .ifAbsent("a")
    .ifRevision(Uint8Array.of(0xff), 3)
    .if("b", "version", ">=", 2)
    .if("b", "value", "!=", Uint8Array.of(0))
    .ifUnchanged({ prefix: "c/" }, 9)
    .put("a", 'say "ü"', { ttlMs: 500 })
    .put("j", "12345678901234567890", { type: "json" })
    .add("n", 2n ** 62n)
    .range({ start: "a", end: Uint8Array.of(0x62) }, 5)
    .deleteRange({ prefix: "old/" })
    .commit();
  const [{ body } = { body: null }] = sent;
  assert.match(String(body), /"value":12345678901234567890,/);
  assert.match(String(body), /"by":4611686018427387904\}/);
  const [{ compare, then, else: others }] = bodies();
  assert.deepEqual(compare, [
    { key: "a", target: "exists", value: false },
    { key: "/w==", keyEncoding: "base64", target: "revision", op: "=", value: 3 },
    { key: "b", target: "version", op: ">=", value: 2 },
    { key: "b", target: "value", op: "!=", value: "AA==", type: "binary" },
    { prefix: "c/", target: "changed", value: 9 },
  ]);
  assert.deepEqual(then[0], { op: "put", key: "a", value: 'say "ü"', ttlMs: 500 });
  assert.deepEqual(then.slice(3), [
    { op: "range", start: "YQ==", end: "Yg==", keyEncoding: "base64", limit: 5 },
    { op: "delete", prefix: "old/" },
  ]);
  assert.deepEqual(others, []);
});

test("each result has the type of its operation", async () => {
  const items = { items: [RECORD], more: true };
  const results = [VERSIONS, RECORD, null, { deleted: 2 }, items, RECORD];
  const { client } = answering({ results });
  const done = await client
    .txn()
    .put("a", "1")
    .get("a")
    .get("b")
    .deleteRange({ prefix: "c" })
    .range({ prefix: "a" }, 1)
    .add("a", 1)
    .commit();
  const [written, read, absent, deleted, range, sum] = done.results;
  const version: number = written.version;
  const present: Entry | undefined = read;
  const entries: readonly Entry[] = range;
  assert.deepEqual(
    [version, present?.value, absent, deleted, entries.length, sum.value],
    [1, "1", undefined, 2, 1, "1"],
  );
});

test("what follows else is answered when a condition does not hold", async () => {
  const { client } = answering({ succeeded: false, results: [RECORD] });
  const txn = client.txn().ifAbsent("a").put("a", "2").else().get("a");
  const done = await txn.commit();
  assert.equal(done.succeeded ? done.results[0].revision : done.results[0]?.value, "1");
});

test("results that did not come are missed by who looks at them", async () => {
  for (const answer of [{ omitted: "results" }, { results: [{ omitted: "record" }] }]) {
    const { client } = answering(answer);
    const done = await client.txn().get("a").commit();
    assert.equal(done.succeeded, true);
    assert.throws(
      () => done.results,
      (error) => error instanceof UnexpectedResponseError && error.outcome === "applied",
    );
  }
});

test("a batch writes and deletes, and is one transaction", async () => {
  const { client, bodies } = answering({ results: [VERSIONS, { deleted: 1 }] });
  const entries = new Map([
    ["a", "1"],
    ["b", null],
  ]);
  assert.deepEqual(await client.batch(entries), { revision: 7 });
  const then = [
    { op: "put", key: "a", value: "1" },
    { op: "delete", key: "b" },
  ];
  assert.deepEqual(bodies(), [{ compare: [], then, else: [] }]);
});

test("what would change the meaning of the rest is not sent", async () => {
  const { client, sent } = answering({});
  const txn = client.txn();
  assert.throws(() => txn.put("a", '1},{"op":"delete"', { type: "json" }), InvalidArgumentError);
  assert.throws(() => txn.put("a", "\ud800"), InvalidArgumentError);
  assert.throws(() => txn.deleteRange({}), InvalidArgumentError);
  assert.equal(sent.length, 0);
});

test("an update is made anew when somebody else was faster", async () => {
  const { client, cluster, clock } = harness();
  const seen: unknown[] = [];
  const updated = client.update("n", (entry) => {
    seen.push(entry?.value);
    if (seen.length <= 2) cluster.serve(rival(seen.length));
    return `${String(entry?.value)}+`;
  });
  const written = await clock.settle(updated);
  assert.deepEqual([seen, written?.revision], [[undefined, "1", "2"], 3]);
  assert.deepEqual(cluster.applied, ["PUT n 1", "PUT n 2", "PUT n 2+"]);
});

test("an update may leave a key as it is, or delete it", async () => {
  const { client, cluster } = harness();
  assert.equal(await client.update("n", () => null), undefined);
  await client.put("n", "1");
  assert.equal(await client.update("n", () => undefined), undefined);
  assert.deepEqual(await client.update("n", async () => null), {
    ok: true,
    deleted: true,
    revision: 2,
  });
  assert.deepEqual(cluster.applied, ["PUT n 1", "DELETE n"]);
});

test("an update that is never fast enough ends with its time", async () => {
  const { client, cluster, clock } = harness();
  let count = 0;
  const change = () => {
    count += 1;
    cluster.serve(rival(count));
    return "mine";
  };
  const error = await clock.settle(rejection(client.update("n", change, { timeoutMs: 1_000 })));
  assert.ok(error instanceof TimeoutError && clock.now() <= 1_000 && count > 3);
  assert.equal(error.outcome, "not_applied");
  assert.equal(error.message, `others were faster ${count} times within 1000 ms`);
});

test("a range is deleted until nothing is left of it", async () => {
  const { client, cluster } = harness();
  const paths: string[] = [];
  cluster.fault = ({ method, path }) => {
    if (method !== "DELETE" || !path.startsWith("/v1/kv")) return undefined;
    paths.push(path);
    const more = paths.length < 3;
    return { status: 200, body: { deleted: more ? 2_000 : 5, revision: paths.length, more } };
  };
  const wanted = { deleted: 4_005, revision: 3, revisions: [1, 2, 3] };
  assert.deepEqual(await client.deleteRange("a/"), wanted);
  assert.deepEqual(new Set(paths), new Set(["/v1/kv?prefix=a%2F&limit=2000&forward=false"]));
  await client.deleteRange({ all: true });
  assert.equal(paths.at(-1), "/v1/kv?all=true&limit=2000&forward=false");
});

function rival(value: number): SeenRequest {
  const headers = new Map<string, string>();
  return {
    endpoint: "http://n1:8001",
    method: "PUT",
    path: "/v1/kv/n",
    headers,
    body: String(value),
  };
}
