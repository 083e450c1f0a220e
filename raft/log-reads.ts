/**
 * Entries that a leader reads back from the disk. The log in memory is only a tail, so a follower
 * that lags behind it needs entries that only the disk has. The host reads them (see `ready.ts`).
 *
 * A read takes several passes of the host's event loop, so the next one begins as soon as the
 * follower gets entries of the last one.
 *
 * Invariant: for each follower, at most one read is awaited, and the entries of two are kept.
 */
import { endWithin, entryBytes } from "./log.ts";
import type { Entry, LogIndex, NodeId } from "./types.ts";

/** A request for some entries beginning at `from`. The host passes them to `node.entriesRead`. */
export interface LogRead {
  readonly for: NodeId;
  readonly from: LogIndex;
}

interface Lookup {
  /** Where the last read began. */
  readonly from: LogIndex;
  /** The size of its entries; undefined until the host has read them. */
  readonly bytes: number | undefined;
  /** The rest of the read before, followed by those entries. */
  readonly entries: readonly Entry[];
}

const NONE: readonly LogRead[] = [];

export class LogReads {
  readonly #lookups = new Map<NodeId, Lookup>();
  #asked: LogRead[] = [];

  takeAsked(): readonly LogRead[] {
    if (this.#asked.length === 0) return NONE;
    const asked = this.#asked;
    this.#asked = [];
    return asked;
  }

  /** Whether the entry at `index` was read for this follower. */
  has(id: NodeId, index: LogIndex): boolean {
    const entries = this.#entriesOf(id);
    return entries[positionOf(index, entries)] !== undefined;
  }

  /**
   * Returns where a read should begin now, if the follower needs `nextIndex`. After a read of more
   * than `aheadBytesMax`, the next one waits, so that two huge entries are not in memory at once.
   */
  dueFrom(id: NodeId, nextIndex: LogIndex, aheadBytesMax: number): LogIndex | undefined {
    const lookup = this.#lookups.get(id);
    if (lookup === undefined || !this.has(id, nextIndex)) {
      return this.#isUnderWay(id, nextIndex) ? undefined : nextIndex;
    }
    const { from, bytes, entries } = lookup;
    if (bytes === undefined || bytes > aheadBytesMax || nextIndex < from) return undefined;
    return from + entries.length - positionOf(from, entries);
  }

  /**
   * Returns the entries read beginning at `from`, as many as fit in `bytesMax`, but at least one.
   */
  slice(id: NodeId, from: LogIndex, bytesMax: number): readonly Entry[] {
    const entries = this.#entriesOf(id);
    const start = positionOf(from, entries);
    return entries.slice(start, endWithin(entries, start, entries.length, bytesMax));
  }

  /** `from` is what `dueFrom` has returned for `nextIndex`. */
  ask(id: NodeId, nextIndex: LogIndex, from: LogIndex): void {
    const entries = from === nextIndex ? [] : this.slice(id, nextIndex, Number.POSITIVE_INFINITY);
    this.#lookups.set(id, { from, bytes: undefined, entries });
    this.#asked.push({ for: id, from });
  }

  /** There are no entries if they were compacted meanwhile. The follower then gets a snapshot. */
  answered({ for: id, from }: LogRead, read: readonly Entry[]): void {
    if (!this.#isUnderWay(id, from)) return;
    const bytes = read.reduce((sum, entry) => sum + entryBytes(entry), 0);
    if (read.length === 0) this.#lookups.delete(id);
    else this.#lookups.set(id, { from, bytes, entries: [...this.#entriesOf(id), ...read] });
  }

  /** The follower continues with entries in memory, or was removed. */
  end(id: NodeId): void {
    if (this.#lookups.size > 0) this.#lookups.delete(id);
  }

  #entriesOf(id: NodeId): readonly Entry[] {
    return this.#lookups.get(id)?.entries ?? [];
  }

  #isUnderWay(id: NodeId, from: LogIndex): boolean {
    const lookup = this.#lookups.get(id);
    return lookup?.from === from && lookup.bytes === undefined;
  }
}

function positionOf(index: LogIndex, entries: readonly Entry[]): number {
  return index - (entries[0]?.index ?? index);
}
