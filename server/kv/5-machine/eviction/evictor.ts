/**
 * The leader's side of eviction: how much each quota must evict, the commands that do it, and which
 * writes must wait for them (server/replica/requests/evictions.ts). `apply` checks every victim
 * again, so nothing here affects safety or the meaning of the log.
 */
import { TextMap } from "../../../platform/text-map.ts";
import { type ByteRange, textOf } from "../../1-store/bytes/byte-range.ts";
import { asBuffer } from "../../1-store/bytes/bytes.ts";
import { weightOfKey } from "../../1-store/records/key-length.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import type { StoredRecord, ValueIndexes } from "../../1-store/records/record-store.ts";
import { type Command, decodeCommand } from "../../2-commands/command/command-decoder.ts";
import type { Victim } from "../../2-commands/command/eviction.ts";
import { encodeEviction } from "../../2-commands/command/wide-command.ts";
import { isWithin } from "../../3-execution/system/quota-record.ts";
import {
  beginsWith,
  bytesIn,
  isExceeded,
  type LiveQuota,
  type RecordRole,
  type Size,
} from "../../3-execution/system/usage.ts";
import { growthOfCommand } from "../../3-execution/transaction/growth.ts";
import type { KvState } from "../present-state.ts";
import { HASH_BYTES } from "./cache-use.ts";
import { mixed, UseTable } from "./use-table.ts";
import { type Search, Victims } from "./victims.ts";

/** By this part of its limits a quota may be exceeded before writes wait. */
export const EXCESS_PART_MAX = 1 / 20;
/** The limits for one command. A long or an indexed key counts as several. */
const VICTIMS_MAX = 500;
const EXAMINED_MAX = 4_096;

export interface Eviction {
  /** Undefined if the search has not found a victim yet. */
  readonly command: Uint8Array | undefined;
  /** Must be called once the command is applied or has failed. */
  ended(): void;
}

/** What one quota has still to evict. */
class Backlog {
  readonly quota: LiveQuota;
  /** The victims whose command has not ended, and their size. */
  readonly #named = new TextMap<number>();
  #namedBytes = 0;
  /** The lowest usage so far, but at least the limit. A lowered quota begins far above it. */
  #lowestBytes = Number.POSITIVE_INFINITY;
  #lowestKeys = Number.POSITIVE_INFINITY;
  /** Created for the first search, since it adapts to the keys of the full quota. */
  victims: Victims | undefined;

  constructor(quota: LiveQuota) {
    this.quota = quota;
  }

  get bytes(): number {
    return this.quota.bytes - this.#namedBytes;
  }

  get keys(): number {
    return this.quota.keys - this.#named.size;
  }

  /** Whether more victims are needed, and exist. */
  get isDue(): boolean {
    return isExceeded(this.quota, this) && this.keys > this.quota.protectedKeys;
  }

  isBehind(): boolean {
    const { bytesMax, keysMax, bytes, keys } = this.quota;
    this.#lowestBytes = Math.max(bytesMax, Math.min(this.#lowestBytes, bytes));
    this.#lowestKeys = Math.max(keysMax, Math.min(this.#lowestKeys, keys));
    const isHeavy = bytesMax !== 0 && this.bytes > this.#lowestBytes + EXCESS_PART_MAX * bytesMax;
    const isLong = keysMax !== 0 && this.keys > this.#lowestKeys + EXCESS_PART_MAX * keysMax;
    return (isHeavy || isLong) && this.isDue;
  }

  /** Returns false if the key is a victim already. */
  name(key: ByteString, bytes: number): boolean {
    if (this.#named.has(key)) return false;
    this.#named.set(key, bytes);
    this.#namedBytes += bytes;
    return true;
  }

  release(victims: readonly Victim<ByteString>[]): void {
    for (const { key } of victims) {
      this.#namedBytes -= this.#named.get(key) ?? 0;
      this.#named.delete(key);
    }
  }
}

/**
 * Returns by how much the state shrinks when a quota of this size evicts its excess, if its keys
 * are all alike. An element counts `savedBytes` less in the state than in the quota.
 */
function excessOf(quota: LiveQuota, { bytes, keys }: Size, savedBytes: number): number {
  const evictable = quota.bytes - quota.protectedBytes;
  const bytesPerKey = evictable / Math.max(1, quota.keys - quota.protectedKeys);
  const byBytes = quota.bytesMax === 0 ? 0 : bytes - quota.bytesMax;
  const byKeys = quota.keysMax === 0 ? 0 : (keys - quota.keysMax) * bytesPerKey;
  const savedPart = (savedBytes * (quota.elements - quota.protectedElements)) / (evictable || 1);
  return (1 - savedPart) * Math.min(evictable, Math.max(0, byBytes, byKeys));
}

/** Collects the victims of one command. */
class Collector implements Search {
  readonly victims: Victim<ByteString>[] = [];
  keysLeft = EXAMINED_MAX;
  isDone = false;
  readonly #backlog: Backlog;
  readonly #indexes: ValueIndexes | undefined;
  #weight = 0;

  constructor(backlog: Backlog, indexes: ValueIndexes | undefined) {
    this.#indexes = indexes;
    this.#backlog = backlog;
  }

