/** Logs changes of a node's role or leader, and reports why its leadership has ended. */
import type { SoftState } from "../../raft/index.ts";
import type { EventCode } from "../platform/event-code.ts";
import { STEP_DOWNS } from "../platform/step-downs.ts";
import type { ReplicaOptions } from "./options.ts";
import type { Parts } from "./parts.ts";

const RECOVERED_TOGETHER =
  "too many members are recovering for a majority; once all are up, the one with the best log leads";

export function logRole<Result>(
  { log, onStepDown }: ReplicaOptions<Result>,
  parts: Parts<Result>,
  state: SoftState,
): void {
  const { node, leaderDuties } = parts;
  const { role, leaderId, stepDownReason } = state;
  const leader = leaderId === 0 ? null : leaderId;
  const [event, message] = describeRole(role, leaderId);
  const reason = stepDownReason === "transfer" ? leaderDuties.transferReason : stepDownReason;
  if (reason !== undefined) onStepDown?.(reason);
  const why = reason && { reason, cause: STEP_DOWNS[reason] };
  log.info({ event, term: node.term, role, leader, ...why }, message);
  if (role !== "leader" || node.status().election !== "all-voters") return;
  // No majority had a log that is proven complete, so missing entries are lost.
  log.error(
    { event: "recovered-together", term: node.term, lastIndex: node.lastIndex },
    RECOVERED_TOGETHER,
  );
}

function describeRole(role: string, leaderId: number): readonly [EventCode, string] {
  if (role === "leader") return ["leading", "won the election: leading"];
  if (role === "candidate") return ["candidate", "starting an election"];
  if (role === "pre-candidate") return ["pre-candidate", "no leader: asking for pre-votes"];
  return leaderId === 0
    ? ["no-leader", "following nobody"]
    : ["following", `following node ${leaderId}`];
}
