/**
 * GET, PUT and DELETE of one key. These are the most frequent requests: they need one promise, no
 * zod and no log line, and a granted read not even the promise.
 *
 * `/v1/kv/{key}` and `/v1/kv?key=` are equivalent. The second form is for keys that the path of a
 * URL cannot contain.
 */
import { LIMITS } from "../../../../clients/contract.ts";
import {
  type ByteString,
  classifyValue,
  type Expiry,
  encodeDelete,
  encodeOperation,
  encodePut,
  type KvReader,
  keyFromUrl,
  keyIn,
  type LockGuard,
  type PlainCondition,
  recordToJson,
  recordToJsonPieces,
  type ValueType,
} from "../../../kv/index.ts";
import type { SlicedWork } from "../../../platform/sliced-work.ts";
import type { ReadRequest } from "../../../replica/outcome.ts";
import type { Gateway } from "../../gateway.ts";
import { checkJson, withBody } from "../request/body.ts";
import {
  booleanParameter,
  databaseParameter,
  integerParameter,
  NO_QUERY,
  parseQuery,
  type Query,
  timeParameter,
} from "../request/query.ts";
import type { RequestView } from "../request/request-view.ts";
import { KEY_PATH, restOfPath } from "../request/target.ts";
import {
  type Answering,
  jsonAnswer,
  jsonLine,
  notModifiedAnswer,
  rawHeaders,
  recordHeaders,
} from "../response/answer.ts";
import { errorResponse, forbidden, refuse } from "../response/error-response.ts";
import { LARGE_BYTES, type LargeAnswers } from "../response/large-answers.ts";
import { badKey, badRequest, Parts, RequestRefusal } from "../response/refusal.ts";
import { NO_REPEATS, parseRepeats, type RepeatOptions, type Repeats } from "../sessions/repeats.ts";
import {
  entityTag,
  isNotModified,
  parseLock,
  parseWriteCondition,
  UNCONDITIONAL,
} from "./conditions.ts";
import { listVersions, VERSIONS_LIMIT } from "./history-route.ts";
import { DEFAULT_READ, PAST_READ_PARAMETERS, parseRead, parseRevision, runReadAt } from "./read.ts";
import { runWrite } from "./write.ts";

export interface KvDeps {
  readonly gateway: Gateway;
  readonly valueBytesMax: () => number;
  readonly work: SlicedWork;
  readonly answers: LargeAnswers;
  readonly repeats: RepeatOptions;
}

const GET_PARAMETERS: ReadonlySet<string> = new Set([
  "key",
  "db",
  "raw",
  "history",
  "limit",
  ...PAST_READ_PARAMETERS,
]);
const WRITE_PARAMETERS: ReadonlySet<string> = new Set(["key", "db", "prev", "forward", "explain"]);
const PUT_PARAMETERS: ReadonlySet<string> = new Set([
  ...WRITE_PARAMETERS,
  ...["ttl", "ttlMs", "lease"],
]);
const TTL_BOUNDS = { absent: 0, min: 1, max: LIMITS.ttlMsMax } as const;
const LEASE_BOUNDS = { absent: 0, min: 1, max: Number.MAX_SAFE_INTEGER } as const;

export function getKey(deps: KvDeps, request: RequestView): Answering {
  const get = parseGet(request);
  if (get instanceof RequestRefusal) return refuse(request, get);
  const { key, read, revision: at, noneMatch, isRaw, asOctets } = get;
  const missing = deps.gateway.guard?.missing({ right: "read", key });
  if (missing !== undefined) return forbidden(missing);
  if (get.versionsMax > 0) return listVersions(deps, request, get);
  return runReadAt(deps.gateway, read, at, (reader, used) => {
    const { revision } = reader;
    const record = reader.get(key);
    if (record === undefined) {
      const message = absentText(deps.gateway.reader, key, revision);
      return errorResponse("NOT_FOUND", message, { used, revision });
    }
    const isJson = !isRaw && !asOctets;
    const tag = entityTag(record, !isRaw && asOctets);
    if (isNotModified(noneMatch, tag)) {
      return notModifiedAnswer(recordHeaders(tag, revision, used));
    }
    const headers = isJson
      ? recordHeaders(tag, revision, used)
      : rawHeaders(record, tag, asOctets, revision, used);
    if (record.value.length > LARGE_BYTES) {
      const pieces = isJson
        ? jsonLine(recordToJsonPieces(key, record, deps.gateway.clocks))
        : bytesInPieces(record.value);
      const answer = deps.answers.begin(request, "value", record.value.length);
      return answer instanceof RequestRefusal
        ? refuse(request, answer)
        : answer.send(headers, pieces);
    }
    return isJson
      ? jsonAnswer(recordToJson(key, record, deps.gateway.clocks), headers)
      : { status: 200, headers, body: Buffer.from(record.value, "latin1") };
  });
}

