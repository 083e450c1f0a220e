/** The records that the client returns, with typed values and decoded base64. */
import type { KeyDeletion, KeyRecord } from "./contract.ts";
import type { Key } from "./encoding/key.ts";

interface EntryBase {
  /** A Uint8Array only if the key is not valid UTF-8. */
  readonly key: Key;
  /** The revision of the store that wrote this value. */
  readonly revision: number;
  /** The revision of the store that created the key. */
  readonly createRevision: number;
  /** The number of writes since then, from 1. */
  readonly version: number;
  /** The remaining time when it was read; undefined if it does not expire. */
  readonly ttlMs?: number;
  /** The time of the write on the leader's clock, for display. */
  readonly time?: number;
  /** The name of the token that wrote it, if the cluster needs tokens. */
  readonly principal?: string;
}

/** `Json` is the type of JSON values, which is not checked. Use a collection to check it. */
export type Entry<Json = unknown> =
  | (EntryBase & { readonly type: "text"; readonly value: string })
  | (EntryBase & { readonly type: "binary"; readonly value: Uint8Array })
  /**
   * Parsed JSON. Whole numbers beyond 2^53 are rounded, so writing the value back would change
   * them. A client with the option `json: "text"` returns the text that was stored.
   */
  | (EntryBase & { readonly type: "json"; readonly value: Json });

/** A deletion in the history of a key. */
export interface DeletedVersion {
  readonly type: "deleted";
  readonly key: Key;
  readonly revision: number;
  /** Whether a client deleted it, its time ended, or its lease ended. */
  readonly cause: KeyDeletion["cause"];
  readonly time?: number;
  readonly principal?: string;
}

export type Version = Entry | DeletedVersion;

export function toVersion(version: KeyRecord | KeyDeletion): Version | undefined {
  if (version.type !== "deleted") return toEntry(version);
  const { type, cause, revision } = version;
  const key = toKey(version);
  if (key === undefined) return undefined;
  return { type, key, revision, cause, ...origin(version) };
}

/** Returns undefined if the record is inconsistent. */
export function toEntry(record: KeyRecord): Entry | undefined {
  const { value, revision, createRevision, version, ttlMs } = record;
  const key = toKey(record);
  if (key === undefined) return undefined;
  const ending = ttlMs === undefined ? {} : { ttlMs };
  const base = { key, revision, createRevision, version, ...ending, ...origin(record) };
  if (record.type === "json") return { ...base, type: "json", value };
  if (typeof value !== "string") return undefined;
  if (record.type === "text") return { ...base, type: "text", value };
  const bytes = fromBase64(value);
  return bytes === undefined ? undefined : { ...base, type: "binary", value: bytes };
}

/** Returns when and by whom the record was written, if known. */
function origin({ time, principal }: Pick<KeyRecord, "time" | "principal">) {
  return {
    ...(time === undefined ? {} : { time }),
    ...(principal === undefined ? {} : { principal }),
  };
}

export function toKey(item: Pick<KeyRecord, "key" | "keyEncoding">): Key | undefined {
  return item.keyEncoding === undefined ? item.key : fromBase64(item.key);
}

export function fromBase64(text: string): Uint8Array | undefined {
  try {
    const binary = atob(text);
    // `Uint8Array.from` would first collect every character in an array.
    const bytes = new Uint8Array(binary.length);
    for (let at = 0; at < bytes.length; at += 1) bytes[at] = binary.charCodeAt(at);
    return bytes;
  } catch {
    return undefined;
  }
}
