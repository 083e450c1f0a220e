/**
 * Walks through the keys of a quota in one store, a few at a time, and round after round. It
 * remembers long stretches in which every key was protected, and skips them in later rounds.
 */
import { keyRangeOf, textOf } from "../../1-store/bytes/byte-range.ts";
import { weightOfKey } from "../../1-store/records/key-length.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import type { RecordView, StoredRecord } from "../../1-store/records/record-store.ts";
import { prefixEnd } from "../../1-store/text/key.ts";

/** The keys from `start` up to `end`, exclusive. */
interface Stretch {
  readonly start: ByteString;
  end: ByteString;
}

export interface Walk {
  /** How many more keys may be examined. A long key counts as several. */
  keysLeft: number;
  readonly isDone: boolean;
}

const STRETCH_KEYS_MIN = 1_024;
const STRETCHES_MAX = 256;

export class Hand {
  readonly #first: ByteString;
  readonly #end: ByteString | undefined;
  #at: ByteString;
  /** Sorted. */
  #skipped: Stretch[] = [];

  constructor(prefix: ByteString) {
    this.#first = prefix;
    this.#end = prefixEnd(prefix);
    this.#at = prefix;
  }

  forgetStretches(): void {
    this.#skipped = [];
  }

  /**
   * Visits the next keys. `visit` returns whether its key could be evicted. Returns true at the end
   * of a round, after which the hand begins again.
   */
  advance(
    store: Pick<RecordView, "scan">,
    walk: Walk,
    visit: (record: StoredRecord) => boolean,
  ): boolean {
    const start = this.#at;
    const ahead = this.#skipped.find((stretch) => stretch.start >= start);
    const { keysLeft } = walk;
    let next: ByteString | undefined;
    let isAllProtected = true;
    store.scan(keyRangeOf(start, ahead?.start ?? this.#end), (record) => {
      if (walk.keysLeft <= 0 || walk.isDone) {
        next = textOf(record.key);
        return false;
      }
      walk.keysLeft -= weightOfKey(record.key);
      if (visit(record)) isAllProtected = false;
      return true;
    });
    if (next !== undefined && isAllProtected && keysLeft - walk.keysLeft >= STRETCH_KEYS_MIN) {
      this.#skip(start, next);
    }
    next ??= ahead?.end;
    this.#at = next ?? this.#first;
    return next === undefined;
  }

  #skip(start: ByteString, end: ByteString): void {
    const before = this.#skipped.find((stretch) => stretch.end === start);
    if (before !== undefined) before.end = end;
    else if (this.#skipped.length < STRETCHES_MAX) {
      const place = this.#skipped.findLastIndex((stretch) => stretch.start < start) + 1;
      this.#skipped.splice(place, 0, { start, end });
    }
  }
}
