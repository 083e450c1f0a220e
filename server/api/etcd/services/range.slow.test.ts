import assert from "node:assert/strict";
import { test } from "node:test";
import { encodePut } from "../../../kv/index.ts";
import { FakeGateway } from "../../http/testing/fake-gateway.ts";
import { type EtcdPort, withPort } from "../testing/etcd-port.ts";
import {
  PUT_REQUEST,
  PUT_RESPONSE,
  RANGE_REQUEST,
  RANGE_RESPONSE,
  type RangeRequest,
} from "../wire/kv-messages.ts";
import { GRANT_REQUEST, GRANT_RESPONSE } from "../wire/lease-messages.ts";
import type { Given } from "../wire/message.ts";

const RANGE = [RANGE_REQUEST, RANGE_RESPONSE] as const;
const ALL = { key: "\0", range_end: "\0" };

async function fill({ gateway }: EtcdPort, records: readonly (readonly [string, string])[]) {
  const writes = records.map(([key, value]) => {
    return new Promise<void>((resolve) => {
      gateway.submit({ command: encodePut({ key, value, type: "text" }), forward: true }, () =>
        resolve(),
      );
    });
  });
  await Promise.all(writes);
}

/** Returns the keys with their values, whether there are more, and how many there are in all. */
async function ask({ client }: EtcdPort, request: Given<RangeRequest>): Promise<string> {
  const found = await client.call("KV/Range", RANGE, request);
  if ("code" in found) return found.text;
  const shown = found.kvs.map(({ key, value }) => `${key}${value}`);
  return `${shown.join(" ")}${found.more ? " …" : ""} of ${found.count}`;
}

test("every option of a range does what it does in etcd", async () => {
  await withPort(async (port) => {
    await fill(
      port,
      [..."caba"].map((key, at) => [key, `${9 - at}`]),
    );
    const cases: readonly (readonly [Given<RangeRequest>, string])[] = [
      [{ key: "a" }, "a6 of 1"],
      [{ key: "x" }, " of 0"],
      [{ key: "a", count_only: true }, " of 1"],
      [ALL, "a6 b7 c9 of 3"],
      [{ ...ALL, limit: 2 }, "a6 b7 … of 3"],
      [{ ...ALL, limit: 3 }, "a6 b7 c9 of 3"],
      [{ ...ALL, keys_only: true }, "a b c of 3"],
      [{ ...ALL, count_only: true, limit: 1 }, " of 3"],
      [{ ...ALL, sort_order: 2, limit: 2 }, "c9 b7 … of 3"],
      [{ ...ALL, sort_target: 1 }, "b7 c9 a6 of 3"],
      [{ ...ALL, sort_target: 2, sort_order: 2 }, "b7 a6 c9 of 3"],
      [{ ...ALL, sort_target: 3, limit: 1 }, "b7 … of 3"],
      [{ ...ALL, sort_target: 3, sort_order: 1, limit: 1 }, "c9 … of 3"],
      [{ ...ALL, sort_order: 7 }, "etcdserver: invalid sort option"],
      [{ ...ALL, sort_target: 4, keys_only: true }, "a b c of 3"],
      [{ ...ALL, min_mod_revision: 4, limit: 1 }, "a6 … of 3"],
      [{ ...ALL, max_mod_revision: 4 }, "b7 c9 of 3"],
      [{ ...ALL, min_create_revision: 3, max_create_revision: 3 }, "a6 of 3"],
      [{ ...ALL, revision: 3 }, "a8 c9 of 2"],
      [{ key: "b", range_end: "\0" }, "b7 c9 of 2"],
      [{ key: "b", range_end: "a" }, " of 0"],
      [{ key: "a", revision: 6 }, "etcdserver: mvcc: required revision is a future revision"],
      [{ range_end: "b" }, "etcdserver: key is not provided"],
    ];
    for (const [request, answer] of cases) {
      assert.equal(await ask(port, request), answer, JSON.stringify(request));
    }
  });
});

test("a range of many keys is the same whether it is read in steps or not", async () => {
  await withPort(async (port) => {
    const keys = Array.from({ length: 3_000 }, (_, at) => `k${String(at).padStart(4, "0")}`);
    await fill(
      port,
      keys.map((key) => [key, "-"]),
    );
    const end = " of 3000";
    assert.equal(await ask(port, ALL), keys.map((key) => `${key}-`).join(" ") + end);
    const page = keys.slice(0, 600).map((key) => `${key}-`);
    assert.equal(await ask(port, { ...ALL, limit: 600 }), `${page.join(" ")} …${end}`);
    const last = keys
      .slice(-700)
      .toReversed()
      .map((key) => `${key}-`);
    assert.equal(
      await ask(port, { ...ALL, limit: 700, sort_order: 2 }),
      `${last.join(" ")} …${end}`,
    );
    const body = JSON.stringify({ key: "AA==", range_end: "AA==", keys_only: true });
    const answer = await fetch(`${port.url}/v3/kv/range`, { method: "POST", body });
    const { kvs, count } = Object(await answer.json());
    assert.equal(count, "3000");
    assert.deepEqual(
      kvs.map(({ key }: { readonly key: string }) => Buffer.from(key, "base64").toString()),
      keys,
    );
  });
});

test("large values reach a slow client as they were when it asked", () =>
  withPort(async (port) => {
    const { client, gateway } = port;
    const put = (key: string, value: string, lease = 0) =>
      client.call("KV/Put", [PUT_REQUEST, PUT_RESPONSE], { key, value, lease });
    const binary = "\xff123456".repeat(70_000);
    const text = "\xc3\xa9abcde".repeat(10_000);
    await client.call("Lease/LeaseGrant", [GRANT_REQUEST, GRANT_RESPONSE], { ID: 7, TTL: 600 });
    await Promise.all([put("a", binary, 7), put("b", text), put("c", "short")]);
    assert.deepEqual(
      [..."ab"].map((key) => gateway.reader.get(key)?.type),
      ["binary", "text"],
    );
    assert.ok((await ask(port, ALL)) === `a${binary} b${text} cshort of 3`);
    assert.ok((await ask(port, { ...ALL, sort_target: 4 })) === `cshort b${text} a${binary} of 3`);

    const slow = client.open("KV/Range");
    slow.pause();
    slow.send(RANGE_REQUEST, { key: "a" });
    slow.finish();
    await put("a", "x".repeat(binary.length));
    assert.ok((await ask(port, { key: "b" })) === `b${text} of 1`);
    assert.equal(slow.messages.length, 0);
    slow.resume();
    const [response] = await slow.take(RANGE_RESPONSE, 1);
    assert.deepEqual(
      response?.kvs.map((kv) => [kv.value === binary, kv.lease]),
      [[true, 7]],
    );
  }));

test("a range names the revision that it has read, also if a later write was answered", () =>
  withPort(async (port) => {
    const { client, gateway } = port;
    await fill(
      port,
      Array.from({ length: 300 }, (_, at) => [`k${at}`, "-"]),
    );
    const { revision } = gateway.reader;
    // A follower gets the result of a forwarded write before it has applied the write.
    const leader = new FakeGateway();
    await fill(
      { ...port, gateway: leader },
      Array.from({ length: revision }, () => ["k", "-"]),
    );
    gateway.submit = leader.submit.bind(leader);
    const put = await client.call("KV/Put", [PUT_REQUEST, PUT_RESPONSE], { key: "k0" });
    assert.equal("header" in put && put.header?.revision, revision + 1);
    for (const request of [{ key: "k0" }, ALL]) {
      const found = await client.call("KV/Range", RANGE, request);
      assert.equal("header" in found && found.header?.revision, revision);
    }
  }));