/** Says so if Redis clients have stored something there that has no value for others. */
function absentText({ withCollections }: KvReader, key: ByteString, revision: number): string {
  const range = { start: key, end: `${key}\0`, revision, limit: 1 };
  return withCollections.countCollections(range) === 0
    ? "There is no such key."
    : "The key has no value, but a collection, such as a hash or a list: GET /v1/collections/{key}.";
}

function* bytesInPieces(value: ByteString): IterableIterator<Buffer> {
  for (let at = 0; at < value.length; at += LARGE_BYTES) {
    yield Buffer.from(value.slice(at, at + LARGE_BYTES), "latin1");
  }
}

export function putKey(deps: KvDeps, request: RequestView): Answering {
  const put = parsePut(request, deps.repeats);
  if (put instanceof RequestRefusal) return refuse(request, put);
  const { key, forward, explain } = put.write;
  return withBody(request, deps.valueBytesMax(), (body, respond) => {
    const type = classifyValue(request.header("content-type"), body);
    const submit = (value: Buffer): void => {
      const command = putCommand(put, value, type);
      const writer = { request, answers: deps.answers, key, explain };
      runWrite(deps.gateway, command, forward, writer, respond);
    };
    if (type === "json") checkJson(deps.work, request, body, respond, submit);
    else submit(body);
  });
}

/**
 * Uses the plain format if possible, because a session must repeat the same bytes after an upgrade.
 */
function putCommand({ write, expiry }: PutRequest, value: Buffer, type: ValueType): Uint8Array {
  const { key, condition, session, requestKey, wantPrevious, lock } = write;
  if (expiry.kind === "none" && lock === undefined && requestKey === undefined) {
    return encodePut({ key, value, type, condition, session, wantPrevious });
  }
  const operation = { kind: "put", key, value, type, condition, expiry, wantPrevious } as const;
  return encodeOperation(operation, { session, requestKey, lock });
}

function deleteCommand(write: WriteRequest): Uint8Array {
  const { key, condition, session, requestKey, wantPrevious, lock } = write;
  if (lock === undefined && requestKey === undefined) return encodeDelete(write);
  const operation = { kind: "delete", key, condition, wantPrevious } as const;
  return encodeOperation(operation, { session, requestKey, lock });
}

export function deleteKey(deps: KvDeps, request: RequestView): Answering {
  const query = parseQuery(request.target, WRITE_PARAMETERS);
  const write = query instanceof RequestRefusal ? query : parseWrite(request, query, deps.repeats);
  if (write instanceof RequestRefusal) return refuse(request, write);
  const { key, explain } = write;
  const writer = { request, answers: deps.answers, key, explain };
  return withBody(request, deps.valueBytesMax(), (_body, respond) => {
    runWrite(deps.gateway, deleteCommand(write), write.forward, writer, respond);
  });
}

interface GetRequest {
  readonly key: ByteString;
  readonly read: ReadRequest;
  /** 0 for the current revision. */
  readonly revision: number;
  /** The requested number of versions; 0 for the record alone. */
  readonly versionsMax: number;
  readonly noneMatch: string | undefined;
  readonly isRaw: boolean;
  readonly asOctets: boolean;
}

function parseGet(request: RequestView): GetRequest | RequestRefusal {
  const parts = new Parts();
  const query = parts.take(parseQuery(request.target, GET_PARAMETERS), NO_QUERY);
  const accept = request.header("accept");
  if (request.header("if-match") !== undefined) {
    parts.refuse(badRequest("If-Match is for writes; use If-None-Match to read."));
  }
  return parts.finish({
    key: parts.take(parseKey(request.target, query), ""),
    read: parts.take(parseRead(query), DEFAULT_READ),
    revision: parts.take(parseRevision(query), 0),
    versionsMax: parts.take(parseVersionsMax(query), 0),
    noneMatch: request.header("if-none-match"),
    isRaw: parts.take(booleanParameter(query, "raw", false), false),
    asOctets: accept !== undefined && acceptsOctets(accept),
  });
}

