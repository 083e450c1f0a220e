/**
 * How far a hub or a watcher has read the history. The changes after it can be held, so that a
 * compaction ends no watch that only waits for the newest changes, or has a part of a revision. A
 * restored state ends that.
 */
import type { HeldChanges, KvReader } from "../../kv/index.ts";
import { type HistoryVisitor, type Place, readOn } from "./history.ts";

/** Returns the revision after which all changes are kept with their values. */
export function wholeAfter({ compactedRevision, droppedRevision }: KvReader): number {
  return Math.max(compactedRevision, droppedRevision);
}

interface Hold {
  readonly changes: HeldChanges;
  bookmarks: number;
}

export class Bookmark {
  #place: Place;
  #held: Hold | undefined;

  constructor(revision = 0) {
    this.#place = { revision };
  }

  /** All changes up to this revision have been read. */
  get revision(): number {
    return this.#place.revision;
  }

  /** Whether the next change is within a revision of which others were read. */
  get isWithinRevision(): boolean {
    return this.#place.behind !== undefined;
  }

  /** Returns a bookmark that shares the held changes. `revision` must be among those. */
  forkAt(revision: number): Bookmark {
    const fork = new Bookmark(revision);
    fork.#held = this.#held;
    if (this.#held !== undefined) this.#held.bookmarks += 1;
    return fork;
  }

  /** Leaves out everything up to the present. */
  moveToEnd(reader: KvReader): void {
    this.#place = { revision: reader.revision };
    this.#hold(reader);
  }

  /** Whether all changes from here on can be read. A hub's changes then have all their values. */
  isIn(reader: KvReader): boolean {
    const { revision } = this.#place;
    // A client may name a revision of another cluster.
    if (revision > reader.revision) return false;
    return revision >= wholeAfter(reader) || this.#readable !== undefined;
  }

  /** Reads the next portion. */
  readOn(reader: KvReader, visitor: HistoryVisitor): void {
    const isCompacted = this.#place.revision < reader.compactedRevision;
    const held = this.#place.revision < wholeAfter(reader) ? this.#readable : undefined;
    const source = isCompacted ? held : (held ?? reader);
    if (source === undefined) throw new Error("a place that was lost is not read on from");
    const { revision } = reader;
    const changesAfter: KvReader["changesAfter"] = (after, visit, scope) =>
      source.changesAfter(after, visit, scope);
    this.#place = readOn({ revision, changesAfter }, this.#place, visitor);
    if (this.#place.revision === revision) this.#hold(reader);
  }

  /** Holds the changes from here on, unless they are held already. */
  keep(reader: KvReader): void {
    if (this.#readable === undefined) this.#hold(reader);
  }

  /** The changes from here on may be compacted. */
  release(): void {
    const held = this.#held;
    if (held === undefined) return;
    this.#held = undefined;
    held.bookmarks -= 1;
    if (held.bookmarks === 0) held.changes.release();
  }

  get #readable(): HeldChanges | undefined {
    return this.#held?.changes.isReadable === true ? this.#held.changes : undefined;
  }

  #hold(reader: KvReader): void {
    this.release();
    this.#held = { changes: reader.holdChanges(this.#place.revision), bookmarks: 1 };
  }
}
