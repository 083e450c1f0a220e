/**
 * The network of a simulation. Its links are one-way, and can delay, lose, copy, reorder and cut
 * messages, with random numbers from a seeded generator. This applies to all messages, even to
 * forwarded writes: the transport never sends one twice, but the leader must not rely on that.
 *
 * A link is up for a node from the handshake until the node notices a break. It may notice a cut
 * soon, late or never, as with a half-open connection, so the state of a link does not follow cuts
 * immediately.
 *
 * Messages in transit outlive the processes that sent them or are to receive them, but not their
 * disks. A connection belongs to the two disks in its handshake, and a later machine with the id of
 * one of them has connections of its own.
 */

import type { Envelope, SeededRandom } from "../../../../raft/index.ts";
import { LOWEST_SERVED_LEVEL } from "../../../../server/platform/features.ts";
import type { MembershipView } from "../../../../server/replica/options.ts";
import type {
  Caller,
  Membership,
  PeerMessage,
  TransportEvents,
  Vouching,
} from "../../../../server/replica/peer/index.ts";
import type { SnapshotSink } from "../../../../storage/index.ts";
import type { Tally } from "../tally.ts";
import { Bandwidth } from "./bandwidth.ts";
import { between, chance, exponential } from "./chance.ts";
import type { Scheduler } from "./scheduler.ts";
import type { SimulatedClock } from "./simulated-clock.ts";
import type { Wire } from "./wire.ts";
import { messaging, STEP_MS_MAX } from "./work.ts";

/** The faults of all links. Probabilities are from 0 to 1. */
export interface LinkFaults {
  drop: number;
  duplicate: number;
  /** The maximum additional delay of a copy. */
  duplicateDelayMsMax: number;
  /** The probability of an additional delay up to `delayMsMax`. */
  delay: number;
  delayMsMax: number;
  /** Whether messages on the same link may overtake each other. */
  reorder: boolean;
}

const CALM: LinkFaults = {
  drop: 0,
  duplicate: 0,
  duplicateDelayMsMax: 0,
  delay: 0,
  delayMsMax: 0,
  reorder: false,
};

/** The treatment of one message, which may overtake others on its link. */
export interface Fate {
  readonly isLost: boolean;
  /** The delay in addition to the normal latency. */
  readonly delayMs: number;
}

/** Returns undefined to treat the message according to `faults`. */
export type Conduct = (message: PeerMessage) => Fate | undefined;

const LATENCY_MS_MIN = 0.1;
const LATENCY_MS_MAX = 0.8;
/** The average time until a node notices a broken link, if it notices at all. */
const NOTICE_MS_MEAN = 250;
const RECONNECT_MS = 30;
const CALL_AGAIN_MS_MIN = 20;
const CALL_AGAIN_MS_MAX = 100;

/** One node's endpoint, which exists as long as the process that opened it. */
export interface Port {
  readonly id: number;
  /** The address of the node. Other nodes may still have a different one for it. */
  readonly address: string;
  readonly incarnation: number;
  /** Undefined if all nodes belong to the same cluster and have its secret. */
  readonly clusterId?: string;
  readonly secret?: string;
  /** The highest feature level that the node supports. */
  readonly featureLevel: number;
  readonly clock: SimulatedClock;
  readonly events: TransportEvents;
  readonly member: MembershipView;
  readonly receiveSnapshot: () => SnapshotSink;
  /** Called for every envelope that is sent. */
  readonly onSend: (envelope: Envelope) => void;
  isOpen: boolean;
  /** The peers to which this node believes to have a link. */
  readonly links: Set<number>;
  /** The members that this node connects to, with their addresses, according to its replica. */
  members: ReadonlyMap<number, string>;
  /** The peers that refused a connection and will be tried again. */
  readonly refusedBy: Set<number>;
}

/**
 * The connection from one disk to another. It lasts from a handshake until the receiver no longer
 * accepts the caller.
 */
interface Talk {
  readonly caller: number;
  readonly called: number;
}

