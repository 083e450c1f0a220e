/**
 * Chooses the node that the Sentinel ports name as the master (docs/design/api.md). Every node
 * takes every command, so a wrong choice costs clients time, but never data.
 *
 * - Each node with a Sentinel port sends the others a beacon: its state, and the choice it knows.
 * - The choice with the highest epoch holds. It stays until its node is down, whoever leads.
 * - If all Sentinels that are up agree that the master is down, the one with the highest id chooses
 *   itself in the next epoch.
 * - Only a ready node counts the silence of others, so a node that is cut off chooses nothing.
 * - Such a node may not learn that the Sentinels have left it, so each node also judges itself.
 *
 * Which Sentinels each library asks, which it subscribes to, and what makes it move:
 *
 * - Jedis asks all, and the last answer holds; subscribes to all; moves on `+switch-master`.
 * - Redisson asks a random one every second; subscribes to none; moves on each different answer.
 * - StackExchange.Redis asks all, and takes the first answer; moves on `+switch-master`, or a
 *   closed connection.
 * - ioredis asks the first that answers; subscribes to all with `failoverDetector`; moves on any
 *   `+switch-master`, or a closed connection.
 * - redis-py and Ruby's redis-client ask the first that answers; subscribe to none; move on a
 *   closed connection.
 * - node-redis asks the first that answers, without a timeout; subscribes to it; moves on `+sdown`.
 * - go-redis and rueidis ask the one that has answered before; subscribe to it; move on
 *   `+switch-master`.
 * - Lettuce asks the first that accepts its connection; moves on a closed connection. With
 *   `readFrom`, it subscribes to all, and moves 5 s after `+switch-master`.
 */
import type { Clock, Timer } from "../../../../raft/index.ts";
import type { HostPort } from "../../../platform/address.ts";
import type { NodeGateway } from "../../gateway.ts";
import type { OtherNodes } from "../channels/other-nodes.ts";
import type { Beacon } from "../channels/talk.ts";

export const TICK_MS = 500;
/** A node that has not been ready for this long is down. */
export const DOWN_AFTER_MS = 3_000;
/** The same for a node whose connection has closed. A living node opens another one sooner. */
const CLOSED_DOWN_AFTER_MS = 1_000;
/** Shorter than `DOWN_AFTER_MS`, so that a cut-off node is silent before the others choose. */
const CUT_OFF_AFTER_MS = 2_000;
/** A leader that is cut off steps down within fewer election timeouts. */
const ALONE_ELECTION_TIMEOUTS = 3;
/** Clients may still be moving for this long after the cause has ended. */
const MOVING_MS = 1_500;

export interface SentinelNode {
  readonly id: number;
  readonly redis: HostPort;
  readonly sentinel: HostPort;
  readonly isDown: boolean;
}

export interface MasterChoiceParts {
  readonly own: Omit<SentinelNode, "isDown">;
  readonly gateway: Pick<NodeGateway, "isReady" | "leader" | "longWorkMs">;
  readonly others: Pick<OtherNodes, "onBeacon" | "ports" | "sendBeacon">;
  readonly clock: Pick<Clock, "every">;
  readonly electionTimeoutMs: number;
  /** Called whenever `master` or `deputy` may have changed. */
  readonly changed: () => void;
  /** Called when `mayBeLeft` becomes true. */
  readonly onLeft: () => void;
}

interface Heard {
  readonly beacon: Beacon;
  /** The time since the node last said that it is ready. */
  silentMs: number;
  /** The age of the beacon. It also grows while this node is not ready. */
  ageMs: number;
}

export class MasterChoice {
  /** See `Beacon`. */
  isUsed = false;
  readonly #parts: MasterChoiceParts;
  readonly #heard = new Map<number, Heard>();
  readonly #ticker: Timer;
  #choice: Pick<Beacon, "epoch" | "master"> = { epoch: 0, master: 0 };
  #deputy: SentinelNode | undefined;
  /** What the last beacon said about the master. */
  #wasMasterDown = true;
  #isStopping = false;
  /** How long this node has been ready while no other Sentinel was up. */
  #aloneMs = 0;
  #leaderlessMs = Number.POSITIVE_INFINITY;
  #longWorkMs = 0;
  /** How long this node has not been ready while another Sentinel may have counted that time. */
  #unreadyMs = 0;
  /** For how much longer clients may be moving away. */
  #movingMs = 0;

