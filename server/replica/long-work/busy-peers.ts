/**
 * The peers for which a vouch has arrived (own-work.ts). A vouch counts for one election timeout,
 * measured in ticks, so that it does not end while this node is held itself.
 */
import type { ClusterTime, MonotonicMs, NodeId, RaftNode } from "../../../raft/index.ts";
import type { ReplicaTiming } from "../options.ts";
import type { Vouch } from "../peer/index.ts";

/** A message may be older than the last vouch, so it does not show at once that work has ended. */
const HEARD_HEARTBEATS = 2;

interface BusyPeer {
  readonly vouch: Vouch;
  ticksLeft: number;
  isHeard: boolean;
}

export class BusyPeers {
  readonly #timing: ReplicaTiming;
  readonly #peers = new Map<NodeId, BusyPeer>();
  #waitingTicksLeft = 0;

  constructor(timing: ReplicaTiming) {
    this.#timing = timing;
  }

  get isEmpty(): boolean {
    return this.#peers.size === 0 && !this.hasWaiting;
  }

  /** Whether a follower waits for a checkpoint. It answers meanwhile, so it needs no excuse. */
  get hasWaiting(): boolean {
    return this.#waitingTicksLeft > 0;
  }

  /** The time from which requests may have arrived that some peer has not read. */
  get behindSince(): ClusterTime {
    let since = Number.POSITIVE_INFINITY;
    for (const { vouch } of this.#peers.values()) since = Math.min(since, vouch.behindSince);
    return since;
  }

  /** The peers that have sent nothing else since their last vouch. */
  get working(): ReadonlySet<NodeId> {
    return new Set([...this.#peers].flatMap(([id, { isHeard }]) => (isHeard ? [] : [id])));
  }

  has(id: NodeId): boolean {
    return this.#peers.has(id);
  }

  vouched(vouch: Vouch): void {
    const { electionTimeoutMs, tickMs } = this.#timing;
    this.#peers.set(vouch.from, { vouch, ticksLeft: electionTimeoutMs / tickMs, isHeard: false });
  }

  noteWaiting(): void {
    this.#waitingTicksLeft = this.#timing.electionTimeoutMs / this.#timing.tickMs;
  }

  heard(id: NodeId): void {
    const peer = this.#peers.get(id);
    if (peer === undefined) return;
    const { heartbeatMs, tickMs } = this.#timing;
    peer.isHeard = true;
    peer.ticksLeft = Math.min(peer.ticksLeft, (HEARD_HEARTBEATS * heartbeatMs) / tickMs);
  }

  /** The connection has closed, as when a process ends. */
  forget(id: NodeId): void {
    this.#peers.delete(id);
  }

  /** Called before the node's own tick, so that busy peers do not time out. */
  excuse(node: Pick<RaftNode, "excuse">, nowMs: MonotonicMs): void {
    if (this.hasWaiting) this.#waitingTicksLeft -= 1;
    for (const [id, peer] of this.#peers) {
      if (!peer.isHeard) node.excuse(id, peer.vouch.leadsIn, nowMs);
      peer.ticksLeft -= 1;
      if (peer.ticksLeft < 0) this.#peers.delete(id);
    }
  }
}
