/**
 * The keys that may be queues, so that a list of queues reads no other keys. Each node keeps its
 * own index in memory. The index is no part of the state, so it covers the data of any release.
 *
 * Every queue is in the index once `isComplete`. Other keys may be there, too, until a reader finds
 * out and removes them. The index also knows the few streams that may be near a limit.
 */
import { type ByteRange, keyRangeOf, rangeIn, textOf } from "../../1-store/bytes/byte-range.ts";
import { DATABASE_COUNT, databaseOf, keyIn } from "../../1-store/records/database.ts";
import { OrderedMap } from "../../1-store/records/ordered-map.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import type { RecordView } from "../../1-store/records/record-store.ts";
import { type Head, headIn } from "../formats/head.ts";
import { mayBeCrowded } from "../limits/stream-limits.ts";

export class QueueIndex {
  readonly #keys = new OrderedMap<true>();
  readonly #crowded = new Set<ByteString>();
  /** The queues that have, or once had, lanes or limits. A leader visits them in this order. */
  readonly limited = new Set<ByteString>();
  /** Where the search continues among heads that came from a snapshot or an engine's file. */
  #unsearched: ByteString | undefined;

  constructor(hasEarlierHeads: boolean) {
    this.#unsearched = hasEarlierHeads ? "" : undefined;
  }

  get isComplete(): boolean {
    return this.#unsearched === undefined;
  }

  /** The streams that are, or once were, near a limit on groups or consumers. */
  get crowded(): ReadonlySet<ByteString> {
    return this.#crowded;
  }

  /** Called for each head that is written. */
  note(key: ByteRange, head: Head): void {
    if (!hasGroups(head)) return;
    this.#keys.set(textOf(key), true);
    if (head.stream?.hasLanes === true) this.limited.add(textOf(key));
    if (mayBeCrowded(head)) this.#crowded.add(textOf(key));
  }

  noteRemoved(key: ByteRange): void {
    if (this.#keys.size > 0) this.remove(textOf(key));
    if (this.#crowded.size > 0) this.#crowded.delete(textOf(key));
  }

  remove(key: ByteString): void {
    this.#keys.delete(key);
    this.limited.delete(key);
  }

  /** Examines up to `headsMax` further heads. */
  search(heads: Pick<RecordView, "scan">, headsMax: number): void {
    let left = headsMax;
    while (this.#unsearched !== undefined && left > 0) {
      const range = keyRangeOf(this.#unsearched, undefined);
      const database = databaseOf(this.#unsearched);
      this.#unsearched = database + 1 < DATABASE_COUNT ? keyIn(database + 1, "") : undefined;
      heads.scan(range, (record) => {
        const key = rangeIn(database, record.key);
        this.note(key, headIn(record.valueBytes));
        left -= 1;
        if (left === 0) this.#unsearched = `${textOf(key)}\0`;
        return left > 0;
      });
    }
  }

  /** Returns the first key from `start` on. Keys sort by database first. */
  first(start: ByteString): ByteString | undefined {
    let found: ByteString | undefined;
    this.#keys.scan(start, undefined, (key) => {
      found = key;
      return false;
    });
    return found;
  }
}

function hasGroups({ stream }: Head): boolean {
  return stream !== undefined && stream.groups > 0;
}
