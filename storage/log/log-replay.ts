/**
 * The log as an array: the contents of a log file without their format. Records are applied in the
 * order in which they were written.
 *
 * Invariant: the chain knows all entries from `start` on; `entries` are the last of them.
 */
import type { Entry, HardState, LogIndex } from "../../raft/index.ts";
import { TERM_ANEW, TERM_MAX } from "../../raft/index.ts";
import { isSameEntry, previousOf } from "../encoding/entry-codec.ts";
import { CorruptionError } from "../errors.ts";
import { EntryChain } from "./entry-chain.ts";
import { EntryWeight } from "./entry-weight.ts";
import type { LogRecord, LogStart } from "./record-codec.ts";

export class Replay {
  /** The entries after `appliedIndex`. */
  readonly entries: Entry[] = [];
  /** The checksums of all entries. */
  readonly chain = new EntryChain();
  /** The weight of the entries after `coveredIndex` and up to `appliedIndex`. */
  readonly applied = new EntryWeight();
  #passedBytes = 0;
  readonly #coveredIndex: LogIndex;
  readonly #appliedIndex: LogIndex;
  hardState: HardState | undefined;
  start: LogStart | undefined;
  /** Whether a restart record has made all entries before it void. */
  isRestarted = false;

  constructor(coveredIndex: LogIndex, appliedIndex: LogIndex) {
    this.#coveredIndex = coveredIndex;
    this.#appliedIndex = appliedIndex;
  }

  /** Counts a segment that is not read as applied. */
  pass(segmentBytes: number): void {
    this.#passedBytes += segmentBytes;
  }

  apply(record: LogRecord, file: string, offset: number): void {
    switch (record.kind) {
      case "hard-state":
        this.hardState = newerHardState(this.hardState, record.hardState);
        return;
      case "restart":
        this.isRestarted = true;
        this.goOnAfter(record.start);
        return;
      case "entry":
        this.#append(record.entry, file, offset);
        return;
    }
  }

  /** Entries before the first one that is read. If their snapshot was lost, no segment has them. */
  #countPassed(entries: number): void {
    if (entries <= 0) return;
    this.applied.addAll({ entries, commands: entries, bytes: this.#passedBytes });
  }

  goOnAfter(start: LogStart): void {
    this.entries.length = 0;
    this.start = start;
    this.chain.restart(start.index, start);
  }

  #append(entry: Entry, file: string, offset: number): void {
    const encoded = entry.encoded;
    if (encoded === undefined) return;
    const previous = previousOf(encoded);
    // This is the oldest entry on disk. Earlier ones were compacted, or never existed.
    if (this.start === undefined || entry.index <= this.start.index) {
      if (this.start === undefined) this.#countPassed(entry.index - 1 - this.#coveredIndex);
      this.start = { index: entry.index - 1, ...previous };
      this.entries.length = 0;
      this.chain.restart(entry.index - 1, previous);
    }
    const before = this.chain.at(entry.index - 1);
    if (before === undefined) {
      const reason = `entry ${entry.index} leaves a gap after ${this.chain.lastIndex}`;
      throw new CorruptionError(file, offset, reason);
    }
    if (!isSameEntry(before, previous)) {
      const reason = `entry ${entry.index} follows another history than the entry before it`;
      throw new CorruptionError(file, offset, reason);
    }
    this.chain.append(entry);
    const position = entry.index - Math.max(this.start.index, this.#appliedIndex) - 1;
    this.entries.length = Math.min(this.entries.length, Math.max(0, position));
    if (position >= 0) this.entries.push(entry);
    else if (entry.index > this.#coveredIndex) this.applied.add(entry);
  }
}

/** The term never decreases, and within a term a vote never changes. */
export function newerHardState(
  first: HardState | undefined,
  second: HardState | undefined,
): HardState | undefined {
  const older = possible(first);
  const newer = possible(second);
  if (older === undefined) return newer;
  if (newer === undefined) return older;
  const commitIndex = Math.max(older.commitIndex, newer.commitIndex);
  if (newer.term !== older.term) {
    const { term, vote } = newer.term > older.term ? newer : older;
    return { term, vote, commitIndex };
  }
  return { term: newer.term, vote: newer.vote !== 0 ? newer.vote : older.vote, commitIndex };
}

/**
 * Version 0.1.0 accepted any term from anybody, even one after which no election is possible.
 * Nobody was elected in such a term, so no entry and no vote of it counts, and all nodes that have
 * it continue in an earlier one that is new to all. Its record stays in the log, so every start
 * handles it again.
 */
function possible(state: HardState | undefined): HardState | undefined {
  if (state === undefined || state.term < TERM_MAX) return state;
  return { term: TERM_ANEW, vote: 0, commitIndex: state.commitIndex };
}
