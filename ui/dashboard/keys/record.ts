/**
 * Reads and writes one key without changing any byte. Values are never parsed and formatted again,
 * and every write contains the revision at which the user began.
 */
import { call, idempotencyKey, look, type Refused } from "../api.ts";
import { asText, type ByteString, escaped } from "../bytes.ts";
import { inDatabase } from "../route.ts";

export interface Value {
  readonly bytes: Uint8Array<ArrayBuffer>;
  /** Undefined for binary values. */
  readonly text: string | undefined;
  /** The media type with which the value is written back. */
  readonly type: string;
  readonly revision: number;
  /** True without a leader: then this is the node's own data. */
  readonly isStale: boolean;
}

export interface Version {
  readonly revision: number;
  readonly time: number;
  readonly type: string;
}

export interface Written {
  readonly body: string | Uint8Array<ArrayBuffer> | Blob;
  readonly type: string;
  /** The revision at which the user began; 0 if the key must not exist. */
  readonly revision: number;
  /** A time with a unit, or null for no expiry. By default an expiry or a lease stays. */
  readonly ttl?: string | null | undefined;
}

const BYTES = "application/octet-stream";

/** Reads the current value, or that of a revision. */
export async function readValue(key: ByteString, revision?: number): Promise<Value | Refused> {
  const at = revision === undefined ? "" : `&revision=${revision}`;
  const answer = await look(`${pathOf(key)}&raw=true${at}`);
  if (answer.kind === "refused") return answer;
  const { headers } = answer.response;
  const bytes = new Uint8Array(await answer.response.arrayBuffer());
  const type = headers.get("Content-Type") ?? BYTES;
  const [found] = /\d+/u.exec(headers.get("ETag") ?? "") ?? [];
  const text = type === BYTES ? undefined : asText(bytes);
  return { bytes, text, type, revision: Number(found ?? 0), isStale: answer.isStale };
}

/** Returns the new revision. */
export async function writeValue(
  key: ByteString,
  { body, type, revision, ttl }: Written,
): Promise<number | Refused> {
  const condition = revision === 0 ? { "If-None-Match": "*" } : { "If-Match": `"${revision}"` };
  const headers = { "Content-Type": type, "Idempotency-Key": idempotencyKey(), ...condition };
  const expiry =
    ttl === undefined ? "&keepExpiry" : ttl === null ? "" : `&ttl=${encodeURIComponent(ttl)}`;
  const answer = await call(pathOf(key) + expiry, { method: "PUT", headers, body });
  if (answer.kind === "refused") return answer;
  const written: { revision: number } = await answer.response.json();
  return written.revision;
}

export async function deleteValue(key: ByteString, revision: number): Promise<Refused | undefined> {
  const headers = { "If-Match": `"${revision}"`, "Idempotency-Key": idempotencyKey() };
  const answer = await call(pathOf(key), { method: "DELETE", headers });
  return answer.kind === "refused" ? answer : undefined;
}

/** Returns the versions, newest first. The type `deleted` marks deletions. */
export async function historyOf(key: ByteString): Promise<readonly Version[] | Refused> {
  const answer = await look(`${pathOf(key)}&history=true&limit=20`);
  if (answer.kind === "refused") return answer;
  const { versions }: { versions: readonly Version[] } = await answer.response.json();
  return versions;
}

/** The key is in the query, because a browser would resolve `..` in a path. */
function pathOf(key: ByteString): string {
  return inDatabase(`v1/kv?key=${escaped(key)}`);
}
