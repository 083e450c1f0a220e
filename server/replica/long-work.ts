/**
 * Long work holds the event loop for longer than peers wait for a heartbeat: a long entry, a long
 * script, the encoding of a large command. Before each piece of it, a node announces "busy for at
 * most N ms", and peers wait that long for it, unless its connection closes.
 *
 * - The work begins when the peers have noted the announcement, or after one election timeout. So
 *   the message has left the process, also with TLS or POSTs, which need the event loop to send.
 * - The node withdraws the announcement shortly after its work, so it is replaced as fast as usual.
 *   An engine on disk first saves the changes, since it is slow as long as they are in memory.
 * - Timeouts of requests, and cluster time, stand still while long work keeps the cluster from
 *   answering. So no request fails, and no lease ends, because it waited behind such work.
 *
 * Invariant: announcements only delay elections (raft/busy.ts). One that is lost, late or wrong
 * costs time or an election, and never safety.
 */
import type { Clock, LogIndex, MonotonicMs, NodeId, RaftNode, Term } from "../../raft/index.ts";
import type { ReplicaTiming } from "./options.ts";
import type { Busy, BusyNoted, ReplicaMessage } from "./peer/index.ts";

/** An announcement also covers what follows the work, such as sending a large reply. */
const LINGER_ELECTION_TIMEOUTS = 2;
/** Idle followers answer every second heartbeat. */
const SILENT_HEARTBEATS = 3;
/** After long work, other requests get this part of its time. */
const REST_PART = 1 / 4;
const BUSY_MS_MAX = 600_000;

interface Deps {
  readonly node: Pick<RaftNode, "role" | "term" | "leaderId" | "commitIndex" | "configuration"> &
    Pick<RaftNode, "awaitsCommit" | "excuse" | "stopTime" | "tellCommit">;
  readonly self: NodeId;
  readonly clock: Pick<Clock, "now">;
  readonly timing: ReplicaTiming;
  /** How long the longest work may take; 0 while some member may not know announcements. */
  readonly busyMs: () => number;
  readonly hasBacklog: () => boolean;
  readonly linked: ReadonlySet<NodeId>;
  readonly reaches: (id: NodeId) => boolean;
  readonly tell: (message: ReplicaMessage) => void;
  readonly askTurn: () => void;
  readonly onLongWork: ((durationMs: number) => void) | undefined;
}

interface BusyPeer {
  readonly untilMs: MonotonicMs;
  readonly leadsIn: Term;
  heardMs: MonotonicMs;
  askedMs: MonotonicMs;
}

type Announcement =
  | { readonly kind: "none" }
  | {
      readonly kind: "sent";
      readonly awaited: Set<NodeId>;
      ticks: number;
      readonly commitIndex: LogIndex;
    }
  /** `noted`: work may begin. `used`: the next work needs another announcement. */
  | { readonly kind: "noted" | "used"; ticksLeft: number };

export class LongWork {
  /** The clock for the timeouts of requests. */
  readonly requestClock: Pick<Clock, "now"> = {
    now: () => this.#deps.clock.now() - this.#skippedMs,
  };
  readonly #deps: Deps;
  readonly #peers = new Map<NodeId, BusyPeer>();
  /** The work of protocols, in order. */
  readonly #queued: (() => void)[] = [];
  #announcement: Announcement = { kind: "none" };
  #number = 0;
  #skippedMs = 0;
  #tickedMs: MonotonicMs = 0;
  #restsUntilMs: MonotonicMs = 0;
  #last = { endedMs: Number.NEGATIVE_INFINITY, tookMs: 0 };

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  get isAtRest(): boolean {
    return this.#announcement.kind === "none" && this.#peers.size === 0;
  }

  /** Whether the requests that waited behind the last long work have had their turn. */
  get isRested(): boolean {
    return this.#deps.clock.now() >= this.#restsUntilMs;
  }

  isBusy(id: NodeId): boolean {
    return this.#peers.has(id);
  }

  // ---- The work of this node -------------------------------------------------------------------

