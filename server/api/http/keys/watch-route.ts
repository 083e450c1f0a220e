/**
 * GET /v1/watch: changes of keys, as server-sent events or by long polling.
 *
 * A browser gives up permanently on a stream that does not begin with status 200, but reconnects
 * after one that was interrupted. So the stream itself waits for temporary problems, such as an
 * election; only requests that can never succeed are refused.
 */
import * as z from "zod";
import type { ReadOutcome } from "../../../replica/outcome.ts";
import type { Need } from "../../access/principal.ts";
import type { Gateway } from "../../gateway.ts";
import {
  EVENT_FORMAT,
  EventStream,
  type Interest,
  NOT_RESUMABLE,
  type Start,
  type Watcher,
} from "../../watch/index.ts";
import { tooManyWatches } from "../access/limited.ts";
import type { Deps } from "../deps.ts";
import * as schemas from "../openapi/answers.ts";
import {
  atMostOne,
  duration,
  flag,
  inMilliseconds,
  keyInQuery,
  keyPart,
  QUERY,
} from "../request/parameters.ts";
import { parseDigits } from "../request/query.ts";
import type { RequestView } from "../request/request-view.ts";
import { respond, toResponse } from "../response/answer.ts";
import { readRefusedResponse, refuse } from "../response/error-response.ts";
import { badRequest, RequestRefusal } from "../response/refusal.ts";
import { Resource } from "../routing/resource.ts";
import { rangeQuery, withPrefix } from "./list-request.ts";
import { poll, type WatchRequest } from "./poll.ts";
import { toRead } from "./read.ts";

const HEADERS = {
  "Content-Type": "text/event-stream",
  "Cache-Control": "no-store",
  // Without this header, nginx would buffer events.
  "X-Accel-Buffering": "no",
};

const REACHED = { consistency: "stale", forward: true, awaitsWrites: false } as const;
const NOW: Start = { kind: "now" };
const SNAPSHOT: Start = { kind: "snapshot" };
/** Proxies usually wait at least this long, too. */
const WAIT_MS_MAX = 60_000;

const watchQuery = z
  .object({
    key: z.array(keyInQuery).default([]).describe("A key to watch."),
    prefix: z.array(keyPart).default([]).describe("A prefix to watch."),
    start: rangeQuery.shape.start,
    end: rangeQuery.shape.end,
    // `parseStart` checks it, unless Last-Event-ID replaces it.
    from: z
      .string()
      .optional()
      .meta({ type: "integer", minimum: 0, maximum: Number.MAX_SAFE_INTEGER })
      .describe("Begin after this revision."),
    snapshot: flag.describe("Send the existing records first."),
    prev: QUERY.prev,
    types: z
      .enum(
        ["put", "delete", "put,delete", "delete,put"],
        "must be put, delete, or both separated by a comma",
      )
      .optional()
      .describe("The kinds of changes to send."),
    wait: duration("wait", 1, WAIT_MS_MAX).describe(
      "Long polling instead of a stream: return the first change, or nothing after this time: `30s`.",
    ),
    waitMs: inMilliseconds(1, WAIT_MS_MAX),
    ticket: z.string().optional().describe("Replaces the token, for a browser's EventSource."),
  })
  .check(atMostOne("wait", "waitMs"))
  .refine(
    ({ snapshot, wait, waitMs }) => !snapshot || (wait ?? waitMs) === undefined,
    "A long poll has no snapshot: list the keys, and poll from the revision of the list.",
  );
type WatchQuery = z.output<typeof watchQuery>;

const watchHeaders = z.object({
  "Last-Event-ID": z
    .string()
    .optional()
    .meta({ pattern: /^\d{0,15}$/.source, description: "Takes precedence over from." }),
});

export const watchRoutes = new Resource("Watching");

