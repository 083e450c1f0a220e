/**
 * The public contract: paths, limits, error codes, and the contents of answers. The server and all
 * clients use it; it never imports the server.
 */
import {
  anything,
  either,
  flag,
  type Infer,
  listOf,
  nullable,
  object,
  oneOf,
  optional,
  type Schema,
  text,
  whole,
  wordLike,
  yes,
} from "./contract/schema.ts";

// A page would load the values of these parts at once, so only their types are exported here.
export type * from "./contract/access-contract.ts";
export type * from "./contract/change-contract.ts";
export type * from "./contract/client-contract.ts";
export * from "./contract/collection-contract.ts";
export * from "./contract/coordination-contract.ts";
export { A_DURATION, durationMs, durationText } from "./contract/duration.ts";
export type * from "./contract/findings.ts";
export type * from "./contract/index-contract.ts";
export type * from "./contract/insight-contract.ts";
export type * from "./contract/member-contract.ts";
export type * from "./contract/queue-contract.ts";
export { isRefusedByFetch } from "./contract/refused-ports.ts";
export type { Schema } from "./contract/schema.ts";
export { shellWord } from "./contract/shell-word.ts";
export { sizeBytes } from "./contract/size.ts";
export * from "./contract/status-contract.ts";

export const API_PREFIX = "/v1";
/** The longest name of a group of jobs, in UTF-8. */
export const JOB_GROUP_BYTES_MAX = 255;
/** Takes a request whose URL is too long, with that URL in the body. */
export const TUNNEL_PATH = "/v1/tunnel";
/** Takes independent calls in one request, and answers each with a line of this type. */
export const BATCH_PATH = "/v1/batch";
export const BATCH_TYPE = "application/x-ndjson";

/** Limits that every node enforces. Only the limit of a value can be configured. */
export const LIMITS = {
  keyBytesMax: 16 * 1024,
  /** The longest name of an element in the cursor of a collection's page. */
  shortKeyBytesMax: 1024,
  /** The longest name of a lock, its owner or a channel, and the longest prefix of a role. */
  nameBytesMax: 1024,
  /** The longest value below feature level 6. Later levels allow 32 MiB by default. */
  shortValueBytesMax: 1024 * 1024,
  urlBytesMax: 8 * 1024,
  /** Enough for a prefix, two bounds and a cursor of the longest keys. */
  tunnelledUrlBytesMax: 256 * 1024,
  headerBytesMax: 8 * 1024,
  headersMax: 64,
  /** How long the answer to a write with an Idempotency-Key is remembered. */
  answersKeptMsDefault: 10 * 60 * 1000,
  answersKeptMsMax: 24 * 60 * 60 * 1000,
  listItemsDefault: 1000,
  listItemsMax: 10_000,
  listBytesMax: 4 * 1024 * 1024,
  jsonDepthMax: 32,
  jsonValuesMax: 1024 * 1024,
  batchCallsMax: 256,
  batchBytesMax: 256 * 1024,
  /** The values that the answer to a batch shows. A read beyond this must be sent alone. */
  batchValueBytesMax: 1024 * 1024,
  transactionBytesMax: 4 * 1024 * 1024,
  /** The maximum number of conditions of a transaction, and of operations in each branch. */
  transactionStepsMax: 1_000,
  /** The maximum number of keys that the ranges of a writing call may read or delete. */
  rangeKeysMax: 2_000,
  /** The maximum number of elements in one page of a collection, and in one change. */
  elementsMax: 1_000,
  /** The longest name of a group or a consumer of a stream. */
  groupBytesMax: 900,
  /** The maximum number of jobs in one call, and how long a claim can wait for one. */
  jobsMax: 100,
  claimWaitMsMax: 60_000,
  databases: 16,
  /** A hundred years. */
  ttlMsMax: 100 * 365 * 24 * 60 * 60 * 1000,
  /** The `ttlMs` of a key may be as long as Redis clients can make it: 35,000 years. */
  keyTtlMsMax: 2 ** 50,
  /** The limit for one call. A client that asks again at once keeps its place. */
  lockWaitMsMax: 60 * 60 * 1000,
} as const;

