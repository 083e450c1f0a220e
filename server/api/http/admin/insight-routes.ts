/**
 * The state of the cluster, its clients, the events of this node, and the metrics for Prometheus.
 */
import * as z from "zod";
import type { Insight } from "../../insight/index.ts";
import { publicEvent } from "../../insight/recorder.ts";
import { json } from "../openapi/call.ts";
import { clients, cluster, events } from "../openapi/insight-answers.ts";
import { integer } from "../request/parameters.ts";
import { plainHeaders, respondJson } from "../response/answer.ts";
import { respondError } from "../response/error-response.ts";
import { Resource } from "../routing/resource.ts";

const TEXT_FORMAT = "text/plain; version=0.0.4; charset=utf-8";

export const insightRoutes = new Resource("Nodes");

insightRoutes.add(
  {
    method: "GET",
    path: "/v1/cluster",
    id: "getCluster",
    summary: "Read the state of all members, and findings",
    right: "token",
    isDiagnostic: true,
    query: z.object({
      trend: integer(0)
        .optional()
        .describe("Add the measurements of this node for each second since this time."),
    }),
    answers: [json(cluster, "For members that do not answer, the last known state.")],
    errors: ["STARTING"],
  },
  async (c) => {
    const { insight } = c.var.deps;
    const { request, query } = c.var;
    // It waits for members that are down, and each open dashboard would fill the slow log.
    if (request.record !== undefined) request.record.startedMs = undefined;
    const view = await insight?.checkup();
    if (insight === undefined || view === undefined) return notKept(insight);
    const trend = query.trend === undefined ? undefined : insight.trendAfter(query.trend);
    return respondJson({ ...view, lastEventId: insight.lastEventId, trend });
  },
);

// Only admins see the addresses and the keys of others. It works without a leader, too.
insightRoutes.add(
  {
    method: "GET",
    path: "/v1/clients",
    id: "getClients",
    summary: "List the clients, the slow requests and the commands of all nodes",
    right: "admin",
    answers: [json(clients, "What each member reports within two seconds. Only for admins.")],
    errors: ["FORBIDDEN", "STARTING"],
  },
  async (c) => {
    const { deps, request } = c.var;
    // It waits for members that are down, and would fill the slow log that it shows.
    if (request.record !== undefined) request.record.startedMs = undefined;
    const nodes = await deps.insight?.clients();
    return nodes === undefined ? notKept(deps.insight) : respondJson({ nodes });
  },
);

insightRoutes.add(
  {
    method: "GET",
    path: "/v1/events",
    id: "getEvents",
    summary: "List the events of a node: elections, stalls, slow disks",
    right: "token",
    isDiagnostic: true,
    query: z.object({
      after: integer(0).default(0).describe("Only events after the one with this id."),
    }),
    answers: [
      json(events, "The newest thousand events, oldest first. Only admins get all fields."),
    ],
  },
  (c) => {
    const { insight } = c.var.deps;
    if (insight === undefined) return notKept(insight);
    const found = insight.eventsAfter(c.var.query.after);
    const isAdmin = c.var.gateway.guard?.missing("admin") === undefined;
    return respondJson({ events: isAdmin ? found : found.map(publicEvent) });
  },
);

insightRoutes.add(
  {
    method: "GET",
    path: "/metrics",
    id: "getMetrics",
    summary: "Read the metrics for Prometheus",
    right: "token",
    isDiagnostic: true,
    answers: [{ status: 200, says: "As text.", content: { "text/plain": "text" } }],
    errors: ["STARTING"],
  },
  async (c) => {
    const { insight } = c.var.deps;
    const { guard } = c.var.gateway;
    const { record } = c.var.request;
    // A leader waits for members that hang, which must raise no alert about slow requests.
    if (record !== undefined) record.startedMs = undefined;
    const mayRead = (key: string) => guard?.missing({ right: "read", key }) === undefined;
    const text = await insight?.metrics(mayRead);
    if (text === undefined) return notKept(insight);
    return new Response(text, { headers: { ...plainHeaders(), "Content-Type": TEXT_FORMAT } });
  },
);

/** A store in memory for tests has no metrics, and neither has a node that is starting. */
function notKept(insight: Insight | undefined): Response {
  return insight === undefined
    ? respondError("NO_SUCH_ROUTE", "This store is not a node of a cluster and has no metrics.")
    : respondError("STARTING", "This node is starting.");
}
