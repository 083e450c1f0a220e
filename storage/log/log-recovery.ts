/**
 * Reads the log after a restart: finds the segments that belong together, checks them, and replays
 * their records in order.
 *
 * The newest segment names the one before it, and so on; these segments are the log. A file that is
 * not named is a leftover. If a named file is missing, that is damage, unless all older ones are
 * missing, too: then compaction removed them.
 */
import type { Entry, HardState, LogIndex } from "../../raft/index.ts";
import { assert } from "../../raft/index.ts";
import type { Identity } from "../contract.ts";
import { CorruptionError, IdentityMismatchError, MalformedError } from "../errors.ts";
import { type FileSystem, readFileSync } from "../file-system/file-system.ts";
import { readOrDamage } from "../file-system/page-read.ts";
import type { StorageReport } from "../report.ts";
import { decodeBatchHeader } from "./batch-codec.ts";
import type { EntryChain } from "./entry-chain.ts";
import { EntryPlaces, placeOf } from "./entry-places.ts";
import type { Weight } from "./entry-weight.ts";
import { Replay } from "./log-replay.ts";
import {
  decodeCoveredRecords,
  decodeRecords,
  type LogRecord,
  type LogStart,
} from "./record-codec.ts";
import { classifySector, gatherPayload, PAGE_BYTES } from "./sector.ts";
import { type SegmentHeader, segmentName, segmentSequence } from "./segment-header.ts";
import {
  type ScannedBatch,
  type ScannedSegment,
  type SegmentEnd,
  scanSegment,
  scanSegmentHeader,
} from "./segment-scan.ts";

export interface RecoveredSegment {
  readonly sequence: number;
  readonly segmentBytes: number;
  /** The highest index of its entries; 0 if it has none that still counts. */
  readonly lastIndex: number;
}

/** A segment of which the start has read only the header. */
export interface SkippedSegment {
  readonly header: SegmentHeader;
  readonly end: SegmentEnd;
}

export interface RecoveredLog {
  /** The entries after `appliedIndex`. */
  readonly entries: readonly Entry[];
  /** The weight of the entries up to `appliedIndex` that no snapshot covers. */
  readonly applied: Weight;
  readonly hardState: HardState | undefined;
  /** The beginning of the log, if a restart record or the first entry contains it. */
  readonly start: LogStart | undefined;
  /** Whether `start` is that of a restart record, before which no entry counts. */
  readonly isRestarted: boolean;
  /** The oldest of `segments`, if they were not read. */
  readonly skipped: readonly SkippedSegment[];
  /** Terms and checksums of all entries that no snapshot covers. */
  readonly entryChain: EntryChain;
  /** The positions of the entries that no snapshot covers. */
  readonly places: EntryPlaces;
  /** The segments whose batches are proven durable, oldest first. */
  readonly segments: readonly RecoveredSegment[];
  /**
   * The records of the last batch. They are intact, but may exist only in a cache. The next segment
   * contains them again before anything relies on them.
   */
  readonly unproven: readonly LogRecord[];
  /** The next segment begins with this batch, after this chain checksum and segment. */
  readonly nextBatch: number;
  readonly chain: number;
  readonly previousSegment: number;
  /** Higher than every segment number ever used in the directory. */
  readonly nextSegment: number;
  /** Files without data: prepared segments and remains. */
  readonly spares: readonly { readonly name: string; readonly segmentBytes: number }[];
  /**
   * A segment that contains only `unproven`. It is removed once the next segment contains these
   * records.
   */
  readonly superseded: string | undefined;
  /** True if a segment was ever written, so the node has existing data. */
  readonly hasBegun: boolean;
}

export interface RecoveryOptions {
  readonly fileSystem: FileSystem;
  readonly directory: string;
  readonly identity: Identity;
  /** The newest segment that was begun, according to the hard-state file; 0 if none is known. */
  readonly newestSegment: number;
  /**
   * A durable batch in that segment or an earlier one, according to the hard-state file; 0 if none
   * is known.
   */
  readonly newestBatch: number;
  /**
   * The log begins in this segment or an earlier one, according to the hard-state file; 0 if
   * unknown.
   */
  readonly oldestSegment: number;
  /**
   * An intact snapshot covers the entries before this one. Their bytes are checked, but the entries
   * are not returned. 0 or undefined if there is none.
   */
  readonly coveredIndex?: LogIndex;
  /**
   * Entries up to this one were applied to a saved state. They are read and checked, and stay on
   * the disk. 0 or undefined if there is none.
   */
  readonly appliedIndex?: LogIndex;
  /** Segments with only applied entries are not read, so they do not slow down a start. */
  readonly passesApplied?: boolean;
  readonly onReport: (report: StorageReport) => void;
}

