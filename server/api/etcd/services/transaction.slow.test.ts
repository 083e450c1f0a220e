import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeOperation } from "../../../kv/index.ts";
import { COLLECTIONS_LEVEL } from "../../../kv/testing/levels.ts";
import { FakeGateway } from "../../http/testing/fake-gateway.ts";
import { type EtcdPort, withPort } from "../testing/etcd-port.ts";
import {
  COMPACTION_REQUEST,
  DELETE_REQUEST,
  DELETE_RESPONSE,
  HEADER_ONLY,
  PUT_REQUEST,
  PUT_RESPONSE,
  RANGE_REQUEST,
  RANGE_RESPONSE,
  TRANSACTION_REQUEST,
  TRANSACTION_RESPONSE,
  type TransactionRequest,
} from "../wire/kv-messages.ts";
import type { Given } from "../wire/message.ts";

const TXN = [TRANSACTION_REQUEST, TRANSACTION_RESPONSE] as const;

function transact({ client }: EtcdPort, request: Given<TransactionRequest>) {
  return client.call("KV/Txn", TXN, request);
}

test("a transaction answers each of its operations, also those of inner ones", async () => {
  await withPort(async (port) => {
    const done = await transact(port, {
      compare: [{ target: 2, key: "a", mod_revision: 0 }],
      success: [
        { request_put: { key: "a", value: "1" } },
        {
          request_txn: {
            compare: [{ result: 1, key: "x", version: 5 }],
            failure: [{ request_range: { key: "a", range_end: "b" } }],
          },
        },
        { request_delete_range: { key: "c", range_end: "d", prev_kv: true } },
      ],
    });
    assert.ok("responses" in done);
    const [put, inner, deleted] = done.responses;
    assert.equal(done.succeeded, true);
    assert.equal(put?.response_put?.header?.revision, done.header?.revision);
    assert.equal(inner?.response_txn?.succeeded, false);
    assert.equal(inner?.response_txn?.responses[0]?.response_range?.kvs[0]?.value, "1");
    assert.equal(deleted?.response_delete_range?.deleted, 0);
  });
});

test("an invalid transaction changes nothing, and says what etcd would say", async () => {
  await withPort(async (port) => {
    const put = { request_put: { key: "a", value: "1" } };
    const cases: readonly (readonly [Given<TransactionRequest>, string])[] = [
      [{ success: [put, put] }, "etcdserver: duplicate key given in txn request"],
      [{ success: Array(129).fill(put) }, "etcdserver: too many operations in txn request"],
      [{ compare: [{}] }, "etcdserver: key is not provided"],
      [{ success: [{}] }, "etcdserver: key not found"],
      [
        { success: [put, { request_put: { key: "b", ignore_value: true } }] },
        "etcdserver: key not found",
      ],
      [
        { success: [put, { request_range: { key: "a", revision: 99 } }] },
        "etcdserver: mvcc: required revision is a future revision",
      ],
    ];
    for (const [request, text] of cases) {
      const ended = await transact(port, request);
      assert.ok("text" in ended);
      assert.equal(ended.text, text);
    }
    const found = await port.client.call("KV/Range", [RANGE_REQUEST, RANGE_RESPONSE], { key: "a" });
    assert.ok("count" in found);
    assert.equal(found.count, 0);
  });
});

test("a put can keep the value or the lease, and a range is deleted as one revision", async () => {
  await withPort(async ({ client }) => {
    const put = [PUT_REQUEST, PUT_RESPONSE] as const;
    await client.call("KV/Put", put, { key: "a", value: "1" });
    const kept = await client.call("KV/Put", put, { key: "a", ignore_value: true, prev_kv: true });
    assert.ok("prev_kv" in kept);
    assert.equal(kept.prev_kv?.value, "1");
    await client.call("KV/Put", put, { key: "b", value: "2" });
    const all = { key: "a", range_end: "\0", prev_kv: true };
    const deleted = await client.call("KV/DeleteRange", [DELETE_REQUEST, DELETE_RESPONSE], all);
    assert.ok("deleted" in deleted);
    assert.deepEqual(
      deleted.prev_kvs.map(({ key, value, version }) => [key, value, version]),
      [
        ["a", "1", 2],
        ["b", "2", 1],
      ],
    );
  });
});

test("a number beyond all that the store can have is a valid one", async () => {
  await withPort(async (port) => {
    const put = { request_put: { key: "b", value: "1" } };
    const all = { key: "\0", range_end: "\0" };
    for (const key of "ac") await transact(port, { success: [{ request_put: { key } }] });
    for (const number of [2 ** 32 + 1, 2 ** 60, 2 ** 63 - 1_024]) {
      const future = { request_range: { ...all, revision: number } };
      const text = "etcdserver: mvcc: required revision is a future revision";
      assert.deepEqual(await transact(port, { success: [put, future] }), { code: 11, text });
      const compact = [COMPACTION_REQUEST, HEADER_ONLY] as const;
      const compacted = await port.client.call("KV/Compact", compact, { revision: number });
      assert.deepEqual(compacted, { code: 11, text });
      const limited = { request_range: { ...all, limit: number } };
      const done = await transact(port, { success: [put, limited] });
      assert.ok("responses" in done);
      assert.equal(done.responses[1]?.response_range?.kvs.length, 3);
    }
  });
});

