/** The parameters and headers of the HTTP API, each described once. */

import * as z from "zod";
import { LIMITS } from "../../../../clients/contract.ts";
import { databaseNumber } from "../access/bodies.ts";

export interface Parameter {
  readonly name: string;
  readonly in: "path" | "query" | "header";
  readonly schema: z.ZodType;
  readonly description: string;
  /** The parameter can be repeated. */
  readonly isList?: boolean;
  /** Parameters in the path are always required. */
  readonly isRequired?: boolean;
}

/** `?raw` without a value means true. */
const flag = z.union([z.boolean(), z.literal("")]);
const revision = z.int().min(0);
const milliseconds = z.int().min(1);
const time = z.string().regex(/^\d{1,12}(\.\d{1,3})?(ms|s|m|h|d)$/);
/** The limit is in bytes, so it is lower for characters outside ASCII. */
const keyPart = z.string().max(LIMITS.keyBytesMax);
const key = keyPart.min(1);

export function query(name: string, schema: z.ZodType, description: string): Parameter {
  return { name, in: "query", schema, description };
}

function header(name: string, schema: z.ZodType, description: string): Parameter {
  return { name, in: "header", schema, description };
}

function path(name: string, schema: z.ZodType, description: string): Parameter {
  return { name, in: "path", schema, description };
}

