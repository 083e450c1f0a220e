/**
 * The keys that the clients of one node have in their caches. Changes are read from history, so it
 * does not matter which node or protocol has made them, and an empty table costs nothing.
 *
 * Invariant: a key leaves the table of a tracking client only with an invalidation. An unnecessary
 * invalidation is harmless, so in any doubt a key is invalidated. Keys are always named, because
 * some clients, such as Lettuce, ignore an invalidation of everything. The keys of a client with
 * prefixes are unknown, so in any doubt that client is disconnected.
 */
import type { Clock, MonotonicMs, Timer } from "../../../../raft/index.ts";
import {
  type ByteString,
  DATABASES,
  databaseOf,
  type KvReader,
  keyIn,
  nameOf,
  rangeOf,
  textOf,
  type VisitChange,
} from "../../../kv/index.ts";
import type { MemoryAccount } from "../../../platform/memory-account.ts";
import type { Step } from "../../../platform/sliced-work.ts";
import type { NodeGateway } from "../../gateway.ts";
import { rangeOfOne } from "../commands/derived.ts";
import { RESP_LIMITS, type RespLimits } from "../limits.ts";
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

/** The state up to which changes were examined. A node that repairs itself gets a new reader. */
interface Position {
  readonly reader: KvReader;
  readonly revision: number;
  readonly keyCount: number;
}

interface TableParts {
  readonly gateway: Pick<NodeGateway, "longWorkMs" | "onAdvance" | "read" | "reader">;
  readonly clock: Pick<Clock, "after" | "now">;
  readonly work: (step: Step) => void;
  readonly limits: RespLimits;
  readonly memory: MemoryAccount;
}

/** The revision after which a key may have changed, or `unknown` if history cannot tell. */
type Since = number | "unknown";

const HERE = { consistency: "stale", minRevision: 0, forward: true } as const;
const READ = { consistency: "linearizable", minRevision: 0, forward: true } as const;
/** How often the node confirms by a linearizable read that it has all changes. */
const CONFIRM_MS = 250;
/** Longer than an election, so caches survive a failover. */
const UNCONFIRMED_MS_MAX = 1_500;
/** The memory for one key of one client, besides the name. */
const ENTRY_BYTES = 320;
/** A full table evicts many keys at once, so that clients get few messages. */
const KEPT_SHARE = 0.99;
/** The number of keys that are checked in one step. */
const SLICE_KEYS = 500;

export class TrackingTable {
  readonly prefixes = new Prefixes<ClientCache>();
  readonly #parts: TableParts;
  /** The oldest first. */
  readonly #keys = new Map<ByteString, TrackedKey>();
  readonly #byCache = new Map<ClientCache, Set<TrackedKey>>();
  /** The databases in which a key was ever tracked. */
  readonly #databases = new Set<number>();
  /** The keys that wait to be checked one by one. */
  readonly #unchecked = new Map<TrackedKey, Since>();
  #bytes = 0;
  #position: Position | undefined;
  #confirmedMs: MonotonicMs = 0;
  #timer: Timer | undefined;

