import assert from "node:assert/strict";
import { test } from "node:test";
import { RequestLimits } from "./request-limits.ts";
import { type EtcdPort, withPort } from "./testing/etcd-port.ts";
import {
  PUT_REQUEST,
  PUT_RESPONSE,
  TRANSACTION_REQUEST,
  TRANSACTION_RESPONSE,
} from "./wire/kv-messages.ts";

const MIB = 1024 * 1024;
const TOO_LARGE = "etcdserver: request is too large";
const RAISED = { requestBytesMax: 6 * MIB, operationsMax: 10_000, valueLimit: () => 32 * MIB };

/** Returns the outcomes of a put of this size, as gRPC and as JSON. */
async function put({ client, url }: EtcdPort, bytes: number): Promise<readonly string[]> {
  const value = "v".repeat(bytes);
  const answer = await client.call("KV/Put", [PUT_REQUEST, PUT_RESPONSE], { key: "k", value });
  const body = JSON.stringify({ key: btoa("k"), value: btoa(value) });
  const json = await fetch(`${url}/v3/kv/put`, { method: "POST", body });
  const [, message = "done"] = /"message":"(.*?)"/u.exec(await json.text()) ?? [];
  return ["text" in answer ? answer.text : "done", message];
}

async function transact({ client }: EtcdPort, count: number): Promise<string> {
  const success = Array.from({ length: count }, (_, at) => ({ request_put: { key: `k${at}` } }));
  const types = [TRANSACTION_REQUEST, TRANSACTION_RESPONSE] as const;
  const answer = await client.call("KV/Txn", types, { success });
  return "text" in answer ? answer.text : `${answer.responses.length} done`;
}

test("a node with raised limits takes larger values and longer transactions", () =>
  withPort(async (port) => {
    assert.deepEqual(await put(port, 5 * MIB), ["done", "done"]);
    assert.equal(port.gateway.reader.get("k")?.value.length, 5 * MIB);
    assert.deepEqual(await put(port, 6 * MIB), [TOO_LARGE, TOO_LARGE]);
    assert.equal(await transact(port, 10_000), "10000 done");
  }, RAISED));

test("a node with lowered limits refuses in etcd's words", () =>
  withPort(
    async (port) => {
      assert.deepEqual(await put(port, 900), ["done", "done"]);
      assert.deepEqual(await put(port, 1_024), [TOO_LARGE, TOO_LARGE]);
      const [ofMessage] = await put(port, MIB);
      assert.match(String(ofMessage), /larger than max \(\d+ vs\. 525312\)/u);
      assert.equal(await transact(port, 2), "2 done");
      assert.equal(await transact(port, 3), "etcdserver: too many operations in txn request");
    },
    { requestBytesMax: 1_024, operationsMax: 2 },
  ));

test("a raised limit follows the limit on a value, but not below etcd's default", () => {
  let valueBytes = 0;
  const limits = new RequestLimits({ ...RAISED, valueLimit: () => valueBytes });
  for (const [valueMib, requestMib] of [
    [32, 6],
    [4, 4],
    [1, 1.5],
  ] as const) {
    valueBytes = valueMib * MIB;
    assert.equal(limits.requestBytesMax, requestMib * MIB);
  }
});