export class SimulatedNetwork {
  faults: LinkFaults = { ...CALM };
  /** How long messages that were sent before the end of the faults may still arrive. */
  lateMsMax = 0;
  /** Is added to the latency of every message. */
  distanceMs = 0;
  /** The transfer time of a piece of a snapshot, in addition to the latency of a message. */
  pieceMs = 0;
  /** The sender gives up a snapshot if a piece is not acknowledged in this time. */
  pieceTimeoutMs = 1_000;
  /** Decides whether a snapshot is lost as a whole, besides the faults that each piece meets. */
  losesSnapshot = (): boolean => false;
  /** Sees every message, and may decide its treatment by its content. */
  conduct: Conduct = () => undefined;
  readonly bandwidth = new Bandwidth();
  readonly scheduler: Scheduler;
  readonly #random: SeededRandom;
  readonly #tally: Tally;
  /** The production codec. Without it, messages are passed as objects, which is faster. */
  readonly #wire: Wire | undefined;
  readonly #ports = new Map<number, Port>();
  /** By link, the number of faults that cut it. */
  readonly #cuts = new Map<number, number>();
  readonly #lags = new Map<number, () => number>();
  readonly #lastArrivalMs = new Map<number, number>();
  /** By link, the current connection. */
  readonly #talks = new Map<number, Talk>();

  constructor(scheduler: Scheduler, random: SeededRandom, tally: Tally, wire: Wire | undefined) {
    this.scheduler = scheduler;
    this.#random = random;
    this.#tally = tally;
    this.#wire = wire;
  }

  /**
   * Ends all faults of links, and no longer delays new messages behind those in transit. Copies in
   * transit are lost, because a late copy of an old heartbeat would prevent its receiver from
   * voting for a candidate.
   */
  calm(): void {
    this.lateMsMax = this.faults.delayMsMax;
    this.faults = { ...CALM };
    this.#lastArrivalMs.clear();
  }

  /** Opens a node's endpoint, and connects it with the peers that are up. */
  open(port: Port): void {
    this.#ports.set(port.id, port);
    for (const other of this.#ports.values()) {
      if (other === port || !other.isOpen) continue;
      this.#connect(other, port.id);
      this.#connect(port, other.id);
    }
  }

