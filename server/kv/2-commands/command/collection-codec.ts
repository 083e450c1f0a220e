/** The formats of the fields of operations on collections. */

import type { ByteRange } from "../../1-store/bytes/byte-range.ts";
import {
  choice,
  FLAG,
  type Format,
  list,
  optional,
  U32,
  union,
} from "../../1-store/bytes/format.ts";
import { SnapshotFormatError } from "../../1-store/errors.ts";
import type { CollectionKind } from "../../1-store/records/record.ts";
import type { Amount, ElementPick, SetElementsOperation } from "./collection-operation.ts";
import { BIGINT, F64, KEY, VALUE, WHOLE } from "./field-formats.ts";

export const READ_KIND = choice("hash", "set", "sorted-set", "list", "members", "stream");

export const KIND: Format<CollectionKind> = {
  write: READ_KIND.write,
  read(reader) {
    const kind = READ_KIND.read(reader);
    if (kind !== "members") return kind;
    throw new SnapshotFormatError('the kind "members" is valid only in a read');
  },
};

export const SHOWN = choice("all", "names", "count");
export const WHEN = choice("always", "absent", "present");
export const THAN = choice("any", "greater", "less");

const SLICE = { isMinOpen: FLAG, isMaxOpen: FLAG, reverse: FLAG, offset: U32, limit: U32 };

export const PICK: Format<ElementPick<ByteRange>> = union("by", {
  name: [0, { names: list(U32, VALUE) }],
  rank: [1, { first: WHOLE, last: WHOLE, reverse: FLAG }],
  after: [2, { name: optional(VALUE), limit: U32 }],
  random: [3, { seed: U32, count: U32, isDistinct: FLAG }],
  score: [4, { min: F64, max: F64, ...SLICE }],
  lex: [5, { min: optional(VALUE), max: optional(VALUE), ...SLICE }],
});

export const AMOUNT: Format<Amount<ByteRange>> = union("kind", {
  integer: [0, { amount: BIGINT }],
  decimal: [1, { amount: VALUE }],
  score: [2, { amount: F64 }],
});

/** An element has only the fields that its kind of collection needs. */
export const SET_ELEMENTS: Format<SetElementsOperation<ByteRange>> = {
  write(writer, { key, of, when, than, replaces, elements }) {
    KEY.write(writer, key);
    KIND.write(writer, of);
    WHEN.write(writer, when);
    THAN.write(writer, than);
    FLAG.write(writer, replaces);
    writer.u32(elements.length);
    for (const { name, value, score } of elements) {
      VALUE.write(writer, name);
      if (of === "hash") VALUE.write(writer, value);
      if (of === "sorted-set") writer.f64(score);
    }
  },
  read(reader) {
    const key = KEY.read(reader);
    const of = KIND.read(reader);
    const when = WHEN.read(reader);
    const than = THAN.read(reader);
    const replaces = FLAG.read(reader);
    const elements = [];
    for (let left = reader.u32(); left > 0; left -= 1) {
      const name = VALUE.read(reader);
      const value = of === "hash" ? VALUE.read(reader) : reader.range(0);
      elements.push({ name, value, score: of === "sorted-set" ? reader.f64() : 0 });
    }
    return { kind: "set-elements", key, of, when, than, replaces, elements };
  },
};