  take(record: StoredRecord, role: RecordRole): boolean {
    const key = textOf(record.key);
    if (!this.#backlog.name(key, bytesIn(record, role))) return false;
    this.victims.push({ key, revision: record.revision });
    this.#weight += weightOfKey(record.key) + (this.#indexes?.elementsOf(record.key) ?? 0);
    this.isDone = this.#weight >= VICTIMS_MAX || !this.#backlog.isDue;
    return true;
  }
}

/** Its members are described in server/replica/requests/eviction-rules.ts. */
export class Evictor {
  readonly #state: Readonly<KvState>;
  readonly #savedBytes: () => number;
  #quotas: readonly LiveQuota[] = [];
  #backlogs: Backlog[] = [];
  #uses: UseTable | undefined;

  constructor(state: Readonly<KvState>, savedBytes: () => number) {
    this.#state = state;
    this.#savedBytes = savedBytes;
  }

  get isOn(): boolean {
    return this.#state.executor.usage.evicting.length > 0;
  }

  get isDue(): boolean {
    return this.#current().some((backlog) => backlog.isDue);
  }

  get isBehind(): boolean {
    // Each call of `isBehind` also notes the lowest usage.
    return this.#current().filter((backlog) => backlog.isBehind()).length > 0;
  }

  /** Whether one of the quotas with these prefixes is behind. In a crowded store, each one is. */
  isBehindIn(prefixes: readonly ByteString[], isCrowded: boolean): boolean {
    return this.#current().some(
      (one) => prefixes.includes(one.quota.prefix) && (isCrowded || one.isBehind()),
    );
  }

  mustWait(command: Uint8Array): boolean {
    for (const backlog of this.#current()) {
      if (!backlog.isBehind()) continue;
      if (this.#growthIn(backlog.quota, decodeCommand(command)) > 0) return true;
    }
    return false;
  }

  /** Estimates how much of the state will be removed without a client's help; 0 without a cache. */
  get reclaimableBytes(): number {
    const { usage, collections } = this.#state.executor;
    const { evicting } = usage;
    if (evicting.length === 0) return 0;
    let bytes = collections.transientBytes;
    for (const widest of evicting) {
      if (evicting.some((other) => other !== widest && isWithin(widest, other))) continue;
      const within = evicting.filter((other) => isWithin(other, widest));
      bytes += Math.max(...within.map((quota) => excessOf(quota, quota, this.#savedBytes())));
    }
    return bytes;
  }

  /** Estimates how much more is evicted after a command. Undefined if it adds to no cache. */
  displacedBy(command: Uint8Array): number | undefined {
    const decoded = decodeCommand(command);
    const displaced = this.#state.executor.usage.evicting.flatMap((quota) => {
      const growth = this.#growthIn(quota, decoded);
      const after = { bytes: quota.bytes + growth, keys: quota.keys + 1 };
      const saved = this.#savedBytes();
      return growth > 0 ? [excessOf(quota, after, saved) - excessOf(quota, quota, saved)] : [];
    });
    return displaced.length === 0 ? undefined : Math.max(...displaced);
  }

  #growthIn({ start }: LiveQuota, command: Command): number {
    const { records, collections } = this.#state.executor;
    const counts = (key: ByteRange): boolean => beginsWith(key, start);
    return growthOfCommand({ records, collections, savedBytes: 0, counts }, command);
  }

  next(isAwaited = false): Eviction | undefined {
    const { executor } = this.#state;
    const backlogs = this.#current();
    const backlog = backlogs.find(({ isDue }) => isDue);
    if (backlog === undefined) {
      // Each entry removes some elements of evicted collections, also one without victims.
      const isWanted = isAwaited && executor.collections.hasLeftovers;
      return isWanted ? { command: encodeEviction([]), ended: () => {} } : undefined;
    }
    // The quotas take turns.
    this.#backlogs = [...backlogs.filter((other) => other !== backlog), backlog];
    const collector = new Collector(backlog, executor.records.indexes);
    this.noteReads(this.takeReads());
    const uses = this.#fittedUses();
    backlog.victims ??= new Victims(backlog.quota, uses, executor.revision);
    backlog.victims.find(executor, collector);
    const { victims } = collector;
    return {
      command: victims.length === 0 ? undefined : encodeEviction(victims),
      ended: () => backlog.release(victims),
    };
  }

  takeReads(): Uint8Array | undefined {
    return this.#state.cache.takeReads();
  }

  noteReads(reads: Uint8Array | undefined): void {
    if (reads === undefined) return;
    const uses = this.#fittedUses();
    const hashes = asBuffer(reads);
    for (let at = 0; at + HASH_BYTES <= hashes.length; at += HASH_BYTES) {
      uses.add(mixed(hashes.readInt32LE(at)));
      uses.reads += 1;
    }
  }

  forget(): void {
    if (this.#uses === undefined && this.#quotas.length === 0) return;
    this.#uses = undefined;
    this.#quotas = [];
    this.#backlogs = [];
  }

  #fittedUses(): UseTable {
    const { evicting } = this.#state.executor.usage;
    this.#uses ??= new UseTable();
    this.#uses.fit(evicting.reduce((sum, quota) => sum + quota.keys - quota.protectedKeys, 0));
    return this.#uses;
  }

  #current(): readonly Backlog[] {
    const { evicting } = this.#state.executor.usage;
    if (evicting !== this.#quotas) {
      this.#quotas = evicting;
      // Narrower quotas come first, because their victims also make room in the wider ones.
      this.#backlogs = evicting.map((quota) => new Backlog(quota)).reverse();
    }
    return this.#backlogs;
  }
}
