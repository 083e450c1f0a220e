/**
 * Appends to the log. One write at a time goes to preallocated pages, and is durable when it
 * completes. Data that arrives meanwhile becomes the next batch. If a batch does not fit, the log
 * continues in the prepared segment. Its header and first batch are one write, so the change costs
 * nothing extra.
 *
 * Invariants:
 * - Batches complete in order. A batch is written only when the previous one is durable, so a crash
 *   leaves at most the last one incomplete.
 * - A page that contains durable bytes is never written again.
 * - The first record of each segment is the hard state at that time, so older segments can be
 *   removed.
 * - Term and vote are durable here and in the hard-state file before the batch counts (thesis 3.8).
 * - A change of the voters is also durable in both before it counts. It is written to the log
 *   first, so that the hard-state file never names a change that the log did not contain.
 */
import type { Clock, HardState, LogIndex, VoterTrail } from "../../raft/index.ts";
import { assert } from "../../raft/index.ts";
import type { Identity } from "../contract.ts";
import type { HardStateFile, HardStateSlot } from "../directory/hard-state-file.ts";
import type { File } from "../file-system/file-system.ts";
import { type BatchHeader, batchFileBytes, encodeBatch, recordBytesWithin } from "./batch-codec.ts";
import type { EntryPlace, EntryPlaces } from "./entry-places.ts";
import { PAGE_BYTES } from "./sector.ts";
import { encodeSegmentHeader } from "./segment-header.ts";
import type { SegmentPool } from "./segment-pool.ts";
import { BATCH_OVERHEAD_BYTES, type GatheredBatch, type Pending, WalQueue } from "./wal-queue.ts";

/**
 * The space that is reserved on a full disk is a quarter of a segment, but at least this. Every
 * election writes a page for the vote and one for the first entry of the leader. Without space for
 * them, reads would fail, too.
 */
const RESERVE_BYTES_MIN = 12 * PAGE_BYTES;

/** A complete segment or the current one, as far as compaction needs to know it. */
export interface LiveSegment {
  readonly sequence: number;
  readonly segmentBytes: number;
  lastIndex: LogIndex;
}

/** The position where the log continues. */
export interface WalPosition {
  readonly file: File;
  readonly sequence: number;
  readonly segmentBytes: number;
  readonly offset: number;
  readonly nextBatch: number;
  readonly chain: number;
}

export interface WalOptions {
  readonly identity: Identity;
  readonly clock: Clock;
  readonly pool: SegmentPool;
  readonly hardStateFile: HardStateFile;
  /**
   * The sizes of the segments in the order in which this process creates them. The last one
   * repeats.
   */
  readonly segmentBytes: readonly number[];
  readonly batchBytesMax: number;
  readonly idleMarkMs: number;
  readonly onFlush: ((durationMs: number) => void) | undefined;
  readonly onFailure: (error: Error) => void;
}

export interface WalStatistics {
  syncs: number;
  batches: number;
  bytesWritten: number;
}

/**
 * `marked`: nothing is being written, and a mark after the newest batch proves that it was durable.
 * `stopped` is final.
 */
type WalState = "idle" | "marked" | "writing" | "stopped";

/** The next batch may depend on two flushes of another node, as in an election. */
const IDLE_MARK_FLUSHES = 3;
const IDLE_MARK_MS_MAX = 10_000;

export class Wal {
  readonly #options: WalOptions;
  readonly #queue: WalQueue;
  readonly statistics: WalStatistics = { syncs: 0, batches: 0, bytesWritten: 0 };
  readonly #places: EntryPlaces;
  /** The oldest comes first. The last one is the current one. */
  readonly #segments: LiveSegment[];
  #file: File;
  #offset: number;
  #nextBatch: number;
  #chain: number;
  /** A write was refused for lack of space, and there is none yet. */
  #isFull = false;
  /** The newest segment whose first batch is durable. */
  #begunSegment: number;
  /** The newest durable batch. Marks do not count, because losing one does no harm. */
  #durableBatch: number;
  #rolls = 0;
  #buffer = Buffer.alloc(0);
  #state: WalState = "idle";
  /** Callbacks of batches that are durable. */
  readonly #finished: (() => void)[] = [];
  #isCalling = false;
  #idleTimerRuns = false;
  /** How long the last write took. */
  #flushMs = 0;
  #closing: (() => void) | undefined;

