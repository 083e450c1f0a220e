/**
 * GET /v1/watch: changes of keys, as server-sent events or by long polling.
 *
 * A browser gives up permanently on a stream that does not begin with status 200, but reconnects
 * after one that was interrupted. So the stream itself waits for temporary problems, such as an
 * election; only requests that can never succeed are refused.
 */
import { LIMITS } from "../../../../clients/contract.ts";
import type { Clock } from "../../../../raft/index.ts";
import { type ByteString, prefixEnd } from "../../../kv/index.ts";
import type { Allowances } from "../../access/allowances.ts";
import type { Caller } from "../../access/keyring.ts";
import type { LongCalls } from "../../access/long-calls.ts";
import type { Tickets } from "../../access/tickets.ts";
import type { Gateway } from "../../gateway.ts";
import {
  EVENT_FORMAT,
  EventStream,
  type Interest,
  LongPoll,
  NOT_RESUMABLE,
  POLL_FORMAT,
  type Polled,
  type Start,
  type Wanted,
  type Watcher,
  type WatchHub,
} from "../../watch/index.ts";
import { tooManyWatches } from "../access/limited.ts";
import {
  booleanParameter,
  parseDigits,
  parseQuery,
  type Query,
  timeParameter,
} from "../request/query.ts";
import type { RequestView } from "../request/request-view.ts";
import { type Answer, type Answering, jsonAnswer, writeHeaders } from "../response/answer.ts";
import {
  compactedResponse,
  errorResponse,
  forbidden,
  readRefusedResponse,
  refuse,
} from "../response/error-response.ts";
import { badKey, badRequest, Parts, RequestRefusal } from "../response/refusal.ts";

const WATCH_PARAMETERS: ReadonlySet<string> = new Set([
  ...["key", "prefix", "start", "end"],
  ...["from", "snapshot", "prev", "types", "wait", "waitMs", "ticket"],
]);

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

interface WatchRequest {
  readonly interest: Interest;
  readonly types: Wanted["types"];
  readonly previous: boolean;
  readonly start: Start;
  /** 0 for a stream. */
  readonly waitMs: number;
}

interface WatchDeps {
  readonly hub: WatchHub;
  readonly clock: Clock;
  readonly gateway: Gateway;
  readonly caller: Caller;
  readonly longCalls: LongCalls;
  readonly tickets: Tickets;
  readonly allowances: Allowances;
  readonly ticket?: string | undefined;
}

export function watch(deps: WatchDeps, request: RequestView): Answering {
  // This is the only answer that prevents a browser from reconnecting forever.
  if (request.header("last-event-id") === NOT_RESUMABLE)
    return { status: 204, headers: {}, body: null };
  const asked = parseWatch(request);
  if (asked instanceof RequestRefusal) return refuse(request, asked);
  const missing = missingFor(deps.gateway, asked.interest);
  if (missing !== undefined) return forbidden(missing);
  if (request.method === "HEAD") return { status: 200, headers: { ...HEADERS }, body: null };
  const revision = revisionToConfirm(deps.gateway, request, asked.start);
  if (revision === undefined) return open(deps, request, asked);
  return new Promise((resolve) => {
    deps.gateway.read({ ...REACHED, minRevision: revision }, (outcome) => {
      const isUnknown = outcome.kind === "refused" && outcome.reason === "beyond";
      resolve(isUnknown ? readRefusedResponse(outcome) : open(deps, request, asked));
    });
  });
}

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

function open(deps: WatchDeps, request: RequestView, asked: WatchRequest): Answering {
  const allowance = deps.allowances.of(deps.caller);
  const leave = allowance === undefined ? () => {} : allowance.openWatch();
  if (leave === undefined) return tooManyWatches(request);
  if (asked.waitMs > 0) return poll(deps, request, asked, leave);
  return stream(deps, request, asked, leave);
}

/** Returns which right the caller lacks for this watch. */
function missingFor({ guard }: Gateway, { keys, prefixes, spans }: Interest): string | undefined {
  if (guard === undefined) return undefined;
  const right = "read";
  const needs = [
    ...keys.map((key) => ({ right, key }) as const),
    ...prefixes.map((start) => ({ right, start, end: prefixEnd(start) }) as const),
    ...spans.map((span) => ({ right, ...span }) as const),
  ];
  for (const need of needs) {
    const missing = guard.missing(need);
    if (missing !== undefined) return missing;
  }
  return undefined;
}

