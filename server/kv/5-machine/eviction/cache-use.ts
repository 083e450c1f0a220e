/**
 * What this node has seen of the keys in quotas that evict: counts for people, and the latest reads
 * for the leader. None of it belongs to the replicated state.
 */
import { type ByteRange, passingRangeOf } from "../../1-store/bytes/byte-range.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import { beginsWith, type LiveQuota } from "../../3-execution/system/usage.ts";
import type { CacheCounts } from "../../4-read-only/reader/reader.ts";

export const HASH_BYTES = 4;
/** Further reads before the next tick are not reported. */
const READS_MAX = 16 * 1024;

export class CacheUse implements CacheCounts {
  hits = 0;
  misses = 0;
  evictions = 0;
  #hashes: Buffer | undefined;
  #length = 0;

  read(quotas: readonly LiveQuota[], text: ByteString, isFound: boolean | undefined): void {
    const key = passingRangeOf(text);
    if (!quotas.some(({ start }) => beginsWith(key, start))) return;
    if (isFound === true) this.hits += 1;
    if (isFound === false) this.misses += 1;
    this.#hashes ??= Buffer.alloc(READS_MAX * HASH_BYTES);
    if (this.#length === this.#hashes.length) return;
    this.#length = this.#hashes.writeInt32LE(hashOf(key), this.#length);
  }

  /** Returns the hashes of the keys that were read since the last call, if there are any. */
  takeReads(): Uint8Array | undefined {
    if (this.#hashes === undefined || this.#length === 0) return undefined;
    const reads = Buffer.from(this.#hashes.subarray(0, this.#length));
    this.#length = 0;
    return reads;
  }
}

/** FNV-1a. It has no secret, since all nodes need the same hash; a collision only spares a key. */
export function hashOf({ bytes, from, to, database = 0 }: ByteRange): number {
  let hash = Math.imul(0x811c_9dc5 ^ database, 0x0100_0193);
  for (let at = from; at < to; at += 1) hash = Math.imul(hash ^ (bytes[at] ?? 0), 0x0100_0193);
  return hash;
}
