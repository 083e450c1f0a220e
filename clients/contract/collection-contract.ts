/** Hashes, lists, sets, sorted sets, streams and queues in requests, answers and exports. */
import {
  either,
  type Infer,
  listOf,
  object,
  oneOf,
  optional,
  type Schema,
  signed,
  text,
  whole,
} from "./schema.ts";

export const COLLECTION_TYPES = ["hash", "list", "set", "sorted-set", "stream"] as const;
export type CollectionType = (typeof COLLECTION_TYPES)[number];
export const collectionTypeSchema = oneOf(...COLLECTION_TYPES);
export const valueTypeSchema = oneOf("json", "text", "binary");

/** Bytes are a string if they are valid UTF-8. */
export type JsonBytes = string | { readonly base64: string };
export const bytesSchema: Schema<JsonBytes> = either(text, object({ base64: text }));

const elementFields = {
  /** The field of a hash, or the member of a set. */
  name: optional(bytesSchema),
  /** The value of a field, or an item of a list. */
  value: optional(bytesSchema),
  /** Only for a field that expires: the time left, and its end in milliseconds since 1970. */
  ttlMs: optional(whole),
  expiresAt: optional(whole),
  score: optional(either(signed, oneOf("inf", "-inf"))),
  /** The id of an entry in a stream, and its pairs of a name and a value. */
  id: optional(text),
  fields: optional(listOf(listOf(bytesSchema))),
} as const;
export interface JsonElement extends Infer<typeof elementFields> {}
export const elementSchema: Schema<JsonElement> = object(elementFields);

const descriptionFields = {
  key: text,
  keyEncoding: optional(oneOf("base64")),
  type: either(valueTypeSchema, collectionTypeSchema),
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
  name: bytesSchema,
  lastId: text,
  read: optional(whole),
  lag: optional(whole),
  pending: optional(whole),
  consumers: optional(whole),
});
export const consumerSchema = object({
  group: bytesSchema,
  name: bytesSchema,
  pending: optional(whole),
  idleMs: optional(whole),
});
export const pendingSchema = object({
  group: bytesSchema,
  id: text,
  consumer: bytesSchema,
  idleMs: whole,
  dueInMs: optional(whole),
  dueAt: optional(whole),
  deliveries: whole,
});

/** What a stream has besides its entries. */
export const streamFields = {
  stream: optional(streamStateSchema),
  groups: optional(listOf(groupSchema)),
  consumers: optional(listOf(consumerSchema)),
  pending: optional(listOf(pendingSchema)),
} as const;

const pageFields = {
  ...descriptionFields,
  elements: optional(listOf(elementSchema)),
  ...streamFields,
  cursor: optional(text),
} as const;
export interface CollectionPage extends Infer<typeof pageFields> {}
export const collectionPageSchema: Schema<CollectionPage> = object(pageFields);

/** All but the revision is missing if a repeated call comes too late for it. */
export const collectionChangedSchema = object({
  revision: whole,
  length: optional(whole),
  changed: optional(whole),
  ids: optional(listOf(text)),
  omitted: optional(oneOf("results")),
});

export const jobAddedSchema = object({ id: optional(text), omitted: optional(oneOf("id")) });
export const jobsCountedSchema = object({ count: whole });
