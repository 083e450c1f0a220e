/**
 * Tracks membership changes until they are committed. The core decides whether one may be proposed
 * (thesis 4.1, 4.2); this file only reports each outcome to its caller.
 *
 * Invariant: every callback is called exactly once. "Committed" and "refused" are certain. If the
 * leader loses its position, the outcome is open until an entry is applied at the index of the
 * change, or one of a later term after it (Log Matching, section 5.3). If no such entry arrives in
 * time, the outcome is unknown.
 */
import {
  type ConfChange,
  type ConfChangeRefusal,
  type Configuration,
  type Entry,
  type LogIndex,
  type Member,
  type MonotonicMs,
  majorityOf,
  type NodeId,
  type RaftNode,
  type RaftStatus,
  type Term,
} from "../../../raft/index.ts";

export type ChangeRefusal =
  | ConfChangeRefusal
  | "not-leader"
  | "transferring"
  | "overloaded"
  | "disk-full"
  | "stopping"
  /** The state of this replica may be wrong (replica/health/state-guard.ts). */
  | "distrusted"
  /** The change was appended, and then replaced by an entry of another leader. */
  | "overwritten"
  /** Too few of the future voters are known to be up. */
  | "majority-away";

export type MembershipOutcome =
  | { readonly kind: "committed"; readonly index: LogIndex }
  | {
      readonly kind: "refused";
      readonly reason: ChangeRefusal;
      readonly leader: Member | undefined;
    }
  /** It may have been committed, or be committed later. */
  | { readonly kind: "unknown" };

interface Deps {
  readonly node: Pick<
    RaftNode,
    "proposeConfChange" | "confChangeRefusal" | "startRound" | "role"
  > & {
    status(): HeardMembers;
  };
  readonly timeoutMs: number;
  readonly leader: () => Member | undefined;
  /** Why this replica accepts no change now, whatever the core says. */
  readonly refusal: () => ChangeRefusal | undefined;
}

type HeardMembers = Pick<
  RaftStatus,
  "id" | "isRecovering" | "configuration" | "progress" | "uncounted"
>;

interface Pending {
  readonly index: LogIndex;
  readonly term: Term;
  readonly deadlineMs: MonotonicMs;
  readonly done: (outcome: MembershipOutcome) => void;
}

/** A change that waits until the members on which it would depend have answered once more. */
interface Awaiting {
  readonly change: ConfChange;
  /** The first round of heartbeats after the request. */
  readonly round: number;
  readonly deadlineMs: MonotonicMs;
  readonly done: (outcome: MembershipOutcome) => void;
}

/** No member has answered this round. */
const NO_ROUND_YET = Number.POSITIVE_INFINITY;

