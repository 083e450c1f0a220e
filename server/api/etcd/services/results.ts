/** Converts the results of the store to what etcd answers. */
import type { NestedDone, NestedResult } from "../../../kv/index.ts";
import type {
  RequestOperation,
  ResponseOperation,
  TransactionRequest,
  TransactionResponse,
} from "../wire/kv-messages.ts";
import type { Given } from "../wire/message.ts";
import { keyValueOf } from "./keys.ts";
import { arranged } from "./sorting.ts";

/** Returns the size of the keys and values that a transaction has read. */
export function bytesOfResult({ results }: NestedDone): number {
  let bytes = 0;
  for (const result of results) {
    if (result.kind === "nested") bytes += bytesOfResult(result);
    if (result.kind !== "read") continue;
    for (const { key, record } of result.items) bytes += key.length + record.value.length;
  }
  return bytes;
}

/** Inner headers only have a revision. */
export function responseOf(
  { success, failure }: TransactionRequest,
  { succeeded, revision, results }: NestedDone,
): Given<TransactionResponse> {
  const branch = succeeded ? success : failure;
  const responses = branch.map((operation, at) => answerOf(operation, results[at]));
  return { header: { revision }, succeeded, responses };
}

function answerOf(
  { request_range, request_put, request_txn }: RequestOperation,
  result: NestedResult | undefined,
): Given<ResponseOperation> {
  const header = { revision: result?.revision };
  switch (result?.kind) {
    case "put": {
      const { previous } = result;
      const prev_kv = previous && keyValueOf(request_put?.key ?? "", previous);
      return { response_put: { header, prev_kv } };
    }
    case "deleted": {
      const { deleted, previous } = result;
      const prev_kvs = previous.map(({ key, record }) => keyValueOf(key, record));
      return { response_delete_range: { header, deleted, prev_kvs } };
    }
    case "read": {
      if (request_range === undefined) throw new Error("a read answers a range");
      const kvs = result.items.map(({ key, record }) => keyValueOf(key, record));
      return { response_range: { header, ...arranged(kvs, result.count, request_range) } };
    }
    case "nested":
      if (request_txn === undefined) throw new Error("a transaction answers a transaction");
      // Inner transactions have an empty header.
      return { response_txn: { ...responseOf(request_txn, result), header: {} } };
    default:
      throw new Error("each operation has a result");
  }
}
