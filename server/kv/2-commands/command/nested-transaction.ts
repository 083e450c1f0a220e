/**
 * Transactions that may contain other transactions, from feature level 4 on. They are answered
 * completely or refused as a whole: a range is never truncated, and a transaction that needs a
 * missing key or lease changes nothing.
 *
 * All conditions, including those of inner transactions, are checked before the first change.
 */
import type { Int64 } from "../../../../storage/index.ts";
import type { ByteRange } from "../../1-store/bytes/byte-range.ts";
import {
  choice,
  type Format,
  INT,
  list,
  openUnion,
  recursive,
  struct,
  U32,
  UINT,
  union,
} from "../../1-store/bytes/format.ts";
import { SnapshotFormatError, unsupportedCommand } from "../../1-store/errors.ts";
import type { ValueType } from "../../1-store/records/record.ts";
import { BOUND, KEY, U16, VALUE, VALUE_TYPE } from "./field-formats.ts";
import type { Range } from "./operation.ts";

/** A single key, or a range. */
export type Keys<Text = ByteRange> = { readonly key: Text } | Range<Text>;

interface NestedCompareOf<Text> {
  /** All records of a range must satisfy the condition. */
  readonly keys: Keys<Text>;
  readonly operator: "=" | "!=" | "<" | ">";
}

/**
 * If there are no records, a number is compared with 0, and a condition on the value is false
 * whatever its operator.
 */
export type NestedCompare<Text = ByteRange> =
  | (NestedCompareOf<Text> & {
      readonly target: "revision" | "create-revision" | "version" | "lease";
      readonly operand: Int64;
    })
  | (NestedCompareOf<Text> & { readonly target: "value"; readonly operand: Text });

export interface NestedPut<Text = ByteRange> {
  readonly kind: "put";
  readonly key: Text;
  /** Undefined to keep the value and its type. The key must exist then. */
  readonly value: Text | undefined;
  readonly type: ValueType;
  /** 0 for none. To keep lease and expiry, the key must exist. */
  readonly lease: Int64 | "keep";
  readonly wantPrevious: boolean;
}

export interface NestedDelete<Text = ByteRange> {
  readonly kind: "delete";
  readonly keys: Keys<Text>;
  readonly wantPrevious: boolean;
}

export interface NestedRead<Text = ByteRange> {
  readonly kind: "read";
  readonly keys: Keys<Text>;
  /** 0 for the newest revision, which includes the transaction's earlier operations. */
  readonly revision: number;
  /** The maximum number of records in the answer, 0 for none. The count includes all records. */
  readonly limit: number;
  /** `keys`: without values. */
  readonly wants: "records" | "keys" | "count";
}

export type NestedOperation<Text = ByteRange> =
  | NestedPut<Text>
  | NestedDelete<Text>
  | NestedRead<Text>
  | { readonly kind: "transaction"; readonly transaction: NestedTransaction<Text> };

export interface NestedTransaction<Text = ByteRange> {
  readonly compares: readonly NestedCompare<Text>[];
  readonly whenMet: readonly NestedOperation<Text>[];
  readonly otherwise: readonly NestedOperation<Text>[];
}

/** Whether neither branch changes anything. Only then may a single node answer. */
export function readsOnly<Text>({ whenMet, otherwise }: NestedTransaction<Text>): boolean {
  return [...whenMet, ...otherwise].every((operation) =>
    operation.kind === "transaction" ? readsOnly(operation.transaction) : operation.kind === "read",
  );
}

// ---- Formats -----------------------------------------------------------------------------------

const SINGLE = 0;
const OPEN_RANGE = 1;
const RANGE = 2;

/** An unknown first byte is read as an open range. */
const KEYS: Format<Keys> = {
  write(writer, keys) {
    if ("key" in keys) {
      writer.u8(SINGLE);
      KEY.write(writer, keys.key);
      return;
    }
    writer.u8(keys.end === undefined ? OPEN_RANGE : RANGE);
    BOUND.write(writer, keys.start);
    if (keys.end !== undefined) BOUND.write(writer, keys.end);
  },
  read(reader) {
    const form = reader.u8();
    if (form === SINGLE) return { key: KEY.read(reader) };
    return { start: BOUND.read(reader), end: form === RANGE ? BOUND.read(reader) : undefined };
  },
};

const COMPARED = { operator: choice("=", "!=", "<", ">"), keys: KEYS };

const COMPARE: Format<NestedCompare> = union("target", {
  revision: [0, { ...COMPARED, operand: INT }],
  "create-revision": [1, { ...COMPARED, operand: INT }],
  version: [2, { ...COMPARED, operand: INT }],
  lease: [3, { ...COMPARED, operand: INT }],
  value: [4, { ...COMPARED, operand: VALUE }],
});

const WANT_PREVIOUS = 1;
const KEEP_VALUE = 2;
const KEEP_LEASE = 4;

/** Flags say whether the lease and the value are kept. A kept field is not encoded. */
const PUT: Format<NestedPut> = {
  write(writer, { key, value, type, lease, wantPrevious }) {
    const keeps = (value === undefined ? KEEP_VALUE : 0) | (lease === "keep" ? KEEP_LEASE : 0);
    writer.u8(keeps | (wantPrevious ? WANT_PREVIOUS : 0));
    KEY.write(writer, key);
    if (lease !== "keep") writer.int(lease);
    if (value === undefined) return;
    VALUE_TYPE.write(writer, type);
    VALUE.write(writer, value);
  },
  read(reader) {
    const flags = reader.u8();
    const key = KEY.read(reader);
    const lease = (flags & KEEP_LEASE) === 0 ? reader.int() : "keep";
    const isKept = (flags & KEEP_VALUE) !== 0;
    const type = isKept ? "binary" : VALUE_TYPE.read(reader);
    const value = isKept ? undefined : VALUE.read(reader);
    return { kind: "put", key, value, type, lease, wantPrevious: (flags & WANT_PREVIOUS) !== 0 };
  },
};

/** The other bits of the byte are ignored. */
const WANTS_PREVIOUS: Format<boolean> = {
  write: (writer, isWanted) => writer.u8(isWanted ? WANT_PREVIOUS : 0),
  read: (reader) => (reader.u8() & WANT_PREVIOUS) !== 0,
};

const WANTED = choice("records", "keys", "count");

const OPERATION: Format<NestedOperation> = openUnion(
  "kind",
  (code) => unsupportedCommand("nested operation", code),
  {
    put: [1, PUT],
    delete: [2, { wantPrevious: WANTS_PREVIOUS, keys: KEYS }],
    read: [3, { wants: WANTED, keys: KEYS, revision: UINT, limit: U32 }],
    transaction: [4, { transaction: recursive(() => NESTED_TRANSACTION) }],
  },
);

const BRANCHES: Format<NestedTransaction> = struct({
  compares: list(U16, COMPARE),
  whenMet: list(U16, OPERATION),
  otherwise: list(U16, OPERATION),
});

/** Each level of nesting uses stack frames. */
const DEPTH_MAX = 128;
/** The current depth of nesting while a transaction is read. */
let depth = 0;

export const NESTED_TRANSACTION: Format<NestedTransaction> = {
  write: BRANCHES.write,
  read(reader) {
    if (depth === DEPTH_MAX) throw new SnapshotFormatError("transactions are nested too deeply");
    depth += 1;
    try {
      return BRANCHES.read(reader);
    } finally {
      depth -= 1;
    }
  },
};
