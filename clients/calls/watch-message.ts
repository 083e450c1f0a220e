/** The messages of a watch as parsed JSON, and their conversion for callers. */
import { type ChangeMessage, changeMessageSchema, type KeyDeletion } from "../contract.ts";
import { decode, decodeEntry, decodeKey } from "../encoding/decode.ts";
import type { Key } from "../encoding/key.ts";
import type { Entry } from "../entry.ts";

/** The change of one key by one revision. */
export type WatchedChange = {
  /** The replaced record, if it was requested and existed. */
  readonly previous?: Entry;
  /** There was a record, but it is too long or no longer kept. */
  readonly omitted?: "previous";
} & (
  | { readonly type: "put"; readonly key: Key; readonly entry: Entry }
  | { readonly type: "delete"; readonly key: Key; readonly cause: KeyDeletion["cause"] }
);

export interface DecodedMessage {
  readonly revision: number;
  readonly time: number | undefined;
  /** 1 for the first message of a revision. */
  readonly part: number;
  readonly isLast: boolean;
  readonly isSnapshot: boolean;
  readonly changes: readonly WatchedChange[];
}

export function decodeMessage(json: unknown): DecodedMessage {
  const { revision, time, part, last, snapshot, changes } = decode(changeMessageSchema, json);
  return {
    revision,
    time,
    part: part ?? 1,
    isLast: last ?? true,
    isSnapshot: snapshot ?? false,
    changes: changes.map((change) => decodeChange(change, revision)),
  };
}

function decodeChange(change: ChangeMessage["changes"][number], revision: number): WatchedChange {
  const key = decodeKey(change);
  const before = {
    ...(change.previous === undefined ? {} : { previous: decodeEntry(change.previous) }),
    ...(change.omitted === undefined ? {} : { omitted: change.omitted }),
  };
  if (change.type === "delete") return { type: "delete", key, cause: change.cause, ...before };
  const record = { ...change, type: change.valueType, revision: change.revision ?? revision };
  return { type: "put", key, entry: decodeEntry(record), ...before };
}

export type WatchEvent =
  | {
      readonly kind: "change";
      readonly revision: number;
      /** The time on the leader's clock; undefined if unknown. */
      readonly time: number | undefined;
      readonly changes: readonly WatchedChange[];
    }
  /** Some of the existing records, as they were at `revision`. */
  | { readonly kind: "snapshot"; readonly revision: number; readonly entries: readonly Entry[] }
  /** All records that existed when the watch began have been sent. */
  | { readonly kind: "synced"; readonly revision: number }
  /**
   * Changes are missing, or a snapshot was interrupted: discard everything, a new snapshot follows.
   */
  | { readonly kind: "reset" };
