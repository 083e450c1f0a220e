/**
 * Decides when a node with an empty disk may vote, and records the disks of the members
 * (docs/design/members.md).
 *
 * The first configuration does not contain the incarnations of the members. The leader records
 * them, one change at a time, when it connects to them. From then on, a member with a wiped disk is
 * refused under its old id.
 *
 * Before that, a node with an empty disk may be a founder, a new member, or a member that was wiped
 * and has forgotten what it acknowledged. It votes and counts in a quorum only when it certainly
 * has forgotten nothing. (For a founder that was restored from a backup, an empty log is one that
 * ends where the backup ends.) This is certain in two cases:
 *
 * - It has connected to all other members, and none has any data. Then there is nothing to forget.
 * - A leader has sent it the log. The proof is a linearizable read of its own that was confirmed by
 *   a quorum without this node, and applied: the node then has everything that was committed
 *   before.
 *
 * Time proves nothing here. If a wiped node voted after waiting alone for long, it could elect a
 * leader without the entries that it had helped to commit.
 */
import type { Configuration, LogIndex, MonotonicMs, RaftNode } from "../../../raft/index.ts";
import type { Founder } from "../../../storage/index.ts";
import type { ReplicaLog } from "../options.ts";
import type { Claim, PeerInfo } from "../peer/index.ts";
import { DoubtNotice, NOTICE_AFTER_MS } from "./doubt-notice.ts";
import type { Doubt, StartDoubt } from "./start-doubt.ts";

/** Limited, because anybody can send a claim. */
const CLAIMANTS_MAX = 16;

export interface BootstrapParts {
  readonly node: Pick<
    RaftNode,
    "role" | "leaderId" | "lastIndex" | "configuration" | "proposeConfChange" | "allowVoting"
  >;
  readonly self: { readonly id: number; readonly incarnation: number };
  readonly mayVote: boolean;
  /** The last log index that all founders have from the start: 0, or the end of their backup. */
  readonly foundingIndex: LogIndex;
  /** Members that will not take part in the first start, according to the operator. */
  readonly absentFounders: readonly number[];
  /** How long a single founder waits for calls before it begins. */
  readonly listenMs: number;
  /** The claim that an earlier replica of this process heard, and because of which it ended. */
  readonly doubted: Claim | undefined;
  /** Whether this node was called back, and waits to become a member again. */
  readonly isRecalled: boolean;
  /** Whether another part explains why the node waits. */
  readonly isQuiet?: boolean | undefined;
  /** The addresses in this node's settings: `1=10.0.0.1:9001/10.0.0.1:8001`. */
  readonly place: string;
  /** Whether there is a connection to the member now. */
  readonly isLinked: (id: number) => boolean;
  /** Whether a linearizable read of this node was granted and applied. */
  readonly isCaughtUp: () => boolean;
  /** Why the cluster has no level that this node serves (feature-levels.ts). */
  readonly levelDoubt: () => Doubt | undefined;
  /** Stores durably that this node may vote, so that later starts need not check again. */
  readonly remember: (done: () => void) => void;
  readonly log: ReplicaLog;
  readonly startedAtMs: MonotonicMs;
}

export class Bootstrap {
  readonly #parts: BootstrapParts;
  readonly #peers = new Map<number, PeerInfo>();
  /** Members that know this node with the incarnation of another disk. */
  readonly #refusing = new Set<number>();
  /** The same, in whichever cluster. These members change only the advice. */
  readonly #expecting = new Set<number>();
  #mayVote: boolean;
  #hasFounded = false;
  /** Callers that claim to know this node from another cluster, but cannot prove it. */
  readonly #claimants = new Set<number>();
  readonly #notice: DoubtNotice;
  /** When this node last knew a leader. */
  #followedAtMs: MonotonicMs | undefined;

  constructor(parts: BootstrapParts) {
    this.#parts = parts;
    this.#mayVote = parts.mayVote;
    if (parts.doubted !== undefined) this.#claimants.add(parts.doubted.caller.id);
    this.#notice = new DoubtNotice({ ...parts, ownWords: () => this.#ownWords() });
  }

  /** Whether nothing was ever added to the log here. */
  get isFounder(): boolean {
    const { node, foundingIndex } = this.#parts;
    return node.lastIndex === foundingIndex;
  }

  /** Whether this process created the cluster on an empty disk, when no member had data. */
  get hasFounded(): boolean {
    return this.#hasFounded;
  }

  /** The other founders. */
  get companions(): readonly Founder[] {
    const { members } = this.#parts.node.configuration;
    const met = [...this.#peers.values()].filter(({ id }) =>
      members.some((each) => each.id === id),
    );
    return met.map(({ id, incarnation }) => ({ id, incarnation }));
  }

