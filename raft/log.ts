/**
 * The replicated log of one node. It contains the newest entries as an array, the entry before them
 * (the base), the terms of older entries that are only on the disk, and the positions up to which
 * entries are committed, durable and applied. It knows nothing of the current term, of votes or of
 * peers.
 *
 *      1 .. | 5 6 7 8 | 9 10 11 12 13
 *   snapshot|  disk   | disk and memory      firstIndex 5, tailIndex 9, lastIndex 13
 *
 * Invariants:
 * - Entries are contiguous. Terms and time stamps never decrease along the log.
 * - appliedIndex <= emittedIndex <= commitIndex <= lastIndex. While a snapshot is being installed,
 *   the first two still refer to the old log.
 * - commitIndex never decreases, and no entry up to it is ever replaced (Figure 3).
 * - Entries are emitted, to be applied, only when they are both committed and durable here.
 * - firstIndex <= snapshot.index + 1, so a follower that needs older entries can always be sent the
 *   snapshot.
 * - Entries that are not applied are in memory, and at most `tailBytesMax` of the applied ones.
 */
import { assert } from "./assert.ts";
import { TermRuns } from "./term-runs.ts";
import {
  type ClusterTime,
  ENTRY_OVERHEAD_BYTES,
  type Entry,
  type EntryId,
  type LogIndex,
  type RestoredState,
  type SnapshotMetadata,
  type Term,
} from "./types.ts";

interface Base extends EntryId {
  readonly time: ClusterTime;
}

/**
 * The position before the first entry. Its time stamp is 0, because members may start with
 * different initial times.
 */
const ORIGIN: Base = { index: 0, term: 0, time: 0 };

/** Returns the size of an entry, as windows and limits count it. */
export function entryBytes(entry: Entry): number {
  return ENTRY_OVERHEAD_BYTES + (entry.type === "command" ? entry.data.length : 0);
}

export class RaftLog {
  readonly #initialTime: ClusterTime;
  readonly #tailBytesMax: number;
  #entries: Entry[];
  #base: Base;
  /** The total size of the entries in memory, by `entryBytes`. */
  #bytes = 0;
  /** The size of the entries that must be applied before `#shorten` runs again. */
  #bytesUntilShortening = 0;
  /** The index before the first entry that the disk retains. */
  #floorIndex: LogIndex;
  #terms: TermRuns;
  #snapshot: SnapshotMetadata | undefined;
  #commitIndex: LogIndex;
  #stableIndex: LogIndex;
  #persistingIndex: LogIndex;
  #emittedIndex: LogIndex;
  #appliedIndex: LogIndex;

