/**
 * A write-back cache for heads while the effects of scripts are applied, which may change the same
 * few collections hundreds of times. Nearly every such step changes its keys (for the exceptions,
 * see 4-read-only/draft/long-draft.ts), so the cache can look ahead.
 *
 * The first write of a head goes to the store, which therefore always has the right keys and
 * revisions. The last write goes there at once, too, since the order of changes decides which
 * blocked client is served first.
 */

import { type ByteRange, isSameKey } from "../../1-store/bytes/byte-range.ts";
import type { RecordStore, Written } from "../../1-store/records/record-store.ts";
import { type Head, writeHead } from "../formats/head.ts";

/** Also limits the number of cached heads. */
const LOOK_AHEAD = 16;

/** A key that a step writes. A postponed trim (draft/unrefusable.ts) may not change it. */
export interface PlannedWrite {
  readonly key: ByteRange;
  readonly isCertain: boolean;
}

interface Cached {
  key: ByteRange;
  head: Head;
  readonly written: Written;
  isStored: boolean;
}

export class HeadCache {
  readonly #store: Pick<RecordStore, "put">;
  readonly #planned: readonly PlannedWrite[];
  /** The position of the last write among the planned ones. */
  #at = 0;
  readonly #cached: Cached[] = [];

  constructor(store: Pick<RecordStore, "put">, planned: readonly PlannedWrite[]) {
    this.#store = store;
    this.#planned = planned;
  }

  find(key: ByteRange): Cached | undefined {
    for (const cached of this.#cached) {
      if (cached.key === key || isSameKey(cached.key, key)) return cached;
    }
    return undefined;
  }

  put(key: ByteRange, head: Head, written: Written): void {
    const cached = this.find(key);
    const next = this.#nextWriteOf(key);
    if (cached === undefined) {
      this.#store.put(key, writeHead(head), written);
      if (next !== undefined) this.#cached.push({ key: next, head, written, isStored: true });
      return;
    }
    cached.head = head;
    cached.isStored = false;
    if (next === undefined) this.#evict(cached);
    else cached.key = next;
  }

  /** Must precede every other use of the key's record. */
  evict(key: ByteRange): void {
    const cached = this.find(key);
    if (cached !== undefined) this.#evict(cached);
  }

  /** The state must be right even if a planned write did not happen. */
  evictAll(): void {
    for (const cached of [...this.#cached]) this.#evict(cached);
  }

  /** Returns the key object of the next step that writes this key, so that its lookup is fast. */
  #nextWriteOf(key: ByteRange): ByteRange | undefined {
    const planned = this.#planned;
    while (this.#at < planned.length && planned[this.#at]?.key !== key) this.#at += 1;
    const end = Math.min(planned.length, this.#at + 1 + LOOK_AHEAD);
    for (let at = this.#at + 1; at < end; at += 1) {
      const write = planned[at];
      if (write?.isCertain === true && isSameKey(write.key, key)) return write.key;
    }
    return undefined;
  }

  #evict(cached: Cached): void {
    this.#cached.splice(this.#cached.indexOf(cached), 1);
    if (!cached.isStored) this.#store.put(cached.key, writeHead(cached.head), cached.written);
  }
}
