/**
 * The keys that the clients of one node have in their caches. Changes are read from history, so it
 * does not matter which node or protocol has made them, and an empty table costs nothing.
 *
 * Invariant: a key leaves the table of a tracking client only with an invalidation. An unnecessary
 * invalidation is harmless, so in any doubt a key is invalidated. Keys are always named, because
 * some clients, such as Lettuce, ignore an invalidation of everything. The keys of a client with
 * prefixes are unknown, so that client is disconnected if the node cannot name every change.
 */

import type { Clock, MonotonicMs, Timer } from "../../../../raft/index.ts";
import { type ByteString, DATABASES, databaseOf, keyIn, nameOf } from "../../../kv/index.ts";
import type { MemoryAccount } from "../../../platform/memory-account.ts";
import { TextMap, TextSet } from "../../../platform/text-map.ts";
import { READ_OF_NO_KEYS } from "../../due/shown.ts";
import type { NodeGateway } from "../../gateway.ts";
import { ChangeFeed, type FeedParts } from "../../watch/index.ts";
import { RESP_LIMITS, type RespLimits } from "../limits.ts";
import { ownCopyOf } from "../wire/own-copy.ts";
import { Prefixes } from "./prefixes.ts";

export interface ClientCache {
  mayRead(key: ByteString): boolean;
  /** Is asked once for each change. If so, the key is not invalidated now, and stays tracked. */
  excuses(key: ByteString): boolean;
  invalidate(keys: readonly ByteString[]): void;
  /** Some changes below the prefixes of this cache cannot be named. */
  abandon(): void;
}

interface TrackedKey {
  readonly key: ByteString;
  readonly caches: Set<ClientCache>;
}

interface TableParts extends FeedParts {
  readonly gateway: Pick<NodeGateway, "longWorkMs" | "onAdvance" | "read" | "reader">;
  readonly clock: Pick<Clock, "after" | "now">;
  readonly limits: RespLimits;
  readonly memory: MemoryAccount;
}

/** How often the node confirms by a linearizable read that it has all changes. */
const CONFIRM_MS = 250;
/** Longer than an election, so caches survive a failover. */
const UNCONFIRMED_MS_MAX = 1_500;
/** The memory for one key of one client, besides the name. */
const ENTRY_BYTES = 320;
/** A full table evicts many keys at once, so that the node writes to its clients less often. */
const KEPT_SHARE = 0.99;
/** The number of keys that are invalidated in one step. */
const SLICE_KEYS = 500;

export class TrackingTable {
  readonly prefixes = new Prefixes<ClientCache>();
  readonly #parts: TableParts;
  /** The oldest first. */
  readonly #keys = new TextMap<TrackedKey>();
  readonly #byCache = new Map<ClientCache, Set<TrackedKey>>();
  readonly #feed: ChangeFeed<ByteString>;
  /** The keys that wait to be invalidated. */
  readonly #doubtful = new Set<TrackedKey>();
  #bytes = 0;
  #confirmedMs: MonotonicMs = 0;
  #timer: Timer | undefined;

