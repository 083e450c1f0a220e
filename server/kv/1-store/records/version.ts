/**
 * What all stores have in common about versions: how they are counted, and which of them are
 * changes.
 */
import type { DeletionCause } from "./record.ts";
import type {
  RecordChange,
  RecordNumbers,
  RecordStore,
  Removal,
  StoredRecord,
  Written,
} from "./record-store.ts";

export const NOBODY: Removal = { cause: "write", time: 0, principal: 0 };

/** The overhead of a record in memory, including unused space. */
const RECORD_OVERHEAD_BYTES = 256;

/** The size of a record, as counted for limits on the state. */
export function recordBytes(keyLength: number, valueLength: number): number {
  return RECORD_OVERHEAD_BYTES + keyLength + valueLength;
}

/** Returns the size that a record counts for. */
export type BytesOf = (record: Pick<StoredRecord, "key" | "valueBytes">) => number;

export const bytesOfRecord: BytesOf = ({ key, valueBytes }) =>
  recordBytes(key.to - key.from, valueBytes.to - valueBytes.from);

/**
 * Returns the first revision whose changes are kept, as clients of etcd count: it can be read and
 * watched. The records of the revision before it can be read, too, but not its changes.
 */
export function keptFrom({ compactedRevision }: Pick<RecordStore, "compactedRevision">): number {
  return compactedRevision === 0 ? 0 : compactedRevision + 1;
}

/** The state of a key from one revision on: a record or a deletion. */
export interface Version extends StoredRecord {
  readonly isDeletion: boolean;
  /** The cause of a deletion. */
  readonly cause: DeletionCause;
}

/** Returns the numbers for a write to a key, given the key's newest version. */
export function numbersOfWrite(
  newest: Pick<Version, "revision" | "createRevision" | "version" | "isDeletion"> | undefined,
  written: Written,
): RecordNumbers {
  const { type, revision, lease, expiresAt, time, principal, isTouch } = written;
  const isAlive = newest !== undefined && !newest.isDeletion;
  const createRevision = isAlive ? newest.createRevision : revision;
  const before = isAlive ? newest.version : 0;
  const isSame = isAlive && (isTouch === true || newest.revision === revision);
  const version = isSame ? before : before + 1;
  return { type, revision, createRevision, version, lease, expiresAt, time, principal };
}

/** A key that was created and deleted within one revision was never visible. */
export function isUnseen(version: Version, previous: Version | undefined): boolean {
  return version.isDeletion && previous?.isDeletion !== false;
}

export function changeOf(version: Version, before: Version | undefined): RecordChange {
  const { key, revision } = version;
  const previous = before?.isDeletion === false ? before : undefined;
  if (!version.isDeletion) return { kind: "put", key, revision, record: version, previous };
  const { cause, time, principal } = version;
  return { kind: "delete", key, revision, previous, cause, time, principal };
}