test("what was compacted is refused, and cannot be compacted again", async () => {
  await withPort(async ({ client }) => {
    const put = [PUT_REQUEST, PUT_RESPONSE] as const;
    for (const value of "1234") await client.call("KV/Put", put, { key: "a", value });
    const compact = (revision: number) =>
      client.call("KV/Compact", [COMPACTION_REQUEST, HEADER_ONLY], { revision });
    assert.ok("header" in (await compact(3)));
    const text = "etcdserver: mvcc: required revision has been compacted";
    assert.deepEqual(await compact(3), { code: 11, text });
    const at = (revision: number) =>
      client.call("KV/Range", [RANGE_REQUEST, RANGE_RESPONSE], { key: "a", revision });
    assert.deepEqual(await at(2), { code: 11, text });
    const kept = await at(3);
    assert.ok("kvs" in kept);
    assert.equal(kept.kvs[0]?.value, "2");
  });
});

test("an operation that seems to be of two kinds is done by the log, not by one node", async () => {
  await withPort(async (port) => {
    const before = port.gateway.submitted;
    const put = { key: "a", value: "1" };
    const done = await transact(port, { success: [{ request_put: put, request_txn: {} }] });
    assert.ok("responses" in done);
    assert.equal(port.gateway.submitted, before + 1);
  });
});

test("a key with a list of a Redis client can neither be created nor be read as a value", async () => {
  await withPort(async (port) => {
    const { gateway, client } = port;
    const how = { end: "last", onlyExisting: false } as const;
    const push = { kind: "push", key: "a", values: [Buffer.from("x")], ...how } as const;
    await new Promise((done) =>
      gateway.submit({ command: encodeOperation(push, {}), forward: false }, done),
    );
    const put = { key: "a", value: "1" };
    const created = await transact(port, {
      compare: [{ target: 1, key: "a", create_revision: 0 }],
      success: [{ request_put: put }],
    });
    assert.ok("succeeded" in created);
    assert.equal(created.succeeded, false);
    const asked = { ...put, prev_kv: true };
    const refused = await client.call("KV/Put", [PUT_REQUEST, PUT_RESPONSE], asked);
    assert.ok("text" in refused);
    assert.match(refused.text, /^raft-kv: the key has a collection, .* a put does not replace/u);
  });
});

type Operation = NonNullable<Given<TransactionRequest>["success"]>[number];

/** Returns `outer` times `outer` inner transactions, each with `inner` times these operations. */
function nested(outer: number, inner: number, operationsFor: (key: string) => Operation[]) {
  const level = (count: number, of: (at: number) => Operation[]) => ({
    success: Array.from({ length: count }, (_, at) => of(at)).flat(),
  });
  return level(outer, (a) => [
    {
      request_txn: level(outer, (b) => [
        { request_txn: level(inner, (c) => operationsFor(`k${a}.${b}.${c}`)) },
      ]),
    },
  ]);
}

test("a transaction that would hold every node for long is refused before the log", async () => {
  await withPort(async (port) => {
    const { submitted } = port.gateway;
    const all = { request_range: { key: "k", range_end: "l", keys_only: true } };
    const wide = nested(3, 20, (key) => [{ request_put: { key } }, all]);
    assert.match(JSON.stringify(await transact(port, wide)), /cover too many keys together/u);
    const many = nested(20, 50, (key) => [{ request_delete_range: { key } }]);
    assert.match(JSON.stringify(await transact(port, many)), /at most 20,000 operations/u);
    assert.equal(port.gateway.submitted, submitted);
    const narrow = nested(3, 20, (key) => [{ request_put: { key } }, { request_range: { key } }]);
    assert.ok("responses" in (await transact(port, narrow)));
  });
});

test("many ranges of a past revision cannot pass over the newer keys again and again", async () => {
  await withPort(async (port) => {
    const { revision } = port.gateway.reader;
    await transact(
      port,
      nested(10, 20, (key) => [{ request_put: { key } }]),
    );
    const past = { request_range: { key: "k", range_end: "l", revision } };
    const reading = (count: number) => transact(port, { success: new Array(count).fill(past) });
    assert.ok("responses" in (await reading(100)));
    assert.match(JSON.stringify(await reading(101)), /cover too many keys together/u);
  });
});

test("at level 5, the refusal of a large delete names the limit that holds", async () => {
  await withPort(
    async (port) => {
      await transact(
        port,
        nested(10, 50, (key) => [{ request_put: { key } }]),
      );
      await port.client.call("KV/Put", [PUT_REQUEST, PUT_RESPONSE], { key: "l" });
      const remove = (range_end: string) =>
        transact(port, { success: [{ request_delete_range: { key: "k", range_end } }] });
      assert.match(JSON.stringify(await remove("m")), /at most 5,000 keys/u);
      assert.match(JSON.stringify(await remove("l")), /"deleted":5000\b/u);
    },
    {},
    FakeGateway.at(COLLECTIONS_LEVEL),
  );
});