/** Whether the request took effect. */
export type Outcome = "not_applied" | "unknown" | "applied";

/**
 * Every error code with its HTTP status, whether the same request can be sent again, and the
 * outcome of a write.
 */
export const ERRORS = {
  BAD_REQUEST: { status: 400, retryable: false, outcome: "not_applied" },
  BAD_KEY: { status: 400, retryable: false, outcome: "not_applied" },
  BAD_JSON: { status: 400, retryable: false, outcome: "not_applied" },
  UNKNOWN_REVISION: { status: 400, retryable: false, outcome: "not_applied" },
  /** The request has no valid token or certificate. */
  UNAUTHENTICATED: { status: 401, retryable: false, outcome: "not_applied" },
  FORBIDDEN: { status: 403, retryable: false, outcome: "not_applied" },
  /** There is no such key. */
  NOT_FOUND: { status: 404, retryable: false, outcome: "not_applied" },
  NO_SUCH_ROUTE: { status: 404, retryable: false, outcome: "not_applied" },
  METHOD_NOT_ALLOWED: { status: 405, retryable: false, outcome: "not_applied" },
  REQUEST_TIMEOUT: { status: 408, retryable: true, outcome: "not_applied" },
  SESSION_CONFLICT: { status: 409, retryable: false, outcome: "not_applied" },
  /** The value is not a 64-bit integer. */
  NOT_A_NUMBER: { status: 409, retryable: false, outcome: "not_applied" },
  /** The result would not be a 64-bit integer. */
  NUMBER_OVERFLOW: { status: 409, retryable: false, outcome: "not_applied" },
  /** The key has a value or a collection of another type than the call needs. */
  WRONG_TYPE: { status: 409, retryable: false, outcome: "not_applied" },
  /** The key of a rate limit has a running window of another length. */
  OTHER_WINDOW: { status: 409, retryable: false, outcome: "not_applied" },
  /** A unique index has the same values for another item. */
  UNIQUE_VIOLATION: { status: 409, retryable: false, outcome: "not_applied" },
  /** The name has another definition, or there would be too many indexes. */
  INDEX_CONFLICT: { status: 409, retryable: false, outcome: "not_applied" },
  /** The index is not whole yet. */
  INDEX_BUILDING: { status: 409, retryable: true, outcome: "not_applied" },
  INDEX_FAILED: { status: 409, retryable: false, outcome: "not_applied" },
  NO_SUCH_INDEX: { status: 404, retryable: false, outcome: "not_applied" },
  NO_SUCH_LEASE: { status: 409, retryable: false, outcome: "not_applied" },
  /** The revision is no longer kept. */
  COMPACTED: { status: 410, retryable: false, outcome: "not_applied" },
  /** The Idempotency-Key was used for another write. */
  REQUEST_CONFLICT: { status: 409, retryable: false, outcome: "not_applied" },
  /** The write was settled as not applied. */
  REQUEST_SETTLED: { status: 409, retryable: false, outcome: "not_applied" },
  SESSION_EXPIRED: { status: 410, retryable: false, outcome: "not_applied" },
  LEASE_FULL: { status: 409, retryable: false, outcome: "not_applied" },
  /** No admin's token would remain. */
  LAST_ADMIN: { status: 409, retryable: false, outcome: "not_applied" },
  LOCK_HELD: { status: 409, retryable: true, outcome: "not_applied" },
  /** Another member has this id or address. */
  MEMBER_CONFLICT: { status: 409, retryable: false, outcome: "not_applied" },
  /** The change would leave no majority, or no possible leader. */
  UNSAFE_CHANGE: { status: 409, retryable: false, outcome: "not_applied" },
  NOT_CAUGHT_UP: { status: 409, retryable: true, outcome: "not_applied" },
  LENGTH_REQUIRED: { status: 411, retryable: false, outcome: "not_applied" },
  CONDITION_FAILED: { status: 412, retryable: false, outcome: "not_applied" },
  /** The lock in `If-Lock` is not held under its token. */
  LOCK_LOST: { status: 412, retryable: false, outcome: "not_applied" },
  /** The job of a receipt is gone, was given back, or belongs to another claim. */
  CLAIM_LOST: { status: 412, retryable: false, outcome: "not_applied" },
  BODY_TOO_LARGE: { status: 413, retryable: false, outcome: "not_applied" },
  /** A value would exceed its limit, or a transaction would write too much. */
  WRITE_TOO_LARGE: { status: 413, retryable: false, outcome: "not_applied" },
  TOO_MANY_KEYS: { status: 413, retryable: false, outcome: "not_applied" },
  URL_TOO_LONG: { status: 414, retryable: false, outcome: "not_applied" },
  UNSUPPORTED_ENCODING: { status: 415, retryable: false, outcome: "not_applied" },
  NOT_LEADER: { status: 421, retryable: true, outcome: "not_applied" },
  UNKNOWN_HOST: { status: 421, retryable: false, outcome: "not_applied" },
  /** The request names another cluster in `CLUSTER_HEADER`. */
  OTHER_CLUSTER: { status: 421, retryable: false, outcome: "not_applied" },
  /** A batch cannot have this call, or has no room for its answer. */
  SEND_ALONE: { status: 422, retryable: false, outcome: "not_applied" },
  /** An index covers the key, and cannot take this write. */
  NOT_INDEXABLE: { status: 422, retryable: false, outcome: "not_applied" },
  TOO_MANY_LISTS: { status: 429, retryable: true, outcome: "not_applied" },
  NO_ROOM: { status: 429, retryable: true, outcome: "not_applied" },
  /** The token has reached its limit at this node; `Retry-After` says how long to wait. */
  LIMIT_REACHED: { status: 429, retryable: true, outcome: "not_applied" },
  SESSIONS_FULL: { status: 429, retryable: true, outcome: "not_applied" },
  REQUESTS_FULL: { status: 429, retryable: true, outcome: "not_applied" },
  HEADERS_TOO_LARGE: { status: 431, retryable: false, outcome: "not_applied" },
  UNSUPPORTED_TRANSFER_CODING: { status: 501, retryable: false, outcome: "not_applied" },
  NO_LEADER: { status: 503, retryable: true, outcome: "not_applied" },
  TOO_MANY_CONNECTIONS: { status: 503, retryable: true, outcome: "not_applied" },
  OVERLOADED: { status: 503, retryable: true, outcome: "not_applied" },
  STARTING: { status: 503, retryable: true, outcome: "not_applied" },
  STOPPING: { status: 503, retryable: true, outcome: "not_applied" },
  UPGRADING: { status: 503, retryable: true, outcome: "not_applied" },
  /** Only one membership change runs at a time. */
  CHANGE_PENDING: { status: 503, retryable: true, outcome: "not_applied" },
  STATE_DISPUTED: { status: 503, retryable: true, outcome: "not_applied" },
  FENCED: { status: 503, retryable: true, outcome: "not_applied" },
  OUTCOME_UNKNOWN: { status: 504, retryable: false, outcome: "unknown" },
  READ_TIMEOUT: { status: 504, retryable: true, outcome: "not_applied" },
  DISK_FULL: { status: 507, retryable: true, outcome: "not_applied" },
  QUOTA_EXCEEDED: { status: 507, retryable: false, outcome: "not_applied" },
  INTERNAL: { status: 500, retryable: false, outcome: "unknown" },
} as const satisfies Record<string, { status: number; retryable: boolean; outcome: Outcome }>;

