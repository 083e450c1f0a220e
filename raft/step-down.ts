/**
 * When a leader gives up its leadership by itself. docs/design/replica.md gives the reasons, and
 * step-down.test.ts has a scene for each line.
 *
 *   reason      condition                           the leader stays
 *   backlog     writes time out on full links       if it has inherited the backlog
 *                                                   if the others are no majority
 *   no-quorum   a quorum is silent                  while answers wait behind forwarded writes
 *                                                   while it has an inherited backlog
 *                                                   before its first commit, after a slow election
 *   slow-links  a quorum answers late               while writes may have caused that
 *   slow-disk   a flush outlasts the followers'     if it is the only voter
 *
 * Invariant: these rules affect only timers. No commit and no read is safe because of them.
 */
import type { LeaderRole, NodeState } from "./node-state.ts";
import { hasCommittedInOwnTerm, isSoleVoter, NEVER_HEARD } from "./node-state.ts";
import { CEILING_TIMEOUTS, FIRST_STEP_TIMEOUTS } from "./patience.ts";
import type { Progress } from "./progress.ts";
import { isActive, lacksQuorumWithout, quorumOf } from "./replication.ts";
import { WINDOW_BYTES_MIN } from "./send-window.ts";
import type { LeaderTrouble } from "./types.ts";

/** A successor whose links the backlog does not fill within this time has fared better. */
const BURST_MS = 10_000;
/** Any other successor stays until its links have not been full for so long. */
const CALM_MS = 30_000;
/** A forwarded write needs the rest of its timeout for the way to the leader and back. */
const FORWARDED_PART = 4 / 5;
/** The wait for a quorum behind forwarded writes: the slowest round trip that is allowed for. */
const FULL_LINK_TIMEOUTS = 8;
/** 1 Mbit/s, as for the smallest send window. */
const THIN_LINK_BYTES_PER_MS = 125;

/** Must be called at each tick, since it also keeps the times of a backlog. */
export function reasonToStepDown(state: NodeState, leader: LeaderRole): LeaderTrouble | undefined {
  if (tickBacklog(state, leader)) return "backlog";
  if (!isQuorumActive(state, leader)) return "no-quorum";
  if (areLinksSlow(state, leader)) return "slow-links";
  if (isDiskStalled(state, leader)) return "slow-disk";
  return undefined;
}

/**
 * Returns whether writes keep timing out on full links. A leader cannot tell whether all links are
 * too thin for the load, or only its own. So it lets another voter try, and that successor stays
 * for as long as its links are full, too.
 */
