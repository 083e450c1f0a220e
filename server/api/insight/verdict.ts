/**
 * Decides whether the cluster can take a write, and how many more voters may fail. The findings,
 * the list of members, the dashboard and the metrics all show this one verdict. It refuses nothing.
 *
 * Only evidence counts against a member: a late or missing report does not (docs/design/api.md).
 */
import type { ClusterResponse, MemberView, Verdict } from "../../../clients/contract.ts";
import { EMPTY_DISK, OTHER_CLUSTER, OTHER_DISK } from "../../replica/peer/index.ts";

const LOST_DISK: readonly (string | null)[] = [OTHER_DISK, EMPTY_DISK, OTHER_CLUSTER];

type Judged = Pick<ClusterResponse, "members" | "leaderId" | "needed">;

export function hasLostDisk({ reason }: MemberView): boolean {
  return LOST_DISK.includes(reason);
}

export function lackOf(member: MemberView, isReachedByLeader: boolean): MemberView["lacks"] {
  const { isHeard, reason, report, behind } = member;
  if (hasLostDisk(member)) return "data";
  if (!isHeard && !isReachedByLeader) return "contact";
  if (reason !== null || report === null) return undefined;
  // The report of a learner may be from just before its snapshot and its promotion.
  const isEmpty = report.lastLogIndex === 0 && behind !== 0 && report.role !== "learner";
  if (isEmpty || report.state !== "running") return "data";
  // A full engine stops only a leader, because a follower still appends to its log.
  const isEngineFull = report.role === "leader" && report.checkpointsFail === true && !report.ready;
  return isEngineFull || report.diskLacks !== undefined ? "room" : undefined;
}

/** `hasBegun` is false at a node that waits for its data, and so cannot judge the others. */
export function verdictOf(cluster: Judged, hasBegun: boolean): Verdict {
  const voters = cluster.members.filter(({ role }) => role === "voter");
  const usableVoters = voters.filter(({ lacks }) => lacks === undefined).length;
  const obstacle = hasBegun ? obstacleOf(cluster, voters, usableVoters) : "not-begun";
  const mayFail = obstacle === null ? Math.max(0, usableVoters - cluster.needed) : 0;
  return { obstacle, usableVoters, mayFail };
}

function obstacleOf(
  { leaderId, needed }: Judged,
  voters: readonly MemberView[],
  usable: number,
): Verdict["obstacle"] {
  const full = voters.filter(({ lacks }) => lacks === "room").length;
  // A leader without a majority steps down, so a leader proves one, whatever the reports say.
  if (leaderId === null && usable + full < needed) {
    const mayHaveData = voters.filter((voter) => !hasLostDisk(voter));
    return mayHaveData.length < needed ? "majority-lost" : "no-quorum";
  }
  const leader = voters.find(({ id }) => id === leaderId);
  if (leader?.lacks === "room" || (full > 0 && usable < needed)) return "no-room";
  if (leader?.reason === null && leader.report?.state === "disputed") return "disputed";
  return leaderId === null ? "no-leader" : null;
}
