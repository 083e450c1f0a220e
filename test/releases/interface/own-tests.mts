// What the tests of a program do: they tell errors apart, and replace the client or its node.
import {
  type ClientErrorCode,
  type ConditionFailed,
  type Entry,
  type ErrorCode,
  type Fetch,
  type Key,
  KvClient,
  KvClientError,
  type KvClientOptions,
  type Outcome,
  type ReadOptions,
  RefusedError,
  type RetryPolicy,
  systemClock,
} from "raft-kv/client";

const endpoints = process.env["RAFT_KV_ENDPOINTS"] ?? "";
const kv = new KvClient({ endpoints });

// Errors by their code.
function isLate(error: unknown): boolean {
  return error instanceof RefusedError && (error.code === "BEHIND" || error.code === "NO_LEADER");
}
function explain(error: KvClientError): [ClientErrorCode, Outcome, number | undefined] {
  return [error.code, error.outcome, error.status];
}
const code: ErrorCode = new RefusedError("NOT_FOUND", "gone", { outcome: "not_applied" }).code;
const refusal = await kv.get("").catch((error: unknown) => error);
console.log(code, isLate(refusal), refusal instanceof KvClientError && explain(refusal)[0]);

// A refusal with more in it.
interface NamedRefusal extends ConditionFailed {
  readonly key: string;
}
const named: NamedRefusal = { key: "a", ok: false, current: undefined };

// A stand-in for the client, and answers without a node, for tests of one's own.
class Store implements Pick<KvClient, "get"> {
  async get(key: Key, _options?: ReadOptions): Promise<Entry | undefined> {
    return { key, type: "text", value: "a stand-in", revision: 1, createRevision: 1, version: 1 };
  }
}
const canned: Fetch = async (_url, { method }) => ({
  status: 200,
  headers: { get: () => null },
  text: async () =>
    JSON.stringify({
      key: "a",
      type: "text",
      value: method,
      revision: 1,
      createRevision: 1,
      version: 1,
    }),
  arrayBuffer: async () => new ArrayBuffer(0),
});
const retry: Partial<RetryPolicy> = { delayMsMax: 100 };
const options: KvClientOptions = {
  endpoints: "n1:8001",
  fetch: canned,
  clock: systemClock,
  retry,
};
const offline = new KvClient(options);
const shown = [await new Store().get(named.key), await offline.get("a")];
console.log(shown.map((entry) => entry?.value).join(", "));
await offline.close();
await kv.close();

/* Prints:
NOT_FOUND false INVALID_ARGUMENT
a stand-in, GET
*/