watchRoutes.add(
  {
    method: "GET",
    path: "/v1/watch",
    id: "watch",
    summary: "Stream the changes of keys",
    right: ({ query }) => needsOf(interestOf(query)),
    // This is the only answer that prevents a browser from reconnecting forever.
    middleware: async (c, next) =>
      c.req.header("last-event-id") === NOT_RESUMABLE ? c.body(null, 204) : next(),
    query: watchQuery,
    header: watchHeaders,
    answers: [
      {
        status: 200,
        says: "An endless stream of events; with wait the first change.",
        content: { "text/event-stream": "text", "application/json": schemas.polled },
      },
      { status: 204, says: "Tells a browser that reconnects to stop." },
    ],
    errors: ["BAD_KEY", "COMPACTED", "UNKNOWN_REVISION", "READ_TIMEOUT"],
  },
  async (c) => {
    const { deps, gateway, request, query, header } = c.var;
    const start = parseStart(header["Last-Event-ID"] || query.from, query.snapshot);
    if (start instanceof RequestRefusal) return toResponse(refuse(request, start));
    if (c.req.method === "HEAD") return c.body(null, 200, HEADERS);
    const minRevision = revisionToConfirm(gateway, request, start);
    if (minRevision !== undefined) {
      const outcome = await new Promise<ReadOutcome>((resolve) =>
        gateway.read({ ...REACHED, minRevision }, resolve),
      );
      const isUnknown = outcome.kind === "refused" && outcome.reason === "beyond";
      if (isUnknown) return toResponse(readRefusedResponse(outcome));
    }
    const allowance = deps.allowances.of(deps.caller);
    const leave = allowance === undefined ? leaveNothing : allowance.openWatch();
    if (leave === undefined) return toResponse(tooManyWatches(request));
    const asked: WatchRequest = {
      interest: interestOf(query),
      types: query.types === "put" || query.types === "delete" ? query.types : "all",
      previous: query.prev,
      start,
      waitMs: query.wait ?? query.waitMs ?? 0,
    };
    if (asked.waitMs === 0) return stream(deps, request, asked, leave);
    return respond(poll(deps, request, asked, leave));
  },
);

/** A closure in the handler would keep the handler's variables for as long as the watch lasts. */
function leaveNothing(): void {}

/**
 * Returns the revision that the cluster must have for this watch, if this node lacks it. A watch
 * may begin after the next revision. A browser that reconnects cannot read a refusal, and a watch
 * with a snapshot needs no history.
 */
function revisionToConfirm(
  { reader }: Gateway,
  request: RequestView,
  start: Start,
): number | undefined {
  if (start.kind !== "after" || start.orSnapshot || request.header("last-event-id")) {
    return undefined;
  }
  return start.revision - 1 > reader.revision ? start.revision - 1 : undefined;
}

function needsOf({ keys, prefixes, spans }: Interest): readonly Need[] {
  const ranges = [...prefixes.map(withPrefix), ...spans];
  return [...keys.map((key): Need => ({ right: "read", key })), ...ranges.map(toRead)];
}

function stream(
  { hub, caller, longCalls, tickets, ticket }: Deps,
  request: RequestView,
  asked: WatchRequest,
  leave: () => void,
): Response {
  let watcher: Watcher | undefined;
  let events: EventStream | undefined;
  let forget: (() => void) | undefined;
  let stopKeeping: (() => void) | undefined;
  const opened = request.openStream?.(HEADERS, {
    drained: () => {
      if (events === undefined || watcher === undefined) return;
      const { writtenBytes } = events;
      if (events.writeRest()) watcher.drained();
      else hub.progressed(watcher, events.writtenBytes - writtenBytes);
    },
    closed: () => {
      forget?.();
      stopKeeping?.();
      leave();
      if (watcher !== undefined) hub.leave(watcher);
    },
  });
  if (opened === undefined || opened instanceof RequestRefusal) {
    leave();
    return toResponse(refuse(request, opened ?? badRequest("This node supports only wait here.")));
  }
  const { interest, types, previous, start } = asked;
  const wanted = { interest, types, previous, format: EVENT_FORMAT };
  events = new EventStream(opened.sink);
  watcher = hub.join(wanted, start, events, () => longCalls.isAllowed(caller));
  forget = longCalls.add(caller, () => events?.end());
  if (ticket !== undefined) stopKeeping = tickets.keep(ticket);
  return opened.response;
}

/** Without a key, a prefix or a range, the watch covers all keys. */
function interestOf({ key: keys, prefix: prefixes, start, end }: WatchQuery): Interest {
  const spans = (start ?? end) === undefined ? [] : [{ start: start ?? "", end }];
  const isAll = spans.length + keys.length + prefixes.length === 0;
  return { keys, prefixes: isAll ? [""] : prefixes, spans };
}

/** A browser that reconnects sends its original URL and the last id, which takes precedence. */
function parseStart(last: string | undefined, orSnapshot: boolean): Start | RequestRefusal {
  if (last === undefined) return orSnapshot ? SNAPSHOT : NOW;
  const revision = parseDigits(last);
  return revision === undefined
    ? badRequest("from and Last-Event-ID must be a revision, as in the id of an event.")
    : { kind: "after", revision, orSnapshot };
}
