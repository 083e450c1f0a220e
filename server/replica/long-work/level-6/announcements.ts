/**
 * Long work beside members of release 0.3.0, which neither send nor accept vouches. Before long
 * work, such a member announces "busy for at most N ms", and expects the same of its peers.
 *
 * - Work begins when these members have noted the announcement, or after one election timeout.
 *   The announcement is withdrawn shortly after the work, or after a follower's checkpoint.
 * - While such a member is announced and silent, it counts as if it sent vouches.
 */
import type {
  Clock,
  ClusterTime,
  MonotonicMs,
  NodeId,
  RaftNode,
  Term,
} from "../../../../raft/index.ts";
import type { ReplicaTiming } from "../../options.ts";
import {
  acceptsVouches,
  type Busy,
  type BusyNoted,
  type PeerInfo,
  type ReplicaMessage,
} from "../../peer/index.ts";
import type { BusyPeers } from "../busy-peers.ts";

/** An announcement also covers what follows the work, such as sending a large reply. */
const LINGER_ELECTION_TIMEOUTS = 2;
const BUSY_MS_MAX = 600_000;

interface Deps {
  readonly node: Pick<RaftNode, "role" | "term" | "leaderId">;
  readonly self: NodeId;
  readonly clock: Pick<Clock, "now">;
  readonly timing: ReplicaTiming;
  /** How long the longest work may take; 0 while some member may not know announcements. */
  readonly busyMs: () => number;
  /** A message that is read now has arrived after this time. */
  readonly readUpTo: () => ClusterTime;
  readonly reaches: (id: NodeId) => boolean;
  readonly tell: (message: ReplicaMessage) => void;
}

interface AnnouncedPeer {
  readonly untilMs: MonotonicMs;
  readonly leadsIn: Term;
  readonly behindSince: ClusterTime;
  heardMs: MonotonicMs;
  askedMs: MonotonicMs;
}

export class Announcements {
  readonly #deps: Deps;
  readonly #peers: BusyPeers;
  /** The connected members of release 0.3.0 or earlier. */
  readonly #older = new Set<NodeId>();
  readonly #announced = new Map<NodeId, AnnouncedPeer>();
  #own: { readonly awaited: Set<NodeId>; ticks: number } | undefined;
  #number = 0;

  constructor(deps: Deps, peers: BusyPeers) {
    this.#deps = deps;
    this.#peers = peers;
  }

  get isAtRest(): boolean {
    return this.#own === undefined && this.#announced.size === 0;
  }

  /** A member that is busy itself may not answer until its own work has ended. */
  get isNoted(): boolean {
    if (this.#own === undefined || this.#own.awaited.size === 0) return true;
    const { heartbeatMs, electionTimeoutMs, tickMs } = this.#deps.timing;
    const areBusy = [...this.#own.awaited].every((id) => this.#announced.has(id));
    return this.#own.ticks * tickMs >= (areBusy ? 2 * heartbeatMs : electionTimeoutMs);
  }

  peerUp(info: PeerInfo): void {
    if (acceptsVouches(info)) this.#older.delete(info.id);
    else this.#older.add(info.id);
  }

  peerDown(id: NodeId): void {
    this.#older.delete(id);
    this.#announced.delete(id);
  }

  // ---- The work of this node -------------------------------------------------------------------

  announce(): void {
    const { busyMs, reaches } = this.#deps;
    if (this.#older.size === 0 || busyMs() === 0) return;
    this.#number += 1;
    this.#own = { awaited: new Set([...this.#older].filter(reaches)), ticks: 0 };
    this.#tell(busyMs());
  }

  /** Keeps the announcement up for at least one more election timeout. */
  prolong(): void {
    const { electionTimeoutMs, tickMs } = this.#deps.timing;
    const ageMs = (this.#own?.ticks ?? Number.POSITIVE_INFINITY) * tickMs;
    if (ageMs >= LINGER_ELECTION_TIMEOUTS * electionTimeoutMs) this.announce();
  }

  noted({ from, number }: BusyNoted): void {
    if (number === this.#number) this.#own?.awaited.delete(from);
  }

  /**
   * Followers apply a long entry when their leader does. A POST to a busy leader holds back their
   * own announcement, so the leader does not wait for that.
   */
  expectFollowers(): void {
    const { node, busyMs } = this.#deps;
    if (node.role !== "leader") return;
    for (const id of this.#older) if (!this.#announced.has(id)) this.#await(id, busyMs(), 0);
  }

  #tell(forMs: number): void {
    const { node, self: from, tell } = this.#deps;
    const leadsIn = node.role === "leader" ? node.term : 0;
    const number = this.#number;
    for (const to of this.#older) tell({ kind: "busy", from, to, number, forMs, leadsIn });
  }

  // ---- The work of peers -----------------------------------------------------------------------

  announced({ from, number, forMs, leadsIn }: Busy): void {
    const { self, tell } = this.#deps;
    this.#announced.delete(from);
    if (forMs === 0) return;
    this.#await(from, Math.min(forMs, BUSY_MS_MAX), leadsIn);
    tell({ kind: "busy-noted", from: self, to: from, number });
  }

  heard(id: NodeId, nowMs: MonotonicMs): void {
    const peer = this.#announced.get(id);
    if (peer !== undefined) peer.heardMs = nowMs;
  }

  #await(id: NodeId, forMs: number, leadsIn: Term): void {
    const { clock, readUpTo } = this.#deps;
    const nowMs = clock.now();
    const times = { behindSince: readUpTo(), heardMs: nowMs, askedMs: nowMs };
    this.#announced.set(id, { untilMs: nowMs + forMs, leadsIn, ...times });
  }

  tick(nowMs: MonotonicMs): void {
    const { node, self, timing, reaches, tell } = this.#deps;
    const { heartbeatMs, electionTimeoutMs, tickMs } = timing;
    for (const [from, peer] of this.#announced) {
      if (nowMs >= peer.untilMs || !reaches(from)) this.#announced.delete(from);
      if (nowMs - peer.heardMs < heartbeatMs) continue;
      this.#peers.vouched({ from, leadsIn: peer.leadsIn, behindSince: peer.behindSince });
      if (from !== node.leaderId || nowMs - peer.askedMs < heartbeatMs) continue;
      // Only a POST that fails shows that the leader's process has ended.
      peer.askedMs = nowMs;
      tell({ kind: "busy-noted", from: self, to: from, number: 0 });
    }
    if (this.#own === undefined) return;
    this.#own.ticks += 1;
    // The first election timeout may have passed before the work.
    if (this.#own.ticks * tickMs < (1 + LINGER_ELECTION_TIMEOUTS) * electionTimeoutMs) return;
    this.#own = undefined;
    this.#tell(0);
  }
}
