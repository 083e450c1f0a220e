/** The code, feature level and format of each operation. No entry changes after its release. */

import type { ByteRange } from "../../1-store/bytes/byte-range.ts";
import {
  choice,
  type Fields,
  FLAG,
  type Format,
  list,
  optional,
  struct,
  U32,
  UINT,
} from "../../1-store/bytes/format.ts";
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
import { BIGINT, KEY, LENIENT_FLAG, VALUE, WHOLE } from "./field-formats.ts";
import { type ExpiringField, FIELD_EXPIRY } from "./field-operation.ts";
import { BIT_COMBINATIONS, type Operation, type OperationOf } from "./operation.ts";
import { QUEUE_CHANGE, RECEIPT } from "./queue-codec.ts";
import { STREAM_CHANGE, STREAM_PART, STREAM_TIME } from "./stream-codec.ts";
import {
  APPEND,
  DELETE,
  DELETE_RANGE,
  EXPIRY_CHANGE,
  type FlaggedFormat,
  GET,
  PUT,
  READ_RANGE,
  SET_EXPIRY,
  SET_RANGE,
} from "./value-codec.ts";

/**
 * The flag that a command has in its header if it contains an operation of this feature level. So a
 * leader sees whether all members can read a command without decoding the command.
 *
 * The header has 16 bits. From level 9 on, each level takes the next higher bit, which is not
 * stored: the command gets an envelope with the highest of those levels (envelope.ts).
 */
export const LEVEL_FLAGS = {
  3: 0,
  5: 32,
  6: 64,
  7: 0x8000,
  8: 0x4000,
  9: 0x1_0000,
  10: 0x2_0000,
  11: 0x4_0000,
  12: 0x8_0000,
  13: 0x10_0000,
  14: 0x20_0000,
} as const;

interface Encoding<One> {
  /** The first byte of the operation. */
  readonly code: number;
  /** The first feature level at which the log may contain the operation. */
  readonly level: keyof typeof LEVEL_FLAGS;
  readonly format: Fields<Omit<One, "kind">> | Format<One> | FlaggedFormat<One>;
}

const COPY_FORMAT = { isReplacing: LENIENT_FLAG, key: KEY, to: KEY };
const END = choice("first", "last");
const FIELD = struct<ExpiringField<ByteRange>>({ name: VALUE, value: VALUE, expiry: FIELD_EXPIRY });

export const ENCODINGS: { readonly [Kind in Operation["kind"]]: Encoding<OperationOf<Kind>> } = {
  put: { code: 1, level: 3, format: PUT },
  delete: { code: 2, level: 3, format: DELETE },
  "delete-range": { code: 3, level: 3, format: DELETE_RANGE },
  get: { code: 4, level: 3, format: GET },
  range: { code: 5, level: 3, format: READ_RANGE },
  add: { code: 6, level: 3, format: { key: KEY, by: BIGINT } },
  append: { code: 7, level: 3, format: APPEND },
  "add-decimal": { code: 8, level: 3, format: { key: KEY, by: VALUE } },
  "set-range": { code: 9, level: 3, format: SET_RANGE },
  "set-expiry": { code: 10, level: 3, format: SET_EXPIRY },
  copy: { code: 11, level: 3, format: COPY_FORMAT },
  rename: { code: 12, level: 3, format: COPY_FORMAT },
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
  "change-queue": { code: 28, level: 7, format: { key: KEY, change: QUEUE_CHANGE } },
  "add-job": { code: 32, level: 8, format: { key: KEY, value: VALUE, delayMs: UINT, atMs: UINT } },
  "acknowledge-job": { code: 33, level: 8, format: { key: KEY, receipt: RECEIPT } },
  "set-fields": {
    code: 34,
    level: 12,
    format: { key: KEY, when: WHEN, replaces: FLAG, fields: list(U32, FIELD) },
  },
  "expire-fields": {
    code: 35,
    level: 12,
    format: { key: KEY, expiry: FIELD_EXPIRY, when: EXPIRY_CHANGE, names: list(U32, VALUE) },
  },
  "combine-bits": {
    code: 36,
    level: 13,
    format: { key: KEY, how: choice(...BIT_COMBINATIONS), sources: list(U32, KEY) },
  },
  "rate-limit": {
    code: 37,
    level: 14,
    format: { key: KEY, labelKey: KEY, limit: UINT, cost: UINT, windowMs: UINT },
  },
};
