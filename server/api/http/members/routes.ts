/**
 * The members of the cluster. Every node forwards these calls to the leader, and all of them can be
 * repeated: if a change is already in effect, that is an answer, not an error.
 */

import type { MemberAnswer, MemberWish } from "../../../replica/index.ts";
import { formatInvitation } from "../../../replica/index.ts";
import type { Gateway } from "../../gateway.ts";
import { nothing } from "../coordination/bodies.ts";
import { parseForward, withFields } from "../coordination/call.ts";
import { booleanParameter, parseDigits } from "../request/query.ts";
import type { RequestView } from "../request/request-view.ts";
import { MEMBER_PATH, PROMOTE, restOfPath, subjectOf } from "../request/target.ts";
import { type Answer, type Answering, jsonAnswer } from "../response/answer.ts";
import { errorResponse, forbidden, refuse } from "../response/error-response.ts";
import { badRequest, RequestRefusal } from "../response/refusal.ts";
import { leaderWanted, memberMoved, memberWanted } from "./bodies.ts";
import { memberRefusal } from "./refusals.ts";

export function listMembers(gateway: Gateway, request: RequestView): Answering {
  const call = parseForward(request);
  if (call instanceof RequestRefusal) return refuse(request, call);
  return new Promise((resolve) => {
    carryOut(gateway, { ...call, isDryRun: false }, { kind: "look" }, resolve);
  });
}

export function addMember(gateway: Gateway, request: RequestView): Answering {
  const call = parseCall(request);
  if (call instanceof RequestRefusal) return refuse(request, call);
  return withFields(request, memberWanted, (member, respond) => {
    carryOut(gateway, call, { kind: "add", ...member }, respond);
  });
}

export function promoteMember(gateway: Gateway, request: RequestView): Answering {
  const call = parseCall(request);
  if (call instanceof RequestRefusal) return refuse(request, call);
  const id = parseId(subjectOf(request.target, MEMBER_PATH, PROMOTE));
  if (id instanceof RequestRefusal) return refuse(request, id);
  return withFields(request, nothing, (_fields, respond) => {
    carryOut(gateway, call, { kind: "promote", id }, respond);
  });
}

export function removeMember(gateway: Gateway, request: RequestView): Answering {
  const call = parseCall(request);
  if (call instanceof RequestRefusal) return refuse(request, call);
  const id = parseId(restOfPath(request.target, MEMBER_PATH));
  if (id instanceof RequestRefusal) return refuse(request, id);
  return withFields(request, nothing, (_fields, respond) => {
    carryOut(gateway, call, { kind: "remove", id }, respond);
  });
}

export function moveMember(gateway: Gateway, request: RequestView): Answering {
  const call = parseCall(request);
  if (call instanceof RequestRefusal) return refuse(request, call);
  const id = parseId(restOfPath(request.target, MEMBER_PATH));
  if (id instanceof RequestRefusal) return refuse(request, id);
  return withFields(request, memberMoved, (addresses, respond) => {
    if (Object.keys(addresses).length === 0) {
      respond(refuse(request, badRequest("The body changes nothing.")));
      return;
    }
    carryOut(gateway, call, { kind: "move", id, ...addresses }, respond);
  });
}

export function transferLeadership(gateway: Gateway, request: RequestView): Answering {
  const call = parseCall(request);
  if (call instanceof RequestRefusal) return refuse(request, call);
  return withFields(request, leaderWanted, (fields, respond) => {
    carryOut(gateway, call, { kind: "transfer", ...fields }, respond);
  });
}

export function finishUpgrade(gateway: Gateway, request: RequestView): Answering {
  const call = parseCall(request);
  if (call instanceof RequestRefusal) return refuse(request, call);
  return withFields(request, nothing, (_fields, respond) => {
    carryOut(gateway, call, { kind: "finish-upgrade" }, respond);
  });
}

interface Call {
  readonly forward: boolean;
  readonly isDryRun: boolean;
}

function parseCall(request: RequestView): Call | RequestRefusal {
  const call = parseForward(request, ["dryRun"]);
  if (call instanceof RequestRefusal) return call;
  const isDryRun = booleanParameter(call.query, "dryRun", false);
  return isDryRun instanceof RequestRefusal ? isDryRun : { forward: call.forward, isDryRun };
}

function parseId(text: string): number | RequestRefusal {
  const id = parseDigits(text);
  return id === undefined || id === 0 ? badRequest("This is not a valid member id.") : id;
}

function carryOut(
  gateway: Gateway,
  { forward, isDryRun }: Call,
  wish: MemberWish,
  respond: (response: Answer) => void,
): void {
  const leader = gateway.leader();
  if (!forward && gateway.status().role !== "leader") {
    respond(memberRefusal("not-leader", wish, leader));
    return;
  }
  gateway.askMembers({ wish, isDryRun }, (answer) => {
    const isForbidden = answer.kind === "refused" && answer.reason === "forbidden";
    const missing = isForbidden ? gateway.guard?.missing("admin") : undefined;
    if (missing !== undefined) respond(forbidden(missing));
    else if (answer.kind === "refused") respond(memberRefusal(answer.reason, wish, leader));
    else if (answer.kind === "unknown") respond(errorResponse("OUTCOME_UNKNOWN", UNKNOWN));
    else respond(jsonAnswer(JSON.stringify(bodyOf(answer, wish, gateway.status().clusterId))));
  });
}

const UNKNOWN =
  "The leader did not confirm the change in time. Repeat the request; a change is made only once.";

type Told = Exclude<MemberAnswer, { readonly kind: "refused" | "unknown" }>;

function bodyOf(answer: Told, wish: MemberWish, clusterId: string): object {
  if (answer.kind === "removed") return { changed: true };
  const { leaderId, before, after } = answer;
  const members = answer.members.map(({ isReachable, ...member }) => {
    return { ...member, reachable: isReachable };
  });
  if (wish.kind === "look") return { clusterId, leaderId, quorum: after, members };
  const changed = answer.hasChanged;
  const done = { changed, leaderId, before, after, members };
  if (wish.kind !== "add" && wish.kind !== "move") return done;
  const member = members.find(({ id }) => id === wish.id);
  if (member === undefined) return done;
  const { id, peerAddress: peer, clientAddress: client } = member;
  return { ...done, join: formatInvitation({ id, peer, client }, clusterId) };
}
