/** One key's value and its revisions, as they were at one moment. */

import type { Int64 } from "../../../../storage/index.ts";
import type { SharedValue } from "../pieces/shared-value.ts";

/** The declared type of a value, which determines its form in JSON answers. */
export type ValueType = "json" | "text" | "binary";

/** What a key can have instead of a value. */
export type CollectionKind = "hash" | "set" | "sorted-set" | "list" | "stream";

/** Why a key was deleted: by a command, its deadline, its lease, an eviction or a new name. */
export type DeletionCause = "write" | "expired" | "lease" | "evicted" | "renamed";

/** HTTP shows a renamed key as one that a write has deleted. */
export function shownCause(cause: DeletionCause): Exclude<DeletionCause, "renamed"> {
  return cause === "renamed" ? "write" : cause;
}

/**
 * Keys and values are latin1 strings with one character per byte, so that `<` is byte order and a
 * small value needs no Buffer. Never use a substring of a longer string, which would stay in
 * memory.
 */
export type ByteString = string;

/** The summary of the deadlines in a hash that has any. */
export interface FieldDeadlines {
  /** The number of fields with a deadline. */
  readonly count: number;
  /** In cluster time. May be past, until an entry removes the field. */
  readonly earliest: number;
}

/** What a revision has done to the deadlines in a hash. Keyspace events are made from it. */
export type DeadlineChange = "fields-expired" | "deadlines-set";

export interface CollectionView {
  readonly kind: CollectionKind;
  readonly length: number;
  /**
   * The size including the elements, as counted for limits on the state. Absent in results of
   * commands.
   */
  readonly bytes?: number | undefined;
  /** Absent in results of commands. */
  readonly deadlines?: FieldDeadlines | undefined;
  /** Present only in the records of changes. */
  readonly deadlineChange?: DeadlineChange | undefined;
}

export interface KvRecord {
  /** `length` costs nothing. `toString()` copies a shared value, so responses send its blocks. */
  readonly value: ByteString | SharedValue;
  readonly type: ValueType;
  /** The revision of the store that wrote this value. */
  readonly revision: number;
  /** The revision of the store that created the key. */
  readonly createRevision: number;
  /** The number of writes since the key was created, from 1. */
  readonly version: number;
  /** The lease with which the record ends; 0 for none. */
  readonly lease: Int64;
  /** In cluster time; 0 for never. */
  readonly expiresAt: number;
  /** The leader's wall-clock time of the write, for display; 0 if unknown. */
  readonly time: number;
  /** The number of the author; 0 if there are no tokens. */
  readonly principal: number;
  /**
   * Set if the key holds a collection; `value` is then empty. Only readers that were asked for
   * collections return such records.
   */
  readonly collection?: CollectionView | undefined;
  /**
   * Set for an old version whose large value was dropped (dropped-values.ts); `value` is then
   * empty. A reader of the past that needs the value must answer as for a compacted revision.
   */
  readonly isDropped?: true;
  /** The length of the value, for a reader that asked for nothing else; `value` is then empty. */
  readonly wholeLength?: number;
}
