/**
 * The head of a collection: the one record under the key's own name. Deleting, expiring, renaming
 * or overwriting a collection changes only its head, whatever the number of elements.
 *
 *     kind 1 | id 10 | number of elements 6 | their size 6 | [state of a stream]
 *
 * A hash with deadlines ends with their number (6) and the earliest (8).
 */

import { assert } from "../../../../raft/index.ts";
import { type ByteRange, newRange } from "../../1-store/bytes/byte-range.ts";
import type {
  CollectionKind,
  DeadlineChange,
  FieldDeadlines,
} from "../../1-store/records/record.ts";
import type { RecordStore, StoredRecord } from "../../1-store/records/record-store.ts";
import { type BytesOf, bytesOfRecord } from "../../1-store/records/version.ts";
import { setUint32, setUint48, uint32At, uint48At } from "../numbers/big-endian.ts";
import type { CollectionId } from "./element-key.ts";
import {
  STREAM_STATE_BYTES,
  type StreamState,
  streamStateAt,
  writeStreamState,
} from "./stream-records.ts";

export interface Head {
  readonly kind: CollectionKind;
  readonly id: CollectionId;
  /** The number of elements. */
  readonly length: number;
  /** The size of their records, as counted for limits on the state. */
  readonly bytes: number;
  /** Present if and only if the collection is a stream. */
  readonly stream?: StreamState | undefined;
  /** Present if and only if the collection is a hash in which a field has a deadline. */
  readonly deadlines?: FieldDeadlines | undefined;
}

/** A head has no type of value, so that field of its record says what changed the head. */
export const HEAD_CHANGES = {
  written: "binary",
  fieldsExpired: "text",
  deadlinesSet: "json",
} as const;

export function deadlineChangeOf({ type }: StoredRecord): DeadlineChange | undefined {
  if (type === HEAD_CHANGES.fieldsExpired) return "fields-expired";
  return type === HEAD_CHANGES.deadlinesSet ? "deadlines-set" : undefined;
}

/** A copy of a head that an operation changes and then saves. The collection keeps its deadline. */
export type ChangingHead = { -readonly [Field in keyof Head]: Head[Field] } & {
  readonly expiresAt: number;
};

/** The collection gets its id with its first element. */
export function newHead(kind: CollectionKind, revision: number): ChangingHead {
  return {
    kind,
    id: { revision, ordinal: 0 },
    length: 0,
    bytes: 0,
    stream: undefined,
    deadlines: undefined,
    expiresAt: 0,
  };
}

/**
 * Whether a key holds a value, or a collection of another kind than `wanted`. `head` is the key's
 * collection, if any; `members` stands for a set or a sorted set.
 */
export function isOtherThan(
  wanted: CollectionKind | "members",
  { records }: { readonly records: Pick<RecordStore, "find"> },
  key: ByteRange,
  head: Head | undefined,
): boolean {
  return head === undefined ? records.find(key) !== undefined : !isOfKind(wanted, head);
}

export function isOfKind(wanted: CollectionKind | "members", { kind }: Head): boolean {
  return wanted === "members" ? kind === "set" || kind === "sorted-set" : kind === wanted;
}

/** A member of a sorted set has two records, so it counts twice. */
export function recordsPerElement(kind: CollectionKind | "members"): number {
  return kind === "sorted-set" ? 2 : 1;
}

export const RECORDS_PER_DEADLINE = 2;

/** Returns the number of records that a collection has beside its head. */
export function recordsOf(head: Head | undefined): number {
  if (head === undefined) return 0;
  const ofDeadlines = RECORDS_PER_DEADLINE * (head.deadlines?.count ?? 0);
  return head.stream?.records ?? head.length * recordsPerElement(head.kind) + ofDeadlines;
}

/** The positions are part of the format. */
const COLLECTION_KINDS: readonly CollectionKind[] = ["hash", "set", "sorted-set", "list", "stream"];
const REVISION_AT = 1;
const ORDINAL_AT = 7;
const LENGTH_AT = 11;
const BYTES_AT = 17;
export const HEAD_BYTES = 23;
const EARLIEST_AT = 29;
export const HEAD_BYTES_WITH_DEADLINES = 37;

export function headBytes({ stream, deadlines }: Head): number {
  if (deadlines !== undefined) return HEAD_BYTES_WITH_DEADLINES;
  return HEAD_BYTES + (stream === undefined ? 0 : STREAM_STATE_BYTES);
}

export function writeHead(head: Head): ByteRange {
  const { kind, id, length, bytes, stream, deadlines } = head;
  const range = newRange(headBytes(head));
  const { bytes: value, from } = range;
  if (stream !== undefined) writeStreamState(value, from + HEAD_BYTES, stream);
  if (deadlines !== undefined) {
    setUint48(value, from + HEAD_BYTES, deadlines.count);
    value.writeDoubleBE(deadlines.earliest, from + EARLIEST_AT);
  }
  value[from] = COLLECTION_KINDS.indexOf(kind);
  setUint48(value, from + REVISION_AT, id.revision);
  setUint32(value, from + ORDINAL_AT, id.ordinal);
  setUint48(value, from + LENGTH_AT, length);
  setUint48(value, from + BYTES_AT, bytes);
  return range;
}

export function headIn(value: ByteRange): Head {
  const { bytes, from } = value;
  const kind = COLLECTION_KINDS[bytes[from] ?? COLLECTION_KINDS.length];
  assert(kind !== undefined, "a collection has a known kind");
  const revision = uint48At(bytes, from + REVISION_AT);
  const ordinal = uint32At(bytes, from + ORDINAL_AT);
  return {
    kind,
    id: { revision, ordinal },
    length: uint48At(bytes, from + LENGTH_AT),
    bytes: uint48At(bytes, from + BYTES_AT),
    stream: kind === "stream" ? streamStateAt(bytes, from + HEAD_BYTES) : undefined,
    deadlines: deadlinesIn(value),
  };
}

/** The head of a stream is longer than any other. */
export function deadlinesIn({ bytes, from, to }: ByteRange): FieldDeadlines | undefined {
  if (to - from !== HEAD_BYTES_WITH_DEADLINES) return undefined;
  const count = uint48At(bytes, from + HEAD_BYTES);
  return { count, earliest: bytes.readDoubleBE(from + EARLIEST_AT) };
}

/** The size of a collection with its elements, as counted for quotas. */
export const bytesOfCollection: BytesOf = (head) =>
  bytesOfRecord(head) + headIn(head.valueBytes).bytes;
