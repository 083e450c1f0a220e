/**
 * The keys of all types, and the elements of one collection. Elements have no history, so each page
 * shows the present.
 */
import { LIMITS } from "../../../../clients/contract.ts";
import {
  type ByteString,
  type Clocks,
  type CollectionKind,
  DATABASES,
  type KeyView,
  type KvReader,
  keyIn,
  type PageQuery,
} from "../../../kv/index.ts";
import { type KvDeps, parseKey } from "../keys/kv-routes.ts";
import { pageEnd } from "../keys/list-page.ts";
import { EVERYTHING, parseRest } from "../keys/list-request.ts";
import { DEFAULT_READ, parseRead, READ_PARAMETERS, runRead } from "../keys/read.ts";
import {
  booleanParameter,
  integerParameter,
  NO_QUERY,
  parseQuery,
  type Query,
} from "../request/query.ts";
import type { RequestView } from "../request/request-view.ts";
import { COLLECTION_PATH, restOfPath } from "../request/target.ts";
import {
  type Answer,
  type Answering,
  jsonAnswer,
  readHeaders,
  recordHeaders,
} from "../response/answer.ts";
import { errorResponse, forbidden, refuse } from "../response/error-response.ts";
import { LARGE_BYTES, type LargeAnswers } from "../response/large-answers.ts";
import { badRequest, Parts, RequestRefusal } from "../response/refusal.ts";
import {
  descriptionToJson,
  jsonBytes,
  jsonElement,
  jsonGroup,
  jsonPending,
  jsonStreamState,
} from "./collection-json.ts";

const PAGE_PARAMETERS = ["db", "limit", "cursor", "reverse", ...READ_PARAMETERS];
const LIST_PARAMETERS: ReadonlySet<string> = new Set([
  "prefix",
  "start",
  "end",
  "delimiter",
  ...PAGE_PARAMETERS,
]);
const GET_PARAMETERS: ReadonlySet<string> = new Set(["key", "group", ...PAGE_PARAMETERS]);
const PAGE_BOUNDS = { absent: 100, min: 1, max: LIMITS.elementsMax } as const;
/** The values of a page are copied in order to measure them. */
const LISTED_BYTES_MAX = 4 * 1024 * 1024;
const MOST: PageQuery = { limit: LIMITS.elementsMax };

export function listAllKeys({ gateway, answers }: KvDeps, request: RequestView): Answering {
  const parts = new Parts();
  const query = parts.take(parseQuery(request.target, LIST_PARAMETERS), NO_QUERY);
  const asked = parts.finish({
    listing: parts.take(parseRest(query), EVERYTHING),
    limit: parts.take(integerParameter(query, "limit", PAGE_BOUNDS), 0),
    read: parts.take(parseRead(query), DEFAULT_READ),
  });
  if (asked instanceof RequestRefusal) return refuse(request, asked);
  const { listing, limit, read } = asked;
  const missing = gateway.guard?.missing({ right: "read", start: listing.start, end: listing.end });
  if (missing !== undefined) return forbidden(missing);
  return runRead(gateway, read, ({ withCollections, revision }, used) => {
    const grouping = listing.grouping && { ...listing.grouping, isAnyByte: true };
    const page = withCollections.list({ ...listing, grouping, limit, bytesMax: LISTED_BYTES_MAX });
    const items = page.items.map(({ key, record }) =>
      descriptionToJson(key, record, gateway.clocks),
    );
    const databases = readableDatabases(gateway, { withCollections });
    const json = `{"databases":[${databases.join()}],"items":[${items.join()}${pageEnd({ ...page, revision }, listing)}`;
    return sized(answers, request, json, readHeaders(revision, used));
  });
}

/** Returns the databases that have keys, and of which the caller may read all. */
export function readableDatabases(
  { guard }: KvDeps["gateway"],
  { withCollections }: Pick<KvReader, "withCollections">,
): readonly number[] {
  return DATABASES.filter((database) => {
    const all = { right: "read", start: keyIn(database, ""), end: undefined } as const;
    return guard?.missing(all) === undefined && withCollections.countKeys(all.start, undefined) > 0;
  });
}

