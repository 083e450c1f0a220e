/**
 * The positions of entries in the log files, to read old entries: one place for about 256 KiB of
 * batches.
 *
 * Invariant: places are in the order of writing, and their first indexes increase, because an entry
 * at index i replaced all from i on. So entry i is in the last place that begins at or before it.
 */
import type { LogIndex } from "../../raft/index.ts";
import type { LogRecord } from "./record-codec.ts";

const PLACE_BYTES = 256 * 1024;
/** Small entries take longer to decode than their bytes, so a long read is limited in both. */
const JOINED_ENTRIES_MAX = 2_048;

export interface EntryPlace {
  readonly segment: number;
  readonly firstIndex: LogIndex;
  readonly lastIndex: LogIndex;
  /** The position and size of whole batches in the segment file. */
  readonly offset: number;
  readonly end: number;
}

export class EntryPlaces {
  #places: EntryPlace[] = [];

  /** Adds batches with the entries from `firstIndex`, the lowest one, to `lastIndex`. */
  add(added: EntryPlace): void {
    while ((this.#places.at(-1)?.firstIndex ?? 0) >= added.firstIndex) this.#places.pop();
    const last = this.#places.at(-1);
    if (last === undefined || !canJoin(last, added, PLACE_BYTES)) {
      this.#places.push(added);
      return;
    }
    // This happens with every write to the log, and a copy by `...` takes twenty times longer.
    const { segment, firstIndex, offset } = last;
    const { lastIndex, end } = added;
    this.#places[this.#places.length - 1] = { segment, firstIndex, lastIndex, offset, end };
  }

  /** The log is empty and continues after a snapshot. */
  clear(): void {
    this.#places = [];
  }

  /** The log now begins in segment `oldest` and ends in `newest`. */
  keepSegments(oldest: number, newest: number): void {
    this.#places = this.#places.filter(({ segment }) => segment >= oldest && segment <= newest);
  }

  /**
   * Returns the place of entry `index`, without the part that later entries replaced. The following
   * places are joined to it, up to `bytesMax` in all.
   */
  find(index: LogIndex, bytesMax = 0): EntryPlace | undefined {
    let at = this.#places.findLastIndex(({ firstIndex }) => firstIndex <= index);
    let place = this.#places[at];
    if (place === undefined || place.lastIndex < index) return undefined;
    for (const later of this.#places.slice(at + 1)) {
      if (!canJoin(place, later, bytesMax) || later.lastIndex - index >= JOINED_ENTRIES_MAX) break;
      place = { ...place, lastIndex: later.lastIndex, end: later.end };
      at += 1;
    }
    const next = this.#places[at + 1]?.firstIndex ?? Number.POSITIVE_INFINITY;
    return { ...place, lastIndex: Math.min(place.lastIndex, next - 1) };
  }
}

function canJoin(place: EntryPlace, next: EntryPlace, bytesMax: number): boolean {
  const goesOn = place.segment === next.segment && place.lastIndex + 1 === next.firstIndex;
  return goesOn && next.end - place.offset <= bytesMax;
}

/** Returns the place of a batch with these records, or undefined if it has no entries. */
export function placeOf(
  records: readonly LogRecord[],
  bytes: Pick<EntryPlace, "segment" | "offset" | "end">,
): EntryPlace | undefined {
  let firstIndex = Number.POSITIVE_INFINITY;
  let lastIndex = 0;
  for (const record of records) {
    if (record.kind !== "entry") continue;
    lastIndex = record.entry.index;
    firstIndex = Math.min(firstIndex, lastIndex);
  }
  return lastIndex === 0 ? undefined : { ...bytes, firstIndex, lastIndex };
}
