/**
 * The memory that a node holds for its clients, on all ports (docs/design/memory.md).
 *
 * - A request fits while all other clients together hold less than the limit.
 * - Beyond the limit lies a reserve, for small requests and for memory that cannot be refused.
 * - Stalled clients are shed for a request that does not fit. Once the reserve is exhausted,
 *   the largest ones are, too.
 */

import type { Clock } from "../../raft/index.ts";
import { KIB, MIB } from "./limits.ts";
import { ACCOUNT_BYTES, scaled } from "./memory.ts";
import { Turns } from "./memory-turns.ts";

/** The clients of these uses return their memory soon, or are shed. */
const PASSING_USES = [
  "redis-commands",
  "redis-replies",
  "redis-messages",
  "http-bodies",
  "http-answers",
  "http-watches",
  "etcd-buffers",
] as const;
/** These uses may keep their memory, so nothing waits for them: they count against the reserve. */
const LONG_LIVED_USES = ["redis-pipelines", "redis-tracking", "etcd-calls"] as const;
export const USES = [...PASSING_USES, ...LONG_LIVED_USES] as const;
export type Use = (typeof USES)[number];

export interface AccountLimits {
  readonly bytes: number;
  readonly reserveBytes: number;
  /** A client is stalled if it has not transferred `PROGRESS_BYTES` within this time. */
  readonly patienceMs: number;
}

export const ACCOUNT_LIMITS: AccountLimits = {
  bytes: ACCOUNT_BYTES,
  reserveBytes: scaled(192 * MIB),
  patienceMs: 10_000,
};

/** The part of the reserve that each use may take, however much the others hold. */
const OWN_SHARE = 1 / 6;
const PROGRESS_BYTES = MIB;
/** A smaller holding takes less than its connection does, and is never shed. */
const LISTED_BYTES = 4 * KIB;
/** A healthy client with no more than this is shed only if that can end an overdraft. */
const MODEST_BYTES = 256 * KIB;
/** The pause after a search for clients to shed that did not help. */
const SEARCH_PAUSE_MS = 100;

/** The sum of the holdings of one client. */
interface Client {
  bytes: number;
}

export class MemoryAccount {
  readonly limits: AccountLimits;
  readonly clock: Pick<Clock, "after" | "now">;
  readonly turns: Turns<Use>;
  readonly #byUse = zeroForEachUse();
  readonly #shedCounts = zeroForEachUse();
  readonly #listed = new Set<Holding>();
  #bytes = 0;
  /** The client with the most at the last search. */
  #largest: Client = { bytes: 0 };
  #refusedMs = Number.NEGATIVE_INFINITY;
  #nextSearchMs = Number.NEGATIVE_INFINITY;
  #nextReliefMs = Number.NEGATIVE_INFINITY;
  #isShedding = false;

  constructor(clock: Pick<Clock, "after" | "now">, limits = ACCOUNT_LIMITS) {
    this.clock = clock;
    this.limits = limits;
    this.turns = new Turns(scaled(4), clock, {
      hasRoom: () => this.#admits(undefined),
      bytesOf: (use) => this.#byUse[use],
    });
  }

  get bytes(): number {
    return this.#bytes;
  }

  bytesOf(use: Use): number {
    return this.#byUse[use];
  }

  shedCountOf(use: Use): number {
    return this.#shedCounts[use];
  }

  get isFull(): boolean {
    return this.#passingBytes >= this.limits.bytes;
  }

  /** A script cannot tell its own command from those of other clients, so it ignores all. */
  get hasRoomForScript(): boolean {
    return this.#passingBytes - this.#byUse["redis-commands"] < this.#ceilingBytes;
  }

  /** Returns an empty holding of a new client. */
  open(use: Use): Holding {
    return new Holding(this, use, { bytes: 0 });
  }