  constructor(parts: TableParts) {
    this.#parts = parts;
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
    this.#catchUp();
    if (this.#isEmpty) this.#start();
    const { bytes } = this.prefixes;
    for (const prefix of prefixes) this.prefixes.add(cache, prefix);
    this.#parts.memory.count("redis-tracking", this.prefixes.bytes - bytes);
  }

  /** Tracks the changes after the present state, so the keys must not have been read earlier. */
  add(cache: ClientCache, keys: Iterable<ByteString>): void {
    this.#catchUp();
    if (this.#isEmpty) this.#start();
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
    // A key may be a slice of its whole request, which would then stay in memory.
    const name = Buffer.from(nameOf(key), "latin1").toString("latin1");
    const tracked: TrackedKey = { key: keyIn(databaseOf(key), name), caches: new Set() };
    this.#keys.set(tracked.key, tracked);
    this.#databases.add(databaseOf(key));
    return tracked;
  }

  *#oldest(): Iterable<TrackedKey> {
    for (const tracked of this.#keys.values()) {
      if (this.#bytes <= KEPT_SHARE * this.#parts.limits.trackedBytesMax) return;
      yield tracked;
    }
  }

  #start(): void {
    const { gateway, clock } = this.#parts;
    if (this.#position === undefined) gateway.onAdvance(() => this.#catchUp());
    this.#position = positionOf(gateway.reader);
    this.#confirmedMs = this.#nowMs();
    this.#timer = clock.after(CONFIRM_MS, () => this.#confirm());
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
    if (askedMs - this.#confirmedMs >= UNCONFIRMED_MS_MAX) this.#checkEachKey("unknown");
    gateway.read(READ, ({ kind }) => {
      if (kind !== "granted") return;
      this.#confirmedMs = Math.max(this.#confirmedMs, askedMs);
      this.#catchUp();
    });
  }

  #catchUp(): void {
    const from = this.#position;
    if (this.#isEmpty || from === undefined) return;
    const { gateway } = this.#parts;
    if (gateway.reader === from.reader && gateway.reader.revision === from.revision) return;
    gateway.read(HERE, ({ kind }) => {
      this.#position = positionOf(gateway.reader);
      const isKnown = kind === "granted" && hasHistory(from, this.#position);
      const changed = isKnown ? this.#changed(from, this.#position) : undefined;
      if (changed === undefined) this.#checkEachKey(isKnown ? from.revision : "unknown");
      else this.#report(changed);
    });
  }

  /** Returns undefined if there are too many changes for one turn. */
  #changed(from: Position, { reader, keyCount }: Position): ByteString[] | undefined {
    let left = this.#parts.limits.trackedAtOnceMax;
    // The changed collections of a revision are all copied before the first one is visited.
    const isLargeFlush = from.keyCount - keyCount > left;
    if (isLargeFlush) return undefined;
    const changed: ByteString[] = [];
    const hasPrefixes = this.prefixes.size > 0;
    const visit: VisitChange = (change) => {
      const key = textOf(change.key);
      if (hasPrefixes || this.#keys.has(key)) changed.push(key);
      left -= 1;
      return left >= 0;
    };
    for (const database of hasPrefixes ? DATABASES : this.#databases) {
      reader.withCollections.changesAfter(from.revision, visit, { database });
    }
    return left >= 0 ? changed : undefined;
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
        cache.invalidate([...new Set(told)]);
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

  /** The changes cannot be listed. The cost depends only on the number of tracked keys. */
  #checkEachKey(since: Since): void {
    for (const cache of this.prefixes.listeners) cache.abandon();
    const isWorking = this.#unchecked.size > 0;
    for (const tracked of this.#keys.values()) {
      if (since === "unknown" || !this.#unchecked.has(tracked)) this.#unchecked.set(tracked, since);
    }
    if (!isWorking && !this.#checkSome()) this.#parts.work(() => this.#checkSome());
  }

  /** Returns true when no key is left to check. */
  #checkSome(): boolean {
    const { gateway } = this.#parts;
    gateway.read(HERE, ({ kind }) => {
      const changed: TrackedKey[] = [];
      let left = SLICE_KEYS;
      for (const [tracked, since] of this.#unchecked) {
        this.#unchecked.delete(tracked);
        const isKnown = kind === "granted" && since !== "unknown";
        if (!isKnown || !isUnchanged(gateway.reader, tracked.key, since)) changed.push(tracked);
        left -= 1;
        if (left === 0) break;
      }
      this.#invalidate(changed);
    });
    return this.#unchecked.size === 0;
  }
}

function hasHistory(from: Position, { reader, revision }: Position): boolean {
  const isKept = from.revision >= reader.compactedRevision && from.revision <= revision;
  return reader === from.reader && isKept;
}

/** A condition looks only at the key. `KvReader.isUnchanged` would first read many changes. */
function isUnchanged(reader: KvReader, key: ByteString, revision: number): boolean {
  const { start, end } = rangeOfOne(key);
  const range = { start: rangeOf(start), end: end === undefined ? undefined : rangeOf(end) };
  const compares = [{ kind: "unchanged-since", ...range, revision } as const];
  const result = reader.evaluate({ compares, whenMet: [], otherwise: [] });
  return result.kind === "transaction" && result.succeeded;
}

function positionOf(reader: KvReader): Position {
  return { reader, revision: reader.revision, keyCount: reader.withCollections.keyCount };
}
