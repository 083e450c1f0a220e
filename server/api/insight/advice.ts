/**
 * The advice of /v1/cluster. It has the form of findings, but a field of its own: the `doctor` of
 * each release fails for every finding that it does not know, and ignores unknown fields.
 */
import type { ClusterResponse, Finding, MemberView } from "../../../clients/contract.ts";
import { hasSlowDisk } from "./findings.ts";

/** What a part of a node advises. The text names the node. */
export type Advice = Pick<Finding, "code" | "text" | "advice">;

type Judged = Pick<ClusterResponse, "members" | "leaderId" | "needed">;

/** A twentieth of a minute. A start or a garbage collection takes less. */
const PAUSED_MS = 3_000;
/** Equal disks differ by less, so the advice does not send the leader back and forth. */
const FASTER_TIMES = 4;

/** Only current reports count, because the cause of older advice may be gone. */
export function adviceOf(cluster: Judged): readonly Finding[] {
  const members = cluster.members.filter(({ reason }) => reason === null);
  const own = members.flatMap((member) =>
    (member.report?.advice ?? []).filter(
      ({ code }) => code !== "dial-failed" || !missesOnlySilent(member, cluster),
    ),
  );
  return [...own, ...ofLeadersDisk({ ...cluster, members })];
}

/**
 * A silent member has a finding of its own, which explains the failed dials of all others. Without
 * a leader, the member that dials may be the one that is cut off.
 */
function missesOnlySilent({ id, report }: MemberView, { members, leaderId }: Judged): boolean {
  const missed = members.filter((other) => other.id !== id && !report?.reaches.includes(other.id));
  return leaderId !== null && missed.every(({ isHeard }) => !isHeard);
}

/** `pausedMs` is the sum for the last minute. */
export function adviceOnCpu(nodeId: number, pausedMs: number): readonly Advice[] {
  if (pausedMs < PAUSED_MS) return [];
  const text = `Node ${nodeId} is short of CPU: its work was held up for ${Math.round(pausedMs / 1_000)} s of the last minute.`;
  const advice =
    "Raise its CPU limit, or stop other programs on its machine. Also check that the machine does not swap.";
  return [{ code: "slow-cpu", text, advice }];
}

/** Writes wait for the disk of the leader, but not for that of one follower. */
function ofLeadersDisk({ members, leaderId, needed }: Judged): readonly Finding[] {
  const leader = members.find(({ id }) => id === leaderId)?.report ?? null;
  if (leader === null || !hasSlowDisk(leader)) return [];
  const faster = members
    .flatMap(({ id, role, report }) =>
      role === "voter" && report?.ready === true ? [{ id, flushMs: report.flushP99Ms }] : [],
    )
    // A disk that hangs finishes no flush, and reports 0.
    .filter(({ flushMs }) => flushMs > 0 && FASTER_TIMES * flushMs <= leader.flushP99Ms)
    .sort((one, other) => one.flushMs - other.flushMs);
  const [fastest] = faster;
  if (fastest === undefined || faster.length < needed) return [];
  const text = `Writes wait for the slow disk of the leader, node ${leaderId}. The disk of node ${fastest.id} needs only ${fastest.flushMs} ms.`;
  const advice = `raft-kv transfer ${fastest.id}`;
  return [{ level: "warning", code: "slow-leader", nodeId: leaderId, text, advice }];
}
