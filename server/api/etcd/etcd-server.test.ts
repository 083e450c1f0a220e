import assert from "node:assert/strict";
import { test } from "node:test";
import { withPort } from "./testing/etcd-port.ts";
import { PUT_REQUEST, PUT_RESPONSE, RANGE_REQUEST, RANGE_RESPONSE } from "./wire/kv-messages.ts";

const PUT = [PUT_REQUEST, PUT_RESPONSE] as const;
const RANGE = [RANGE_REQUEST, RANGE_RESPONSE] as const;

test("a value that was put is found, with its revisions and the number of its writes", async () => {
  await withPort(async ({ client }) => {
    await client.call("KV/Put", PUT, { key: "a", value: "1" });
    const put = await client.call("KV/Put", PUT, { key: "a", value: "2", prev_kv: true });
    assert.ok("prev_kv" in put);
    assert.equal(put.prev_kv?.value, "1");
    const found = await client.call("KV/Range", RANGE, { key: "a" });
    assert.ok("kvs" in found);
    assert.deepEqual(found.kvs, [
      { key: "a", value: "2", create_revision: 2, mod_revision: 3, version: 2, lease: 0 },
    ]);
    assert.equal(found.header?.revision, 3);
    assert.equal(found.header?.raft_term, 3);
  });
});

test("an invalid request gets the code and the text of etcd", async () => {
  await withPort(async ({ client }) => {
    const ended = await client.call("KV/Put", PUT, { value: "1" });
    assert.deepEqual(ended, { code: 3, text: "etcdserver: key is not provided" });
    const unknown = await client.call("KV/Move", PUT, {});
    assert.deepEqual(unknown, { code: 12, text: "unknown method /etcdserverpb.KV/Move" });
  });
});

test("a thousand calls at once on one connection are all answered", async () => {
  await withPort(async ({ client }) => {
    const calls = Array.from({ length: 1_000 }, (_, at) =>
      client.call("KV/Put", PUT, { key: `k${at}`, value: "v".repeat(at) }),
    );
    for (const put of await Promise.all(calls)) assert.ok("prev_kv" in put);
    const all = { key: "k", range_end: "l" };
    const counted = await client.call("KV/Range", RANGE, { ...all, count_only: true });
    assert.ok("count" in counted);
    assert.equal(counted.count, 1_000);
    const found = await client.call("KV/Range", RANGE, all);
    assert.ok("kvs" in found);
    assert.equal(found.kvs.length, 1_000);
    assert.equal(found.kvs.find(({ key }) => key === "k999")?.value.length, 999);
  });
});

test("a value of a megabyte comes and goes through the windows of HTTP/2", async () => {
  await withPort(async ({ client }) => {
    const value = "0123456789abcdef".repeat(65_536);
    await client.call("KV/Put", PUT, { key: "large", value });
    const found = await client.call("KV/Range", RANGE, { key: "large" });
    assert.ok("kvs" in found);
    assert.equal(found.kvs[0]?.value, value);
  });
});

test("JSON on the same port has base64, integers as texts, and no initial values", async () => {
  await withPort(async ({ url }) => {
    const ask = async (path: string, body: object): Promise<unknown> => {
      const answer = await fetch(url + path, { method: "POST", body: JSON.stringify(body) });
      return [answer.status, await answer.json()];
    };
    const header = { cluster_id: "2806421961344199", member_id: "1", raft_term: "3" };
    assert.deepEqual(await ask("/v3/kv/put", { key: "Zm9v", value: "YmFy" }), [
      200,
      { header: { ...header, revision: "2" } },
    ]);
    const kv = { create_revision: "2", mod_revision: "2", version: "1", value: "YmFy" };
    assert.deepEqual(await ask("/v3/kv/range", { key: "Zm9v" }), [
      200,
      { header: { ...header, revision: "2" }, kvs: [{ key: "Zm9v", ...kv }], count: "1" },
    ]);
    const error = "etcdserver: key is not provided";
    assert.deepEqual(await ask("/v3/kv/range", {}), [400, { error, code: 3, message: error }]);
    const version = await fetch(`${url}/version`);
    assert.match(await version.text(), /^\{"etcdserver":"3\.6\.\d+","etcdcluster":"3\.6\.0"\}$/u);
  });
});

test("nothing is left of a client that has closed its connection", async () => {
  await withPort(async ({ server, client }) => {
    assert.equal(server.connectionCount, 1);
    await client.close();
    while (server.connectionCount > 0) await new Promise((resolve) => setImmediate(resolve));
  });
});