  constructor(restored: RestoredState, initialTime: ClusterTime, tailBytesMax: number) {
    const { snapshot, hardState } = restored;
    const retained = retainedTail(restored);
    this.#initialTime = initialTime;
    this.#tailBytesMax = tailBytesMax;
    this.#snapshot = snapshot;
    this.#entries = retained.slice();
    this.#base = snapshot === undefined ? ORIGIN : idOf(snapshot);
    const first = retained[0];
    if (first !== undefined && first.index <= this.#base.index) {
      // The entry before the first one is known only if the log begins at index 1. Otherwise, the
      // first entry itself becomes the base.
      this.#base = first.index === 1 ? ORIGIN : idOf(first);
      if (first.index !== 1) this.#entries.shift();
    }
    assertContiguous(this.#base, this.#entries);
    const [floor = this.#base, ...laterTerms] = restored.older ?? [];
    this.#floorIndex = floor.index;
    this.#terms = new TermRuns(floor.index, floor.term);
    for (const { index, term } of laterTerms) this.#terms.append(index, term);
    for (const entry of this.#entries) this.#count(entry);
    const snapshotIndex = snapshot?.index ?? 0;
    // The persisted commit index may be older than the snapshot. It may also be beyond the log, if
    // an incomplete write at the end of the log was truncated.
    const hint = Math.max(hardState.commitIndex, snapshotIndex);
    this.#commitIndex = Math.min(hint, this.lastIndex);
    this.#stableIndex = this.lastIndex;
    this.#persistingIndex = this.lastIndex;
    this.#emittedIndex = snapshotIndex;
    this.#appliedIndex = snapshotIndex;
  }

  /** The first index whose entry is on the disk, or lastIndex + 1 if there is none. */
  get firstIndex(): LogIndex {
    return this.#floorIndex + 1;
  }

  /** The first index whose entry is also in memory, or lastIndex + 1 if there is none. */
  get tailIndex(): LogIndex {
    return this.#base.index + 1;
  }

  get lastIndex(): LogIndex {
    return this.#base.index + this.#entries.length;
  }

  get lastTerm(): Term {
    return (this.#entries.at(-1) ?? this.#base).term;
  }

  /** The newest time stamp in the log, or the initial time if the log never had an entry. */
  get lastTime(): ClusterTime {
    const { term, time } = this.#entries.at(-1) ?? this.#base;
    // A log may also begin with a snapshot that only names the first members.
    return term === 0 && time === 0 ? this.#initialTime : time;
  }

  get commitIndex(): LogIndex {
    return this.#commitIndex;
  }

  /**
   * The log is durable on this disk up to this index, and no truncation below it is in progress.
   */
  get stableIndex(): LogIndex {
    return this.#stableIndex;
  }

  get appliedIndex(): LogIndex {
    return this.#appliedIndex;
  }

  /** The newest snapshot, which this node took or received from a leader. */
  get snapshot(): SnapshotMetadata | undefined {
    return this.#snapshot;
  }

  get hasUnpersisted(): boolean {
    return this.#persistingIndex < this.lastIndex;
  }

  get hasCommittedToEmit(): boolean {
    return this.#emittedIndex < Math.min(this.#commitIndex, this.#stableIndex);
  }

  /**
   * Returns undefined if the entry is not retained. The entry before the first one counts as
   * retained.
   */
  term(index: LogIndex): Term | undefined {
    if (index > this.#base.index) return this.#entries[index - this.tailIndex]?.term;
    return index < this.#floorIndex ? undefined : this.#terms.at(index);
  }

  /** Returns undefined if the entry is not in memory. */
  entry(index: LogIndex): Entry | undefined {
    return this.#entries[index - this.tailIndex];
  }

  /** Returns term and time stamp of an entry in memory, or of the one before them. */
  place(index: LogIndex): Omit<Base, "index"> | undefined {
    return index === this.#base.index ? this.#base : this.entry(index);
  }

  matches(index: LogIndex, term: Term): boolean {
    return this.term(index) === term;
  }

  /**
   * Whether this log is known to have another entry at `index`. The terms of compacted entries are
   * not known, but none is later than that of the entry with which the log now begins.
   */
  differsAt(index: LogIndex, term: Term): boolean {
    const known = this.term(Math.max(index, this.#floorIndex));
    assert(known !== undefined, "only entries that are or were in this log are compared");
    return index < this.#floorIndex ? term > known : term !== known;
  }

  /** Whether a log with this last entry is at least as up-to-date as this one (section 5.4.1). */
  isUpToDate(lastIndex: LogIndex, lastTerm: Term): boolean {
    if (lastTerm !== this.lastTerm) return lastTerm > this.lastTerm;
    return lastIndex >= this.lastIndex;
  }

  /**
   * Returns the last index at or below `index` whose term is at most `term`. Up to there, two logs
   * can still agree; like this, each step skips a whole conflicting term (section 5.3). Terms never
   * decrease, so a binary search finds the index. If no retained entry qualifies, the result is the
   * last compacted index at or below `index`, because its term is unknown.
   */
  lastIndexOfTermAtMost(index: LogIndex, term: Term): LogIndex {
    if (index < this.#floorIndex) return index;
    let low = this.#floorIndex - 1;
    let high = Math.min(index, this.lastIndex);
    while (low < high) {
      const middle = low + Math.ceil((high - low) / 2);
      if ((this.term(middle) ?? 0) <= term) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  /**
   * Returns the entries from `from` on that fit into `bytesMax`, but at least one if there is one.
   */
  slice(from: LogIndex, bytesMax: number, through: LogIndex = this.lastIndex): readonly Entry[] {
    const start = from - this.tailIndex;
    assert(start >= 0, "only entries in memory are read here");
    const end = endWithin(this.#entries, start, through - this.#base.index, bytesMax);
    return this.#entries.slice(start, end);
  }

  /** A leader only appends to its log, and never changes the entries in it (Figure 3). */
  append(entry: Entry): void {
    assertFollows(this.#entries.at(-1) ?? this.#base, entry);
    this.#entries.push(entry);
    this.#count(entry);
  }

  /**
   * Adds `entries` after `prevIndex`, up to which the logs are known to match. Matching entries are
   * kept. The first conflicting entry and all that follow it are removed (section 5.3). Returns the
   * entries that are new here, and the index from which older ones were removed, if any.
   */
  splice(
    prevIndex: LogIndex,
    entries: readonly Entry[],
  ): { readonly fresh: readonly Entry[]; readonly truncatedFrom: LogIndex | undefined } {
    let known = 0;
    for (const entry of entries) {
      if (!this.matches(entry.index, entry.term)) break;
      known += 1;
    }
    const fresh = known === 0 ? entries : entries.slice(known);
    if (fresh.length === 0) return { fresh, truncatedFrom: undefined };
    const from = prevIndex + known + 1;
    const truncatedFrom = from <= this.lastIndex ? from : undefined;
    if (truncatedFrom !== undefined) this.#truncate(truncatedFrom);
    for (const entry of fresh) this.append(entry);
    return { fresh, truncatedFrom };
  }

  /** Returns false if `index` was already known to be committed. */
  commitTo(index: LogIndex): boolean {
    if (index <= this.#commitIndex) return false;
    assert(index <= this.lastIndex, "an index that is not in the log is not committed");
    this.#commitIndex = index;
    return true;
  }

  stableTo(index: LogIndex): boolean {
    if (index <= this.#stableIndex) return false;
    assert(index <= this.#persistingIndex, "only what was handed out to be persisted is durable");
    this.#stableIndex = index;
    return true;
  }

  appliedTo(index: LogIndex): void {
    if (index <= this.#appliedIndex) return;
    assert(index <= this.#emittedIndex, "only emitted entries are applied");
    for (let at = index; at > this.#appliedIndex && this.#bytesUntilShortening > 0; at -= 1) {
      const entry = this.entry(at);
      if (entry !== undefined) this.#bytesUntilShortening -= entryBytes(entry);
    }
    this.#appliedIndex = index;
    if (this.#bytes > this.#tailBytesMax && this.#bytesUntilShortening <= 0) this.#shorten();
  }

  /** Whether this entry is committed and durable here, and not applied yet. */
  awaitsApplying({ index, term }: EntryId): boolean {
    const through = Math.min(this.#commitIndex, this.#stableIndex);
    return index > this.#appliedIndex && index <= through && this.matches(index, term);
  }

  /** The state machine has got the state after this entry from a snapshot. The log stays. */
  skipTo(id: EntryId): void {
    assert(this.awaitsApplying(id), "only entries that could be applied are skipped");
    this.#emittedIndex = Math.max(this.#emittedIndex, id.index);
    this.appliedTo(id.index);
  }

  /** Returns the entries that were not yet handed out to be persisted. */
  takeUnpersisted(): readonly Entry[] {
    const start = this.#persistingIndex - this.#base.index;
    this.#persistingIndex = this.lastIndex;
    return this.#entries.slice(start);
  }

  /**
   * Returns the next entries to apply, which are committed and durable here. Each is returned once.
   */
  takeCommitted(bytesMax: number): readonly Entry[] {
    const through = Math.min(this.#commitIndex, this.#stableIndex);
    const entries = this.slice(this.#emittedIndex + 1, bytesMax, through);
    this.#emittedIndex += entries.length;
    assert(this.#emittedIndex <= this.#commitIndex, "only committed entries are emitted");
    return entries;
  }

  /** Called when a snapshot is durable. Entries before `retainFrom` are no longer needed. */
  compact(metadata: SnapshotMetadata, retainFrom: LogIndex): void {
    assert(metadata.index <= this.#appliedIndex, "a snapshot covers applied entries only");
    if (this.#snapshot === undefined || metadata.index > this.#snapshot.index) {
      assert(this.matches(metadata.index, metadata.term), "a snapshot names an entry of this log");
      this.#snapshot = metadata;
    }
    const index = Math.min(retainFrom - 1, this.#snapshot.index);
    if (index <= this.#floorIndex) return;
    this.#floorIndex = index;
    this.#terms.dropBefore(index);
    this.#forgetThrough(index);
  }

  /**
   * Replaces the whole log with a leader's snapshot (section 7). Until the snapshot is durable,
   * only the entries that were committed before are known to be right on this disk, so
   * `stableIndex` does not exceed them.
   */
  installSnapshot(metadata: SnapshotMetadata): void {
    assert(metadata.index > this.#commitIndex, "a snapshot never takes committed entries back");
    this.#stableIndex = Math.min(this.#stableIndex, this.#commitIndex);
    this.#entries = [];
    this.#bytes = 0;
    this.#base = idOf(metadata);
    this.#floorIndex = metadata.index;
    this.#terms = new TermRuns(metadata.index, metadata.term);
    this.#snapshot = metadata;
    this.#persistingIndex = metadata.index;
    this.#commitIndex = metadata.index;
  }

  /**
   * Called when the state machine was restored from the snapshot. The entries after it are applied
   * next.
   */
  snapshotApplied(metadata: SnapshotMetadata): void {
    this.#emittedIndex = metadata.index;
    this.#appliedIndex = metadata.index;
  }

  #count(entry: Entry): void {
    this.#bytes += entryBytes(entry);
    this.#terms.append(entry.index, entry.term);
  }

  /**
   * Removes applied entries from memory, since they are on the disk. That moves all other entries,
   * so it happens once for each quarter of the limit, even if a backlog alone exceeds the limit.
   */
  #shorten(): void {
    this.#bytesUntilShortening = this.#tailBytesMax * 0.25;
    let bytes = this.#bytes;
    let index = this.#base.index;
    while (bytes > this.#tailBytesMax * 0.75 && index < this.#appliedIndex) {
      const entry = this.entry(index + 1);
      assert(entry !== undefined, "what is not applied is in memory");
      bytes -= entryBytes(entry);
      index += 1;
    }
    this.#forgetThrough(index);
  }

  #forgetThrough(index: LogIndex): void {
    const base = this.entry(index);
    if (base === undefined) return;
    for (const entry of this.#entries.splice(0, index - this.#base.index)) {
      this.#bytes -= entryBytes(entry);
    }
    this.#base = idOf(base);
  }

  #truncate(from: LogIndex): void {
    assert(from > this.#commitIndex, "a committed entry is never replaced");
    for (const entry of this.#entries.splice(from - this.tailIndex)) {
      this.#bytes -= entryBytes(entry);
    }
    this.#terms.truncate(from);
    this.#stableIndex = Math.min(this.#stableIndex, from - 1);
    this.#persistingIndex = Math.min(this.#persistingIndex, from - 1);
  }
}

/**
 * Returns the end of the range that begins at `start` and fits into `bytesMax`, with at least one
 * entry.
 */
export function endWithin(
  entries: readonly Entry[],
  start: number,
  limit: number,
  bytesMax: number,
): number {
  let end = start;
  let bytes = 0;
  while (end < limit) {
    const entry = entries[end];
    assert(entry !== undefined, "the log is contiguous");
    bytes += entryBytes(entry);
    if (bytes > bytesMax && end > start) break;
    end += 1;
  }
  return end;
}

/** Returns the restored entries, or none if the restored snapshot replaces them. */
function retainedTail(restored: RestoredState): readonly Entry[] {
  const { snapshot, entries } = restored;
  const first = entries[0];
  if (first === undefined) return entries;
  if (snapshot === undefined) {
    assert(first.index === 1, "a log without a snapshot starts at 1");
    return entries;
  }
  assert(first.index <= snapshot.index + 1, "no gap between the snapshot and the log");
  if (first.index === snapshot.index + 1) return entries;
  // A crash after a snapshot was installed, but before the log was restarted, leaves a log that
  // ends before the snapshot or contradicts it. The snapshot contains only committed entries, so
  // the log is discarded (section 7).
  const covered = entries[snapshot.index - first.index];
  return covered !== undefined && covered.term === snapshot.term ? entries : [];
}

function idOf(thing: Base): Base {
  return { index: thing.index, term: thing.term, time: thing.time };
}

function assertContiguous(base: Base, entries: readonly Entry[]): void {
  let previous = base;
  for (const entry of entries) {
    assertFollows(previous, entry);
    previous = entry;
  }
}

function assertFollows(previous: Base, entry: Entry): void {
  assert(entry.index === previous.index + 1, "log indexes are contiguous");
  assert(entry.term >= previous.term, "terms never decrease along the log");
  assert(entry.time >= previous.time, "stamps never decrease along the log");
}
