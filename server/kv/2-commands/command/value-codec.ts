/**
 * The formats of the operations that use their byte of flags, or have a range. The flags say which
 * condition (bits 0 to 2) and which expiry (bits 3 and 4) follow, and whether the previous record
 * is requested (bit 5). From feature level 13 on, a put can have a second byte of flags (bit 7).
 */
import { unreachable } from "../../../../raft/index.ts";
import type { ByteRange } from "../../1-store/bytes/byte-range.ts";
import type { FieldReader, FieldWriter } from "../../1-store/bytes/bytes.ts";
import { choice, type Format, type Writable } from "../../1-store/bytes/format.ts";
import { unsupportedCommand } from "../../1-store/errors.ts";
import { KEY, RANGE, VALUE, VALUE_TYPE, WHOLE } from "./field-formats.ts";
import type {
  AppendOperation,
  Condition,
  DeleteOperation,
  DeleteRangeOperation,
  Expiry,
  GetOperation,
  PutOperation,
  RangeOperation,
  SetExpiryOperation,
  SetRangeOperation,
} from "./operation.ts";

export interface FlaggedFormat<Operation> {
  readonly flagsOf: (operation: Writable<Operation>) => number;
  readonly write: (writer: FieldWriter, operation: Writable<Operation>) => void;
  readonly read: (reader: FieldReader, flags: number) => Operation;
}

const CONDITIONS: readonly Condition["kind"][] = ["none", "exists", "absent", "revision", "value"];
const EXPIRIES: readonly Expiry["kind"][] = ["none", "keep", "ttl", "lease"];
export const EXPIRY_CHANGE = choice("always", "unset", "set", "later", "earlier", "set-earlier");

const CONDITION_MASK = 0b111;
const EXPIRY_SHIFT = 3;
const EXPIRY_MASK = 0b11;
const WANT_PREVIOUS = 0b10_0000;
const WITH_DEADLINE = 0b100_0000;
const WITH_MORE_FLAGS = 0b1000_0000;
/** The first flag of a `delete-range`, and in the second byte of a put. */
const WITH_COLLECTIONS = 1;
const KEEPS_EXPIRY = 2;
/** These two only avert refusals of level 14, so earlier releases may ignore them, and do. */
const KEEPS_COLLECTIONS = 2;
const DELETES_COLLECTION = 0b1000_0000;
/** The flags of `get`. `append` and `set-range` have the first one. */
const ONLY_LENGTH = 1;
const WITH_POSITIONS = 2;

export const PUT: FlaggedFormat<PutOperation<ByteRange>> = {
  flagsOf: (put) =>
    flagsOf(put.condition, put.expiry, put.wantPrevious) |
    (put.withCollections === true || put.keepsExpiry === true ? WITH_MORE_FLAGS : 0),
  write(writer, { condition, expiry, type, key, value, withCollections, keepsExpiry }) {
    const more = (withCollections ? WITH_COLLECTIONS : 0) | (keepsExpiry ? KEEPS_EXPIRY : 0);
    if (more !== 0) writer.u8(more);
    writeCondition(writer, condition);
    writeExpiry(writer, expiry);
    VALUE_TYPE.write(writer, type);
    KEY.write(writer, key);
    VALUE.write(writer, value);
  },
  read(reader, flags) {
    const more = (flags & WITH_MORE_FLAGS) === 0 ? 0 : reader.u8();
    if (more > (WITH_COLLECTIONS | KEEPS_EXPIRY)) throw unsupportedCommand("flags", more);
    const condition = readCondition(reader, flags);
    const expiry = readExpiry(reader, flags);
    const type = VALUE_TYPE.read(reader);
    const wantPrevious = (flags & WANT_PREVIOUS) !== 0;
    const key = KEY.read(reader);
    const value = VALUE.read(reader);
    const put = { kind: "put", key, value, type, condition, expiry, wantPrevious } as const;
    if (more === 0) return put;
    const withCollections = (more & WITH_COLLECTIONS) !== 0;
    return { ...put, withCollections, keepsExpiry: (more & KEEPS_EXPIRY) !== 0 };
  },
};

export const DELETE: FlaggedFormat<DeleteOperation<ByteRange>> = {
  flagsOf: ({ condition, wantPrevious, withCollections }) =>
    flagsOf(condition, NO_EXPIRY, wantPrevious) | (withCollections ? DELETES_COLLECTION : 0),
  write(writer, { condition, key }) {
    writeCondition(writer, condition);
    KEY.write(writer, key);
  },
  read(reader, flags) {
    const condition = readCondition(reader, flags);
    const wantPrevious = (flags & WANT_PREVIOUS) !== 0;
    const deletion = { kind: "delete", key: KEY.read(reader), condition, wantPrevious } as const;
    return (flags & DELETES_COLLECTION) === 0 ? deletion : { ...deletion, withCollections: true };
  },
};

export const SET_EXPIRY: FlaggedFormat<SetExpiryOperation<ByteRange>> = {
  flagsOf: ({ expiry }) => flagsOf(NO_CONDITION, expiry, false),
  write(writer, { expiry, when, key }) {
    writeExpiry(writer, expiry);
    EXPIRY_CHANGE.write(writer, when);
    KEY.write(writer, key);
  },
  read(reader, flags) {
    const expiry = readExpiry(reader, flags);
    const when = EXPIRY_CHANGE.read(reader);
    return { kind: "set-expiry", key: KEY.read(reader), expiry, when };
  },
};

