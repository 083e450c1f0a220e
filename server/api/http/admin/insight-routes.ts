/**
 * The state of the cluster, its clients, the events of this node, and the metrics for Prometheus.
 */
import type { Gateway } from "../../gateway.ts";
import type { Insight } from "../../insight/index.ts";
import { integerParameter, parseQuery } from "../request/query.ts";
import type { RequestView } from "../request/request-view.ts";
import { type Answer, jsonAnswer, plainHeaders } from "../response/answer.ts";
import { errorResponse, forbidden, refuse } from "../response/error-response.ts";
import { RequestRefusal } from "../response/refusal.ts";

const TEXT_FORMAT = "text/plain; version=0.0.4; charset=utf-8";

export async function metrics(insight: Insight | undefined, request: RequestView): Promise<Answer> {
  const query = parseQuery(request.target, new Set());
  if (query instanceof RequestRefusal) return refuse(request, query);
  const text = await insight?.metrics();
  if (text === undefined) return notKept(insight);
  return {
    status: 200,
    headers: { ...plainHeaders(), "Content-Type": TEXT_FORMAT },
    body: text,
  };
}

export function events(insight: Insight | undefined, request: RequestView): Answer {
  const after = numberOf(request, "after");
  if (after instanceof RequestRefusal) return refuse(request, after);
  if (insight === undefined) return notKept(insight);
  return jsonAnswer(JSON.stringify({ events: insight.eventsAfter(after ?? 0) }));
}

export async function cluster(insight: Insight | undefined, request: RequestView): Promise<Answer> {
  const after = numberOf(request, "trend");
  if (after instanceof RequestRefusal) return refuse(request, after);
  // It waits for members that are down, and each open dashboard would fill the slow log.
  if (request.record !== undefined) request.record.startedMs = undefined;
  const view = await insight?.cluster();
  if (insight === undefined || view === undefined) return notKept(insight);
  const trend = after === undefined ? {} : { trend: insight.trendAfter(after) };
  return jsonAnswer(JSON.stringify({ ...view, lastEventId: insight.lastEventId, ...trend }));
}

/** Only admins see the addresses and the keys of others. It works without a leader, too. */
export async function clients(
  insight: Insight | undefined,
  { guard }: Gateway,
  request: RequestView,
): Promise<Answer> {
  const query = parseQuery(request.target, new Set());
  if (query instanceof RequestRefusal) return refuse(request, query);
  const missing = guard?.missing("admin");
  if (missing !== undefined) return forbidden(missing);
  // It waits for members that are down, and would fill the slow log that it shows.
  if (request.record !== undefined) request.record.startedMs = undefined;
  const nodes = await insight?.clients();
  return nodes === undefined ? notKept(insight) : jsonAnswer(JSON.stringify({ nodes }));
}

/** Returns the only supported parameter; undefined if it is missing. */
function numberOf(request: RequestView, name: string): number | undefined | RequestRefusal {
  const query = parseQuery(request.target, new Set([name]));
  if (query instanceof RequestRefusal || !query.has(name)) {
    return query instanceof RequestRefusal ? query : undefined;
  }
  return integerParameter(query, name, { absent: 0, min: 0, max: Number.MAX_SAFE_INTEGER });
}

/** A store in memory for tests has no metrics, and neither has a node that is starting. */
function notKept(insight: Insight | undefined): Answer {
  return insight === undefined
    ? errorResponse("NO_SUCH_ROUTE", "This store is not a node of a cluster and has no metrics.")
    : errorResponse("STARTING", "This node is starting.");
}
