/**
 * Leases and locks, implemented a second time with plain maps and lists. A free lock may still
 * have a queue. Waiting clients are in the order of their requests.
 */
import { unreachable } from "../../../../raft/index.ts";
import type { Coordination } from "../../../../server/kv/2-commands/command/coordination.ts";
import type { LeaseRequest } from "../../../../server/kv/2-commands/command/lease-request.ts";
import type { LockGuard } from "../../../../server/kv/2-commands/command/operation.ts";
import type { KvResult } from "../../../../server/kv/index.ts";
import { LEVEL_11 } from "../../../../server/kv/testing/levels.ts";
import type { Int64 } from "../../../../storage/index.ts";
import type { Versions } from "./versions.ts";

interface Lease {
  readonly ttlMs: number;
  readonly expiresAt: number;
}

interface Holder {
  readonly owner: string;
  /** The revision at which the owner got the lock. */
  readonly token: number;
  readonly revision: number;
  readonly expiresAt: number;
  readonly ttlMs: number;
}

interface Waiter {
  readonly owner: string;
  /** The revision at which the client began to wait. */
  readonly place: number;
  readonly revision: number;
  readonly expiresAt: number;
  readonly ttlMs: number;
}

interface Lock {
  readonly holder: Holder | undefined;
  readonly waiters: readonly Waiter[];
}

type Acquire = Extract<Coordination, { readonly kind: "lock-acquire" }>;
type Release = Extract<Coordination, { readonly kind: "lock-release" | "lock-leave" }>;

/** The time in which a waiting client must confirm that it takes the lock. */
const CLAIM_MS = 5_000;
/** The last part of a client's time in the queue, in which the client no longer waits. */
const KEPT_PLACE_MS = 2_000;
/** From this feature level on, a lease that ends without keys uses no revision. */
const QUIET_LEASES_FROM_LEVEL = 4;
const NOT_HELD: KvResult = { kind: "refused", reason: "lock-lost", at: 0 };
const LEASE_EXISTS: KvResult = { kind: "refused", reason: "lease-exists", at: 0 };
const NO_LEASE: KvResult = { kind: "refused", reason: "no-such-lease", at: 0 };

export class PlainCoordinator {
  readonly #versions: Versions;
  readonly #leases = new Map<Int64, Lease>();
  readonly #locks = new Map<string, Lock>();
  #handOvers = 0;
  /** The feature level of the current entry. */
  #level = 0;

  constructor(versions: Versions) {
    this.#versions = versions;
  }

  /** The number of times that a lock passed from its holder to a waiting client. */
  get handOvers(): number {
    return this.#handOvers;
  }

  hasLease(lease: Int64): boolean {
    return this.#leases.has(lease);
  }

  isHeld({ name, token }: LockGuard<string>): boolean {
    return this.#locks.get(name)?.holder?.token === token;
  }