function tickBacklog(state: NodeState, leader: LeaderRole): boolean {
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

/** A leader has left a backlog behind, so another change of the leader may be of no use. */
export function noteBacklog(state: NodeState): void {
  state.staysUntilMs = Math.max(state.staysUntilMs, state.time.awakeMs + BURST_MS);
}

/** Delays the campaign of a former leader, which would win with its longer log. */
export function letOthersWin(state: NodeState): void {
  state.yieldsUntilMs = state.time.awakeMs + CEILING_TIMEOUTS * state.config.electionTimeoutMs;
}

export function isYielding({ time, yieldsUntilMs, leaderHeardMs }: NodeState): boolean {
  return time.awakeMs < yieldsUntilMs && leaderHeardMs === NEVER_HEARD;
}

/**
 * CheckQuorum: a quorum was heard within the election timeout (thesis 6.2), or within the longer
 * time that slow followers have needed. During a pause of this process, the others had nothing to
 * answer, so their silence is measured only while this node is awake (timekeeping.ts).
 *
 * Here, and only here, voters count that are recovering. They become whole by the entries of this
 * leader, which may take much longer than an election timeout; were they not counted, the leader
 * that all voters elected would step down before any of them is whole, and so would the next one.
 *
 * That is safe, because CheckQuorum promises nothing: it only ends leaderships that are of no use.
 * What others rest on is proven by itself, with voters that are whole (`countedIndex`):
 * - commits need their acknowledgements;
 * - reads need a round that they answered, and so does a lease (`ackedRound`);
 * - leadership is handed to none but them (`sendTimeoutNow`).
 * A leader that hears a quorum refuses its vote to others (voting.ts). So it may keep one vote from
 * a candidate for longer, which can delay an election and never decide one. Should its followers
 * never become whole, then it leads without committing anything, as one does whose followers have
 * full disks.
 */
export function isQuorumActive(state: NodeState, leader: LeaderRole): boolean {
  const { config, time, timing } = state;
  const silentMs =
    time.awakeMs - quorumOf(state, leader, time.awakeMs, (peer) => peer.aliveAwakeMs);
  return (
    silentMs < timing.followerSilenceMs ||
    (silentMs < FULL_LINK_TIMEOUTS * config.electionTimeoutMs && isBehindForwards(state, leader)) ||
    hasInheritedBacklog(state, leader) ||
    (silentMs < timing.voteTimeoutMs && !hasCommittedInOwnTerm(state))
  );
}

/**
 * Whether the answers may be waiting behind forwarded writes, which any successor would get, too.
 * One quick answer shows that the silence of the others has another cause.
 */
function isBehindForwards({ config, time }: NodeState, leader: LeaderRole): boolean {
  if (time.awakeMs >= leader.linkFullUntilMs) return false;
  return leader.peers.every((peer) => peer.isSlowerThan(config.heartbeatMs, time.awakeMs));
}

/** The bandwidth is unknown, so the writes count with the time that a thin link needs for them. */
export function noteForwarded({ role, time, timing }: NodeState, bytes: number): void {
  if (role.kind !== "leader") return;
  const awakeMs = time.heard();
  const untilMs = Math.max(role.linkFullUntilMs, awakeMs) + bytes / THIN_LINK_BYTES_PER_MS;
  role.linkFullUntilMs = Math.min(untilMs, awakeMs + timing.followerSilenceMs);
}

/** Held writes show a load as entries would, and may have filled the link on their way here. */
export function noteHeld({ role }: NodeState, bytes: number): void {
  if (role.kind !== "leader") return;
  role.heldBytes += bytes;
  for (const { window } of role.peers) window.sentBehind(role.heldBytes);
}

/** The writes that the last leader has left behind reach a new one in one burst. */
function hasInheritedBacklog(
  { config, time, staysUntilMs }: NodeState,
  leader: LeaderRole,
): boolean {
  const isNew = time.awakeMs - leader.electedMs < CEILING_TIMEOUTS * config.electionTimeoutMs;
  const bytes = leader.uncommittedBytes + leader.heldBytes;
  return isNew && time.awakeMs < staysUntilMs && bytes >= WINDOW_BYTES_MIN;
}

/**
 * Whether the leader should step down because its links have become slow. If all links have, the
 * next election shows that, and the next leader stays. A delay that the leader's own entries may
 * have caused does not count here, because a successor would inherit that load.
 */
function areLinksSlow(state: NodeState, leader: LeaderRole): boolean {
  const { roundTripMsMax } = state.timing;
  const isSlow = (peer: Progress): boolean =>
    peer.roundTripMs > roundTripMsMax && !peer.window.isLoaded;
  return lacksQuorumWithout(state, leader, isSlow);
}

/**
 * Whether the leader should step down because its disk hangs (flush-watch.ts). The disk continues
 * to work while this process is paused, so pauses count, but only up to the time at which this node
 * would have read that the flush has ended.
 */
function isDiskStalled(state: NodeState, leader: LeaderRole): boolean {
  const { flushSinceMs, time } = state;
  if (flushSinceMs === undefined || isSoleVoter(state)) return false;
  const allowedMs = leader.flushWatch.allowedMs(leader.uncommittedBytes);
  return time.readThroughMs - flushSinceMs >= allowedMs;
}
