/**
 * A log with missing parts, as found on one disk. The readable records are applied in the order of
 * the writes, and then checked from the top down. Each entry names the one before it by term and
 * checksum, so an entry proves the one below it. If another entry is found there, a lost write had
 * replaced it, and it is dropped. Entries of other members fill the gaps later
 * (`server/node/repair/broken-log.ts`).
 */
import type { Entry, EntryId, LogIndex } from "../../raft/index.ts";
import { isSameEntry, nameOf, type PreviousEntry, previousOf } from "../encoding/entry-codec.ts";
import type { LogBase, LostEntry } from "./repair-contract.ts";
import type { LogPiece } from "./salvage.ts";

type Slot =
  | { readonly kind: "entry"; readonly entry: Entry }
  | { readonly kind: "lost"; readonly lost: LostEntry };

export interface ClosedLog {
  /** The entries that follow the base without a gap, and the linked ones before it. */
  readonly prefix: readonly Entry[];
  readonly islands: readonly (readonly Entry[])[];
  readonly lost: readonly LostEntry[];
}

const NOTHING: ClosedLog = { prefix: [], islands: [], lost: [] };

export class HoledLog {
  readonly #slots = new Map<LogIndex, Slot>();
  #start: LogBase | undefined;
  #lastIndex: LogIndex = 0;
  #isTailKnown = true;

  /** The entry before the first; index 0 if it is unknown. */
  get start(): LogBase {
    return this.#start ?? { index: 0, term: 0, checksum: 0 };
  }

  get lastIndex(): LogIndex {
    return this.#lastIndex;
  }

  /** False after an unidentified write, until a later one shows where the log ends. */
  get isTailKnown(): boolean {
    return this.#isTailKnown;
  }

  apply(piece: LogPiece): void {
    switch (piece.kind) {
      case "entry": {
        const { entry } = piece;
        const previous = entry.encoded === undefined ? undefined : previousOf(entry.encoded);
        this.#replaceFrom(entry.index, previous, piece);
        return;
      }
      case "lost":
        this.#replaceFrom(piece.lost.index, piece.lost.previous, piece);
        return;
      case "restart":
        this.#slots.clear();
        this.#start = piece.start;
        this.#lastIndex = piece.start.index;
        this.#isTailKnown = true;
        return;
      case "unknown":
        this.#isTailKnown = false;
        return;
    }
  }

  /** An entry at an index replaces everything from there on (section 5.3). */
  #replaceFrom(index: LogIndex, previous: PreviousEntry | undefined, slot: Slot): void {
    for (let i = index; i <= this.#lastIndex; i += 1) this.#slots.delete(i);
    if (this.#start === undefined || index <= this.#start.index) {
      this.#start = { index: index - 1, term: 0, checksum: 0, ...previous };
    }
    this.#slots.set(index, slot);
    this.#lastIndex = index;
    this.#isTailKnown = true;
  }

  /** Returns the log above `base`, the last entry that the newest snapshot covers. */
  close(base: LogBase): ClosedLog {
    const lost: LostEntry[] = [];
    const runs: Entry[][] = [];
    let run: Entry[] = [];
    let expected: PreviousEntry | undefined;
    let isProven = true;
    for (let index = this.#lastIndex; index > 0; index -= 1) {
      if (index === base.index && isProven && contradicts(base, expected)) return NOTHING;
      const slot = this.#at(index, expected);
      if (slot?.kind === "entry") {
        run.push(slot.entry);
        expected = slot.entry.encoded === undefined ? undefined : previousOf(slot.entry.encoded);
        continue;
      }
      // The snapshot covers everything up to the base.
      if (index <= base.index) break;
      if (run.length > 0) runs.push(run.reverse());
      run = [];
      isProven = false;
      if (slot !== undefined) lost.push(slot.lost);
      expected = slot?.lost.previous;
    }
    if (run.length > 0) runs.push(run.reverse());
    runs.reverse();
    lost.reverse();
    const [lowest, ...others] = runs;
    if (lowest !== undefined && follows(lowest, base))
      return { prefix: lowest, islands: others, lost };
    return { prefix: [], islands: runs.filter((found) => endsAbove(found, base)), lost };
  }

  /** Returns undefined if `index` is unknown, and never another entry than the expected one. */
  #at(index: LogIndex, expected: PreviousEntry | undefined): Slot | undefined {
    const slot = this.#slots.get(index);
    if (slot === undefined) {
      const start = this.#start?.index === index ? this.#start : undefined;
      const known = expected ?? start;
      if (known === undefined) return undefined;
      const { term, checksum } = known;
      return { kind: "lost", lost: { index, term, checksum, previous: undefined } };
    }
    if (expected === undefined) return slot;
    const found = slot.kind === "entry" ? nameOf(slot.entry) : slot.lost;
    if (isSameEntry(found, expected)) return slot;
    return { kind: "lost", lost: { index, ...expected, previous: undefined } };
  }
}

function contradicts(base: LogBase, expected: PreviousEntry | undefined): boolean {
  return base.index > 0 && expected !== undefined && !isSameEntry(base, expected);
}

function follows(run: readonly Entry[], base: LogBase): boolean {
  const [first] = run;
  const last = run.at(-1);
  if (first?.encoded === undefined || last === undefined) return false;
  if (first.index > base.index + 1 || last.index < base.index) return false;
  if (first.index === base.index + 1) return isSameEntry(previousOf(first.encoded), base);
  return run[base.index - first.index]?.term === base.term;
}

function endsAbove(run: readonly Entry[], base: EntryId): boolean {
  return (run.at(-1)?.index ?? 0) > base.index;
}