  pause(ms: number): void {
    const later = <Ending extends Lease>(one: Ending): Ending => ({
      ...one,
      expiresAt: one.expiresAt + ms,
    });
    for (const [id, lease] of this.#leases) this.#leases.set(id, later(lease));
    for (const [name, { holder, waiters }] of this.#locks) {
      this.#locks.set(name, { holder: holder && later(holder), waiters: waiters.map(later) });
    }
  }

  /** Begins an entry with this stamp. The leases and locks that are due by `dueBy` expire. */
  expire(time: number, dueBy: number, revision: number, level: number): void {
    this.#level = level;
    for (const [id, { expiresAt }] of this.#leases) {
      if (expiresAt > dueBy) continue;
      this.#endLease(id, revision);
      if (level < QUIET_LEASES_FROM_LEVEL) this.#versions.advance(revision);
    }
    for (const [name, { holder, waiters }] of this.#locks) {
      const left = waiters.filter(({ expiresAt }) => expiresAt > dueBy);
      if (left.length < waiters.length) {
        this.#locks.set(name, { holder, waiters: left });
        this.#versions.advance(revision);
      }
      if (holder !== undefined && holder.expiresAt <= dueBy) this.#passOn(name, revision, time);
    }
  }

  execute(request: Coordination, time: number): KvResult {
    const revision = this.#versions.revision + 1;
    switch (request.kind) {
      case "lease-grant":
        return this.#grant(revision, request.ttlMs, revision, time);
      case "lease-renew": {
        const known = this.#leases.get(request.lease);
        return known === undefined
          ? NO_LEASE
          : this.#grant(request.lease, known.ttlMs, revision, time);
      }
      case "lease-revoke": {
        if (!this.#leases.has(request.lease)) return NO_LEASE;
        const deleted = this.#endLease(request.lease, revision);
        this.#versions.advance(revision);
        return { kind: "deleted", deleted, revision };
      }
      case "lock-acquire":
        return this.#acquire(request, revision, time);
      case "lock-renew": {
        const { name, token } = request;
        const lock = this.#locks.get(name);
        if (lock?.holder?.token !== token) return NOT_HELD;
        // A TTL of 0 keeps the current one.
        const ttlMs = request.ttlMs === 0 ? lock.holder.ttlMs : request.ttlMs;
        return this.#hold(name, lock, { ...lock.holder, revision, expiresAt: time + ttlMs, ttlMs });
      }
      case "lock-release":
      case "lock-leave":
        return this.#letGo(request, revision, time);
      default:
        return unreachable(request);
    }
  }

  /** Grants and renews leases, and ends those without keys, without a revision. */
  executeQuietly(request: LeaseRequest, time: number): KvResult {
    const { lease } = request;
    const known = this.#leases.get(lease);
    if (request.kind === "grant" && known !== undefined) return LEASE_EXISTS;
    if (request.kind !== "grant" && known === undefined) return NO_LEASE;
    if (request.kind === "revoke") {
      const deleted = this.#endLease(lease, this.#versions.revision + 1);
      return { kind: "deleted", deleted, revision: this.#versions.revision };
    }
    const ttlMs = request.kind === "grant" ? request.ttlMs : (known?.ttlMs ?? 0);
    this.#leases.set(lease, { ttlMs, expiresAt: time + ttlMs });
    return { kind: "lease", lease, ttlMs };
  }

  #grant(lease: Int64, ttlMs: number, revision: number, time: number): KvResult {
    this.#leases.set(lease, { ttlMs, expiresAt: time + ttlMs });
    this.#versions.advance(revision);
    return { kind: "lease", lease, ttlMs };
  }

  /** Ends a lease and deletes its keys. */
  #endLease(lease: Int64, revision: number): number {
    this.#leases.delete(lease);
    const keys = this.#versions.attachedTo(lease);
    for (const key of keys) this.#versions.remove(key, revision, "lease");
    return keys.length;
  }

  #acquire({ name, owner, ttlMs, waitMs }: Acquire, revision: number, time: number): KvResult {
    const lock = this.#locks.get(name);
    const holder = { owner, token: revision, revision, expiresAt: time + ttlMs, ttlMs };
    if (lock?.holder === undefined) return this.#hold(name, lock, holder);
    if (lock.holder.owner === owner) {
      return this.#hold(name, lock, { ...holder, token: lock.holder.token });
    }
    if (waitMs === 0) return { kind: "lock", state: "taken", ...withoutOwner(lock.holder) };
    const known = lock.waiters.find((waiter) => waiter.owner === owner);
    const place = known?.place ?? revision;
    const expiresAt = time + waitMs;
    const waiter = { owner, place, revision, expiresAt, ttlMs };
    const others = lock.waiters.filter((other) => other !== known);
    const waiters = [...others, waiter].sort((a, b) => a.place - b.place);
    this.#locks.set(name, { holder: lock.holder, waiters });
    this.#versions.advance(revision);
    return { kind: "lock", state: "waiting", token: place, revision, expiresAt };
  }

  #hold(name: string, lock: Lock | undefined, holder: Holder): KvResult {
    const waiters = lock?.waiters.filter(({ owner }) => owner !== holder.owner) ?? [];
    this.#locks.set(name, { holder, waiters });
    this.#versions.advance(holder.revision);
    return { kind: "lock", state: "held", ...withoutOwner(holder) };
  }

  #letGo(request: Release, revision: number, time: number): KvResult {
    const { name } = request;
    const lock = this.#locks.get(name);
    if (request.kind === "lock-release") {
      if (lock?.holder?.token !== request.token) return NOT_HELD;
      this.#passOn(name, revision, time);
    } else {
      const { place } = request;
      const waiters = lock?.waiters ?? [];
      const waiter = waiters.find((one) => one.place === place);
      if (lock === undefined || waiter?.revision !== request.revision) return NOT_HELD;
      const others = waiters.filter((one) => one !== waiter);
      this.#locks.set(name, { holder: lock.holder, waiters: others });
      this.#versions.advance(revision);
    }
    return { kind: "deleted", deleted: 1, revision };
  }

  /** Passes the lock to the first client that is still waiting, which must confirm it soon. */
  #passOn(name: string, revision: number, time: number): void {
    const queue = this.#locks.get(name)?.waiters ?? [];
    const first =
      this.#level < LEVEL_11
        ? queue[0]
        : queue.find(({ expiresAt }) => time < expiresAt - KEPT_PLACE_MS);
    const waiters = queue.filter((waiter) => waiter !== first);
    this.#versions.advance(revision);
    if (first === undefined) {
      this.#locks.set(name, { holder: undefined, waiters });
      return;
    }
    this.#handOvers += 1;
    const expiresAt = time + CLAIM_MS;
    const { owner, ttlMs } = first;
    const holder = { owner, token: revision, revision, expiresAt, ttlMs };
    this.#locks.set(name, { holder, waiters });
  }
}

function withoutOwner({ token, revision, expiresAt }: Holder): Omit<Holder, "owner" | "ttlMs"> {
  return { token, revision, expiresAt };
}
