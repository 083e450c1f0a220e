/**
 * A change in an engine, under a key with its revision (little-endian):
 *
 *      0  its size for limits 4
 *      4  revision of the previous version 8, 0 for none
 *     12  1 for a deletion, plus 2 if the value of the previous version is separate 1
 *     13  the changed key
 */
import { type ByteRange, copyRange } from "../bytes/byte-range.ts";
import { placeOfChange, revisionOfChange } from "./entry-keys.ts";
import type { StoredVersion } from "./stored-version.ts";

const PREVIOUS_REVISION = 4;
const FLAGS = 12;
const IS_DELETION = 1;
const WAS_APART = 2;
const HEADER_BYTES = 13;
const OVERHEAD_BYTES = 64;

export interface StoredChange {
  readonly revision: number;
  /** The order among the changes of one revision. */
  readonly place: number;
  readonly key: ByteRange;
  readonly byteCount: number;
  readonly previousRevision: number;
  readonly isDeletion: boolean;
  readonly wasApart: boolean;
}

export function bytesOfChange({ key, byteCount }: StoredVersion): number {
  return OVERHEAD_BYTES + key.to - key.from + byteCount;
}

export function changeValue(version: StoredVersion): Buffer {
  const { key, previousRevision, isDeletion, wasApart } = version;
  const bytes = Buffer.allocUnsafe(HEADER_BYTES + key.to - key.from);
  bytes.writeUInt32LE(bytesOfChange(version), 0);
  bytes.writeDoubleLE(previousRevision, PREVIOUS_REVISION);
  bytes[FLAGS] = (isDeletion ? IS_DELETION : 0) + (wasApart ? WAS_APART : 0);
  copyRange(key, bytes, HEADER_BYTES);
  return bytes;
}

export function readChange(entryKey: Buffer, value: Buffer): StoredChange {
  const flags = value[FLAGS] ?? 0;
  return {
    revision: revisionOfChange(entryKey),
    place: placeOfChange(entryKey),
    key: { bytes: value, from: HEADER_BYTES, to: value.length },
    byteCount: value.readUInt32LE(0),
    previousRevision: value.readDoubleLE(PREVIOUS_REVISION),
    isDeletion: (flags & IS_DELETION) !== 0,
    wasApart: (flags & WAS_APART) !== 0,
  };
}