export function getCollection({ gateway, answers }: KvDeps, request: RequestView): Answering {
  const parts = new Parts();
  const query = parts.take(parseQuery(request.target, GET_PARAMETERS), NO_QUERY);
  const asked = parts.finish({
    key: parts.take(parseCollectionKey(request, query), ""),
    from: parts.take(parseCursor(query), undefined),
    limit: parts.take(integerParameter(query, "limit", PAGE_BOUNDS), 0),
    reverse: parts.take(booleanParameter(query, "reverse", false), false),
    read: parts.take(parseRead(query), DEFAULT_READ),
  });
  if (asked instanceof RequestRefusal) return refuse(request, asked);
  const { key } = asked;
  const missing = gateway.guard?.missing({ right: "read", key });
  if (missing !== undefined) return forbidden(missing);
  return runRead(gateway, asked.read, ({ withCollections, revision }, used) => {
    const view = withCollections.view();
    const record = view.get(key);
    const absent = (message: string) => errorResponse("NOT_FOUND", message, { used, revision });
    if (record === undefined) return absent("There is no such key.");
    const kind = record.collection?.kind;
    if (kind === undefined) {
      return errorResponse("WRONG_TYPE", "The key has a value: GET /v1/kv/{key}.", {
        used,
        revision,
      });
    }
    const group = query.get("group");
    const page =
      group === undefined
        ? elementPage(view, key, kind, asked)
        : groupPage(view, key, group, asked, gateway.clocks);
    if (page === undefined) return absent("The key has no stream with a group of this name.");
    const json = descriptionToJson(key, record, gateway.clocks, page);
    return sized(answers, request, json, recordHeaders(`"${record.revision}"`, revision, used));
  });
}

function elementPage(
  view: KeyView,
  key: ByteString,
  kind: CollectionKind,
  query: PageQuery,
): object {
  const { items, next } = view.elements(key, query);
  const page = { elements: items.map((item) => jsonElement(kind, item)), cursor: cursorOf(next) };
  if (kind !== "stream" || query.from !== undefined) return page;
  const groups = view.groups(key, MOST).items.map((group) => {
    const { name, pending, consumers } = group;
    return { ...jsonGroup(name, group), lag: view.lag(key, group), pending, consumers };
  });
  return { stream: jsonStreamState(view, key), groups, ...page };
}

/** The first page also has the consumers, as many as a page can have. */
function groupPage(
  view: KeyView,
  key: ByteString,
  name: ByteString,
  query: PageQuery,
  { clusterTime }: Clocks,
): object | undefined {
  const group = name.length > LIMITS.groupBytesMax ? undefined : view.group(key, name);
  if (group === undefined) return undefined;
  const { items, next } = view.pending(key, group, query);
  const page = {
    pending: items.map((entry) => jsonPending(name, entry, clusterTime)),
    cursor: cursorOf(next),
  };
  if (query.from !== undefined) return page;
  const consumers = view.consumers(key, group, MOST).items.map((consumer) => ({
    group: jsonBytes(name),
    name: jsonBytes(consumer.name),
    pending: consumer.pending,
    idleMs: Math.max(0, clusterTime - consumer.seen),
  }));
  return { consumers, ...page };
}

/** A key that a path cannot contain is given as `/v1/collections/?key=`. */
export function parseCollectionKey(
  { target }: RequestView,
  query: Query,
): ByteString | RequestRefusal {
  const isInQuery = query.has("key") && restOfPath(target, COLLECTION_PATH) === "";
  return parseKey(isInQuery ? "" : target, query, COLLECTION_PATH);
}

function cursorOf(next: ByteString | undefined): string | undefined {
  return next === undefined ? undefined : Buffer.from(next, "latin1").toString("base64url");
}

function parseCursor(query: Query): ByteString | RequestRefusal | undefined {
  const cursor = query.get("cursor");
  if (cursor === undefined) return undefined;
  const from = Buffer.from(cursor, "base64url").toString("latin1");
  const isValid = from !== "" && from.length <= LIMITS.keyBytesMax && cursorOf(from) === cursor;
  return isValid ? from : badRequest("This is not a valid cursor.");
}

/** A long answer counts against the memory for answers until its client has read it. */
function sized(
  answers: LargeAnswers,
  request: RequestView,
  json: string,
  headers: Record<string, string>,
): Answer {
  if (json.length <= LARGE_BYTES) return jsonAnswer(json, headers);
  const answer = answers.begin(request, "value", json.length);
  if (answer instanceof RequestRefusal) return refuse(request, answer);
  return answer.send(headers, [Buffer.from(`${json}\n`)].values());
}
