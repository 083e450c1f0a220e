/**
 * Encodes records for snapshots, frames and remembered answers.
 *
 * Type 1, revision 8, create revision 8, version 8, lease 8, expiry 8, then the value's length 4
 * and the value. If the highest bit of the type is set, time 8 and principal 8 follow the expiry:
 * records from below feature level 3 do not have them.
 */

import { unreachable } from "../../../../raft/index.ts";
import { checksumStep, checksumWord } from "../../../../storage/index.ts";
import { type ByteRange, isEqual, lengthOf } from "../bytes/byte-range.ts";
import type { Reader, Writer } from "../bytes/format.ts";
import { knownWordsOf } from "../bytes/words.ts";
import { crcOf } from "../pieces/checksum.ts";
import type { DeletionCause, KvRecord, ValueType } from "./record.ts";
import type { RecordNumbers, StoredRecord } from "./record-store.ts";

const ASCII_MAX = 0x7f;
/** Bits that are never set in four ASCII characters. */
const BEYOND_ASCII = 0x80808080;
/** Up to this length, a loop is faster than calls of native code. */
const SHORT_BYTES = 240;

/**
 * The checksum of a value in the hash of the state: the CRC-32 of its bytes as characters in UTF-8,
 * where those above 127 take two bytes. The result is a signed integer, which needs no heap number.
 */
export function checksumOf(value: ByteRange): number {
  if (value.to - value.from > SHORT_BYTES) return value.checksum ?? crcOf(value);
  const { bytes, from, to } = value;
  const words = knownWordsOf(bytes);
  let sum = -1;
  let at = from;
  for (; at + 4 <= to; at += 4) {
    const word =
      words?.getInt32(at, true) ??
      (bytes[at] ?? 0) |
        ((bytes[at + 1] ?? 0) << 8) |
        ((bytes[at + 2] ?? 0) << 16) |
        ((bytes[at + 3] ?? 0) << 24);
    if ((word & BEYOND_ASCII) !== 0) break;
    sum = checksumWord(sum, word);
  }
  for (; at < to; at += 1) {
    const code = bytes[at] ?? 0;
    if (code <= ASCII_MAX) sum = checksumStep(sum, code);
    else sum = checksumStep(checksumStep(sum, 0xc0 | (code >>> 6)), 0x80 | (code & 0x3f));
  }
  return ~sum;
}

/** Compares values in pieces by their checksums, which is enough for a hint such as an event. */
export function haveSameValue(one: StoredRecord, other: StoredRecord): boolean {
  const { valueBytes: first } = one;
  const { valueBytes: second } = other;
  if (lengthOf(first) !== lengthOf(second)) return false;
  if (one.isDropped === true || other.isDropped === true) return true;
  if (first.checksum === undefined && second.checksum === undefined) return isEqual(first, second);
  return checksumOf(first) === checksumOf(second);
}

/** The index of a type is its code in commands, snapshots and frames; 0 is not used. */
const VALUE_TYPES: readonly (ValueType | undefined)[] = [undefined, "json", "text", "binary"];

/** Commands and snapshots use the same codes. */
export function valueTypeCode(type: ValueType): number {
  switch (type) {
    case "json":
      return 1;
    case "text":
      return 2;
    case "binary":
      return 3;
    default:
      return unreachable(type);
  }
}

export function valueTypeOf(code: number): ValueType | undefined {
  return VALUE_TYPES[code];
}

/** The codes of deletions differ from those of types, so that one byte can hold either. */
const DELETION_CODE_MIN = 64;

export function isDeletionCode(code: number): boolean {
  return code >= DELETION_CODE_MIN;
}

export function deletionCode(cause: DeletionCause): number {
  switch (cause) {
    case "write":
      return 64;
    case "expired":
      return 65;
    case "lease":
      return 66;
    case "evicted":
      return 67;
    case "renamed":
      return 68;
    default:
      return unreachable(cause);
  }
}

const DELETION_CAUSES: readonly (DeletionCause | undefined)[] = [
  "write",
  "expired",
  "lease",
  "evicted",
  "renamed",
];

export function deletionCauseOf(code: number): DeletionCause | undefined {
  return DELETION_CAUSES[code - DELETION_CODE_MIN];
}

const HAS_AUTHOR = 0x80;
const FORMS: readonly (RecordForm | undefined)[] = formsOfTypes();

interface RecordForm {
  readonly type: ValueType;
  readonly hasAuthor: boolean;
}

function formsOfTypes(): (RecordForm | undefined)[] {
  const forms: (RecordForm | undefined)[] = new Array(2 * HAS_AUTHOR).fill(undefined);
  for (const [code, type] of VALUE_TYPES.entries()) {
    if (type === undefined) continue;
    forms[code] = { type, hasAuthor: false };
    forms[code | HAS_AUTHOR] = { type, hasAuthor: true };
  }
  return forms;
}

export function writeRecord(writer: Writer, record: KvRecord): void {
  writeNumbers(writer, record);
  writer.latin1(record.value.toString());
}

/** Writes all fields before the value. */
export function writeNumbers(writer: Writer, record: RecordNumbers): void {
  const { time, principal } = record;
  const hasAuthor = time !== 0 || principal !== 0;
  writer.u8(valueTypeCode(record.type) | (hasAuthor ? HAS_AUTHOR : 0));
  writer.uint(record.revision);
  writer.uint(record.createRevision);
  writer.uint(record.version);
  writer.int(record.lease);
  writer.uint(record.expiresAt);
  if (!hasAuthor) return;
  writer.uint(time);
  writer.uint(principal);
}

export function readRecord(reader: Reader): KvRecord {
  const numbers = readNumbers(reader);
  return { value: reader.latin1(), ...numbers };
}

export function readNumbers(reader: Reader): RecordNumbers {
  const { type, hasAuthor } = reader.choice(FORMS);
  const revision = reader.uint();
  const createRevision = reader.uint();
  const version = reader.uint();
  const lease = reader.int();
  const expiresAt = reader.uint();
  const time = hasAuthor ? reader.uint() : 0;
  const principal = hasAuthor ? reader.uint() : 0;
  return { type, revision, createRevision, version, lease, expiresAt, time, principal };
}
