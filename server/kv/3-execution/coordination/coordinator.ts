/**
 * Executes requests for locks, and ends expired locks and leases.
 *
 * - A lock is free only if nobody waits for it: when its holder releases or loses it, the first
 *   waiting client gets it in the same revision.
 * - That client has the lock only for a moment, unless its node claims the lock. So a lock skips
 *   clients that are gone, and no client is told of a lock that it has already lost.
 * - A client whose wait has ended keeps its place for a moment, even while the lock is free. No
 *   node would claim the lock for that client, so from feature level 11 on, a hand-over skips it.
 * - The token of a lock is the revision at which its holder last changed. So tokens increase, and a
 *   renewal keeps the token.
 */
import { unreachable } from "../../../../raft/index.ts";
import { type Features, featuresAt } from "../../../platform/features.ts";
import { textOf } from "../../1-store/bytes/byte-range.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import type { RecordStore } from "../../1-store/records/record-store.ts";
import type { Coordination, LockAcquire } from "../../2-commands/command/coordination.ts";
import type { LockGuard } from "../../2-commands/command/operation.ts";
import type { KvResult, Refused } from "../../2-commands/results/result.ts";
import { COORDINATION_LIMITS } from "../limits/coordination-limits.ts";
import type { Moment } from "../limits/moment.ts";
import type { Book, Entry, Place } from "./book.ts";
import type { Lessor } from "./lessor.ts";

/** A waiting client got a lock. */
export interface HandOver {
  readonly name: ByteString;
  readonly place: number;
  readonly token: number;
  readonly ttlMs: number;
}

const NOT_HELD: Refused = { kind: "refused", reason: "lock-lost", at: 0 };
const FULL: Refused = { kind: "refused", reason: "no-room", at: 0 };

export class Coordinator {
  readonly book: Book;
  features: Features = featuresAt(0);
  readonly #lessor: Lessor;
  readonly #records: RecordStore;
  readonly #onHandOver: (handOver: HandOver) => void;
  /** The current entry expires the leases, locks and waits that are due by this time. */
  #dueBy = 0;

  constructor(
    book: Book,
    lessor: Lessor,
    records: RecordStore,
    onHandOver: (handOver: HandOver) => void,
  ) {
    this.book = book;
    this.#lessor = lessor;
    this.#records = records;
    this.#onHandOver = onHandOver;
  }

  /**
   * Expires the leases, locks and waits that are due by `time`, in one revision. The earliest
   * deadlines come first, and leases before locks. `budget` is the number of records that the entry
   * may still expire; returns how many of those are left.
   */
  expire(moment: Moment, time: number, revision: number, budget: number): number {
    this.#dueBy = time;
    let left = budget;
    const isLong = this.#lessor.isLargeDue(time);
    for (; left > 0; left -= 1) {
      const nextLease = this.#lessor.table.nextDeadline ?? Number.POSITIVE_INFINITY;
      const nextLock = this.book.next ?? Number.POSITIVE_INFINITY;
      if (Math.min(nextLease, nextLock) > time) break;
      // Leave a large lease for the start of the next entry, which replicas then know to be long.
      if (nextLease <= nextLock && !isLong && this.#lessor.isLargeDue(time)) break;
      if (nextLease <= nextLock) left -= this.#lessor.endFirstDue(moment, revision);
      else this.#expireLock(revision, moment);
    }
    return left;
  }

  #expireLock(revision: number, moment: Moment): void {
    const place = this.book.firstDue(moment.time);
    if (place === undefined) return;
    if (place.kind === "holder") this.#handOver(place.name, revision, moment);
    else this.book.remove(place, revision);
    this.#records.advance(revision);
  }

  execute(request: Coordination, moment: Moment): KvResult {
    return this.#do(request, this.#records.revision + 1, moment);
  }

  isHeld({ name, token }: LockGuard): boolean {
    return this.book.find({ kind: "holder", name: textOf(name) })?.created === token;
  }