export type ErrorCode = keyof typeof ERRORS;

const errorFields = {
  code: text,
  message: text,
  outcome: oneOf("not_applied", "unknown", "applied"),
  retryable: flag,
  /** The leader's address for clients, `host:port`, if this node knows it. */
  leader: optional(text),
  /** The name of the index that has refused a write. */
  index: optional(text),
  /** The key that has no value has a queue or a type of Redis. */
  collection: optional(yes),
} as const;
interface ErrorParts extends Infer<typeof errorFields> {}
export const errorSchema: Schema<ErrorParts> = object(errorFields);

export const errorBodySchema = object({ error: errorSchema });

export const keyFields = {
  key: text,
  /** Set for a key that is not valid UTF-8. */
  keyEncoding: optional(oneOf("base64")),
} as const;
/** A key in JSON. */
export interface KeyItem extends Infer<typeof keyFields> {}
export const keyItemSchema: Schema<KeyItem> = object(keyFields);

const versionFields = { revision: whole, createRevision: whole, version: whole } as const;
/** The revisions of a written key. */
export interface Versions extends Infer<typeof versionFields> {}
export const versionsSchema: Schema<Versions> = object(versionFields);

const originFields = {
  /** The leader's wall-clock time of the write. */
  time: optional(whole),
  /** The name of the token that wrote it, if the cluster needs tokens. */
  principal: optional(text),
} as const;