  constructor(parts: TableParts) {
    this.#parts = parts;
    this.#feed = new ChangeFeed(parts, {
      isIdle: () => this.#isEmpty,
      pick: (key) => (this.prefixes.size > 0 || this.#keys.has(key) ? key : undefined),
      changed: (keys) => this.#report(keys),
      gap: () => this.#invalidateAll(),
      changesMax: parts.limits.trackedAtOnceMax,
    });
  }

  /** The numbers of keys, of pairs of a key and a client, and of prefixes. */
  get counts(): { readonly keys: number; readonly items: number; readonly prefixes: number } {
    const items = [...this.#byCache.values()].reduce((sum, { size }) => sum + size, 0);
    return { keys: this.#keys.size, items, prefixes: this.prefixes.size };
  }

  get #isEmpty(): boolean {
    return this.#keys.size === 0 && this.prefixes.size === 0;
  }

  /** Whether this cache would be told of a change of the key. */
  watches(cache: ClientCache, key: ByteString): boolean {
    if (this.#keys.get(key)?.caches.has(cache) === true) return true;
    return this.prefixes.covers(cache, nameOf(key)) && cache.mayRead(key);
  }

  hasRoomFor(prefixes: readonly ByteString[]): boolean {
    return this.prefixes.bytesWith(prefixes) <= RESP_LIMITS.trackedPrefixBytesMax;
  }

  addPrefixes(cache: ClientCache, prefixes: readonly ByteString[]): void {
    this.#follow(DATABASES);
    const { bytes } = this.prefixes;
    for (const prefix of prefixes) this.prefixes.add(cache, prefix);
    this.#parts.memory.count("redis-tracking", this.prefixes.bytes - bytes);
  }

  /** Tracks the changes after the present state, so the keys must not have been read earlier. */
  add(cache: ClientCache, keys: readonly ByteString[]): void {
    this.#follow(keys.map(databaseOf));
    const own = this.#byCache.get(cache) ?? new Set<TrackedKey>();
    this.#byCache.set(cache, own);
    let bytes = 0;
    for (const key of keys) {
      const tracked = this.#keys.get(key) ?? this.#insert(key);
      if (own.has(tracked)) continue;
      own.add(tracked);
      tracked.caches.add(cache);
      bytes += ENTRY_BYTES + key.length;
    }
    this.#count(bytes);
    if (this.#bytes > this.#parts.limits.trackedBytesMax) this.#invalidate(this.#oldest());
  }

  /** Returns whether the key was tracked for this cache. */
  remove(cache: ClientCache, key: ByteString): boolean {
    const tracked = this.#keys.get(key);
    if (tracked === undefined || !tracked.caches.delete(cache)) return false;
    this.#byCache.get(cache)?.delete(tracked);
    this.#count(-ENTRY_BYTES - key.length);
    if (tracked.caches.size === 0) this.#keys.delete(key);
    if (this.#isEmpty) this.#timer?.cancel();
    return true;
  }

  removeAll(cache: ClientCache): void {
    const own = this.#byCache.get(cache) ?? [];
    this.#byCache.delete(cache);
    for (const { key } of own) this.remove(cache, key);
    const { bytes } = this.prefixes;
    this.prefixes.removeAll(cache);
    this.#parts.memory.count("redis-tracking", this.prefixes.bytes - bytes);
    if (this.#isEmpty) this.#timer?.cancel();
  }

  #count(bytes: number): void {
    this.#bytes += bytes;
    this.#parts.memory.count("redis-tracking", bytes);
  }

  #insert(key: ByteString): TrackedKey {
    const name = ownCopyOf(nameOf(key));
    const tracked: TrackedKey = { key: keyIn(databaseOf(key), name), caches: new Set() };
    this.#keys.set(tracked.key, tracked);
    return tracked;
  }

  *#oldest(): Iterable<TrackedKey> {
    for (const tracked of this.#keys.values()) {
      if (this.#bytes <= KEPT_SHARE * this.#parts.limits.trackedBytesMax) return;
      yield tracked;
    }
  }

  #follow(databases: readonly number[]): void {
    this.#feed.catchUp();
    this.#feed.follow(databases);
    if (!this.#isEmpty) return;
    this.#confirmedMs = this.#nowMs();
    this.#timer = this.#parts.clock.after(CONFIRM_MS, () => this.#confirm());
  }

  /** Long work delays the confirmations of a healthy node, so its time does not count. */
  #nowMs(): MonotonicMs {
    const { gateway, clock } = this.#parts;
    return clock.now() - (gateway.longWorkMs ?? 0);
  }

  /** A node that is cut off or lags sees no changes, although the other nodes make some. */
  #confirm(): void {
    const { gateway, clock } = this.#parts;
    const askedMs = this.#nowMs();
    this.#timer = clock.after(CONFIRM_MS, () => this.#confirm());
    if (askedMs - this.#confirmedMs >= UNCONFIRMED_MS_MAX) this.#invalidateAll();
    gateway.read(READ_OF_NO_KEYS, ({ kind }) => {
      if (kind !== "granted") return;
      this.#confirmedMs = Math.max(this.#confirmedMs, askedMs);
      this.#feed.catchUp();
    });
  }

  /** `changed` has a key once for each of its changes. */
  #report(changed: readonly ByteString[]): void {
    const tracked = changed.flatMap((key) => this.#keys.get(key) ?? []);
    this.#invalidate(tracked, (cache, key) => cache.excuses(key));
    if (this.prefixes.size > 0) this.#broadcast(changed);
  }

  /** As in Redis, a client gets one message for each of its prefixes. */
  #broadcast(changed: readonly ByteString[]): void {
    const byPrefix = new Map<ByteString, ByteString[]>();
    for (const key of changed) {
      for (const prefix of this.prefixes.matching(nameOf(key))) {
        const keys = byPrefix.get(prefix);
        if (keys === undefined) byPrefix.set(prefix, [key]);
        else keys.push(key);
      }
    }
    for (const [prefix, keys] of byPrefix) {
      for (const cache of this.prefixes.listenersOf(prefix)) {
        const told = keys.filter((key) => cache.mayRead(key) && !cache.excuses(key));
        cache.invalidate([...new TextSet(told)]);
      }
    }
  }

  #invalidate(
    keys: Iterable<TrackedKey>,
    isExcused?: (cache: ClientCache, key: ByteString) => boolean,
  ): void {
    const messages = new Map<ClientCache, ByteString[]>();
    for (const { key, caches } of keys) {
      for (const cache of caches) {
        if (isExcused?.(cache, key) === true) continue;
        this.remove(cache, key);
        const message = messages.get(cache);
        if (message === undefined) messages.set(cache, [key]);
        else message.push(key);
      }
    }
    for (const [cache, message] of messages) cache.invalidate(message);
  }

  /** Any key may have changed. */
  #invalidateAll(): void {
    for (const cache of this.prefixes.listeners) cache.abandon();
    const isWorking = this.#doubtful.size > 0;
    for (const tracked of this.#keys.values()) this.#doubtful.add(tracked);
    if (!isWorking && !this.#invalidateSome()) this.#parts.work(() => this.#invalidateSome());
  }

  /** Returns true when no key is left. */
  #invalidateSome(): boolean {
    const some: TrackedKey[] = [];
    for (const tracked of this.#doubtful) {
      this.#doubtful.delete(tracked);
      if (some.push(tracked) === SLICE_KEYS) break;
    }
    this.#invalidate(some);
    return this.#doubtful.size === 0;
  }
}
