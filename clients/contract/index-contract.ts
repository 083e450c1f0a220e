/** The public contract of indexes. contract.ts exports its types. */
import {
  flag,
  type Infer,
  listOf,
  object,
  oneOf,
  optional,
  type Schema,
  text,
  whole,
} from "./schema.ts";

export const INDEX_LIMITS = {
  indexesMax: 100,
  /** Indexes whose prefixes contain the same key. */
  indexesPerKeyMax: 8,
  nameBytesMax: 255,
  fieldsMax: 8,
  fieldNameBytesMax: 128,
  /** The encoded fields of one index and the rest of the key behind the prefix, together. */
  entryBytesMax: 900,
  valueBytesMax: 1024 * 1024,
  pageItemsMax: 1_000,
} as const;

/** The value of an indexed field. */
export type IndexValue = string | number | boolean | null;

const definitionFields = {
  /** The index covers the values of all keys with this prefix. */
  prefix: text,
  /** Top-level fields of those values, in the order in which they sort. */
  on: listOf(text),
  unique: flag,
  /** Whether a missing field counts as null. */
  optional: flag,
} as const;
export interface IndexDefinition extends Infer<typeof definitionFields> {}

const failureFields = {
  message: text,
  /** Some of the keys that have caused the failure. */
  keys: listOf(object({ key: text, keyEncoding: optional(oneOf("base64")) })),
} as const;
export interface IndexFailure extends Infer<typeof failureFields> {}
export const indexFailureSchema: Schema<IndexFailure> = object(failureFields);

const infoFields = {
  name: text,
  ...definitionFields,
  state: oneOf("building", "ready", "failed"),
  /** The number of indexed items. Like `failure`, it needs the right to read the whole prefix. */
  entries: optional(whole),
  failure: optional(indexFailureSchema),
} as const;
export interface IndexInfo extends Infer<typeof infoFields> {}
export const indexInfoSchema: Schema<IndexInfo> = object(infoFields);