  #do(request: Coordination, revision: number, moment: Moment): KvResult {
    switch (request.kind) {
      case "lease-grant":
      case "lease-renew":
      case "lease-revoke":
        return this.#lessor.executeCounted(request, moment);
      case "lock-acquire":
        return this.#acquire(request, revision, moment);
      case "lock-renew": {
        const { name, token, ttlMs } = request;
        const holder = this.book.find({ kind: "holder", name });
        if (holder?.created !== token) return NOT_HELD;
        return this.#hold(name, holder.owner, ttlMs || holder.ttlMs, revision, moment);
      }
      case "lock-release": {
        const { name, token } = request;
        if (this.book.find({ kind: "holder", name })?.created !== token) return NOT_HELD;
        this.#handOver(name, revision, moment);
        this.#records.advance(revision);
        return { kind: "deleted", deleted: 1, revision };
      }
      case "lock-leave":
        return this.#leave(request, revision);
      default:
        return unreachable(request);
    }
  }

  #acquire(request: LockAcquire, revision: number, moment: Moment): KvResult {
    const { name, owner, ttlMs, waitMs } = request;
    const { locksMax, waitersPerLockMax } = COORDINATION_LIMITS;
    const holder = this.book.find({ kind: "holder", name });
    if (holder?.owner === owner) return this.#hold(name, owner, ttlMs, revision, moment);
    const isFull = this.book.lockCount >= locksMax;
    const known = this.book.placeOf(name, owner);
    if (holder === undefined) {
      if (known !== undefined && this.features.hasSkippedWaiters) {
        // A place is good for one turn.
        this.book.remove({ kind: "waiter", name, place: known }, revision);
      } else if (isFull) return FULL;
      return this.#hold(name, owner, ttlMs, revision, moment);
    }
    if (waitMs === 0) return lockResult("taken", holder);
    if (known === undefined && (isFull || this.book.waitersOf(name) >= waitersPerLockMax)) {
      return FULL;
    }
    const place: Place = { kind: "waiter", name, place: known ?? revision };
    const until = moment.time + waitMs;
    const waiter = this.book.put(place, { ttlMs, owner }, until, revision, moment);
    this.#records.advance(revision);
    return lockResult("waiting", waiter);
  }

  #hold(
    name: ByteString,
    owner: ByteString,
    ttlMs: number,
    revision: number,
    moment: Moment,
  ): KvResult {
    const until = moment.time + ttlMs;
    const place: Place = { kind: "holder", name };
    const holder = this.book.put(place, { ttlMs, owner }, until, revision, moment);
    this.#records.advance(revision);
    return lockResult("held", holder);
  }

  #leave(request: Extract<Coordination, { kind: "lock-leave" }>, revision: number): KvResult {
    const { name, place } = request;
    const waiter = this.book.find({ kind: "waiter", name, place });
    if (waiter?.revision !== request.revision) return NOT_HELD;
    this.book.remove({ kind: "waiter", name, place }, revision);
    this.#records.advance(revision);
    return { kind: "deleted", deleted: 1, revision };
  }

  /** Passes a lock from its holder to the first client that still waits. */
  #handOver(name: ByteString, revision: number, moment: Moment): void {
    this.book.remove({ kind: "holder", name }, revision);
    const skippedUpTo = this.features.hasSkippedWaiters
      ? moment.time + COORDINATION_LIMITS.keptPlaceMs
      : this.#dueBy;
    const first = this.book.firstWaiter(name, skippedUpTo);
    if (first === undefined) return;
    const { place, entry } = first;
    this.book.remove({ kind: "waiter", name, place }, revision);
    const until = moment.time + COORDINATION_LIMITS.claimMs;
    const holder = this.book.put({ kind: "holder", name }, entry, until, revision, moment);
    this.#onHandOver({ name, place, token: holder.created, ttlMs: entry.ttlMs });
  }
}

function lockResult(state: "held" | "waiting" | "taken", entry: Entry): KvResult {
  const { created: token, revision, expiresAt } = entry;
  return { kind: "lock", state, token, revision, expiresAt };
}
