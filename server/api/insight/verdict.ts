/**
 * Decides whether the cluster can take a write, and how many more voters may fail. The findings,
 * the list of members, the dashboard and the metrics all show this one verdict. It refuses nothing.
 *
 * Only evidence counts against a member: a late or missing report does not (docs/design/api.md).
 */
import type { ClusterResponse, MemberView, Report, Verdict } from "../../../clients/contract.ts";
import { mayFailOf } from "../../replica/index.ts";
import { EMPTY_DISK, OTHER_CLUSTER, OTHER_DISK } from "../../replica/peer/index.ts";

const LOST_DISK: readonly (string | null)[] = [OTHER_DISK, EMPTY_DISK, OTHER_CLUSTER];

type Judged = Pick<ClusterResponse, "members" | "leaderId" | "needed">;

export function hasLostDisk({ reason }: MemberView): boolean {
  return LOST_DISK.includes(reason);
}

/** A follower needs room only for its log. */
export function canAppend({ diskLacks }: Report): boolean {
  return diskLacks === undefined;
}

/** A leader must also apply the writes, which a disk engine without checkpoints soon cannot. */
export function canLead(report: Report): boolean {
  return canAppend(report) && report.checkpointsFail !== true;
}

export function lackOf(member: MemberView, isReachedByLeader: boolean): MemberView["lacks"] {
  const { isHeard, reason, report, behind } = member;
  if (hasLostDisk(member)) return "data";
  if (!isHeard && !isReachedByLeader) return "contact";
  if (reason !== null || report === null) return undefined;
  // The report of a learner may be from just before its snapshot and its promotion.
  const isEmpty = report.lastLogIndex === 0 && behind !== 0 && report.role !== "learner";
  if (isEmpty || report.state !== "running") return "data";
  // A leader whose checkpoints fail stays ready, and takes writes, until its engine is full.
  const hasRoom = report.role === "leader" && !report.ready ? canLead(report) : canAppend(report);
  if (!hasRoom) return "room";
  return report.standstill?.flushMs === undefined ? undefined : "flushes";
}

/** `hasBegun` is false at a node that waits for its data, and so cannot judge the others. */
export function verdictOf(cluster: Judged, hasBegun: boolean): Verdict {
  const voters = cluster.members.filter(({ role }) => role === "voter");
  const usableVoters = voters.filter(({ lacks }) => lacks === undefined).length;
  const obstacle = hasBegun ? obstacleOf(cluster, voters, usableVoters) : "not-begun";
  const mayFail = mayFailOf(usableVoters, cluster.needed, obstacle);
  return { obstacle, usableVoters, mayFail };
}

function obstacleOf(
  { leaderId, needed }: Judged,
  voters: readonly MemberView[],
  usable: number,
): Verdict["obstacle"] {
  const full = voters.filter(({ lacks }) => lacks === "room").length;
  const hanging = voters.filter(({ lacks }) => lacks === "flushes").length;
  // A leader without a majority steps down, so a leader proves one, whatever the reports say.
  if (leaderId === null && usable + full + hanging < needed) {
    const mayHaveData = voters.filter((voter) => !hasLostDisk(voter));
    return mayHaveData.length < needed ? "majority-lost" : "no-quorum";
  }
  const leader = voters.find(({ id }) => id === leaderId);
  if (leader?.lacks === "room" || (full > 0 && usable < needed)) return "no-room";
  const report = leader?.reason === null ? leader.report : null;
  if (report?.state === "disputed") return "disputed";
  if (leader?.lacks === "flushes" || (hanging > 0 && usable < needed)) return "no-commit";
  if (report?.standstill?.commitMs !== undefined) return "no-commit";
  return leaderId === null ? "no-leader" : null;
}
