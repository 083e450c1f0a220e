/** The schemas of answers about the state of nodes; see answers.ts. */
import * as z from "zod";
import {
  clientsResponseSchema,
  connectedClientSchema,
  nodeActivitySchema,
  nodeClientsSchema,
  slowRequestSchema,
} from "../../../../clients/contract/client-contract.ts";
import { findingSchema } from "../../../../clients/contract/findings.ts";
import {
  clusterResponseSchema,
  memberViewSchema,
  nodeEventSchema,
  sampleSchema,
} from "../../../../clients/contract/insight-contract.ts";
import { waitingUpgradeSchema } from "../../../../clients/contract.ts";
import { described } from "./described.ts";

const event = described(nodeEventSchema, undefined, {
  id: "Increases with each event, and restarts with the process.",
  time: "Milliseconds since 1970, on this node's clock.",
  code: "Identifies the event. It stays the same when the message changes.",
  message: "The message in the log.",
  fields: "The fields of the log line.",
  times: "How often the event occurred in a row.",
  lastTime: "When it occurred last.",
});
export const events = z.strictObject({ events: z.array(event) }).describe("The events of a node.");

described(memberViewSchema, "A member as this node sees it.", {
  silentMs: "The time since the last response; null if there was none.",
  reason: "Why the member does not answer.",
  clockAheadMs: "The difference between its clock and that of this node.",
  behind: "The number of log entries that it lacks.",
  report: "Its last report.",
});
described(findingSchema, "A possible problem.", {
  code: "Programs should use this field.",
  nodeId: "null if the finding concerns the whole cluster.",
  advice: "A command that solves it, or what to do.",
});
described(waitingUpgradeSchema, undefined, {
  level: "The feature level of the cluster.",
  next: "The highest level that a member supports.",
  waitsFor:
    "Members that are down or run an older version. If there are none, the upgrade can be finished.",
});
described(sampleSchema, "The measurements of a node for one second.", {
  reads: "Requests to this node per second.",
  changes: "Writes in the whole cluster per second.",
  flushP99Ms: "The time until a write is durable.",
  lateMs: "The delay of the event loop.",
});

export const cluster = described(clusterResponseSchema, "The cluster as one node sees it.", {
  nodeId: "The id of the node that answers.",
  leaderId: "null if there is no leader.",
  needed: "How many voters are a majority.",
  verdict: "What keeps the cluster from taking writes, if anything, and how many voters may fail.",
  upgrade: "Set while an upgrade is not finished, so that nodes can return to the older version.",
  findings: "The findings of `raft-kv doctor`.",
  advice: "What `raft-kv doctor` also prints, without changing its exit code.",
  lastEventId: "The id of this node's newest event.",
});

described(connectedClientSchema, "An open connection.", {
  token: "The name of the token of its last request; null without one.",
  name: "What a Redis client has set with CLIENT SETNAME.",
});
described(slowRequestSchema, "A request that took at least --slow-ms.", {
  time: "When it was answered, in milliseconds since 1970.",
  keys: "Its first three keys.",
});
described(nodeActivitySchema, undefined, {
  clients: "The thousand connections that were active last.",
  slow: "The newest 128 slow requests, newest first.",
  commands: "The requests since the node started.",
});
described(nodeClientsSchema, undefined, { reason: "Why `activity` is null." });

export const clients = described(clientsResponseSchema, "The clients of all nodes.", {});
