/** Builds HTTP requests for this store and for etcd's gateway. */
import type { Request } from "autocannon";
import { keyName } from "./key-space.ts";
import type { Load } from "./load.ts";

const ETCD_PUTS_AT_ONCE = 128;
const JSON_TYPE = { "content-type": "application/json" } as const;
const TEXT_TYPE = { "content-type": "text/plain" } as const;

export function httpRequest({ via, operation, valueBytes }: Load, key: number): Request {
  const isWrite = operation === "write";
  const value = "x".repeat(valueBytes);
  if (via === "gateway") {
    const fields = { key: btoa(keyName(key)), ...(isWrite ? { value: btoa(value) } : {}) };
    const path = isWrite ? "/v3/kv/put" : "/v3/kv/range";
    return { method: "POST", path, headers: JSON_TYPE, body: JSON.stringify(fields) };
  }
  const path = `/v1/kv/${keyName(key)}`;
  return isWrite
    ? { method: "PUT", path, headers: TEXT_TYPE, body: value }
    : { method: "GET", path };
}

/** Writes every key once. */
export async function fillByGateway(address: string, keys: number, valueBytes: number) {
  const value = btoa("x".repeat(valueBytes));
  for (let from = 0; from < keys; from += ETCD_PUTS_AT_ONCE) {
    const count = Math.min(ETCD_PUTS_AT_ONCE, keys - from);
    const success = Array.from({ length: count }, (_, each) => ({
      requestPut: { key: btoa(keyName(from + each)), value },
    }));
    const body = JSON.stringify({ success });
    const response = await fetch(`http://${address}/v3/kv/txn`, { method: "POST", body });
    if (!response.ok) throw new Error(`a transaction was refused: ${await response.text()}`);
  }
}
