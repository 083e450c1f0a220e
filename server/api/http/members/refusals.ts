/** Explains why a membership change was refused, and what an operator can do. */

import type { ErrorCode } from "../../../../clients/contract.ts";
import { type Member, unreachable } from "../../../../raft/index.ts";
import {
  founderAdvice,
  GENERAL_REFUSALS,
  type MemberRefusal,
  type MemberWish,
} from "../../../replica/index.ts";
import type { PlainResponse } from "../response/answer.ts";
import { errorResponse, readRefusedResponse } from "../response/error-response.ts";

export function memberRefusal(
  reason: MemberRefusal,
  wish: MemberWish,
  leader: Member | undefined,
  clusterId: string,
): PlainResponse {
  if (isGeneral(reason)) return readRefusedResponse({ kind: "refused", reason, leader });
  if (reason === "founds-alone")
    return errorResponse("UNSAFE_CHANGE", founderText(leader, clusterId));
  const [code, message] = explain(reason, wish);
  return errorResponse(code, message);
}

type General = (typeof GENERAL_REFUSALS)[number];

function isGeneral(reason: MemberRefusal): reason is General {
  return GENERAL_REFUSALS.some((general) => general === reason);
}

function explain(
  reason: Exclude<MemberRefusal, General | "founds-alone">,
  wish: MemberWish,
): readonly [ErrorCode, string] {
  switch (reason) {
    case "change-pending":
      return ["CHANGE_PENDING", "Another membership change is in progress. Try again shortly."];
    case "unknown-member":
      return ["NOT_FOUND", "There is no such member. GET /v1/members lists the members."];
    case "member-differs":
      return [
        "MEMBER_CONFLICT",
        "A member with this id has other addresses. Choose another id, or change that member with PATCH.",
      ];
    case "address-taken":
      return ["MEMBER_CONFLICT", "Another member has one of these addresses."];
    case "no-cluster":
      return ["MEMBER_CONFLICT", "This store is in the memory of one process and has no members."];
    case "not-caught-up":
      return [
        "NOT_CAUGHT_UP",
        "The member does not have all data yet. Check that it runs: see reachable and behind in GET /v1/members.",
      ];
    case "not-a-voter":
      return ["UNSAFE_CHANGE", "Only a voter can lead. Promote the member first."];
    case "last-voter":
      return [
        "UNSAFE_CHANGE",
        "This member is the only voter and the only one with all data. Add another one first.",
      ];
    case "older-members":
      return [
        "UNSAFE_CHANGE",
        "Some members are down or run an older version: `upgrade` in GET /v1/status lists them. " +
          "Start them with the newest version first.",
      ];
    case "member-away":
      return [
        "UNSAFE_CHANGE",
        "The leader gets no response from that member, so it cannot take over.",
      ];
    case "majority-away":
      return ["UNSAFE_CHANGE", majorityText(wish)];
    default:
      return unreachable(reason);
  }
}

function founderText(founder: Member | undefined, clusterId: string): string {
  const problem =
    "After the loss of its disk, the only member's start command would bootstrap a second cluster.";
  return founder === undefined
    ? problem
    : `${problem} ${founderAdvice(founder, clusterId)} Then add the member.`;
}

function majorityText({ kind }: MemberWish): string {
  const first =
    "The remaining voters could not form a majority, and writes would stop. A voter counts only if it has just stored an entry; raft-kv doctor names one that lags or whose disk hangs.";
  switch (kind) {
    case "remove":
      return `${first} Start or replace the members that are down first: see GET /v1/members.`;
    case "move":
      return `${first} Add another voter first, or start the members that are down.`;
    default:
      return `${first} Start the members that are down first: see GET /v1/members.`;
  }
}