  /** Does the work if the peers know. Otherwise returns false, tells them, and asks for a turn. */
  attempt(work: () => void): boolean {
    const { node, clock } = this.#deps;
    const { kind } = this.#announcement;
    if (kind !== "noted") {
      if (kind !== "sent") this.#announce();
      return false;
    }
    const fromMs = clock.now();
    this.#announcement = { kind: "used", ticksLeft: this.#lingerTicks };
    node.stopTime(fromMs);
    work();
    const endedMs = clock.now();
    this.#last = { endedMs, tookMs: endedMs - fromMs };
    this.#skippedMs += endedMs - fromMs;
    this.#tickedMs += endedMs - fromMs;
    this.#rest(endedMs);
    this.#deps.onLongWork?.(endedMs - fromMs);
    return true;
  }

  queue(work: () => void): void {
    this.#queued.push(work);
    this.#deps.askTurn();
  }

  /** Does one piece of the queued work. */
  turn(): void {
    if (this.#queued.length === 0 || !this.isRested) return;
    this.attempt(() => this.#queued.shift()?.());
  }

  /** The replica ends, so no peer waits for it any more. */
  close(): void {
    for (const work of this.#queued.splice(0)) work();
  }

  /**
   * Followers apply a long entry when their leader does. A POST to a busy leader holds back their
   * own announcement, so the leader does not wait for that.
   */
  expectFollowers(): void {
    const { node, clock, linked, busyMs } = this.#deps;
    if (node.role !== "leader") return;
    for (const id of linked) if (!this.#peers.has(id)) this.#await(id, busyMs(), 0, clock.now());
  }

  #announce(): void {
    const { node, linked, reaches, busyMs } = this.#deps;
    // So followers apply a long entry at the same time as their leader, and not after it.
    node.tellCommit();
    const forMs = busyMs();
    const awaited = new Set(forMs === 0 ? [] : [...linked].filter(reaches));
    this.#number += 1;
    this.#announcement = { kind: "sent", awaited, ticks: 0, commitIndex: node.commitIndex };
    if (forMs > 0) this.#tell(linked, forMs);
    if (awaited.size === 0) this.#begin();
  }

  #begin(): void {
    this.#announcement = { kind: "noted", ticksLeft: this.#lingerTicks };
    this.#deps.askTurn();
  }

  #tell(peers: Iterable<NodeId>, forMs: number): void {
    const { node, self: from, tell } = this.#deps;
    const leadsIn = node.role === "leader" ? node.term : 0;
    for (const to of peers) tell({ kind: "busy", from, to, number: this.#number, forMs, leadsIn });
  }

  noted({ from, number }: BusyNoted): void {
    const announcement = this.#announcement;
    if (announcement.kind !== "sent" || number !== this.#number) return;
    const { node, busyMs, askTurn } = this.#deps;
    // A follower that is still flushing the entry would otherwise begin when its leader has ended.
    if (node.awaitsCommit(from, announcement.commitIndex)) {
      node.tellCommit();
      askTurn();
      this.#tell([from], busyMs());
      return;
    }
    announcement.awaited.delete(from);
    if (announcement.awaited.size === 0) this.#begin();
  }

  get #lingerTicks(): number {
    const { electionTimeoutMs, tickMs } = this.#deps.timing;
    return (LINGER_ELECTION_TIMEOUTS * electionTimeoutMs) / tickMs;
  }

  #rest(nowMs: MonotonicMs): void {
    const { heartbeatMs, tickMs } = this.#deps.timing;
    // Just long enough to find that a slower follower is still working.
    const restMsMax = SILENT_HEARTBEATS * heartbeatMs + tickMs;
    const untilMs = nowMs + Math.min(REST_PART * this.#last.tookMs, restMsMax);
    this.#restsUntilMs = Math.max(this.#restsUntilMs, untilMs);
  }

  // ---- The work of peers -----------------------------------------------------------------------

  announced({ from, number, forMs, leadsIn }: Busy): void {
    const { self, clock, tell } = this.#deps;
    this.#peers.delete(from);
    if (forMs === 0) return;
    this.#await(from, Math.min(forMs, BUSY_MS_MAX), leadsIn, clock.now());
    tell({ kind: "busy-noted", from: self, to: from, number });
  }

  #await(id: NodeId, forMs: number, leadsIn: Term, nowMs: MonotonicMs): void {
    if (this.#peers.size === 0) this.#tickedMs = nowMs;
    this.#peers.set(id, { untilMs: nowMs + forMs, leadsIn, heardMs: nowMs, askedMs: nowMs });
  }

  heard(id: NodeId, nowMs: MonotonicMs): void {
    const peer = this.#peers.size === 0 ? undefined : this.#peers.get(id);
    if (peer !== undefined) peer.heardMs = nowMs;
  }

  // ---- Ticks -----------------------------------------------------------------------------------

  /** Called before the node's own tick, which then finds no silence of a busy peer. */
  excuse(nowMs: MonotonicMs): void {
    const { node, reaches } = this.#deps;
    for (const [id, { untilMs, leadsIn }] of this.#peers) {
      if (nowMs < untilMs && reaches(id)) node.excuse(id, leadsIn, nowMs);
      else this.#peers.delete(id);
    }
  }

  tick(nowMs: MonotonicMs): void {
    const announcement = this.#announcement;
    if (announcement.kind === "sent") {
      announcement.ticks += 1;
      if (announcement.ticks * this.#deps.timing.tickMs >= this.#patienceMs(announcement.awaited)) {
        this.#begin();
      }
    } else if (announcement.kind !== "none") {
      if (announcement.kind === "noted" || !this.#deps.hasBacklog()) announcement.ticksLeft -= 1;
      if (announcement.ticksLeft <= 0) this.#withdraw();
    }
    if (this.#queued.length > 0) this.#deps.askTurn();
    if (this.#peers.size > 0) this.#waitForPeers(nowMs);
    this.#tickedMs = nowMs;
  }

  /** A peer that is busy itself may not answer until its own work has ended. */
  #patienceMs(awaited: ReadonlySet<NodeId>): number {
    const { heartbeatMs, electionTimeoutMs } = this.#deps.timing;
    return [...awaited].every((id) => this.#peers.has(id)) ? 2 * heartbeatMs : electionTimeoutMs;
  }

  #withdraw(): void {
    this.#announcement = { kind: "none" };
    if (this.#deps.busyMs() > 0) this.#tell(this.#deps.linked, 0);
  }

  /** Stops the clocks for as long as requests wait for the long work of peers. */
  #waitForPeers(nowMs: MonotonicMs): void {
    const { node, self, linked, busyMs } = this.#deps;
    const voters = node.configuration.members.filter(({ role }) => role === "voter");
    const working = new Set([...this.#peers.keys()].filter((id) => this.#isWorking(id, nowMs)));
    const answering = voters.filter(
      ({ id }) => id === self || (linked.has(id) && !working.has(id)),
    );
    const isStuck =
      working.has(node.leaderId) ||
      (voters.some(({ id }) => working.has(id)) && 2 * answering.length <= voters.length);
    // Unless a slower follower is far behind, its clients keep their leases and get their turn.
    // Only the leader knows how long it waits, while it holds back the long commands of all nodes.
    const isLeader = node.role === "leader";
    const awaitedMs = isLeader ? this.#last.tookMs : 2 * busyMs();
    const isAwaited = working.size > 0 && nowMs - this.#last.endedMs < awaitedMs;
    if (isAwaited && isLeader) this.#rest(nowMs);
    if (isStuck || isAwaited) {
      node.stopTime(nowMs);
      this.#skippedMs += Math.max(0, nowMs - this.#tickedMs);
    }
    if (working.has(node.leaderId)) this.#askLeader(nowMs);
  }

  /** Followers hear nothing from each other, so for them an announcement holds until its end. */
  #isWorking(id: NodeId, nowMs: MonotonicMs): boolean {
    const { node, timing } = this.#deps;
    const heardMs = this.#peers.get(id)?.heardMs ?? nowMs;
    const isHeard = node.role === "leader" || id === node.leaderId;
    return !isHeard || nowMs - heardMs >= SILENT_HEARTBEATS * timing.heartbeatMs;
  }

  /** Only a POST that fails shows that the leader's process has ended. */
  #askLeader(nowMs: MonotonicMs): void {
    const { node, self, timing, tell } = this.#deps;
    const leader = this.#peers.get(node.leaderId);
    if (leader === undefined || nowMs - leader.askedMs < timing.heartbeatMs) return;
    leader.askedMs = nowMs;
    tell({ kind: "busy-noted", from: self, to: node.leaderId, number: 0 });
  }
}