export const GET: FlaggedFormat<GetOperation<ByteRange>> = {
  flagsOf: ({ part }) =>
    part === undefined ? 0 : part === "length" ? ONLY_LENGTH : WITH_POSITIONS,
  write(writer, { key, part }) {
    KEY.write(writer, key);
    if (typeof part !== "object") return;
    WHOLE.write(writer, part.first);
    WHOLE.write(writer, part.last);
  },
  read(reader, flags) {
    const key = KEY.read(reader);
    if (has(reader, flags, ONLY_LENGTH)) return { kind: "get", key, part: "length" };
    if (!has(reader, flags, WITH_POSITIONS)) return { kind: "get", key };
    return { kind: "get", key, part: { first: WHOLE.read(reader), last: WHOLE.read(reader) } };
  },
};

export const APPEND: FlaggedFormat<AppendOperation<ByteRange>> = {
  flagsOf: flagsOfEdit,
  write(writer, { key, value }) {
    KEY.write(writer, key);
    VALUE.write(writer, value);
  },
  read(reader, flags) {
    const append = { kind: "append", key: KEY.read(reader), value: VALUE.read(reader) } as const;
    return has(reader, flags, ONLY_LENGTH) ? { ...append, onlyLength: true } : append;
  },
};

export const SET_RANGE: FlaggedFormat<SetRangeOperation<ByteRange>> = {
  flagsOf: flagsOfEdit,
  write(writer, { key, offset, value }) {
    KEY.write(writer, key);
    writer.u32(offset);
    VALUE.write(writer, value);
  },
  read(reader, flags) {
    const key = KEY.read(reader);
    const set = {
      kind: "set-range",
      key,
      offset: reader.u32(),
      value: VALUE.read(reader),
    } as const;
    return has(reader, flags, ONLY_LENGTH) ? { ...set, onlyLength: true } : set;
  },
};

/** Commands of earlier levels ignore these flags. */
function has({ isOfLevel8 }: FieldReader, flags: number, flag: number): boolean {
  return isOfLevel8 && (flags & flag) !== 0;
}

function flagsOfEdit({ onlyLength }: { readonly onlyLength?: boolean | undefined }): number {
  return onlyLength === true ? ONLY_LENGTH : 0;
}

export const READ_RANGE: Format<RangeOperation<ByteRange>> = {
  write: writeLimitedRange,
  read(reader) {
    const { start, end } = RANGE.read(reader);
    return { kind: "range", start, end, limit: reader.u32() };
  },
};

export const DELETE_RANGE: FlaggedFormat<DeleteRangeOperation<ByteRange>> = {
  flagsOf: ({ withCollections }) =>
    withCollections === undefined ? 0 : withCollections ? WITH_COLLECTIONS : KEEPS_COLLECTIONS,
  write: writeLimitedRange,
  read(reader, flags) {
    const { start, end } = RANGE.read(reader);
    const deletion = { kind: "delete-range", start, end, limit: reader.u32() } as const;
    if ((flags & (WITH_COLLECTIONS | KEEPS_COLLECTIONS)) === 0) return deletion;
    return { ...deletion, withCollections: (flags & WITH_COLLECTIONS) !== 0 };
  },
};

function writeLimitedRange(
  writer: FieldWriter,
  operation: Writable<DeleteRangeOperation<ByteRange> | RangeOperation<ByteRange>>,
): void {
  RANGE.write(writer, operation);
  writer.u32(operation.limit);
}

function flagsOf(condition: Condition, expiry: Expiry, wantPrevious: boolean): number {
  const expiryBits =
    (EXPIRIES.indexOf(expiry.kind) << EXPIRY_SHIFT) | (hasDeadline(expiry) ? WITH_DEADLINE : 0);
  return CONDITIONS.indexOf(condition.kind) | expiryBits | (wantPrevious ? WANT_PREVIOUS : 0);
}

export function hasDeadline(expiry: Expiry): expiry is Expiry & { readonly deadline: number } {
  return expiry.kind === "ttl" && expiry.deadline !== undefined;
}

function writeCondition(writer: FieldWriter, condition: Condition): void {
  if (condition.kind === "revision") writer.uint(condition.revision);
  else if (condition.kind === "value") writer.latin1(condition.value);
}

function writeExpiry(writer: FieldWriter, expiry: Expiry): void {
  if (expiry.kind === "ttl") writer.uint(expiry.ttlMs);
  else if (expiry.kind === "lease") writer.uint(expiry.lease);
  if (hasDeadline(expiry)) writer.uint(expiry.deadline);
}

const NO_CONDITION: Condition = { kind: "none" };
const NO_EXPIRY: Expiry = { kind: "none" };
const KEEP_EXPIRY: Expiry = { kind: "keep" };

function readCondition(reader: FieldReader, flags: number): Condition {
  const kind = knownOf(CONDITIONS, flags & CONDITION_MASK, "condition");
  switch (kind) {
    case "none":
      return NO_CONDITION;
    case "exists":
    case "absent":
      return { kind };
    case "revision":
      return { kind, revision: reader.uint() };
    case "value":
      return { kind, value: reader.latin1() };
    default:
      return unreachable(kind);
  }
}

function readExpiry(reader: FieldReader, flags: number): Expiry {
  const kind = knownOf(EXPIRIES, (flags >> EXPIRY_SHIFT) & EXPIRY_MASK, "expiry");
  switch (kind) {
    case "none":
      return NO_EXPIRY;
    case "keep":
      return KEEP_EXPIRY;
    case "ttl":
      return (flags & WITH_DEADLINE) === 0
        ? { kind, ttlMs: reader.uint() }
        : { kind, ttlMs: reader.uint(), deadline: reader.uint() };
    case "lease":
      return { kind, lease: reader.uint() };
    default:
      return unreachable(kind);
  }
}

function knownOf<Name>(names: readonly (Name | undefined)[], code: number, what: string): Name {
  const name = names[code];
  if (name === undefined) throw unsupportedCommand(what, code);
  return name;
}