  /** Returns false if it is too late for doubts, because this node has already begun. */
  doubt({ caller }: Claim): boolean {
    if (this.#mayVote) return false;
    if (this.#claimants.size < CLAIMANTS_MAX) this.#claimants.add(caller.id);
    return true;
  }

  /** Why this node does not vote or serve, if that has lasted for a while. */
  get startDoubt(): StartDoubt | undefined {
    return this.#notice.shown;
  }

  claimed({ caller, incarnation, isProven }: Claim): void {
    if (isProven && incarnation !== 0) this.#expecting.add(caller.id);
  }

  peerUp(info: PeerInfo): void {
    this.#peers.set(info.id, info);
    this.#refusing.delete(info.id);
    this.#expecting.delete(info.id);
  }

  refusedIncarnation(id: number): void {
    this.#refusing.add(id);
  }

  tick(nowMs: MonotonicMs): void {
    const { node, levelDoubt, isQuiet } = this.#parts;
    const doubt = this.#mayVote ? undefined : this.#considerVoting(nowMs);
    // Older members also explain why no leader reaches an empty disk.
    this.#notice.tick(levelDoubt() ?? (isQuiet === true ? undefined : doubt), nowMs);
    if (node.role === "leader") this.#identifyOne(nowMs);
  }

  /** Returns why this node may not vote yet. */
  #considerVoting(nowMs: MonotonicMs): Doubt | undefined {
    const { node, isCaughtUp, remember } = this.#parts;
    const doubt = isCaughtUp() ? undefined : this.#doubt(nowMs);
    if (doubt !== undefined) {
      if (node.leaderId !== 0) this.#followedAtMs = nowMs;
      return this.#shown(doubt, nowMs);
    }
    this.#mayVote = true;
    this.#hasFounded = !isCaughtUp();
    remember(() => node.allowVoting());
    return undefined;
  }

  #doubt(nowMs: MonotonicMs): Doubt | undefined {
    const { node, self, absentFounders, isRecalled } = this.#parts;
    const ids = node.configuration.members.map(({ id }) => id);
    const isWaiting = node.lastIndex === 0 && ids.length === 0;
    if (isWaiting && isRecalled) return { kind: "recalled", members: [] };
    if (this.#claimants.size > 0) return { kind: "claimed", members: [...this.#claimants] };
    if (this.#refusing.size > 0) return { kind: "wiped", members: [...this.#refusing] };
    const others = ids.filter((id) => id !== self.id);
    const old = others.filter((id) => this.#peers.get(id)?.fresh === false);
    // A new member knows no configuration. Entries from a leader prove nothing until the node has
    // caught up.
    if (isWaiting) return { kind: "uncalled", members: [] };
    // A leader may have sent the first snapshot, which names an earlier disk of this node.
    const isNamed = checkMember(node.configuration, self.id, self.incarnation) === "member";
    const isFounder = this.isFounder && isNamed;
    if (old.length > 0 || !isFounder) return { kind: "past", members: old };
    const missing = others.filter((id) => !this.#peers.has(id) && !absentFounders.includes(id));
    // A founder with a backup replaces the cluster of such members on purpose.
    const isWiped = node.lastIndex === 0 && this.#expecting.size > 0;
    if (missing.length > 0 && isWiped) return { kind: "other-id", members: [...this.#expecting] };
    if (missing.length > 0) return { kind: "missing", members: missing };
    return this.#isListening(nowMs) ? { kind: "listening", members: [] } : undefined;
  }

  /** A node that a leader has reached waits only for its data, or for the next leader. */
  #shown(doubt: Doubt, nowMs: MonotonicMs): Doubt {
    const awaitsLeader =
      doubt.kind === "uncalled" || doubt.kind === "past" || doubt.kind === "recalled";
    if (!awaitsLeader || this.#followedAtMs === undefined) return doubt;
    if (nowMs - this.#followedAtMs < NOTICE_AFTER_MS) return { kind: "following", members: [] };
    return doubt.kind === "uncalled" ? { ...doubt, kind: "past" } : doubt;
  }

  #isListening(nowMs: MonotonicMs): boolean {
    const { startedAtMs, listenMs, node } = this.#parts;
    return node.configuration.members.length === 1 && nowMs - startedAtMs < listenMs;
  }

  /** The argument of the command: this member's id, and the same id with its addresses. */
  #ownWords(): string {
    const { node, self, place } = this.#parts;
    const own = node.configuration.members.find(({ id }) => id === self.id);
    if (own === undefined) return `${self.id} ${place}`;
    return `${self.id} ${self.id}=${own.peerAddress}/${own.clientAddress}`;
  }

  #identifyOne(nowMs: MonotonicMs): void {
    const { node } = this.#parts;
    for (const { id, incarnation: recorded } of node.configuration.members) {
      const incarnation = this.#incarnationOf(id);
      if (recorded !== 0 || incarnation === undefined) continue;
      // If the change is refused, because another one is running or no entry of this term is
      // committed, the next tick tries again.
      node.proposeConfChange({ kind: "identify", id, incarnation }, nowMs);
      return;
    }
  }

  /**
   * Returns the incarnation of the member's current disk, since an earlier disk may have been
   * wiped.
   */
  #incarnationOf(id: number): number | undefined {
    const { self, isLinked } = this.#parts;
    if (id === self.id) return self.incarnation;
    return isLinked(id) ? this.#peers.get(id)?.incarnation : undefined;
  }
}

/** Answers the question of the handshake: whether a caller may act as this member. */
export function checkMember(
  configuration: Configuration,
  id: number,
  incarnation: number,
): "member" | "unknown" | "wrong-incarnation" {
  const member = configuration.members.find((candidate) => candidate.id === id);
  if (member === undefined) return "unknown";
  if (member.incarnation !== 0 && member.incarnation !== incarnation) return "wrong-incarnation";
  return "member";
}
