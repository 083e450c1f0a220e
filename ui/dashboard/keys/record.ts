/**
 * Reads and writes one key without changing any byte. Values are never parsed and formatted again,
 * and every write contains the revision at which the user began.
 */
import { conditionOn, look, type Refused } from "../api.ts";
import { asText, type ByteString, escaped } from "../bytes.ts";
import type { Once } from "../once.ts";
import { inDatabase } from "../route.ts";

export interface Value {
  readonly bytes: Uint8Array<ArrayBuffer>;
  /** Undefined for binary values. */
  readonly text: string | undefined;
  /** The media type with which the value is written back. */
  readonly type: string;
  readonly revision: number;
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
  readonly revision: number | "any";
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
  return { bytes, text, type, revision: Number(found ?? 0) };
}

export function writeValue(
  once: Once,
  key: ByteString,
  { body, type, revision, ttl }: Written,
): Promise<Refused | undefined> {
  const headers = { "Content-Type": type, ...conditionOn(revision) };
  const expiry = ttl === undefined ? "&keepExpiry" : ttl === null ? "" : ttlQuery(ttl);
  return once.write(pathOf(key) + expiry, { method: "PUT", headers, body });
}

export function deleteKey(
  once: Once,
  key: ByteString,
  revision: number | "any",
  isCollection: boolean,
): Promise<Refused | undefined> {
  const path = pathOf(key) + (isCollection ? "&collections=true" : "");
  return once.write(path, { method: "DELETE", headers: conditionOn(revision) });
}

/** `ttl` is a time with a unit, as the user typed it. */
export function ttlQuery(ttl: string): string {
  return `&ttl=${encodeURIComponent(ttl.replaceAll(" ", ""))}`;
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
