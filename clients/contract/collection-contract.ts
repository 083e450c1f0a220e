/** Hashes, lists, sets, sorted sets, streams and queues in requests, answers and exports. */
import {
  anything,
  either,
  flag,
  type Infer,
  listOf,
  object,
  oneOf,
  optional,
  type Schema,
  signed,
  text,
  whole,
  yes,
} from "./schema.ts";

export const COLLECTION_TYPES = ["hash", "list", "set", "sorted-set", "stream"] as const;
export type CollectionType = (typeof COLLECTION_TYPES)[number];
const collectionType = oneOf(...COLLECTION_TYPES);
const valueType = oneOf("json", "text", "binary");

/** Bytes are a string if they are valid UTF-8. */
export type JsonBytes = string | { readonly base64: string };
const bytes: Schema<JsonBytes> = either(text, object({ base64: text }));

const elementFields = {
  /** The field of a hash, or the member of a set. */
  name: optional(bytes),
  /** The value of a field, or an item of a list. */
  value: optional(bytes),
  /** Only for a field that expires: the time left, and its end in milliseconds since 1970. */
  ttlMs: optional(whole),
  expiresAt: optional(whole),
  score: optional(either(signed, oneOf("inf", "-inf"))),
  /** The id of an entry in a stream, and its pairs of a name and a value. */
  id: optional(text),
  fields: optional(listOf(listOf(bytes))),
} as const;
export interface JsonElement extends Infer<typeof elementFields> {}
export const elementSchema: Schema<JsonElement> = object(elementFields);

/** The fields that the elements of each type have. The first one identifies an element. */
export const ELEMENT_FIELDS = {
  hash: ["name", "value"],
  list: ["value"],
  set: ["name"],
  "sorted-set": ["name", "score"],
  stream: ["id", "fields"],
} as const;

const descriptionFields = {
  key: text,
  keyEncoding: optional(oneOf("base64")),
  type: either(valueType, collectionType),
  /** The size of the value, or of the collection as it counts for quotas. */
  bytes: whole,
  /** The number of elements of a collection. */
  length: optional(whole),
  revision: whole,
  createRevision: whole,
  version: whole,
  lease: optional(whole),
  leaseId: optional(text),
  ttlMs: optional(whole),
  expiresAt: optional(whole),
  time: optional(whole),
  principal: optional(text),
} as const;
/** A key of any type, without its value or its elements. */
export interface JsonDescription extends Infer<typeof descriptionFields> {}
export const descriptionSchema: Schema<JsonDescription> = object(descriptionFields);

const descriptionPageFields = {
  databases: listOf(whole),
  items: listOf(descriptionSchema),
  prefixes: optional(listOf(object({ key: text, keyEncoding: descriptionFields.keyEncoding }))),
  revision: whole,
  cursor: optional(text),
} as const;
export interface DescriptionPage extends Infer<typeof descriptionPageFields> {}
export const descriptionPageSchema: Schema<DescriptionPage> = object(descriptionPageFields);

export const streamStateSchema = object({ lastId: text, deletedId: text, added: whole });
export const groupSchema = object({
  name: bytes,
  lastId: text,
  read: optional(whole),
  lag: optional(whole),
  pending: optional(whole),
  consumers: optional(whole),
});
export const consumerSchema = object({
  group: bytes,
  name: bytes,
  pending: optional(whole),
  idleMs: optional(whole),
});
export const pendingSchema = object({
  group: bytes,
  id: text,
  consumer: bytes,
  idleMs: whole,
  dueInMs: optional(whole),
  deliveries: whole,
});

const jobLimitFields = {
  concurrency: optional(whole),
  rate: optional(whole),
  perMs: optional(whole),
  ordered: optional(flag),
} as const;

const queueSettingFields = {
  group: optional(text),
  ...jobLimitFields,
  eachGroup: optional(object(jobLimitFields)),
  paused: optional(yes),
  resumesInMs: optional(whole),
} as const;
/** The limits and the pause of a queue, or of one `group` of its jobs. */
export interface QueueSetting extends Infer<typeof queueSettingFields> {}
const queueSettingSchema: Schema<QueueSetting> = object(queueSettingFields);

/** Only exports and changes have these parts of a queue. */
const queueFields = {
  limits: optional(listOf(queueSettingSchema)),
  grouped: optional(yes),
} as const;

/** What a stream has besides its entries. */
const streamFields = {
  stream: optional(streamStateSchema),
  groups: optional(listOf(groupSchema)),
  consumers: optional(listOf(consumerSchema)),
  pending: optional(listOf(pendingSchema)),
} as const;
const elements = optional(listOf(elementSchema));

const pageFields = {
  ...descriptionFields,
  elements,
  ...streamFields,
  cursor: optional(text),
} as const;
export interface CollectionPage extends Infer<typeof pageFields> {}
export const collectionPageSchema: Schema<CollectionPage> = object(pageFields);

const changeFields = {
  type: collectionType,
  moveFrom: optional(bytes),
  remove: elements,
  add: elements,
  maxLength: optional(whole),
  ...streamFields,
  ...queueFields,
} as const;
/** The body of `POST /v1/collections/{key}`. Its parts are executed in this order. */
export interface JsonChange extends Infer<typeof changeFields> {}
export const collectionChangeSchema: Schema<JsonChange> = object(changeFields);

/** All but the revision is missing if a repeated call comes too late for it. */
export const collectionChangedSchema = object({
  revision: whole,
  length: optional(whole),
  changed: optional(whole),
  ids: optional(listOf(text)),
  omitted: optional(oneOf("results")),
});

/** A line of an export with a collection, or a piece of it. */
export const pieceSchema = object({
  type: collectionType,
  elements,
  ...streamFields,
  ...queueFields,
  piece: optional(whole),
  more: optional(flag),
});

const failureFields = {
  /** The id that the job got when it was added. Each move to another queue gives it a new id. */
  firstId: text,
  /** How often the job had been delivered when it failed. */
  deliveries: whole,
  /** In milliseconds since 1970. */
  time: whole,
  /** Empty if no worker named an error. */
  error: text,
  /** The queue that last made the job a dead letter. */
  queue: optional(text),
} as const;
/** The last failure of a job. */
export interface JobFailure extends Infer<typeof failureFields> {}
export const jobFailureSchema = object(failureFields);

export const jobAddedSchema = object({ id: optional(text), omitted: optional(oneOf("id")) });
export const jobsSchema = object({
  jobs: listOf(
    object({
      id: text,
      value: anything,
      type: valueType,
      deliveries: whole,
      group: optional(text),
      receipt: optional(text),
      /** Only if the claim names several queues. */
      queue: optional(text),
      failure: optional(jobFailureSchema),
    }),
  ),
});
export const jobsCountedSchema = object({ count: whole });
