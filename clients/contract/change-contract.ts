/** What a change or an import says about a Redis type. Only servers and imports read that. */
import {
  bytesSchema,
  collectionTypeSchema,
  elementSchema,
  streamFields,
} from "./collection-contract.ts";
import { limitFields } from "./queue-contract.ts";
import {
  flag,
  type Infer,
  listOf,
  object,
  optional,
  type Schema,
  text,
  whole,
  yes,
} from "./schema.ts";

/** The fields that the elements of each type have. The first one identifies an element. */
export const ELEMENT_FIELDS = {
  hash: ["name", "value"],
  list: ["value"],
  set: ["name"],
  "sorted-set": ["name", "score"],
  stream: ["id", "fields"],
} as const;

const queueSettingFields = {
  group: optional(text),
  ...limitFields,
  paused: optional(yes),
  resumesInMs: optional(whole),
} as const;
/** The limits and the pause of a queue, or of one `group` of its jobs. */
export interface QueueSetting extends Infer<typeof queueSettingFields> {}
const queueSettingSchema: Schema<QueueSetting> = object(queueSettingFields);

/** Only exports and changes have these parts of a queue. */
const queueFields = {
  origins: optional(listOf(object({ id: text, firstId: text, queue: optional(bytesSchema) }))),
  limits: optional(listOf(queueSettingSchema)),
  grouped: optional(yes),
} as const;

const elements = optional(listOf(elementSchema));

const changeFields = {
  type: collectionTypeSchema,
  moveFrom: optional(bytesSchema),
  remove: elements,
  add: elements,
  maxLength: optional(whole),
  ...streamFields,
  ...queueFields,
} as const;
/** The body of `POST /v1/collections/{key}`. Its parts are executed in this order. */
export interface JsonChange extends Infer<typeof changeFields> {}
export const collectionChangeSchema: Schema<JsonChange> = object(changeFields);

/** A line of an export with a collection, or a piece of it. */
export const pieceSchema = object({
  type: collectionTypeSchema,
  elements,
  ...streamFields,
  ...queueFields,
  piece: optional(whole),
  more: optional(flag),
});