const recordFields = {
  ...keyFields,
  value: anything,
  type: oneOf("json", "text", "binary"),
  ...versionFields,
  /** The key is deleted with this lease. */
  lease: optional(whole),
  /** The same for an id beyond 2^53, which clients of etcd may choose. */
  leaseId: optional(text),
  /** The time until it expires, and the same as a wall-clock time. */
  ttlMs: optional(whole),
  expiresAt: optional(whole),
  ...originFields,
} as const;
/** A key and its value, which is JSON, a string, or base64, depending on `type`. */
export interface KeyRecord extends Infer<typeof recordFields> {}
export const recordSchema: Schema<KeyRecord> = object(recordFields);

/** The answer to a write that asked for the previous record. */
const recordBeforeFields = {
  /** null if the key did not exist. */
  previous: optional(nullable(recordSchema)),
  /**
   * There was a previous record, but it is missing. The servers remember the answers of a session
   * without records, so the answer to a repeated write may lack it.
   */
  omitted: optional(oneOf("previous")),
} as const;

const putFields = { ...keyFields, ...versionFields, ...recordBeforeFields } as const;
export interface PutResponse extends Infer<typeof putFields> {}
export const putResponseSchema: Schema<PutResponse> = object(putFields);

export const deleteResponseSchema = object({
  deleted: whole,
  revision: whole,
  /** For a range: whether keys are left in it. */
  more: optional(flag),
  ...recordBeforeFields,
});

export const failedConditionSchema = object({
  index: whole,
  /** Absent for a condition on a range. */
  createRevision: optional(whole),
});

export const transactionResponseSchema = object({
  succeeded: flag,
  revision: whole,
  /** The conditions that did not hold, unless they are no longer remembered. */
  failed: optional(listOf(failedConditionSchema)),
  /** The results, in the order of the operations. */
  results: optional(listOf(anything)),
  /** The transaction succeeded, but its results are too long to send or to remember. */
  omitted: optional(wordLike("results")),
});

export const rateLimitResponseSchema = object({ allowed: flag, remaining: whole, resetMs: whole });

const pageFields = {
  /** With a delimiter: the groups. */
  prefixes: optional(listOf(keyItemSchema)),
  revision: whole,
  /** Set if there are more items. */
  cursor: optional(text),
} as const;

export const listResponseSchema = object({ items: listOf(recordSchema), ...pageFields });

const keyPageFields = { items: listOf(keyItemSchema), ...pageFields } as const;
/** The answer to `?keys=true`: keys without their values. */
export interface KeyPage extends Infer<typeof keyPageFields> {}
export const listKeysResponseSchema: Schema<KeyPage> = object(keyPageFields);

