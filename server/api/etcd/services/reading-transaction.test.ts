/** Tests which state a transaction sees if one node answers it without the log. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type EtcdPort, withPort } from "../testing/etcd-port.ts";
import {
  PUT_REQUEST,
  PUT_RESPONSE,
  TRANSACTION_REQUEST,
  TRANSACTION_RESPONSE,
  type TransactionRequest,
} from "../wire/kv-messages.ts";
import type { Given } from "../wire/message.ts";

const PLAIN = { request_range: { key: "a" } };
const SERIALIZABLE = { request_range: { key: "a", serializable: true } };

function transact({ client }: EtcdPort, request: Given<TransactionRequest>) {
  return client.call("KV/Txn", [TRANSACTION_REQUEST, TRANSACTION_RESPONSE], request);
}

test("a reading transaction is linearizable unless all its ranges are serializable", async () => {
  for (const request of [
    { success: [PLAIN] },
    { success: [SERIALIZABLE, PLAIN] },
    { success: [SERIALIZABLE], failure: [PLAIN] },
  ]) {
    await withPort(async (port) => {
      assert.ok("responses" in (await transact(port, request)));
      assert.equal(port.gateway.lastRead?.consistency, "linearizable", JSON.stringify(request));
    });
  }
});

test("a stale transaction has what this node has answered", async () => {
  await withPort(async (port) => {
    const put = [PUT_REQUEST, PUT_RESPONSE] as const;
    const written = await port.client.call("KV/Put", put, { key: "a", value: "1" });
    assert.ok("header" in written);
    await transact(port, { success: [SERIALIZABLE] });
    const { consistency, minRevision } = port.gateway.lastRead ?? {};
    assert.deepEqual([consistency, minRevision], ["stale", written.header?.revision]);
  });
});
