/**
 * Bounds the excuse of send-window.ts (docs/design/timeouts.md). A leader cannot tell whether all
 * links are too thin for the load, or only its own. So once writes time out behind its backlog, it
 * lets another voter try. That successor stays for as long as its links are full, too.
 *
 * Invariant: only timers are affected.
 */
import { type LeaderRole, NEVER_HEARD, type NodeState } from "./node-state.ts";
import { CEILING_TIMEOUTS, FIRST_STEP_TIMEOUTS } from "./patience.ts";
import type { Progress } from "./progress.ts";
import { isActive, lacksQuorumWithout, quorumOf } from "./replication.ts";

/** A successor whose links the backlog does not fill within this time has fared better. */
const BURST_MS = 10_000;
/** Any other successor stays until its links have not been full for so long. */
const CALM_MS = 30_000;
/** A forwarded write needs the rest of its timeout for the way to the leader and back. */
const FORWARDED_PART = 4 / 5;

/** A leader has left a backlog behind, so another change of the leader may be of no use. */
export function noteBacklog(state: NodeState): void {
  state.staysUntilMs = Math.max(state.staysUntilMs, state.time.awakeMs + BURST_MS);
}

/** Returns whether the leader should step down, because writes keep timing out on full links. */
export function tickBacklog(state: NodeState, leader: LeaderRole): boolean {
  const { awakeMs } = state.time;
  const { requestTimeoutMs = Number.POSITIVE_INFINITY } = state.config;
  if (!areWritesLate(state, leader, requestTimeoutMs)) leader.writesInTimeMs = awakeMs;
  if (!areLinksFull(state, leader)) return false;
  if (awakeMs < state.staysUntilMs) {
    state.staysUntilMs = awakeMs + CALM_MS;
    return false;
  }
  return awakeMs - leader.writesInTimeMs >= requestTimeoutMs && isReplaceable(state, leader);
}

/** Delays the campaign of a former leader, which would win with its longer log. */
export function letOthersWin(state: NodeState): void {
  state.yieldsUntilMs = state.time.awakeMs + CEILING_TIMEOUTS * state.config.electionTimeoutMs;
}

export function isYielding({ time, yieldsUntilMs, leaderHeardMs }: NodeState): boolean {
  return time.awakeMs < yieldsUntilMs && leaderHeardMs === NEVER_HEARD;
}

function areWritesLate({ log, time }: NodeState, leader: LeaderRole, timeoutMs: number): boolean {
  const hasForwarded = time.awakeMs - leader.linkFullUntilMs < timeoutMs;
  const limitMs = hasForwarded ? FORWARDED_PART * timeoutMs : timeoutMs;
  return log.commitIndex < log.lastIndex && leader.flushWatch.followerMs >= limitMs;
}

/** The limit does not grow with a slow election, which the leader's own link may have caused. */
function areLinksFull(state: NodeState, leader: LeaderRole): boolean {
  const lateMs = FIRST_STEP_TIMEOUTS * state.config.electionTimeoutMs;
  const isFull = (peer: Progress): boolean => peer.roundTripMs > lateMs && peer.window.isLoaded;
  return lacksQuorumWithout(state, leader, isFull);
}

/** The others must be a majority by themselves, since this node votes for no shorter log. */
function isReplaceable(state: NodeState, leader: LeaderRole): boolean {
  const canVote = (peer: Progress): boolean => peer.countedIndex > 0 && isActive(state, peer);
  return quorumOf(state, leader, 0, (peer) => (canVote(peer) ? 1 : 0)) === 1;
}