  /** Changes the members that a node connects to and accepts. */
  setMembers(port: Port, members: ReadonlyMap<number, string>): void {
    const before = port.members;
    port.members = members;
    if (this.#ports.get(port.id) !== port) return;
    for (const [id, address] of before) {
      if (members.get(id) !== address) this.#disconnect(port, id);
      if (!members.has(id)) this.#hearNoMore(id, port.id);
    }
    for (const [id, address] of members) {
      if (id !== port.id && before.get(id) !== address) this.#connect(port, id);
    }
    for (const other of this.#ports.values()) {
      if (!other.isOpen || !other.links.has(port.id) || isHeard(standingOf(other, port))) continue;
      this.#hearNoMore(other.id, port.id);
      this.#disconnect(other, port.id);
    }
  }

  /** Closes the endpoint of a process that has ended. Its peers notice that their links break. */
  closePort(port: Port): void {
    port.isOpen = false;
    for (const other of this.#ports.values()) {
      // The next process does not wait behind messages that never left this one.
      if (port.clock.isStalled) this.#lastArrivalMs.delete(linkOf(port.id, other.id));
      if (!other.isOpen) continue;
      this.scheduler.after(this.#latencyMs(), () => this.#disconnect(other, port.id));
    }
  }

  /** Cuts a link in one direction. Several cuts of the same link add up. */
  cut(from: number, to: number): void {
    const link = linkOf(from, to);
    this.#cuts.set(link, (this.#cuts.get(link) ?? 0) + 1);
    if (!chance(this.#random, 0.5)) return;
    this.scheduler.after(exponential(this.#random, NOTICE_MS_MEAN), () => {
      if (!this.isCut(from, to)) return;
      for (const [one, other] of [
        [from, to],
        [to, from],
      ] as const) {
        const port = this.#ports.get(one);
        if (port !== undefined) this.#disconnect(port, other);
      }
    });
  }

  mend(from: number, to: number): void {
    const link = linkOf(from, to);
    const left = (this.#cuts.get(link) ?? 0) - 1;
    if (left > 0) this.#cuts.set(link, left);
    else this.#cuts.delete(link);
    if (left > 0) return;
    this.#reconnect(from, to);
    this.#reconnect(to, from);
  }

  /** Delays each message on a link by the time that `lagMs` returns then, if that is positive. */
  lag(from: number, to: number, lagMs: () => number): void {
    this.#lags.set(linkOf(from, to), lagMs);
  }

  /** Closes the connection of one direction, which only its caller notices, and opens a new one. */
  reset(from: number, to: number): void {
    const port = this.port(from);
    if (port !== undefined) this.#disconnect(port, to);
    this.#reconnect(from, to);
  }

  isCut(from: number, to: number): boolean {
    return this.#cuts.has(linkOf(from, to));
  }

  post(from: Port, to: number, message: PeerMessage): boolean {
    if (!from.isOpen || !from.links.has(to)) return false;
    const fate = this.conduct(message);
    from.clock.work(messaging(message));
    if (fate !== undefined) {
      this.#meet(fate, from, to, (port) => hear(port, message));
      return true;
    }
    this.bandwidth.enqueue(from.id, to, message, from.clock.virtualMs);
    for (const copy of this.#wire?.copy(message) ?? [message]) {
      this.carry(from, to, true, (port) => hear(port, copy));
    }
    return true;
  }

  /** Vouches have their own connections, so they keep no order with messages. */
  vouch(from: Port, vouching: Vouching): void {
    const { drop, delay, delayMsMax } = this.faults;
    for (const id of from.isOpen ? from.links : []) {
      this.#tally.count("vouch");
      if (chance(this.#random, drop)) continue;
      const lateMs = chance(this.#random, delay) ? between(this.#random, 0, delayMsMax) : 0;
      this.scheduler.after(this.#latencyMs() + lateMs, () => {
        const port = this.port(id);
        if (port === undefined || this.isCut(from.id, id) || this.isCut(id, from.id)) return;
        port.clock.deliver(() => {
          if (!port.isOpen || !isHeard(standingOf(from, port))) return;
          port.events.vouched?.({ ...vouching, from: from.id });
        });
      });
    }
  }

  /** Sends something over a link, which may lose it, delay it and, if allowed, copy it. */
  carry(from: Port, to: number, canCopy: boolean, arrive: (port: Port) => void): void {
    const { faults } = this;
    const { drop, duplicate, duplicateDelayMsMax } = faults;
    if (chance(this.#random, drop)) this.#tally.count("drop");
    else this.#arriveLater(from, to, 0, arrive);
    if (!canCopy || !chance(this.#random, duplicate)) return;
    this.#tally.count("duplicate");
    const lateMs = between(this.#random, 0, duplicateDelayMsMax);
    this.#arriveLater(from, to, lateMs, (port) => {
      if (this.faults === faults) arrive(port);
    });
  }

  port(id: number): Port | undefined {
    const port = this.#ports.get(id);
    return port?.isOpen === true ? port : undefined;
  }

  #meet(fate: Fate, from: Port, to: number, arrive: (port: Port) => void): void {
    const atMs = from.clock.virtualMs + this.#latencyMs() + fate.delayMs;
    if (fate.isLost) this.#tally.count("drop");
    else this.#arriveAt(atMs, from, to, arrive);
  }

  #arriveLater(from: Port, to: number, lateMs: number, arrive: (port: Port) => void): void {
    this.#arriveAt(this.#arrivalMs(from, to) + lateMs, from, to, arrive);
  }

  #arriveAt(atMs: number, sender: Port, to: number, arrive: (port: Port) => void): void {
    const { id: from, clock } = sender;
    const leavesAtMs = clock.virtualMs;
    const link = linkOf(from, to);
    const talk = this.#talks.get(link);
    this.scheduler.at(atMs, () => {
      // The process died in the long work before this message.
      if (leavesAtMs > clock.endedAtMs + STEP_MS_MAX) return;
      if (this.isCut(from, to)) {
        this.#tally.count("lost in a cut");
        return;
      }
      const port = this.port(to);
      if (port === undefined) return;
      const isMeant = talk === undefined || talk.called === port.incarnation;
      if (isMeant && talk === this.#talks.get(link)) port.clock.deliver(() => arrive(port));
      else this.#tally.count("lost with a disk");
    });
  }

  /** Links keep the order of messages, unless `reorder` is on. */
  #arrivalMs(from: Port, to: number): number {
    const { delay, delayMsMax, reorder } = this.faults;
    let delayMs = this.#latencyMs();
    if (chance(this.#random, delay)) {
      this.#tally.count("delay");
      delayMs += between(this.#random, 0, delayMsMax);
    }
    const link = linkOf(from.id, to);
    const sentMs = Math.max(from.clock.virtualMs, this.bandwidth.emptyAtMs(from.id, to));
    const atMs = sentMs + delayMs + Math.max(0, this.#lags.get(link)?.() ?? 0);
    const lastMs = this.#lastArrivalMs.get(link) ?? 0;
    if (atMs < lastMs && reorder) {
      this.#tally.count("reorder");
      return atMs;
    }
    const arrivalMs = Math.max(atMs, lastMs);
    this.#lastArrivalMs.set(link, arrivalMs);
    return arrivalMs;
  }

  #reconnect(from: number, to: number): void {
    this.scheduler.after(between(this.#random, 1, RECONNECT_MS), () => {
      const port = this.port(from);
      if (port !== undefined && !port.links.has(to)) this.#connect(port, to);
    });
  }

  /** Makes a handshake. Both directions must work, and the peer must accept the caller. */
  #connect(port: Port, to: number): void {
    if (!port.members.has(to)) return;
    this.scheduler.after(this.#latencyMs(), () => {
      const peer = this.port(to);
      if (peer === undefined || !port.isOpen || port.links.has(to)) return;
      if (!port.members.has(to)) return;
      const isThere = port.members.get(to) === peer.address;
      if (!isThere || this.isCut(port.id, to) || this.isCut(to, port.id)) {
        this.#reconnect(port.id, to);
        return;
      }
      if (port.clusterId !== peer.clusterId || port.secret !== peer.secret) {
        this.#claim(port, peer);
        this.#callAgain(port, to);
        return;
      }
      const standing = standingOf(port, peer);
      if (!isHeard(standing)) {
        if (standing === "wrong-incarnation") {
          port.clock.deliver(() => port.events.refusedBy(to, "WRONG_INCARNATION"));
        }
        this.#callAgain(port, to);
        return;
      }
      port.links.add(to);
      this.#greet(port, peer);
      const info = {
        id: to,
        incarnation: peer.incarnation,
        fresh: peer.member.isFresh,
        featureLevel: peer.featureLevel,
        lowestLevel: LOWEST_SERVED_LEVEL,
      };
      port.clock.deliver(() => port.events.peerUp(info));
    });
  }

  /** Starts a new connection if either disk differs from that of the current one. */
  #greet({ id, incarnation: caller }: Port, { id: to, incarnation: called }: Port): void {
    const link = linkOf(id, to);
    const talk = this.#talks.get(link);
    if (talk?.caller !== caller || talk.called !== called)
      this.#talks.set(link, { caller, called });
  }

  /**
   * Loses the messages in transit from a peer that is no longer accepted, even if it is accepted
   * again later.
   */
  #hearNoMore(from: number, by: number): void {
    const link = linkOf(from, by);
    const talk = this.#talks.get(link);
    if (talk !== undefined) this.#talks.set(link, { ...talk });
  }

  /**
   * Reports a refused caller, as the gate does in production
   * (server/replica/peer/security/gate.ts).
   */
  #claim(caller: Port, by: Port): void {
    const { clusterId = "", secret } = caller;
    const isProven = secret === by.secret;
    const claim = { clusterId, caller: callerOf(caller), incarnation: 0, isProven };
    by.clock.deliver(() => {
      if (by.isOpen) by.events.claimed(claim);
    });
  }

  /** The caller tries again, because it may be a member that the peer does not know yet. */
  #callAgain(port: Port, to: number): void {
    this.#tally.count("call refused");
    if (port.refusedBy.has(to)) return;
    port.refusedBy.add(to);
    const delayMs = between(this.#random, CALL_AGAIN_MS_MIN, CALL_AGAIN_MS_MAX);
    this.scheduler.after(delayMs, () => {
      port.refusedBy.delete(to);
      if (port.isOpen) this.#connect(port, to);
    });
  }

  #disconnect(port: Port, to: number): void {
    if (!port.isOpen || !port.links.delete(to)) return;
    port.clock.deliver(() => {
      if (port.isOpen) port.events.peerDown(to);
    });
    this.#reconnect(port.id, to);
  }

  #latencyMs(): number {
    return this.distanceMs + between(this.#random, LATENCY_MS_MIN, LATENCY_MS_MAX);
  }
}

function hear(port: Port, message: PeerMessage): void {
  port.clock.work(messaging(message));
  port.events.message(message);
}

function isHeard(standing: Membership): boolean {
  return standing === "member" || standing === "guest";
}

/**
 * Checks the caller like the gate of a real transport (server/replica/peer/security/handshake.ts).
 */
function standingOf(caller: Port, by: Port): Membership {
  return by.member.checkMember(callerOf(caller));
}

function callerOf({ id, incarnation, member, address: peerAddress }: Port): Caller {
  const { configurationIndex } = member;
  return { id, incarnation, peerAddress, configurationIndex };
}

function linkOf(from: number, to: number): number {
  return from * 1024 + to;
}