export const countResponseSchema = object({
  count: whole,
  /** How many keys of the range have a hash, a list or a set; up to a limit. */
  collections: optional(whole),
  changedCollections: optional(whole),
  revision: whole,
});

const deletionFields = {
  ...keyFields,
  type: oneOf("deleted"),
  cause: wordLike("write", "expired", "lease", "evicted"),
  revision: whole,
  ...originFields,
} as const;
/** A deletion in the history of a key. */
export interface KeyDeletion extends Infer<typeof deletionFields> {}
export const deletionSchema: Schema<KeyDeletion> = object(deletionFields);

export const historyResponseSchema = object({
  /** Newest first. */
  versions: listOf(either(deletionSchema, recordSchema)),
  revision: whole,
  /** Older ones are omitted. */
  more: optional(flag),
});

const watchedFields = {
  ...keyFields,
  /** The replaced record, if it was requested and existed. */
  previous: optional(recordSchema),
  omitted: optional(oneOf("previous")),
} as const;
export const watchedPutSchema = object({
  type: oneOf("put"),
  cause: wordLike("write"),
  ...watchedFields,
  value: anything,
  valueType: recordFields.type,
  /** Set for a record in a snapshot. Other records have the revision of the message. */
  revision: optional(whole),
  createRevision: whole,
  version: whole,
});
export const watchedDeletionSchema = object({
  type: oneOf("delete"),
  cause: deletionFields.cause,
  ...watchedFields,
});

const changeMessageFields = {
  revision: whole,
  time: optional(whole),
  /** 1 for the first message of a revision. */
  part: optional(whole),
  last: optional(flag),
  snapshot: optional(flag),
  changes: listOf(either(watchedPutSchema, watchedDeletionSchema)),
} as const;
/** A message of a watch: all changes of a revision, or a part of them. */
export interface ChangeMessage extends Infer<typeof changeMessageFields> {}
export const changeMessageSchema: Schema<ChangeMessage> = object(changeMessageFields);

/** The additional fields of a 410 `COMPACTED`. */
export const compactedBodySchema = object({
  oldestRevision: optional(whole),
  /** Continues a list at the current revision. */
  cursor: optional(text),
});

/**
 * A 412 also contains the record that did not meet the condition, or null if the key did not exist.
 * The record is omitted if a repetition came too late for it, or if the node is sending many large
 * ones.
 */
export const conditionFailedBodySchema = either(
  object({ current: nullable(recordSchema) }),
  object({ omitted: oneOf("current") }),
);

export const sessionResponseSchema = object({ id: text, ttlMs: whole });

/** With `Session: id;sequence;lowest-unanswered`, a write can be repeated safely. */
export const SESSION_HEADER = "session";

/**
 * Every answer of a node has these three headers, including errors. Without them, the answer comes
 * from another server, or a proxy removed them. The ids are those of `/v1/status`. A request with
 * the first header is refused by every other cluster.
 */
export const CLUSTER_HEADER = "X-Raft-Kv-Cluster";
export const NODE_HEADER = "X-Raft-Kv-Node";
/**
 * The revision of the store: the one that a read saw or that a write created; in other answers, the
 * newest one of the node.
 */
export const REVISION_HEADER = "X-Raft-Kv-Revision";

/**
 * Begins the message of the `BAD_REQUEST` for a value's operation on a collection. Released clients
 * depend on that code, and released nodes give no other sign, so both stay.
 */
export const HAS_COLLECTION = "The key has a collection";

/** On the answer to a write with an Idempotency-Key: how long a repetition gets the same answer. */
export const ANSWER_KEPT_HEADER = "X-Raft-Kv-Answer-Kept-Ms";
/** On an answer with more than 4 MiB of values: about their size, before the JSON encoding. */
export const VALUE_BYTES_HEADER = "X-Raft-Kv-Value-Bytes";
