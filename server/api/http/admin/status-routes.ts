/**
 * The state of a node: for people (`/`), for programs (`/v1/status`), and for supervisors and load
 * balancers (`/livez`, `/readyz`). None of these asks other nodes.
 */

import type { StatusResponse } from "../../../../clients/contract.ts";
import { NO_NODE } from "../../../../raft/index.ts";
import { progressText } from "../../../replica/index.ts";
import type { WaitingUpgrade } from "../../../replica/outcome.ts";
import type { Gateway, RepairStatus } from "../../gateway.ts";
import { lagText } from "../../insight/findings.ts";
import type { Deps } from "../deps.ts";
import * as schemas from "../openapi/answers.ts";
import { json, UNSERVED } from "../openapi/call.ts";
import { type PlainResponse, respondJson, toResponse } from "../response/answer.ts";
import {
  doubtMessage,
  errorResponse,
  readRefusedResponse,
  UNSAVED,
} from "../response/error-response.ts";
import { Resource } from "../routing/resource.ts";

export const statusRoutes = new Resource("Nodes");

statusRoutes.add(
  {
    method: "GET",
    path: "/v1/status",
    id: "getStatus",
    summary: "Read the state of a node",
    right: "token",
    isDiagnostic: true,
    answers: [json(schemas.status, "The state of this node alone.")],
  },
  (c) => respondJson(statusOf(c.var.deps)),
);

statusRoutes.add(
  {
    method: "GET",
    path: "/livez",
    id: "getLive",
    summary: "Whether the process answers",
    right: "public",
    answers: [json(schemas.live, "It does.")],
  },
  () => respondJson({ live: true }),
);

statusRoutes.add(
  {
    method: "GET",
    path: "/readyz",
    id: "getReady",
    summary: "Whether the node can commit a write, and does not lag",
    right: "public",
    answers: [json(schemas.ready, "It would.")],
    errors: [...UNSERVED, "STATE_DISPUTED"],
  },
  (c) =>
    c.var.deps.isReady() ? respondJson({ ready: true }) : toResponse(notReady(c.var.gateway)),
);

function statusOf({ gateway, version }: Deps): StatusResponse {
  const now = gateway.status();
  return {
    nodeId: now.nodeId,
    clusterId: now.clusterId,
    version,
    state: now.state,
    ...repairBody(now.repair),
    role: now.role,
    term: now.term,
    leaderId: now.leaderId === NO_NODE ? null : now.leaderId,
    leader: gateway.leader()?.clientAddress ?? null,
    revision: now.revision,
    commitIndex: now.commitIndex,
    lastApplied: now.lastApplied,
    lastLogIndex: now.lastLogIndex,
    snapshotIndex: now.snapshotIndex,
    hash: { index: now.lastApplied, ...now.hash },
    clusterTime: now.clusterTime,
    members: now.members.map(({ id, role, peerAddress, clientAddress }) => ({
      id,
      // This answer has only two roles, so an observer counts as a learner.
      role: role === "voter" ? "voter" : "learner",
      peerAddress,
      clientAddress,
    })),
    ...upgradeBody(now.upgrade),
    progress: now.progress.map((progress) => ({ ...progress })),
    storage: now.storage,
    uptimeMs: Math.floor(now.uptimeMs),
  };
}

/** Returns a copy for a public answer; undefined if there is no damage. */
function repairBody(repair: RepairStatus | undefined): Pick<StatusResponse, "repair"> {
  if (repair === undefined) return {};
  const { damage, missingEntries, helpers } = repair;
  return { repair: { damage: [...damage], missingEntries, helpers: [...helpers] } };
}

function upgradeBody(upgrade: WaitingUpgrade | undefined): Pick<StatusResponse, "upgrade"> {
  return upgrade === undefined ? {} : { upgrade };
}

/** Says why this node is not ready. */
function notReady(gateway: Gateway): PlainResponse {
  const status = gateway.status();
  const { state, stopping, caughtUp, startDoubt, isLagging, lagMs = 0 } = status;
  const leader = gateway.leader();
  if (state !== "running" && state !== "recovering") {
    return readRefusedResponse({ kind: "refused", reason: state, leader });
  }
  if (stopping) return readRefusedResponse({ kind: "refused", reason: "stopping", leader });
  if (startDoubt !== undefined) return errorResponse("NO_LEADER", doubtMessage(startDoubt));
  if (leader === undefined) {
    return readRefusedResponse({ kind: "refused", reason: "no-leader", leader });
  }
  if (status.checkpointTrouble === "full") return errorResponse("OVERLOADED", UNSAVED);
  const { snapshotProgress } = status;
  const progress = snapshotProgress === undefined ? "" : ` It ${progressText(snapshotProgress)}.`;
  if (isLagging === true) {
    return errorResponse("OVERLOADED", `This node ${lagText(lagMs)}.${progress} Use another node.`);
  }
  if (!caughtUp) return readRefusedResponse({ kind: "refused", reason: "starting", leader });
  if (status.isLagUnknown === true) {
    const why = "This node may lag behind the others: its leader responds late. Use another node.";
    return errorResponse("OVERLOADED", why);
  }
  return errorResponse("OVERLOADED", "This node cannot commit a write now.");
}

const ROUTES = [
  "PUT    /v1/kv/{key}           write the body; If-Match, If-None-Match: *, ?prev=true",
  "GET    /v1/kv/{key}           read a record; ?raw, ?revision=N, ?history=true, ?consistency=stale",
  "DELETE /v1/kv/{key}           delete a key; If-Match, ?prev=true",
  "GET    /v1/kv?prefix=         list keys; or ?start=&end=, limit, cursor, keys, reverse, count",
  "GET    /v1/watch?prefix=      stream changes; key, from, snapshot, prev",
  "POST   /v1/sessions           open a session, so that retries apply once",
  "DELETE /v1/sessions/{id}      close a session",
  "GET    /v1/backup             download everything as a file to restore from",
  "GET    /v1/members            the members, and how many may fail",
  "GET    /v1/status             the state of this node",
  "GET    /livez, /readyz        whether the node runs; whether it can commit writes",
  "GET    /docs, /openapi.json   all calls, as a page and as OpenAPI 3.1",
] as const;

export function welcome(version: string): PlainResponse {
  const body = `raft-kv ${version}, a replicated key-value store\n\n${ROUTES.join("\n")}\n`;
  return {
    status: 200,
    body,
    headers: {
      "Content-Type": "text/plain; charset=utf-8",
      "Cache-Control": "no-store",
      Vary: "Accept",
    },
  };
}
