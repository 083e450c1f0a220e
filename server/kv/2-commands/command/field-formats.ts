/** The formats of the numbers, keys and values in commands. Numbers are little-endian. */

import {
  type ByteRange,
  type Bytes,
  rangeIn,
  textOf,
  wholeOf,
} from "../../1-store/bytes/byte-range.ts";
import { asBuffer, type FieldReader, type FieldWriter } from "../../1-store/bytes/bytes.ts";
import { FLAG, type Format } from "../../1-store/bytes/format.ts";
import { SnapshotFormatError, unsupportedCommand } from "../../1-store/errors.ts";
import { DATABASE_COUNT, databaseOf, nameOf } from "../../1-store/records/database.ts";
import { LONG_KEY_BYTES_MAX, SHORT_KEY_BYTES_MAX } from "../../1-store/records/key-length.ts";
import type { ByteString, ValueType } from "../../1-store/records/record.ts";
import { valueTypeCode, valueTypeOf } from "../../1-store/records/record-codec.ts";
import type { Range } from "./operation.ts";

export const U16: Format<number> = {
  write: (writer, number) => writer.u16(number),
  read: (reader) => reader.u16(),
};

const LARGE_COUNT = 0xffff;

/** Two bytes. In a command of feature level 6 or later, 0xffff means that four bytes follow. */
export const COUNT: Format<number> = {
  write(writer, count) {
    writer.u16(Math.min(count, LARGE_COUNT));
    if (count < LARGE_COUNT) return;
    writer.isOfLevel6 = true;
    writer.u32(count);
  },
  read(reader) {
    const count = reader.u16();
    return count === LARGE_COUNT && reader.isOfLevel6 ? reader.u32() : count;
  },
};

export const BIGINT: Format<bigint> = {
  write: (writer, number) => writer.int64(number),
  read: (reader) => reader.int64(),
};

export const F64: Format<number> = {
  write: (writer, number) => writer.f64(number),
  read: (reader) => reader.f64(),
};

/** A whole number that may be negative. */
export const WHOLE: Format<number> = { write: F64.write, read: (reader) => reader.whole() };

/** The flags of feature level 3, in which every byte except 1 means false. */
export const LENIENT_FLAG: Format<boolean> = {
  write: FLAG.write,
  read: (reader) => reader.u8() === 1,
};

export const VALUE_TYPE: Format<ValueType> = {
  write: (writer, type) => writer.u8(valueTypeCode(type)),
  read(reader) {
    const code = reader.u8();
    const type = valueTypeOf(code);
    if (type === undefined) throw unsupportedCommand("value type", code);
    return type;
  },
};

/** The length in four bytes, then the bytes. Reading returns a view, not a copy. */
export const VALUE: Format<ByteRange> = {
  write(writer, value) {
    writer.u32(lengthOf(value));
    writeBytes(writer, value);
  },
  read: (reader) => reader.range(reader.u32()),
};

/** From feature level 6 on, the high bits of a key's two-byte length hold its database. */
const DATABASE_SHIFT = 11;
/** From feature level 8 on, this length means that the real one follows in two more bytes. */
const LENGTH_FOLLOWS = 2 ** DATABASE_SHIFT - 1;

/**
 * A bound of a range: like a key, but it may be empty, or lie past the last database. A long bound
 * may have one byte more than a key, to end a range behind the longest key.
 */
export const BOUND: Format<ByteRange> = {
  write(writer, key) {
    const database = databaseIn(key);
    const name = database !== 0 && typeof key === "string" ? nameOf(key) : key;
    writer.isOfLevel6 ||= database !== 0;
    const length = lengthOf(name);
    if (length <= SHORT_KEY_BYTES_MAX) writer.u16(length + (database << DATABASE_SHIFT));
    else {
      writer.hasLongKeys = true;
      writer.u16(LENGTH_FOLLOWS + (database << DATABASE_SHIFT));
      writer.u16(length);
    }
    writeBytes(writer, name);
  },
  read(reader) {
    const both = reader.u16();
    if (both <= SHORT_KEY_BYTES_MAX) return reader.range(both);
    const database = both >> DATABASE_SHIFT;
    const length = readLength(reader, both % 2 ** DATABASE_SHIFT);
    const isValid = database === 0 || (reader.isOfLevel6 && database <= DATABASE_COUNT);
    if (isValid && length !== undefined) return rangeIn(database, reader.range(length));
    throw new SnapshotFormatError("a key is longer than any can be");
  },
};

/** Returns undefined for a length that no bound can have. Each length has only one form. */
function readLength(reader: FieldReader, first: number): number | undefined {
  if (first <= SHORT_KEY_BYTES_MAX) return first;
  if (first !== LENGTH_FOLLOWS || !reader.isOfLevel8) return undefined;
  const length = reader.u16();
  return length > SHORT_KEY_BYTES_MAX && length <= LONG_KEY_BYTES_MAX + 1 ? length : undefined;
}

/** The length, then at least one byte. */
export const KEY: Format<ByteRange> = {
  write: BOUND.write,
  read(reader) {
    const key = BOUND.read(reader);
    const length = key.to - key.from;
    if (length > 0 && length <= LONG_KEY_BYTES_MAX && key.database !== DATABASE_COUNT) return key;
    throw new SnapshotFormatError("a key has a valid length, and its database exists");
  },
};

/** The names of locks, owners and system records follow the rules of short keys in database 0. */
export const NAME: Format<ByteString> = {
  write: KEY.write,
  read(reader) {
    const name = KEY.read(reader);
    if (name.database === undefined && lengthOf(name) <= SHORT_KEY_BYTES_MAX) return textOf(name);
    throw new SnapshotFormatError("a name is short, and has no database");
  },
};

/** Whether there is an end, then the start and the end. */
export const RANGE: Format<Range<ByteRange>> = {
  write(writer, { start, end }) {
    LENIENT_FLAG.write(writer, end !== undefined);
    BOUND.write(writer, start);
    if (end !== undefined) BOUND.write(writer, end);
  },
  read(reader) {
    const hasEnd = LENIENT_FLAG.read(reader);
    return { start: BOUND.read(reader), end: hasEnd ? BOUND.read(reader) : undefined };
  },
};

function lengthOf(bytes: Bytes): number {
  return isRange(bytes) ? bytes.to - bytes.from : bytes.length;
}

function databaseIn(key: Bytes): number {
  if (typeof key === "string") return databaseOf(key);
  return isRange(key) ? (key.database ?? 0) : 0;
}

function isRange(bytes: Bytes): bytes is ByteRange {
  return typeof bytes !== "string" && !(bytes instanceof Uint8Array);
}

function writeBytes(writer: FieldWriter, bytes: Bytes): void {
  if (typeof bytes === "string") writer.rawLatin1(bytes);
  else if (isRange(bytes)) writer.range(bytes);
  else writer.range(wholeOf(asBuffer(bytes)));
}
