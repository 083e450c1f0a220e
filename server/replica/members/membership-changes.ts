/**
 * Tracks membership changes until they are committed. The core decides whether one may be proposed
 * (thesis 4.1, 4.2); this file checks that the future voters can commit, and reports each outcome.
 *
 * Invariant: every callback is called exactly once. "Committed" and "refused" are certain. If the
 * leader loses its position, the outcome is open until an entry is applied at the index of the
 * change, or one of a later term after it (Log Matching, section 5.3). If no such entry arrives in
 * time, the outcome is unknown.
 */
import {
  type ConfChange,
  type ConfChangeRefusal,
  type Entry,
  type LogIndex,
  type Member,
  type MonotonicMs,
  majorityOf,
  type NodeId,
  type Proposed,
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
  /** Too few of the future voters are known to store entries. */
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

/** Whether a change may be proposed. `stalled`: the watched voters that lack the probe. */
export type Checked = { readonly kind: "allowed"; readonly stalled: readonly NodeId[] } | Refused;

type Refused = Extract<MembershipOutcome, { readonly kind: "refused" }>;

interface Deps {
  readonly node: Pick<
    RaftNode,
    "proposeConfChange" | "confChangeRefusal" | "term" | "configurationIndex"
  > & {
    status(): HeardMembers;
  };
  /** Appends an entry without an effect. Returns undefined if that is not possible just now. */
  readonly proposeProbe: (nowMs: MonotonicMs) => Proposed | undefined;
  readonly timeoutMs: number;
  readonly leader: () => Member | undefined;
  /** Why this replica accepts no change now, whatever the core says. */
  readonly refusal: () => ChangeRefusal | undefined;
}

type HeardMembers = Pick<
  RaftStatus,
  "id" | "isRecovering" | "configuration" | "progress" | "uncounted" | "stableIndex"
>;

interface Pending {
  readonly index: LogIndex;
  readonly term: Term;
  readonly deadlineMs: MonotonicMs;
  readonly done: (outcome: MembershipOutcome) => void;
}

/** A change that waits until the voters have stored its probe. */
interface Awaiting {
  readonly change: ConfChange;
  /** Undefined until the leader can append it. */
  probeIndex: LogIndex | undefined;
  readonly term: Term;
  /** The configuration for which the change was asked. */
  readonly configurationIndex: LogIndex;
  readonly sinceMs: MonotonicMs;
  readonly asker: Asker;
  readonly done: (checked: Checked, nowMs: MonotonicMs) => void;
}

/** How the one who asks for a change waits for its probe. */
interface Asker {
  /** The time for which a majority is awaited, as a share of the timeout. */
  readonly patience: number;
  /** Whether the asker wants to know of this voter, even if the change can do without it. */
  readonly isWatched: (id: NodeId) => boolean;
}

/** The leader's own changes have no caller who waits, and must succeed on slow links, too. */
const LEADER_ITSELF: Asker = { patience: 2, isWatched: () => false };
/** The share of the timeout for which a watched voter is awaited. */
const STRAGGLER_SHARE = 0.1;

export class MembershipChanges {
  readonly #deps: Deps;
  /** A change that waits in vain must not keep out the one that removes the cause. */
  readonly #awaiting: Awaiting[] = [];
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
    this.check(change, nowMs, LEADER_ITSELF, (checked, atMs) => {
      if (checked.kind === "refused") done(checked);
      else this.append(change, atMs, done);
    });
  }

  /**
   * A member counts as up for an election timeout after its last message, even if it has lost its
   * disk since, and it answers heartbeats while its disk hangs. The removal of another one could
   * then leave the group without a majority for good. So most of the future voters must store a
   * probe: an entry that is appended after the request.
   */
  check(change: ConfChange, nowMs: MonotonicMs, asker: Asker, done: Awaiting["done"]): void {
    const { term, configurationIndex } = this.#deps.node;
    const asked = { change, term, configurationIndex, sinceMs: nowMs, asker, done };
    this.#advance({ ...asked, probeIndex: undefined }, nowMs);
  }

  #advance(awaiting: Awaiting, nowMs: MonotonicMs): void {
    const checked = this.#judge(awaiting, nowMs);
    if (checked === undefined) this.#awaiting.push(awaiting);
    else awaiting.done(checked, nowMs);
  }

  /** Returns undefined while the change must wait. */
  #judge(awaiting: Awaiting, nowMs: MonotonicMs): Checked | undefined {
    const { node, timeoutMs, proposeProbe } = this.#deps;
    const { change, probeIndex, term, configurationIndex, sinceMs, asker } = awaiting;
    if (node.term !== term) return this.#refused("not-leader");
    if (node.configurationIndex !== configurationIndex) return this.#refused("change-pending");
    const reason = this.refusalOf(change, nowMs);
    if (reason !== undefined) return this.#refused(reason);
    const waited = (nowMs - sinceMs) / timeoutMs;
    if (probeIndex === undefined) {
      const proposed = proposeProbe(nowMs);
      if (proposed?.kind === "appended") awaiting.probeIndex = proposed.id.index;
      else if (proposed !== undefined) return this.#refused(proposed.kind);
      else if (waited >= asker.patience) return this.#refused("change-pending");
      return undefined;
    }
    const status = node.status();
    if (!leavesMajority(status, change, probeIndex)) {
      return waited < asker.patience ? undefined : this.#refused("majority-away");
    }
    const stalled = status.progress
      .filter(
        ({ role, active, matchIndex }) => role === "voter" && active && matchIndex < probeIndex,
      )
      .map(({ id }) => id)
      .filter(asker.isWatched);
    return stalled.length > 0 && waited < STRAGGLER_SHARE
      ? undefined
      : { kind: "allowed", stalled };
  }

  /** Only for a change that `check` has just allowed. */
  append(change: ConfChange, nowMs: MonotonicMs, done: (outcome: MembershipOutcome) => void): void {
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
    const { node, refusal } = this.#deps;
    const reason = node.confChangeRefusal(change, nowMs) ?? refusal();
    return reason ?? (leavesMajority(node.status(), change) ? undefined : "majority-away");
  }

  tick(nowMs: MonotonicMs): void {
    for (const awaiting of this.#awaiting.splice(0)) this.#advance(awaiting, nowMs);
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
    for (const { done, sinceMs } of this.#awaiting.splice(0)) {
      done(this.#refused("stopping"), sinceMs);
    }
    this.#settle(() => UNKNOWN);
  }

  #settle(outcomeOf: (pending: Pending) => MembershipOutcome | undefined): void {
    for (const pending of this.#pending.splice(0)) {
      const outcome = outcomeOf(pending);
      if (outcome === undefined) this.#pending.push(pending);
      else pending.done(outcome);
    }
  }

  #refused(reason: ChangeRefusal): Refused {
    return { kind: "refused", reason, leader: this.#deps.leader() };
  }
}