function stream(
  { hub, caller, longCalls, tickets, ticket }: WatchDeps,
  request: RequestView,
  asked: WatchRequest,
  leave: () => void,
): Answer {
  let watcher: Watcher | undefined;
  let events: EventStream | undefined;
  let forget: (() => void) | undefined;
  let stopKeeping: (() => void) | undefined;
  const opened = request.openStream?.(HEADERS, {
    drained: () => {
      if (events?.writeRest() === true) watcher?.drained();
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
    return refuse(request, opened ?? badRequest("This node supports only wait here."));
  }
  const { interest, types, previous, start } = asked;
  const wanted = { interest, types, previous, format: EVENT_FORMAT };
  events = new EventStream(opened.sink);
  watcher = hub.join(wanted, start, events);
  forget = longCalls.add(caller, () => opened.sink.end());
  if (ticket !== undefined) stopKeeping = tickets.keep(ticket);
  return opened.answer;
}

function poll(
  { hub, clock, caller, longCalls }: WatchDeps,
  request: RequestView,
  asked: WatchRequest,
  leave: () => void,
): Promise<Answer> {
  const { interest, types, previous, start, waitMs } = asked;
  return new Promise((resolve) => {
    const subscriber = new LongPoll(start, (polled) => {
      timer.cancel();
      forget();
      leave();
      hub.leave(watcher);
      resolve(polledResponse(polled));
    });
    const timer = clock.after(waitMs, () => subscriber.end());
    const watcher = hub.join({ interest, types, previous, format: POLL_FORMAT }, start, subscriber);
    const forget = longCalls.add(caller, () => subscriber.end());
    request.whenGone?.(() => subscriber.end());
  });
}

function polledResponse(polled: Polled): Answer {
  switch (polled.kind) {
    case "events": {
      const { events, revision } = polled;
      return jsonAnswer(`{"events":${events},"revision":${revision}}`, writeHeaders(revision));
    }
    case "compacted":
      return compactedResponse(polled.oldestRevision);
    case "nothing":
      return errorResponse(
        "READ_TIMEOUT",
        "No leader confirmed the start of the watch in time. Try again.",
      );
  }
}

function parseWatch(request: RequestView): WatchRequest | RequestRefusal {
  const parts = new Parts();
  const keys: ByteString[] = [];
  const prefixes: ByteString[] = [];
  const lists = new Map([
    ["key", keys],
    ["prefix", prefixes],
  ]);
  const query = parts.take(parseQuery(request.target, WATCH_PARAMETERS, lists), new Map());
  parts.refuse(checkLengths([...keys, ...prefixes, query.get("start"), query.get("end")]));
  if (keys.includes("")) parts.refuse(badKey("a key has at least 1 byte"));
  const waitMs = timeParameter(query, "wait", { absent: 0, min: 1, max: WAIT_MS_MAX });
  const isPoll = query.has("wait") || query.has("waitMs");
  return parts.finish({
    interest: interestOf(keys, prefixes, query),
    types: parts.take(parseTypes(query), "all"),
    previous: parts.take(booleanParameter(query, "prev", false), false),
    start: parts.take(parseStart(request, query, isPoll), { kind: "now" }),
    waitMs: parts.take(waitMs, 0),
  });
}

function checkLengths(texts: readonly (ByteString | undefined)[]): RequestRefusal | undefined {
  const isLong = texts.some((text) => text !== undefined && text.length > LIMITS.keyBytesMax);
  return isLong ? badKey(`a key has at most ${LIMITS.keyBytesMax} bytes`) : undefined;
}

/** Without any of them, the watch covers all keys. */
function interestOf(
  keys: readonly ByteString[],
  prefixes: readonly ByteString[],
  query: Query,
): Interest {
  const hasSpan = query.has("start") || query.has("end");
  const isAll = !hasSpan && keys.length === 0 && prefixes.length === 0;
  const spans = hasSpan ? [{ start: query.get("start") ?? "", end: query.get("end") }] : [];
  // Copies the list, because a grown one has unused capacity and a watch may last for days.
  return { keys: keys.slice(), prefixes: isAll ? [""] : prefixes.slice(), spans };
}

function parseTypes(query: Query): Wanted["types"] | RequestRefusal {
  switch (query.get("types")) {
    case undefined:
    case "put,delete":
    case "delete,put":
      return "all";
    case "put":
      return "put";
    case "delete":
      return "delete";
    default:
      return badRequest("The parameter types must be put, delete, or both separated by a comma.");
  }
}

/** A browser that reconnects sends its original URL and the last id, which takes precedence. */
function parseStart(request: RequestView, query: Query, isPoll: boolean): Start | RequestRefusal {
  const orSnapshot = booleanParameter(query, "snapshot", false);
  if (orSnapshot instanceof RequestRefusal) return orSnapshot;
  if (orSnapshot && isPoll) {
    return badRequest(
      "A long poll has no snapshot: list the keys, and poll from the revision of the list.",
    );
  }
  const last = request.header("last-event-id") || query.get("from");
  if (last === undefined) return orSnapshot ? SNAPSHOT : NOW;
  const revision = parseDigits(last);
  return revision === undefined
    ? badRequest("from and Last-Event-ID must be a revision, as in the id of an event.")
    : { kind: "after", revision, orSnapshot };
}