export function recoverLog(options: RecoveryOptions): RecoveredLog {
  return new LogRecovery(options).run();
}

interface BegunSegment {
  readonly sequence: number;
  readonly header: SegmentHeader;
}

class LogRecovery {
  readonly #options: RecoveryOptions;
  readonly #sequences: readonly number[];
  readonly #spares: { name: string; segmentBytes: number }[] = [];
  readonly #replay: Replay;
  readonly #places = new EntryPlaces();
  readonly #skipped: SkippedSegment[] = [];
  #lostBeginning: CorruptionError | undefined;
  #scratch = Buffer.alloc(0);

  constructor(options: RecoveryOptions) {
    this.#options = options;
    this.#replay = new Replay(options.coveredIndex ?? 0, options.appliedIndex ?? 0);
    const sequences: number[] = [];
    for (const name of options.fileSystem.listSync(options.directory)) {
      const sequence = segmentSequence(name);
      if (sequence !== undefined) sequences.push(sequence);
    }
    this.#sequences = sequences.sort((a, b) => a - b);
  }

  run(): RecoveredLog {
    const newest = this.#findNewest();
    const nextSegment = (this.#sequences.at(-1) ?? 0) + 1;
    if (newest === undefined) {
      const { entries, applied, hardState, start, chain: entryChain } = this.#replay;
      const nothing = {
        entries,
        applied,
        entryChain,
        hardState,
        start,
        isRestarted: false,
        skipped: [],
        places: this.#places,
        segments: [],
        unproven: [],
      } as const;
      const place = { nextBatch: 1, chain: 0, previousSegment: 0, nextSegment } as const;
      const spares = this.#spares;
      return { ...nothing, ...place, spares, superseded: undefined, hasBegun: false };
    }
    const history = this.#history(newest.segment.sequence, newest.segment.header);
    const segments: RecoveredSegment[] = [];
    const first = this.#firstToRead(history);
    for (const [position, { sequence, header }] of history.entries()) {
      const next = history[position + 1]?.header;
      if (position < first && next !== undefined) {
        const { appliedIndex: lastIndex = 0 } = this.#options;
        const { segmentBytes } = header;
        this.#replay.pass(segmentBytes);
        segments.push({ sequence, segmentBytes, lastIndex });
        this.#skipped.push({ header, end: next });
        continue;
      }
      // The last segment was scanned when it was found to be the newest.
      const scanned = next === undefined ? newest.scanned : this.#scan(sequence, next);
      if (scanned.kind === "begun") this.#replaySegment(sequence, header, scanned, segments);
    }
    if (this.#lostBeginning !== undefined && this.#replay.start === undefined) {
      throw this.#lostBeginning;
    }
    return this.#result(newest.scanned, history, segments, nextSegment);
  }

  /**
   * Returns the newest segment that begins at or before the last applied entry. The caller compares
   * the entry found there with the applied one.
   */
  #firstToRead(history: readonly BegunSegment[]): number {
    const { appliedIndex = 0, passesApplied = false } = this.#options;
    if (!passesApplied) return 0;
    const found = history.findLastIndex(({ sequence }) => {
      const first = this.#firstEntryIn(sequence);
      return first > 0 && first <= appliedIndex;
    });
    return Math.max(0, found);
  }