export const PATH = {
  key: path("key", key, "Everything after `/v1/kv/`, percent-decoded once: 1 to 1,024 bytes."),
  name: path("name", key, "The name of the lock, UTF-8 with `%` escapes."),
  lease: path("id", z.int().min(1), "The id of the lease."),
  token: path("id", z.int().min(1), "The id of the token."),
  session: path("id", z.string().regex(/^[\w.-]{1,128}$/), "The id of the session."),
  member: path("id", z.int().min(1), "The id of the member."),
  request: path(
    "key",
    z.string().regex(/^[!#$&-.0-9:;=@-Z^-z|~]{1,255}$/),
    "The Idempotency-Key of the write.",
  ),
} as const;

export const QUERY = {
  key: query("key", key, "The key, as in `/v1/kv/{key}`, with the parameters of that call."),
  writtenKey: {
    ...query("key", key, "The key. Proxies do not normalise it here."),
    isRequired: true,
  },
  dryRun: query("dryRun", flag, "Only return the result of the change; change nothing."),
  forward: query(
    "forward",
    flag,
    "false: refuse the request and name the leader if this node does not lead.",
  ),
  explain: query("explain", flag, "Report the duration of each step as Server-Timing."),
  consistency: query(
    "consistency",
    z.enum(["linearizable", "stale"]),
    "linearizable returns everything that was acknowledged before the request; stale returns what this node has.",
  ),
  minRevision: query("minRevision", revision, "Wait until the node has this revision."),
  revision: query("revision", revision, "Read the state at this revision."),
  trend: query(
    "trend",
    z.int().min(0),
    "Add the measurements of this node for each second since this time.",
  ),
  afterLease: query("after", z.int().min(0), "Only leases with a higher id."),
  afterEntry: {
    ...query("after", z.int().min(0), "Only entries after the one with this index."),
    isRequired: true,
  },
  afterLock: query("after", keyPart, "Only locks after this name."),
  heldLimit: query(
    "limit",
    z.int().min(1).max(1_000),
    "The maximum number of results (default 100).",
  ),
  after: query("after", z.int().min(0), "Only events after the one with this id."),
  raw: query("raw", flag, "Return only the bytes of the value."),
  history: query("history", flag, "Return the versions of the key."),
  versions: query(
    "limit",
    z.int().min(1).max(LIMITS.listItemsDefault),
    "With history: the maximum number of versions (default 100).",
  ),
  prev: query("prev", flag, "Add the previous record."),
  ttl: query("ttl", time, "Delete the key after this time: `30s`, `5m`, `1h`."),
  ttlMs: query("ttlMs", milliseconds.max(LIMITS.ttlMsMax), "The same in milliseconds."),
  lease: query("lease", z.int().min(1), "Delete the key with this lease."),
  prefix: query("prefix", keyPart, "All keys with this prefix."),
  roleName: { ...query("name", z.string(), "The name of the role."), isRequired: true },
  db: query("db", databaseNumber, "The database of the keys; by default 0."),
  allDatabases: query("allDatabases", flag, "All keys of each database that the token may read."),
  quotaPrefix: query("prefix", keyPart, "The prefix of the keys; omit it for all keys."),
  backupPlace: {
    ...query("place", z.string().min(1).max(1_000), "The place of the backups."),
    isRequired: true,
  },
  start: query("start", keyPart, "The first key."),
  end: query("end", keyPart, "The end of the range, which is not included."),
  limit: query(
    "limit",
    z.int().min(1).max(LIMITS.listItemsMax),
    `The maximum number of items (default ${LIMITS.listItemsDefault}).`,
  ),
  rangeLimit: query(
    "limit",
    z.int().min(1).max(LIMITS.rangeKeysMax),
    `The maximum number of keys (default ${LIMITS.rangeKeysMax}).`,
  ),
  cursor: query(
    "cursor",
    z.string(),
    "Continue after the page that returned this cursor. Its content may change between versions.",
  ),
  reverse: query("reverse", flag, "List from the last key to the first."),
  keys: query("keys", flag, "Omit the values."),
  count: query("count", flag, "Return the number of keys."),
  delimiter: query(
    "delimiter",
    z.string().min(1).max(16),
    "Group the keys that continue after the next one of these.",
  ),
  withCollections: query("collections", flag, "Also delete hashes, lists, sets and streams."),
  all: query("all", flag, "Delete all keys."),
  watchedKeys: { ...query("key", key, "A key to watch."), isList: true },
  watchedPrefixes: { ...query("prefix", keyPart, "A prefix to watch."), isList: true },
  ticket: query("ticket", z.string(), "Replaces the token, for a browser's EventSource."),
  from: query("from", revision, "Begin after this revision."),
  snapshot: query("snapshot", flag, "Send the existing records first."),
  types: query("types", z.enum(["put", "delete", "put,delete"]), "The kinds of changes to send."),
  wait: query(
    "wait",
    time,
    "Long polling instead of a stream: return the first change, or nothing after this time: `30s`.",
  ),
  waitMs: query("waitMs", milliseconds.max(60_000), "The same in milliseconds."),
  token: {
    ...query("token", z.int().min(1), "The token that the holder received."),
    isRequired: true,
  },
} as const satisfies Record<string, Parameter>;

const ENTITY_TAG = /^(\*|"(0|[1-9]\d{0,14})(-bytes)?")$/;

export const HEADER = {
  ifMatch: header(
    "If-Match",
    z.string().regex(ENTITY_TAG),
    'Writes only if the key is at this revision, as in `"7"`; `*`: if it exists.',
  ),
  ifNoneMatch: header("If-None-Match", z.literal("*"), "Write only if the key does not exist."),
  known: header("If-None-Match", z.string(), "The ETag of an answer that the client still has."),
  ifLock: header(
    "If-Lock",
    z.string().regex(/^[\w.-]{1,64};[1-9]\d{0,14}$/),
    "`name;token`: write only while the lock is held under this token.",
  ),
  idempotencyKey: header(
    "Idempotency-Key",
    z.string().regex(/^[!#-[\]-~]{1,255}$/),
    "A repeated request with the same key is not executed again and gets the first answer.",
  ),
  session: header(
    "Session",
    z.string().regex(/^[\w.-]{1,128};[1-9]\d{0,14};1$/),
    "`id;sequence;lowest-unanswered`, for clients that number their writes.",
  ),
  lastEventId: header(
    "Last-Event-ID",
    z.string().regex(/^\d{0,15}$/),
    "Takes precedence over from.",
  ),
} as const;

/** The parameters of all reads, and of those that can show the past. */
export const READ: readonly Parameter[] = [
  QUERY.consistency,
  QUERY.minRevision,
  QUERY.forward,
  QUERY.explain,
];
export const PAST_READ: readonly Parameter[] = [...READ, QUERY.revision];
/** The headers that make retries safe, and the one that names a lock. */
export const GUARDS: readonly Parameter[] = [HEADER.ifLock, HEADER.idempotencyKey, HEADER.session];