function parseVersionsMax(query: Query): number | RequestRefusal {
  if (query.size === 0) return 0;
  const parts = new Parts();
  const isWanted = parts.take(booleanParameter(query, "history", false), false);
  const limit = parts.take(integerParameter(query, "limit", VERSIONS_LIMIT), 0);
  if (!isWanted && query.has("limit")) parts.refuse(badRequest("limit needs history=true."));
  if (isWanted && query.has("raw")) parts.refuse(badRequest("Give either history or raw."));
  return parts.finish(isWanted ? limit : 0);
}

function acceptsOctets(accept: string): boolean {
  return /(?:^|[\s,])application\/octet-stream(?:$|[\s,;])/i.test(accept);
}

interface WriteRequest extends Repeats {
  readonly key: ByteString;
  readonly condition: PlainCondition;
  readonly lock: LockGuard | undefined;
  readonly wantPrevious: boolean;
  readonly forward: boolean;
  readonly explain: boolean;
}

/** Two objects, because a copy with one more field takes microseconds in Node.js 20. */
interface PutRequest {
  readonly write: WriteRequest;
  readonly expiry: Expiry;
}

const ENDLESS: Expiry = { kind: "none" };

function parsePut(request: RequestView, repeats: RepeatOptions): PutRequest | RequestRefusal {
  const query = parseQuery(request.target, PUT_PARAMETERS);
  if (query instanceof RequestRefusal) return query;
  if (request.header("content-range") !== undefined) {
    return badRequest("A value is written as a whole, and Content-Range would leave a part of it.");
  }
  const write = parseWrite(request, query, repeats);
  if (write instanceof RequestRefusal) return write;
  const expiry = parseExpiry(query);
  return expiry instanceof RequestRefusal ? expiry : { write, expiry };
}

function parseExpiry(query: Query): Expiry | RequestRefusal {
  const ttlMs = timeParameter(query, "ttl", TTL_BOUNDS);
  const lease = integerParameter(query, "lease", LEASE_BOUNDS);
  if (ttlMs instanceof RequestRefusal) return ttlMs;
  if (lease instanceof RequestRefusal) return lease;
  if (ttlMs !== 0 && lease !== 0) return badRequest("Give either ttl or lease.");
  if (lease !== 0) return { kind: "lease", lease };
  return ttlMs === 0 ? ENDLESS : { kind: "ttl", ttlMs };
}

function parseWrite(
  request: RequestView,
  query: Query,
  repeats: RepeatOptions,
): WriteRequest | RequestRefusal {
  const parts = new Parts();
  const key = parts.take(parseKey(request.target, query), "");
  const condition = parts.take(parseWriteCondition(request), UNCONDITIONAL);
  const { session, requestKey } = parts.take(parseRepeats(request, repeats), NO_REPEATS);
  return parts.finish({
    key,
    condition,
    session,
    requestKey,
    lock: parts.take(parseLock(request), undefined),
    wantPrevious: parts.take(booleanParameter(query, "prev", false), false),
    forward: parts.take(booleanParameter(query, "forward", true), true),
    explain: parts.take(booleanParameter(query, "explain", false), false),
  });
}

/** Returns the key behind `path`, or that of the query if the target has no such path. */
export function parseKey(
  target: string,
  query: Query,
  path = KEY_PATH,
): ByteString | RequestRefusal {
  const name = parseName(target, query, path);
  return name instanceof RequestRefusal ? name : inDatabase(name, query);
}

/** Returns the key with this name in the database of the query. */
export function inDatabase(name: ByteString, query: Query): ByteString | RequestRefusal {
  const database = databaseParameter(query);
  return database instanceof RequestRefusal ? database : keyIn(database, name);
}

function parseName(target: string, query: Query, path: string): ByteString | RequestRefusal {
  const given = query.get("key");
  if (target.startsWith(path)) {
    if (given !== undefined) return badRequest("Give the key in the path or as ?key=, not both.");
    const key = keyFromUrl(restOfPath(target, path));
    return typeof key === "string" ? key : badKey(key.message);
  }
  if (given === undefined) return badKey("give it in the path, /v1/kv/{key}, or as ?key=");
  if (given.length === 0) return badKey("a key has at least 1 byte");
  return given.length > LIMITS.keyBytesMax
    ? badKey(`a key has at most ${LIMITS.keyBytesMax} bytes`)
    : given;
}
