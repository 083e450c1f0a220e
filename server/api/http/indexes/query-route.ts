/**
 * POST /v1/indexes/{name}/query. Each page is a linearizable read of its own, because entries have
 * no history. A cursor is the last entry of its page, so it works at every node and never expires.
 */
import { INDEX_LIMITS } from "../../../../clients/contract/index-contract.ts";
import { checksum } from "../../../../storage/index.ts";
import {
  type ByteString,
  type EntryRange,
  type IndexPage,
  type IndexView,
  indexToValue,
  type KvReader,
  keyIn,
  nameOf,
  rangeOfSelection,
  recordToJson,
} from "../../../kv/index.ts";
import { textOf } from "../../../kv/utf8.ts";
import { keyScope, prefixScope, readShowing, type Scope } from "../../due/shown.ts";
import { itemsToJsonPieces } from "../keys/list-page.ts";
import { runRead } from "../keys/read.ts";
import * as schemas from "../openapi/answers.ts";
import { json, READING_KEYS } from "../openapi/call.ts";
import { jsonFields } from "../request/json-fields.ts";
import {
  type Answering,
  jsonAnswer,
  jsonLine,
  type PlainResponse,
  readHeaders,
} from "../response/answer.ts";
import { errorResponse, forbidden, refuse, tooLargeForBatch } from "../response/error-response.ts";
import { isLarge } from "../response/large-answers.ts";
import { badRequest, RequestRefusal } from "../response/refusal.ts";
import { Resource } from "../routing/resource.ts";
import type { RouteCall } from "../routing/route.ts";
import { indexName, indexQuery, type QueryWanted, queryWanted } from "./request.ts";
import { failureOf, findIndex, noSuchIndex, toReadAll } from "./shown.ts";

type Call = RouteCall<{ readonly body: QueryWanted }>;

/** A page ends with the item that reaches this size, so it stays within the limit of a list. */
const PAGE_BYTES = 256 * 1024;
const OTHER_CURSOR = badRequest(
  "This cursor is not one of this query. Give the same equal, start, end and reverse with each page.",
);
const REDEFINED =
  "The index of this name has another definition than this query expects; it may have been declared again.";

/** A query that its index can answer. */
interface Planned extends EntryRange {
  readonly index: IndexView;
  /** Begins each of its cursors. */
  readonly mark: () => string;
}

export const queryRoutes = new Resource("Indexes");

queryRoutes.addAccelerated(
  {
    method: "POST",
    path: "/v1/indexes/:name/query",
    id: "queryIndex",
    summary: "Find or count items by their fields",
    // Only the granted read knows the prefix, which the caller must be allowed to read.
    right: "token",
    inBatch: true,
    param: indexName,
    query: indexQuery,
    body: jsonFields(queryWanted),
    answers: [
      json(schemas.indexAnswer, "A page in the order of the index, or the number of items."),
    ],
    errors: [
      "BAD_KEY",
      "BAD_JSON",
      "NO_SUCH_INDEX",
      "INDEX_BUILDING",
      "INDEX_CONFLICT",
      "INDEX_FAILED",
      ...READING_KEYS,
    ],
  },
  (call) => {
    const { gateway, query, param, body } = call;
    const name = keyIn(query.db, param);
    const shows = (reader: KvReader): readonly Scope[] => {
      const planned = plan(call, reader, name);
      if (!("index" in planned)) return [];
      if (body.count) return [prefixScope(planned.index.prefix)];
      // One item more decides whether the page has a cursor.
      const { index } = planned;
      const entries = index.entriesIn(planned, limitOf(body) + 1, body.reverse);
      return entries.map((entry) => keyScope(index.keyOf(entry)));
    };
    return runRead(gateway, { ...readShowing(shows), forward: query.forward }, (reader, used) => {
      const planned = plan(call, reader, name);
      if (!("index" in planned)) return planned;
      const { revision } = reader;
      const headers = readHeaders(revision, used);
      if (body.count)
        return jsonAnswer(
          `{"count":${planned.index.count(planned)},"revision":${revision}}`,
          headers,
        );
      const { start, end, index } = planned;
      const asked = {
        start,
        end,
        reverse: body.reverse,
        limit: limitOf(body),
        bytesMax: PAGE_BYTES,
      };
      const page = reader.indexPage(index, asked);
      for (const { key } of page.items) reader.noteRead(key, true);
      const cursor =
        page.last === undefined ? "" : `,"cursor":"${cursorOf(planned.mark(), page.last)}"`;
      return answerPage(call, page, `],"revision":${revision}${cursor}}`, headers);
    });
  },
);