/**
 * Whether most of the future voters are up and able to vote. If a leader removes one of the few
 * members that are up, it cannot commit the change and loses leadership. Recovering members, and
 * those that never had an entry, do not vote to help (raft/recovering.ts,
 * replica/members/bootstrap.ts). Only members that have stored the log up to `index` count.
 */
function leavesMajority(
  { id: self, isRecovering, stableIndex, configuration, progress, uncounted }: HeardMembers,
  change: ConfChange,
  index: LogIndex = 0,
): boolean {
  const isKept = (id: NodeId) => change.kind !== "remove" || id !== change.id;
  const isRaised = (id: NodeId) => change.kind === "promote" && id === change.id;
  const voters = configuration.members.filter(
    ({ id, role }) => isRaised(id) || (role === "voter" && isKept(id)),
  );
  const able = voters.filter(({ id, peerAddress }) => {
    if (id === self) return !isRecovering && stableIndex >= index;
    // A member at a new address cannot be reached before it runs there.
    if (change.kind === "move" && id === change.id && peerAddress !== change.peerAddress)
      return false;
    const peer = progress.find((candidate) => candidate.id === id);
    return peer?.active === true && peer.matchIndex >= index && !uncounted.includes(id);
  });
  return able.length >= majorityOf(voters.length);
}

const UNKNOWN = { kind: "unknown" } as const;