  constructor(parts: MasterChoiceParts) {
    this.#parts = parts;
    parts.others.onBeacon((id, beacon) => this.#hear(id, beacon));
    this.#ticker = parts.clock.every(TICK_MS, () => this.#tick());
    this.#sendBeacon();
  }

  get epoch(): number {
    return this.#choice.epoch;
  }

  /** Whether this node has been without a leader for so long that its choice may be outdated. */
  get isCutOff(): boolean {
    return this.#leaderlessMs >= CUT_OFF_AFTER_MS && this.#parts.gateway.leader() === undefined;
  }

  /** Whether the Sentinels may be naming another node in place of this one, as master or deputy. */
  get mayBeLeft(): boolean {
    return this.#movingMs > 0;
  }

  /** Whether no Sentinel has named this node for a while, because the node is down. */
  get isLongLeft(): boolean {
    return this.#unreadyMs >= 2 * DOWN_AFTER_MS && this.#choice.master !== this.#parts.own.id;
  }

  /** The other members that have a Sentinel port. */
  get others(): readonly SentinelNode[] {
    return this.#parts.others.ports.flatMap(({ id, host, port, isConnected }) => {
      const heard = this.#heard.get(id);
      if (heard === undefined) return [];
      const isDown = heard.silentMs >= (isConnected ? DOWN_AFTER_MS : CLOSED_DOWN_AFTER_MS);
      return [{ id, redis: { host, port }, sentinel: heard.beacon, isDown }];
    });
  }

  /** Until a choice is known, this is the node that is likely to be chosen. */
  get master(): SentinelNode {
    return this.#chosen ?? highest([this.#own, ...this.others]) ?? this.#own;
  }

  /** The master; but at the master itself another node, if there is one. */
  get deputy(): SentinelNode {
    const { master, others } = this;
    if (master.id !== this.#parts.own.id) return master;
    const last = others.find(({ id }) => id === this.#deputy?.id);
    if (last?.isDown === false) return last;
    return highest(others) ?? (this.#isAlone ? undefined : last) ?? master;
  }

  /** Lets the other Sentinels choose another master at once. */
  leave(): void {
    this.#isStopping = true;
    this.#expectMoves();
    this.#decide();
    this.#sendBeacon();
  }

  close(): void {
    this.#ticker.cancel();
  }

  get #own(): SentinelNode {
    return { ...this.#parts.own, isDown: this.#isStopping };
  }

  get #chosen(): SentinelNode | undefined {
    return [this.#own, ...this.others].find(({ id }) => id === this.#choice.master);
  }

  get #isMasterDown(): boolean {
    return this.#chosen?.isDown ?? true;
  }

  get #isReady(): boolean {
    return !this.#isStopping && this.#parts.gateway.isReady();
  }

  /** Whether the other Sentinels are gone, and it is not this node that is cut off from them. */
  get #isAlone(): boolean {
    return this.#aloneMs > TICK_MS + ALONE_ELECTION_TIMEOUTS * this.#parts.electionTimeoutMs;
  }

  /** Counts ticks instead of time, so that a pause of this process is not the others' silence. */
  #tick(): void {
    const { gateway } = this.#parts;
    const { longWorkMs = 0 } = gateway;
    const excusedMs = Math.min(TICK_MS, Math.max(0, longWorkMs - this.#longWorkMs));
    this.#longWorkMs = longWorkMs;
    const countedMs = this.#isReady ? TICK_MS - excusedMs : 0;
    for (const heard of this.#heard.values()) heard.silentMs += countedMs;
    const seemsAlone = this.#isReady && highest(this.others) === undefined;
    this.#aloneMs = seemsAlone ? this.#aloneMs + countedMs : 0;
    this.#leaderlessMs = gateway.leader() === undefined ? this.#leaderlessMs + TICK_MS : 0;
    this.#judgeSelf(TICK_MS - excusedMs);
    this.#decide();
    this.#sendBeacon();
  }

  /** Applies the rule of the others, a little sooner. If no node is ready, none of them counts. */
  #judgeSelf(passedMs: number): void {
    const { others, electionTimeoutMs } = this.#parts;
    // If this node has stayed ready for so long without another one, the fault is at the other one.
    const goneMs = DOWN_AFTER_MS + ALONE_ELECTION_TIMEOUTS * electionTimeoutMs;
    for (const heard of this.#heard.values()) heard.ageMs += passedMs;
    const states = others.ports.flatMap(({ id, isConnected }) => {
      const heard = this.#heard.get(id);
      if (heard === undefined || heard.silentMs > goneMs) return [];
      return [isConnected && heard.ageMs < CUT_OFF_AFTER_MS ? heard.beacon.state : "unheard"];
    });
    const missesMost = 2 * states.filter((state) => state === "unheard").length > states.length;
    if (this.#isReady) this.#unreadyMs = 0;
    else if (missesMost || states.includes("ready")) this.#unreadyMs += passedMs;
    if (this.#isStopping || missesMost || this.#unreadyMs >= CUT_OFF_AFTER_MS) this.#expectMoves();
    else this.#movingMs = Math.max(0, this.#movingMs - TICK_MS);
  }

  #expectMoves(): void {
    const isNew = !this.mayBeLeft;
    this.#movingMs = MOVING_MS;
    if (isNew) this.#parts.onLeft();
  }

  #hear(id: number, beacon: Beacon): void {
    const { state, epoch, master } = beacon;
    // A new node gets time to become ready, so that the nodes of a new cluster name the same one.
    const unreadyMs = this.#heard.get(id)?.silentMs ?? 0;
    const silentMs = { ready: 0, unready: unreadyMs, stopping: DOWN_AFTER_MS }[state];
    this.#heard.set(id, { beacon, silentMs, ageMs: 0 });
    this.isUsed ||= beacon.isUsed;
    const known = this.#choice;
    if ((epoch - known.epoch || master - known.master) > 0) this.#choice = { epoch, master };
    const ownId = this.#parts.own.id;
    if (known.master === ownId && this.#choice.master !== ownId) this.#expectMoves();
    this.#decide();
    if (this.#choice !== known || this.#isMasterDown !== this.#wasMasterDown) this.#sendBeacon();
  }

  #decide(): void {
    const { own, changed } = this.#parts;
    if (this.#isSuccessor) this.#choice = { epoch: this.#choice.epoch + 1, master: own.id };
    this.#deputy = this.deputy;
    changed();
  }

  get #isSuccessor(): boolean {
    if (!this.#isMasterDown || !this.#isReady) return false;
    const up = this.others.filter(({ isDown }) => !isDown);
    if (up.length === 0) return this.#isAlone;
    return up.every(({ id }) => {
      const beacon = this.#heard.get(id)?.beacon;
      return id < this.#parts.own.id && beacon?.isMasterDown && beacon.epoch === this.epoch;
    });
  }

  #sendBeacon(): void {
    const { own, others } = this.#parts;
    const readiness = this.#isReady ? "ready" : "unready";
    const state = this.#isStopping ? "stopping" : readiness;
    this.#wasMasterDown = this.#isMasterDown;
    others.sendBeacon({
      ...own.sentinel,
      ...this.#choice,
      state,
      isMasterDown: this.#wasMasterDown,
      isUsed: this.isUsed,
    });
  }
}

/**
 * Most libraries ask the first Sentinel of their list, and wait long if it hangs. Lists usually
 * begin with node 1, so the master is the node with the highest id that is up.
 */
function highest(nodes: readonly SentinelNode[]): SentinelNode | undefined {
  return nodes.filter(({ isDown }) => !isDown).toSorted((a, b) => b.id - a.id)[0];
}