  /** Counts memory without asking. `bytes` is negative for memory that is returned. */
  count(use: Use, bytes: number): void {
    this.#byUse[use] += bytes;
    this.#bytes += bytes;
    if (bytes <= 0 || this.#bytes <= this.limits.bytes) return;
    if (bytes <= LISTED_BYTES && this.clock.now() < this.#nextReliefMs) return;
    if (this.#isOverdrawn()) this.#shedBeyondReserve();
  }

  /** Whether a large request may take `bytes` more. Stalled clients may be shed for it. */
  hasRoom(use: Use, bytes: number, client?: Client): boolean {
    if (this.#isWithinShare(use, bytes)) return true;
    const isNew = (client?.bytes ?? 0) <= OWN_SHARE * this.limits.reserveBytes;
    return !(isNew && this.turns.isBlocked) && this.#admits(client);
  }

  /** Whether work that can pause may go on. It leaves half of the limit to refused requests. */
  hasSpareRoom(use: Use, client?: Client): boolean {
    if (this.#isWithinShare(use, 1)) return true;
    const isContended = this.clock.now() - this.#refusedMs < this.limits.patienceMs;
    const ownBytes = isContended ? 0 : (client?.bytes ?? 0);
    return this.#makeRoom(this.limits.bytes / (isContended ? 2 : 1) + ownBytes, client);
  }

  /** Only for `Holding`: whether it is large enough to be shed. */
  list(holding: Holding, isListed: boolean): void {
    if (isListed) this.#listed.add(holding);
    else this.#listed.delete(holding);
  }

  get #passingBytes(): number {
    return LONG_LIVED_USES.reduce((left, use) => left - this.#byUse[use], this.#bytes);
  }

  get #ceilingBytes(): number {
    return this.limits.bytes + this.limits.reserveBytes;
  }

  #isWithinShare(use: Use, bytes: number): boolean {
    return this.#byUse[use] + bytes <= OWN_SHARE * this.limits.reserveBytes;
  }

  #admits(client: Client | undefined): boolean {
    const fits = this.#makeRoom(this.limits.bytes + (client?.bytes ?? 0), client);
    if (!fits) this.#refusedMs = this.clock.now();
    return fits;
  }

  /** Sheds stalled clients if that brings the account below `bytesMax`. Returns whether it is. */
  #makeRoom(bytesMax: number, spared: Client | undefined): boolean {
    const isFull = (): boolean => this.#passingBytes >= bytesMax;
    if (!isFull()) return true;
    if (this.#isShedding || this.clock.now() < this.#nextSearchMs) return false;
    const stalled = this.#sheddable().filter((one) => one.client !== spared && one.isStalled);
    const freedBytes = stalled.reduce((sum, { bytes }) => sum + bytes, 0);
    if (this.#passingBytes - freedBytes < bytesMax) this.#shedWhile(stalled, isFull);
    if (!isFull()) return true;
    this.#nextSearchMs = this.clock.now() + SEARCH_PAUSE_MS;
    return false;
  }

  /** One client may exceed the reserve, since its request has limits of its own. */
  #isOverdrawn(): boolean {
    if (this.#bytes - this.#largest.bytes <= this.#ceilingBytes) return false;
    for (const { client } of this.#listed) {
      if (client.bytes > this.#largest.bytes) this.#largest = client;
    }
    return this.#bytes - this.#largest.bytes > this.#ceilingBytes;
  }

  #shedBeyondReserve(): void {
    if (this.#isShedding) return;
    const all = this.#sheddable();
    const freedBytes = all.reduce((sum, { bytes }) => sum + bytes, 0);
    const canEnd = this.#bytes - freedBytes <= this.#ceilingBytes;
    const others = canEnd ? all : all.filter(({ bytes }) => bytes > MODEST_BYTES);
    const stalledFirst = new Set([...all.filter(({ isStalled }) => isStalled), ...others]);
    this.#shedWhile(stalledFirst, () => this.#isOverdrawn());
    if (this.#isOverdrawn()) this.#nextReliefMs = this.clock.now() + SEARCH_PAUSE_MS;
  }

  /** The largest first. */
  #sheddable(): readonly Holding[] {
    const sheddable = [...this.#listed].filter(({ isSheddable }) => isSheddable);
    return sheddable.sort((one, other) => other.bytes - one.bytes);
  }

  #shedWhile(holdings: Iterable<Holding>, isNeeded: () => boolean): void {
    this.#isShedding = true;
    try {
      for (const holding of holdings) {
        if (!isNeeded()) return;
        if (holding.shed()) this.#shedCounts[holding.use] += 1;
      }
    } finally {
      this.#isShedding = false;
    }
  }
}

/** The memory of one client for one use. */
export class Holding {
  readonly use: Use;
  readonly client: Client;
  readonly #account: MemoryAccount;
  #bytes = 0;
  #sharedBytes = 0;
  #isClosed = false;
  #giveUp: (() => void) | undefined;
  #progressBytes = 0;
  #progressMs = 0;
  #pausedAtMs: number | undefined;

  constructor(account: MemoryAccount, use: Use, client: Client) {
    this.#account = account;
    this.use = use;
    this.client = client;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get isSheddable(): boolean {
    return this.#giveUp !== undefined && this.#bytes > LISTED_BYTES;
  }

  get isStalled(): boolean {
    const isWaiting = this.#patienceNowMs - this.#progressMs >= this.#account.limits.patienceMs;
    return isWaiting && PASSING_USES.some((use) => use === this.use);
  }

  /** Returns another empty holding of the same client. */
  sibling(use: Use): Holding {
    return new Holding(this.#account, use, this.client);
  }

  /**
   * From now on the holding waits for its client, and can be shed. `giveUp` must return the
   * memory at once. It is called within the work for other clients, so it must start no work.
   */
  waitsForClient(giveUp: () => void): this {
    this.#giveUp = giveUp;
    if (this.#bytes > LISTED_BYTES) this.#restartPatience();
    return this;
  }

  /** From now on the node works on the request, which therefore cannot be shed. */
  waitsForNode(): void {
    this.#giveUp = undefined;
  }

  /** The client waits for the node, so this time does not count towards a stall. */
  pausePatience(): void {
    this.#pausedAtMs = this.#patienceNowMs;
  }

  resumePatience(): void {
    const pausedAtMs = this.#pausedAtMs;
    this.#pausedAtMs = undefined;
    if (pausedAtMs !== undefined) this.#progressMs += this.#patienceNowMs - pausedAtMs;
  }

  hasRoomFor(bytes: number): boolean {
    return this.#account.hasRoom(this.use, bytes, this.client);
  }

  hasSpareRoom(): boolean {
    return this.#account.hasSpareRoom(this.use, this.client);
  }

  /** Grows by `bytes` if they fit. */
  reserve(bytes: number): boolean {
    const fits = this.hasRoomFor(bytes);
    if (fits) this.add(bytes);
    return fits;
  }

  /** Grows without asking, or shrinks. A holding that grows may itself be shed. */
  add(bytes: number): void {
    if (this.#isClosed) return;
    this.#change(bytes);
    this.#account.count(this.use, bytes);
  }

  resize(bytes: number): void {
    if (bytes !== this.#bytes) this.add(bytes - this.#bytes);
  }

  /** Like `add`, for memory that several clients keep alive. The caller counts it, once. */
  addShared(bytes: number): void {
    if (this.#isClosed) return;
    this.#sharedBytes += bytes;
    this.#change(bytes);
  }

  /** The client has sent or read so many bytes. Shrinking counts as such progress by itself. */
  progressed(bytes: number): void {
    this.#progressBytes += bytes;
    if (this.#progressBytes >= PROGRESS_BYTES) this.#restartPatience();
  }

  /** Returns all memory. Later changes are ignored, so the order of a client's end is free. */
  close(): void {
    this.addShared(-this.#sharedBytes);
    this.add(-this.#bytes);
    this.#isClosed = true;
  }

  /** Only for the account. Shedding another holding may have emptied this holding, too. */
  shed(): boolean {
    if (!this.isSheddable) return false;
    this.#giveUp?.();
    return true;
  }

  #change(bytes: number): void {
    const wasListed = this.#bytes > LISTED_BYTES;
    this.#bytes += bytes;
    this.client.bytes += bytes;
    if (wasListed !== this.#bytes > LISTED_BYTES) {
      this.#account.list(this, !wasListed);
      if (!wasListed) this.#restartPatience();
    } else if (wasListed && bytes < 0) this.progressed(-bytes);
  }

  #restartPatience(): void {
    this.#progressBytes = 0;
    this.#progressMs = this.#patienceNowMs;
  }

  get #patienceNowMs(): number {
    return this.#pausedAtMs ?? this.#account.clock.now();
  }
}

function zeroForEachUse(): Record<Use, number> {
  return {
    "redis-commands": 0,
    "redis-replies": 0,
    "redis-messages": 0,
    "http-bodies": 0,
    "http-answers": 0,
    "http-watches": 0,
    "etcd-buffers": 0,
    "redis-pipelines": 0,
    "redis-tracking": 0,
    "etcd-calls": 0,
  };
}