  constructor(
    options: WalOptions,
    position: WalPosition,
    segments: readonly LiveSegment[],
    places: EntryPlaces,
    { hardState, voters }: { readonly hardState: HardState; readonly voters: VoterTrail },
  ) {
    this.#options = options;
    this.#queue = new WalQueue(hardState, voters);
    this.#segments = [...segments];
    this.#places = places;
    this.#file = position.file;
    this.#offset = position.offset;
    this.#nextBatch = position.nextBatch;
    this.#chain = position.chain;
    this.#begunSegment = position.sequence;
    this.#durableBatch = position.nextBatch - 1;
    options.pool.prepare(this.#nextSegmentBytes());
    this.#startIdleTimer();
  }

  get oldestSegment(): number {
    return this.#segments[0]?.sequence ?? 0;
  }

  get segmentCount(): number {
    return this.#segments.length;
  }

  /** Returns the first entry of the newest segments whose total size is at most `bytes`. */
  firstWithin(bytes: number): LogIndex {
    let left = bytes - this.#offset;
    for (const { segmentBytes, lastIndex } of this.#segments.toReversed().slice(1)) {
      left -= segmentBytes;
      if (left < 0 && lastIndex > 0) return lastIndex + 1;
    }
    return 1;
  }

  /** Returns the place of an entry, if it is durable and was not removed. */
  placeOf(index: LogIndex, bytesMax?: number): EntryPlace | undefined {
    return this.#places.find(index, bytesMax);
  }

  get logBytes(): number {
    let bytes = this.#offset;
    for (const segment of this.#segments) bytes += segment.segmentBytes;
    return bytes - (this.#segments.at(-1)?.segmentBytes ?? 0);
  }

  append(item: Pending): void {
    if (this.#isStopped) return;
    const wasEmpty = this.#queue.isEmpty;
    this.#queue.push(item);
    if (item.kind === "write" && !item.mustWrite && wasEmpty && !this.#isWriting) {
      // There is nothing to wait for, but a callback must not run before this call returns.
      this.#options.clock.soon(() => this.flush());
    } else this.flush();
  }

  /** Writes the queue. If a write is in progress, this is called again when it ends. */
  flush(): void {
    while (!this.#isWriting && !this.#isStopped) {
      const batch = this.#gather();
      if (batch === undefined) break;
      // The batch has nothing to write, and everything before it is durable.
      if (!this.#isWriting) this.#finished.push(...batch.done);
    }
    this.#callFinished();
    this.#finishClose();
  }

  /** Keeps the order even if a callback appends something that finishes at once. */
  #callFinished(): void {
    if (this.#isCalling) return;
    this.#isCalling = true;
    for (let done = this.#finished.shift(); done !== undefined; done = this.#finished.shift()) {
      if (!this.#isStopped) done();
    }
    this.#isCalling = false;
  }

  /**
   * Whether `bytes` more of entries certainly fit into allocated space, or more can still be
   * allocated. Once a write was refused for lack of space, all are refused until there is space
   * again. If a leader still accepted small writes, it would never transfer leadership to a member
   * that accepts all.
   */
  hasRoom(bytes: number): boolean {
    const { pool } = this.#options;
    if (!pool.isStarved) {
      this.#isFull = false;
      return true;
    }
    this.#isFull ||= !this.#fits(bytes);
    return !this.#isFull;
  }

  #fits(bytes: number): boolean {
    const { pool } = this.#options;
    const waiting = this.#queue.waitingBytes(Number.MAX_SAFE_INTEGER);
    const prepared = Math.max(0, pool.preparedBytes - PAGE_BYTES);
    const reserve = Math.max(RESERVE_BYTES_MIN, this.#present().segmentBytes / 4);
    return batchFileBytes(bytes + waiting + reserve) <= this.#roomBytes() + prepared;
  }

  /**
   * Removes the oldest segments whose entries all have an index of at most `through`. A segment is
   * kept until the next one has a durable batch.
   */
  dropThrough(through: LogIndex): readonly LiveSegment[] {
    let count = 0;
    for (const { sequence, lastIndex } of this.#segments) {
      if (sequence >= this.#begunSegment || lastIndex > through) break;
      count += 1;
    }
    return this.dropOldest(count);
  }

  /** Removes segments whose entries a durable snapshot covers. */
  dropOldest(count: number): readonly LiveSegment[] {
    const dropped = this.#segments.splice(0, count);
    if (count > 0) this.#places.keepSegments(this.oldestSegment, this.#present().sequence);
    return dropped;
  }

  stop(): void {
    this.#state = "stopped";
  }

  /** Writes the queue and a mark, and closes the file. */
  close(done: () => void): void {
    this.#closing = done;
    this.flush();
  }

  #finishClose(): void {
    const done = this.#closing;
    if (done === undefined || this.#isWriting || this.#isStopped || this.#isCalling) return;
    // On a full disk, the queue is discarded, since nothing in it was acknowledged.
    if (!this.#queue.isEmpty && !this.#options.pool.isStarved) return;
    if (this.#state !== "marked" && this.#canMark()) {
      this.#writeMark();
      return;
    }
    this.#state = "stopped";
    const last = this.#slotWith(this.#queue.hardState);
    this.#options.hardStateFile.write(last, () => this.#file.close(() => done()));
  }

  /** Returns what the hard-state file records about the durable part of the log. */
  #slotWith(hardState: HardState): HardStateSlot {
    return {
      hardState,
      newestSegment: this.#begunSegment,
      newestBatch: this.#durableBatch,
    };
  }

  /** Starts writing the next batch. Returns undefined if nothing can be done now. */
  #gather(): GatheredBatch | undefined {
    if (this.#queue.isEmpty) return undefined;
    const waiting = this.#queue.waitingBytes(this.#options.batchBytesMax);
    const first = batchFileBytes(this.#queue.firstBytes() + BATCH_OVERHEAD_BYTES);
    // This size includes a hard state for the first record, which may not be needed.
    const wanted = Math.max(first, batchFileBytes(waiting + BATCH_OVERHEAD_BYTES));
    if (wanted > this.#roomBytes()) this.#roll(waiting, first);
    if (first > this.#roomBytes()) {
      this.#options.pool.prepare(Math.max(this.#nextSegmentBytes(), first + PAGE_BYTES));
      return undefined;
    }
    const most = batchFileBytes(this.#options.batchBytesMax + BATCH_OVERHEAD_BYTES);
    const room = Math.min(this.#roomBytes(), Math.max(most, first));
    const begins = this.#offset === 0;
    const batch = this.#queue.gather(recordBytesWithin(room), begins);
    if (batch !== undefined && batch.recordCount > 0) this.#write(batch, begins ? PAGE_BYTES : 0);
    return batch;
  }

  #write(batch: GatheredBatch, headerBytes: number): void {
    const segment = this.#present();
    const sequence = this.#nextBatch;
    const totalBytes = headerBytes + batchFileBytes(batch.recordBytes);
    const buffer = this.#reserve(totalBytes);
    if (headerBytes > 0) this.#encodeHeader(buffer);
    const { firstIndex, lastIndex, recordCount } = batch;
    const previousChain = this.#chain;
    const durableSequence = sequence - 1;
    const header: BatchHeader = {
      previousChain,
      durableSequence,
      firstIndex,
      lastIndex,
      recordCount,
    };
    const place = { kind: "batch", segment: segment.sequence, sequence } as const;
    const { records, recordBytes } = batch;
    this.#chain = encodeBatch(buffer, headerBytes, place, header, records, recordBytes);
    this.#submit(buffer.subarray(0, totalBytes), batch);
  }

  /**
   * Records the place of the batch that was just written. It must be durable, because before that a
   * reader would find damage.
   */
  #placed({ restarts, lowestIndex, lastIndex, recordBytes }: GatheredBatch): void {
    if (restarts) this.#places.clear();
    if (lowestIndex === 0) return;
    const segment = this.#present().sequence;
    const end = this.#offset;
    const offset = end - batchFileBytes(recordBytes);
    this.#places.add({ segment, firstIndex: lowestIndex, lastIndex, offset, end });
  }

  #submit(bytes: Buffer, batch: GatheredBatch): void {
    let left = batch.mustSyncHardState ? 2 : 1;
    const finished = (): void => {
      left -= 1;
      if (left === 0 && !this.#isStopped) this.#remember(batch);
    };
    this.#put(bytes, finished);
    this.statistics.batches += 1;
    if (!batch.mustSyncHardState) return;
    this.#options.hardStateFile.write(this.#slotWith(batch.hardState), finished);
  }

  #put(bytes: Buffer, finished: () => void): void {
    const offset = this.#offset;
    this.#state = "writing";
    this.#nextBatch += 1;
    this.#offset += bytes.length;
    this.statistics.syncs += 1;
    this.statistics.bytesWritten += bytes.length;
    const { clock, onFlush } = this.#options;
    const begunMs = clock.now();
    this.#file.write(bytes, offset, (error) => {
      this.#flushMs = clock.now() - begunMs;
      onFlush?.(this.#flushMs);
      if (error === undefined) finished();
      else {
        this.#state = "stopped";
        this.#options.onFailure(error);
      }
    });
  }

  /**
   * The first batch of a segment counts only once the hard-state file names the segment, because
   * nothing else would show the loss of the whole file. The segment is named after the batch is
   * durable in it; otherwise, a crash in between would look like such a loss. The same applies to a
   * batch that changes the voters.
   */
  #remember(batch: GatheredBatch): void {
    const { hardStateFile, pool } = this.#options;
    const { sequence } = this.#present();
    const isBegun = this.#begunSegment === sequence;
    this.#durableBatch = this.#nextBatch - 1;
    if (isBegun && hardStateFile.voters === batch.voters) {
      this.#written(batch);
      return;
    }
    this.#begunSegment = sequence;
    hardStateFile.voters = batch.voters;
    hardStateFile.write(this.#slotWith(batch.hardState), () => {
      if (this.#isStopped) return;
      if (!isBegun) pool.prepare(this.#nextSegmentBytes());
      this.#written(batch);
    });
  }

  #written(batch: GatheredBatch): void {
    const segment = this.#present();
    if (batch.restarts) {
      for (const older of this.#segments) older.lastIndex = 0;
    }
    segment.lastIndex = Math.max(segment.lastIndex, batch.highestIndex);
    this.#placed(batch);
    this.#state = "idle";
    this.#startIdleTimer();
    // The next write starts before the callbacks run, so that the disk need not wait for them.
    this.#finished.push(...batch.done);
    this.flush();
  }

  /** Continues in the prepared segment, if there is one that is large enough. */
  #roll(waiting: number, first: number): void {
    const { pool } = this.#options;
    if (pool.preparedBytes < first + PAGE_BYTES) return;
    // A batch that must be split anyway fills the current segment first.
    const whole = batchFileBytes(waiting + BATCH_OVERHEAD_BYTES) + PAGE_BYTES <= pool.preparedBytes;
    if (!whole && first <= this.#roomBytes()) return;
    const prepared = pool.take();
    if (prepared === undefined) return;
    this.#file.close(() => {});
    this.#file = prepared.file;
    this.#offset = 0;
    this.#rolls += 1;
    const { sequence, segmentBytes } = prepared;
    this.#segments.push({ sequence, segmentBytes, lastIndex: 0 });
  }

  #encodeHeader(buffer: Buffer): void {
    const { sequence, segmentBytes } = this.#present();
    const previousSegment = this.#segments.at(-2)?.sequence ?? 0;
    encodeSegmentHeader(buffer, {
      identity: this.#options.identity,
      sequence,
      segmentBytes,
      previousSegment,
      previousChain: this.#chain,
      firstBatch: this.#nextBatch,
    });
  }

  #writeMark(): void {
    const buffer = this.#reserve(PAGE_BYTES);
    const sequence = this.#nextBatch;
    const place = { kind: "mark", segment: this.#present().sequence, sequence } as const;
    const nothing = { firstIndex: 0, lastIndex: 0, recordCount: 0 };
    const header = { previousChain: this.#chain, durableSequence: sequence - 1, ...nothing };
    this.#chain = encodeBatch(buffer, 0, place, header, [], 0);
    this.#put(buffer.subarray(0, PAGE_BYTES), () => {
      if (this.#isStopped) return;
      this.#state = "marked";
      this.flush();
    });
  }

  /**
   * After a pause, a mark is written after the newest batch. If the batch is damaged later, the
   * mark proves that it was durable. Only one timer runs at a time, and it restarts only if batches
   * were written meanwhile. A batch may have to wait for the mark, so a slow disk pauses longer.
   */
  #startIdleTimer(): void {
    if (this.#idleTimerRuns || this.#isStopped) return;
    this.#idleTimerRuns = true;
    const seen = this.#nextBatch;
    const pauseMs = Math.min(IDLE_MARK_FLUSHES * this.#flushMs, IDLE_MARK_MS_MAX);
    this.#options.clock.after(Math.max(this.#options.idleMarkMs, pauseMs), () => {
      this.#idleTimerRuns = false;
      if (this.#isStopped || this.#state === "marked" || this.#closing !== undefined) return;
      const isIdle = seen === this.#nextBatch && !this.#isWriting && this.#queue.isEmpty;
      if (isIdle && this.#canMark()) this.#writeMark();
      else if (!isIdle) this.#startIdleTimer();
    });
  }

  get #isWriting(): boolean {
    return this.#state === "writing";
  }

  get #isStopped(): boolean {
    return this.#state === "stopped";
  }

  #present(): LiveSegment {
    const segment = this.#segments.at(-1);
    assert(segment !== undefined, "the log always has a present segment");
    return segment;
  }

  /** The space that is left for batches. The first page of a segment is for its header. */
  #roomBytes(): number {
    return this.#present().segmentBytes - Math.max(this.#offset, PAGE_BYTES);
  }

  #canMark(): boolean {
    return this.#offset > 0 && this.#roomBytes() >= PAGE_BYTES;
  }

  #nextSegmentBytes(): number {
    const sizes = this.#options.segmentBytes;
    return sizes[Math.min(this.#rolls + 1, sizes.length - 1)] ?? PAGE_BYTES;
  }

  /** Returns the buffer that all writes share, since only one write is in progress at a time. */
  #reserve(bytes: number): Buffer {
    if (this.#buffer.length < bytes) this.#buffer = Buffer.allocUnsafeSlow(2 * bytes);
    return this.#buffer;
  }
}