function limitOf({ limit = INDEX_LIMITS.pageItemsMax }: QueryWanted): number {
  return limit;
}

function plan(call: Call, reader: KvReader, name: ByteString): Planned | PlainResponse {
  const { deps, gateway, request, body } = call;
  const index = findIndex(reader, deps.caller, name);
  if (index === undefined) return noSuchIndex(name);
  const missing = gateway.guard?.missing(toReadAll(index));
  if (missing !== undefined) return forbidden(missing);
  if (body.definition && indexToValue(body.definition) !== indexToValue(index.definition))
    return errorResponse("INDEX_CONFLICT", REDEFINED, { index: textOf(nameOf(name)) });
  const fault = faultOf(body, index.definition.on);
  if (fault !== undefined) return refuse(request, badRequest(fault));
  if (index.progress.state !== "ready") return notReady(index);
  const { start, end } = rangeOfSelection(body);
  const mark = (): string => {
    const query = JSON.stringify([name, index.definition, start, end, body.reverse]);
    return `${checksum(Buffer.from(query)).toString(36)}.`;
  };
  if (body.cursor === undefined) return { index, start, end, mark };
  const marked = mark();
  const last = Buffer.from(body.cursor.slice(marked.length), "base64url").toString("latin1");
  const isOwn = cursorOf(marked, last) === body.cursor && last >= start && last < end;
  if (!isOwn) return refuse(request, OTHER_CURSOR);
  return body.reverse
    ? { index, start, end: last, mark }
    : { index, start: `${last}\0`, end, mark };
}

function cursorOf(mark: string, last: ByteString): string {
  return mark + Buffer.from(last, "latin1").toString("base64url");
}

function faultOf(query: QueryWanted, on: readonly string[]): string | undefined {
  const { equal, start, end, count, limit, cursor } = query;
  const hasBound = (start ?? end) !== undefined;
  if (equal.length + Number(hasBound) > on.length)
    return `The index has only the fields ${JSON.stringify(on)}. Give values for the first ones in equal, and start or end for the next.`;
  if (start !== undefined && end !== undefined && typeof start !== typeof end)
    return "Give start and end the same type.";
  return count && (limit ?? cursor) !== undefined
    ? "A count has no limit and no cursor."
    : undefined;
}

function notReady({ name, progress }: IndexView): PlainResponse {
  const index = textOf(nameOf(name));
  if (progress.state === "failed")
    return errorResponse("INDEX_FAILED", failureOf(progress).message, { index });
  const message = `The index ${JSON.stringify(index)} is still being built. Ask again later.`;
  return errorResponse("INDEX_BUILDING", message, { index, retryAfter: 1 });
}

function answerPage(
  { deps, gateway, request }: Call,
  { items, bytes }: IndexPage,
  ending: string,
  headers: Record<string, string>,
): Answering {
  const { clocks } = gateway;
  if (!isLarge(request, bytes)) {
    const shown = items.map(({ key, record }) => recordToJson(key, record, clocks));
    return jsonAnswer(`{"items":[${shown.join()}${ending}`, headers);
  }
  if (request.batch !== undefined) return tooLargeForBatch();
  const answer = deps.answers.begin(request, "value", bytes);
  if (answer instanceof RequestRefusal) return refuse(request, answer);
  function* pieces(): IterableIterator<Buffer> {
    yield* itemsToJsonPieces<never>('{"items":[', items, String, clocks);
    yield Buffer.from(ending);
  }
  return answer.send(headers, jsonLine(pieces()));
}