  /**
   * The first index in the first batch. 0 if it has no entries, or is damaged: then an earlier
   * segment is the first that is read, and the damage is found on the way.
   */
  #firstEntryIn(sequence: number): LogIndex {
    const page = this.#readPage(sequence, PAGE_BYTES);
    if (page.length < PAGE_BYTES) return 0;
    const sector = classifySector(page, 0, sequence);
    // A misdirected write may have put an intact sector here that begins no batch.
    if (sector.state !== "ours" || sector.kind !== "batch" || sector.index !== 0) return 0;
    return decodeBatchHeader(gatherPayload(page, 0, 1)).firstIndex;
  }

  #result(
    scanned: ScannedSegment & { kind: "begun" },
    history: readonly BegunSegment[],
    segments: RecoveredSegment[],
    nextSegment: number,
  ): RecoveredLog {
    const last = scanned.batches.at(-1);
    assert(last !== undefined, "a segment that has begun holds its first batch");
    const { entries, applied, hardState, start, chain: entryChain } = this.#replay;
    const result = {
      entryChain,
      entries,
      applied,
      hardState,
      start,
      isRestarted: this.#replay.isRestarted,
      skipped: this.#skipped,
      places: this.#places,
      nextSegment,
      superseded: undefined,
      hasBegun: true,
    };
    const { header } = scanned;
    const path = this.#path(header.sequence);
    const rest = { ...result, segments, spares: this.#spares, previousSegment: header.sequence };
    if (scanned.tornOffset !== undefined) {
      // The next batch was being written, which proves that the last intact one is durable.
      return { ...rest, unproven: [], nextBatch: last.sequence + 1, chain: last.chain };
    }
    const nextBatch = last.sequence;
    const { records: unproven } = recordsOf(last, path);
    const taken = { unproven, nextBatch, chain: last.previousChain };
    if (scanned.batches.length > 1) return { ...rest, ...taken };
    // Header and only batch are a single unproven write, so the whole segment is written again.
    const previousSegment = history.at(-2)?.sequence ?? header.previousSegment;
    const superseded = segmentName(header.sequence);
    return { ...rest, ...taken, segments: segments.slice(0, -1), superseded, previousSegment };
  }

  #findNewest():
    | { segment: BegunSegment; scanned: ScannedSegment & { kind: "begun" } }
    | undefined {
    for (const sequence of this.#sequences.toReversed()) {
      const bytes = this.#read(sequence);
      const scanned = scanSegment(bytes, sequence, this.#path(sequence), undefined);
      if (scanned.kind === "begun") {
        this.#checkNewest(sequence);
        this.#checkLast(sequence, scanned.batches.at(-1));
        this.#checkIdentity(scanned.header);
        if (scanned.tornOffset !== undefined) this.#reportTorn(sequence, scanned.tornOffset);
        return { segment: { sequence, header: scanned.header }, scanned };
      }
      if (scanned.torn) this.#reportTorn(sequence, 0);
      // A file that ends within a page cannot be used for writing, so it is a leftover.
      const isWholePages = bytes.length % PAGE_BYTES === 0;
      const segmentBytes = isWholePages ? bytes.length : 0;
      this.#spares.push({ name: segmentName(sequence), segmentBytes });
    }
    this.#checkNewest(0);
    return undefined;
  }

  /** A whole missing segment leaves no trace in the others, but the hard-state file names it. */
  #checkNewest(found: number): void {
    const { newestSegment } = this.#options;
    if (found >= newestSegment) return;
    const reason = "the segment had begun and is missing or empty now";
    throw new CorruptionError(this.#path(newestSegment), 0, reason);
  }

  /** If the last batches read as zeros, nothing in the log shows that they were written. */
  #checkLast(sequence: number, last: ScannedBatch | undefined): void {
    const { newestSegment, newestBatch } = this.#options;
    if (sequence !== newestSegment || last === undefined || last.sequence >= newestBatch) return;
    throw new CorruptionError(this.#path(sequence), last.end, "what was durable here is missing");
  }

  /** Returns the segments from the oldest to the newest. */
  #history(newest: number, header: SegmentHeader): readonly BegunSegment[] {
    const history: BegunSegment[] = [{ sequence: newest, header }];
    let previous = header.previousSegment;
    while (previous !== 0 && this.#sequences.includes(previous)) {
      const found = scanSegmentHeader(this.#readHeader(previous), previous, this.#path(previous));
      this.#checkIdentity(found);
      history.push({ sequence: previous, header: found });
      previous = found.previousSegment;
    }
    if (previous !== 0) this.#checkOldest(history.at(-1)?.sequence ?? 0);
    if (previous !== 0 && this.#sequences.some((sequence) => sequence < previous)) {
      throw new CorruptionError(this.#path(previous), 0, "a segment in the middle is missing");
    }
    const used = new Set(history.map((segment) => segment.sequence));
    for (const sequence of this.#sequences) {
      if (used.has(sequence) || sequence > newest) continue;
      this.#spares.push({ name: segmentName(sequence), segmentBytes: 0 });
    }
    return history.reverse();
  }

  /** The contents are needed unless a later record says that the log continues after a snapshot. */
  #checkOldest(found: number): void {
    const { oldestSegment } = this.#options;
    if (oldestSegment === 0 || found <= oldestSegment) return;
    const reason = "the log begins in this segment, and it is missing";
    this.#lostBeginning = new CorruptionError(this.#path(oldestSegment), 0, reason);
  }

  #scan(sequence: number, next: SegmentHeader): ScannedSegment {
    return scanSegment(this.#read(sequence), sequence, this.#path(sequence), next);
  }

  #replaySegment(
    sequence: number,
    header: SegmentHeader,
    scanned: ScannedSegment & { kind: "begun" },
    segments: RecoveredSegment[],
  ): void {
    const path = this.#path(sequence);
    let lastIndex = 0;
    for (const batch of scanned.batches) {
      const { records, coveredThrough } = recordsOf(batch, path, this.#options.coveredIndex);
      for (const record of records) {
        this.#replay.apply(record, path, batch.offset);
        if (record.kind === "entry") lastIndex = Math.max(lastIndex, record.entry.index);
        if (record.kind === "restart") {
          this.#places.clear();
          lastIndex = 0;
          for (const [i, older] of segments.entries()) segments[i] = { ...older, lastIndex: 0 };
        }
      }
      const { offset, end } = batch;
      const place = placeOf(records, { segment: sequence, offset, end });
      if (place !== undefined) this.#places.add(place);
      if (coveredThrough !== undefined) {
        this.#replay.goOnAfter(coveredThrough);
        lastIndex = Math.max(lastIndex, coveredThrough.index);
      }
    }
    segments.push({ sequence, segmentBytes: header.segmentBytes, lastIndex });
  }

  /** Returns the bytes of a segment until the next one is read. A scan copies what it needs. */
  #read(sequence: number): Buffer {
    const path = this.#path(sequence);
    return readOrDamage(path, () =>
      readFileSync(this.#options.fileSystem, path, (byteLength) => {
        if (this.#scratch.length < byteLength) this.#scratch = Buffer.allocUnsafeSlow(byteLength);
        return this.#scratch.subarray(0, byteLength);
      }),
    );
  }

  /** Reads only the first page. The rest is read later. */
  #readHeader(sequence: number): Buffer {
    return this.#readPage(sequence, 0);
  }

  #readPage(sequence: number, at: number): Buffer {
    const path = this.#path(sequence);
    const file = this.#options.fileSystem.openSync(path, { access: "read" });
    try {
      const page = Buffer.alloc(PAGE_BYTES);
      return page.subarray(
        0,
        readOrDamage(path, () => file.readSync(page, at)),
      );
    } finally {
      file.closeSync();
    }
  }

  #path(sequence: number): string {
    return `${this.#options.directory}/${segmentName(sequence)}`;
  }

  #reportTorn(sequence: number, offset: number): void {
    this.#options.onReport({ kind: "torn-batch-cut", file: this.#path(sequence), offset });
  }

  #checkIdentity(header: SegmentHeader): void {
    const { identity } = this.#options;
    const found = header.identity;
    if (found.clusterId === identity.clusterId && found.nodeId === identity.nodeId) {
      if (found.incarnation === identity.incarnation) return;
    }
    const path = this.#path(header.sequence);
    throw new IdentityMismatchError(`${path} belongs to another node or another life of this one`);
  }
}

interface BatchContents {
  readonly records: readonly LogRecord[];
  /** Set if the entries are covered, and therefore not among the records. */
  readonly coveredThrough: LogStart | undefined;
}

export function recordsOf(batch: ScannedBatch, file: string, coveredIndex = 0): BatchContents {
  const records: LogRecord[] = [];
  const add = (record: LogRecord): void => {
    records.push(record);
  };
  const isCovered = batch.lastIndex > 0 && batch.lastIndex < coveredIndex;
  try {
    if (isCovered) return { records, coveredThrough: decodeCoveredRecords(batch.records, add) };
    decodeRecords(batch.records, add);
    return { records, coveredThrough: undefined };
  } catch (error) {
    if (error instanceof MalformedError) {
      throw new CorruptionError(file, batch.offset, error.message);
    }
    throw error;
  }
}