export class MembershipChanges {
  readonly #deps: Deps;
  #awaiting: Awaiting | undefined;
  /** The newest change, and possibly one from an earlier term of this leader. */
  #pending: Pending[] = [];

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  propose(
    change: ConfChange,
    nowMs: MonotonicMs,
    done: (outcome: MembershipOutcome) => void,
  ): void {
    const isFirst = this.#awaiting === undefined;
    const reason = this.refusalOf(change, nowMs) ?? (isFirst ? undefined : "change-pending");
    if (reason !== undefined) done(this.#refused(reason));
    else if (!this.#mustWait(change, NO_ROUND_YET)) this.#append(change, nowMs, done);
    else {
      const { node, timeoutMs } = this.#deps;
      const round = node.startRound(nowMs);
      this.#awaiting = { change, round, deadlineMs: nowMs + timeoutMs, done };
    }
  }

  #lookAgain(awaiting: Awaiting, nowMs: MonotonicMs): void {
    const { change, round, deadlineMs, done } = awaiting;
    this.#awaiting = undefined;
    const reason = this.#ownRefusal(change);
    if (reason !== undefined) done(this.#refused(reason));
    else if (!this.#mustWait(change, round)) this.#append(change, nowMs, done);
    else if (deadlineMs <= nowMs) done(this.#refused("majority-away"));
    else {
      // The heartbeats or their answers may have been lost.
      this.#deps.node.startRound(nowMs);
      this.#awaiting = awaiting;
    }
  }

  #append(
    change: ConfChange,
    nowMs: MonotonicMs,
    done: (outcome: MembershipOutcome) => void,
  ): void {
    const { node, timeoutMs } = this.#deps;
    const proposed = node.proposeConfChange(change, nowMs);
    if (proposed.kind === "appended") {
      this.#pending.push({ ...proposed.id, deadlineMs: nowMs + timeoutMs, done });
    } else {
      done(this.#refused(proposed.kind === "refused" ? proposed.reason : proposed.kind));
    }
  }

  /** Returns the reason why the change would be refused now, or undefined. */
  refusalOf(change: ConfChange, nowMs: MonotonicMs): ChangeRefusal | undefined {
    return this.#deps.node.confChangeRefusal(change, nowMs) ?? this.#ownRefusal(change);
  }

  #ownRefusal(change: ConfChange): ChangeRefusal | undefined {
    const { node, refusal } = this.#deps;
    const isRisky = node.role === "leader" && !leavesMajority(node.status(), change);
    return refusal() ?? (isRisky ? "majority-away" : undefined);
  }

  /**
   * A member counts as up for an election timeout after its last message. If it lost its disk in
   * this time, the removal of another one could leave the group without a majority for good. So
   * most of the future voters must answer a heartbeat that was sent after the request.
   */
  #mustWait(change: ConfChange, round: number): boolean {
    const { node } = this.#deps;
    return node.role === "leader" && !leavesMajority(node.status(), change, round);
  }

  tick(nowMs: MonotonicMs): void {
    if (this.#awaiting !== undefined) this.#lookAgain(this.#awaiting, nowMs);
    this.#expire(nowMs);
  }

  applied(entries: readonly Entry[]): void {
    if (this.#pending.length === 0) return;
    const lastTerm = entries.at(-1)?.term ?? 0;
    this.#settle(({ index, term }) => {
      const applied = entries.find((entry) => entry.index === index);
      if (applied?.term === term) return { kind: "committed", index };
      const isOvertaken = applied !== undefined || lastTerm > term;
      return isOvertaken ? this.#refused("overwritten") : undefined;
    });
  }

  /** After a snapshot, the entries up to `through` are not known individually. */
  snapshotInstalled(through: LogIndex): void {
    this.#settle(({ index }) => (index <= through ? UNKNOWN : undefined));
  }

  #expire(nowMs: MonotonicMs): void {
    if (this.#pending.length === 0) return;
    this.#settle(({ deadlineMs }) => (deadlineMs <= nowMs ? UNKNOWN : undefined));
  }

  /** Called when the replica ends. */
  abandon(): void {
    const awaiting = this.#awaiting;
    this.#awaiting = undefined;
    awaiting?.done(this.#refused("stopping"));
    this.#settle(() => UNKNOWN);
  }

  #settle(outcomeOf: (pending: Pending) => MembershipOutcome | undefined): void {
    for (const pending of this.#pending.splice(0)) {
      const outcome = outcomeOf(pending);
      if (outcome === undefined) this.#pending.push(pending);
      else pending.done(outcome);
    }
  }

  #refused(reason: ChangeRefusal): MembershipOutcome {
    return { kind: "refused", reason, leader: this.#deps.leader() };
  }
}

/**
 * Whether most of the future voters are up and able to vote. If a leader removes one of the few
 * members that are up, it cannot commit the change and loses leadership. Recovering members, and
 * those that never had an entry, do not vote to help (raft/recovering.ts,
 * replica/members/bootstrap.ts). With `round`, only members that have answered it, or a later one,
 * count as up.
 */
function leavesMajority(
  { id: self, isRecovering, configuration, progress, uncounted }: HeardMembers,
  change: ConfChange,
  round = 0,
): boolean {
  if (!mayCostMajority(configuration, change)) return true;
  const isKept = (id: NodeId) => change.kind !== "remove" || id !== change.id;
  // A member at a new address cannot be reached before it runs there.
  const isMoving = (id: NodeId) => change.kind === "move" && id === change.id;
  const isRaised = (id: NodeId) => change.kind === "promote" && id === change.id;
  const voters = configuration.members.filter(
    ({ id, role }) => isRaised(id) || (role === "voter" && isKept(id)),
  );
  const able = voters.filter(({ id }) => {
    if (id === self) return !isRecovering;
    if (isMoving(id)) return false;
    const peer = progress.find((candidate) => candidate.id === id);
    const isUp = peer?.active === true && peer.ackedRound >= round;
    // The core decides whether the learner has caught up, and refuses one that is away.
    if (isRaised(id)) return isUp || peer?.active !== true;
    return isUp && !uncounted.includes(id);
  });
  return voters.length === 0 || able.length >= majorityOf(voters.length);
}

function mayCostMajority({ members }: Configuration, change: ConfChange): boolean {
  if (change.kind !== "move") return change.kind === "promote" || change.kind === "remove";
  const member = members.find(({ id }) => id === change.id);
  return member?.role === "voter" && member.peerAddress !== change.peerAddress;
}

const UNKNOWN = { kind: "unknown" } as const;
