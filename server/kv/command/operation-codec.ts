/**
 * The format of operations:
 *
 *     code 1 | flags 1 | its fields
 */
import type { ByteReader, ByteWriter } from "../bytes.ts";
import { unsupportedCommand } from "../errors.ts";
import {
  type CaseOf,
  CaseTable,
  choice,
  type Fields,
  FLAG,
  type Format,
  formatOfCase,
  list,
  optional,
} from "../format.ts";
import {
  AMOUNT,
  KIND,
  PICK,
  READ_KIND,
  SET_ELEMENTS,
  SHOWN,
  THAN,
  WHEN,
} from "./collection-codec.ts";
import { COLLECTIONS_LEVEL } from "./collection-operation.ts";
import { BIGINT, KEY, LENIENT_FLAG, U32, VALUE, WHOLE } from "./field-formats.ts";
import type { Bytes, Operation } from "./operation.ts";
import { STREAM_CHANGE, STREAM_PART, STREAM_TIME } from "./stream-codec.ts";
import {
  DELETE,
  DELETE_RANGE,
  type FlaggedFormat,
  PUT,
  READ_RANGE,
  SET_EXPIRY,
} from "./value-codec.ts";

interface Row<One> {
  readonly code: number;
  readonly level: 3 | 5;
  readonly format: Fields<Omit<One, "kind">> | Format<One> | FlaggedFormat<One>;
}

const END = choice("first", "last");
const COPY = { isReplacing: LENIENT_FLAG, key: KEY, to: KEY };

const ROWS: { readonly [Kind in Operation["kind"]]: Row<CaseOf<Operation, "kind", Kind>> } = {
  put: { code: 1, level: 3, format: PUT },
  delete: { code: 2, level: 3, format: DELETE },
  "delete-range": { code: 3, level: 3, format: DELETE_RANGE },
  get: { code: 4, level: 3, format: { key: KEY } },
  range: { code: 5, level: 3, format: READ_RANGE },
  add: { code: 6, level: 3, format: { key: KEY, by: BIGINT } },
  append: { code: 7, level: 3, format: { key: KEY, value: VALUE } },
  "add-decimal": { code: 8, level: 3, format: { key: KEY, by: VALUE } },
  "set-range": { code: 9, level: 3, format: { key: KEY, offset: U32, value: VALUE } },
  "set-expiry": { code: 10, level: 3, format: SET_EXPIRY },
  copy: { code: 11, level: 3, format: COPY },
  rename: { code: 12, level: 3, format: COPY },
  "set-bit": { code: 13, level: 3, format: { key: KEY, offset: U32, bit: choice(0, 1) } },
  elements: { code: 14, level: 5, format: { key: KEY, of: READ_KIND, shows: SHOWN, pick: PICK } },
  rank: { code: 15, level: 5, format: { key: KEY, of: KIND, name: VALUE, reverse: FLAG } },
  describe: { code: 16, level: 5, format: { key: KEY } },
  "set-elements": { code: 17, level: 5, format: SET_ELEMENTS },
  "add-to-element": {
    code: 18,
    level: 5,
    format: { key: KEY, of: KIND, when: WHEN, than: THAN, name: VALUE, by: AMOUNT },
  },
  take: {
    code: 19,
    level: 5,
    format: { key: KEY, of: KIND, isWhole: FLAG, shows: SHOWN, pick: PICK },
  },
  push: {
    code: 20,
    level: 5,
    format: { key: KEY, end: END, onlyExisting: FLAG, values: list(U32, VALUE) },
  },
  "move-item": { code: 21, level: 5, format: { key: KEY, from: END, to: KEY, end: END } },
  "set-item": { code: 22, level: 5, format: { key: KEY, rank: WHOLE, value: VALUE } },
  "insert-item": {
    code: 23,
    level: 5,
    format: { key: KEY, isBefore: FLAG, pivot: VALUE, value: VALUE },
  },
  "remove-items": { code: 24, level: 5, format: { key: KEY, count: WHOLE, value: VALUE } },
  trim: { code: 25, level: 5, format: { key: KEY, first: WHOLE, last: WHOLE } },
  "change-stream": {
    code: 26,
    level: 5,
    format: { key: KEY, at: optional(STREAM_TIME), change: STREAM_CHANGE },
  },
  "read-stream": { code: 27, level: 5, format: { key: KEY, part: STREAM_PART } },
};

const KINDS = new CaseTable(
  Object.entries(ROWS).map(([name, { code, level, format }]) => {
    const own = formatOfCase<Operation, ByteReader, ByteWriter>("kind", name, format);
    const { flagsOf, write, read }: FlaggedFormat<Operation> = { flagsOf: () => 0, ...own };
    return { name, code, level, flagsOf, write, read };
  }),
);

/** Whether builds without feature level 5 cannot read the operation, or would read another one. */
export function concernsCollections(operation: Operation<Bytes>): boolean {
  const isWider = operation.kind === "delete-range" && operation.withCollections === true;
  return isWider || KINDS.named(operation.kind).level >= COLLECTIONS_LEVEL;
}

export const OPERATION: Format<Operation> = {
  write(writer, operation) {
    const { code, flagsOf, write } = KINDS.named(operation.kind);
    writer.u8(code);
    writer.u8(flagsOf(operation));
    write(writer, operation);
  },
  read(reader) {
    const code = reader.u8();
    const found = KINDS.byCode[code];
    if (found === undefined) throw unsupportedCommand("operation", code);
    const flags = reader.u8();
    // Level 3 ignores unknown flags. Later ones may mean more than this release would read.
    if (flags !== 0 && found.level >= COLLECTIONS_LEVEL) throw unsupportedCommand("flags", flags);
    return found.read(reader, flags);
  },
};
