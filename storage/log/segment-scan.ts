/**
 * Reads one segment file and classifies every sector. It returns the durable batches, and
 * distinguishes a batch that never became durable from one that was damaged later.
 *
 * Only one write is in progress at a time, so a crash can leave at most one batch unfinished, and
 * it is the last. If any of its sectors are missing (zero or stale), the write was interrupted, and
 * the batch is cut off. A damaged sector, or a missing one where later bytes prove that the batch
 * was durable, is a CorruptionError. Such a batch is never cut off, since this node may have
 * acknowledged it.
 */

import { CorruptionError, MalformedError } from "../errors.ts";
import { batchChain, decodeBatch } from "./batch-codec.ts";
import {
  classifySector,
  gatherIfIntact,
  gatherPayload,
  isZeroRange,
  PAGE_BYTES,
  pagesFor,
  SECTOR_BYTES,
  SECTOR_PAYLOAD_BYTES,
  type Sector,
  skipZeros,
} from "./sector.ts";
import { decodeSegmentHeader, type SegmentHeader } from "./segment-header.ts";

export interface ScannedBatch {
  readonly kind: "batch" | "mark";
  readonly sequence: number;
  readonly offset: number;
  /** The first byte after its last page. */
  readonly end: number;
  readonly records: Buffer;
  /**
   * The last index of the log after this batch, or of an entry that was replaced; 0 if it has none.
   */
  readonly lastIndex: number;
  /** The chain checksum before and after this batch. */
  readonly previousChain: number;
  readonly chain: number;
}

/** What the next segment says about the end of this one. */
export interface SegmentEnd {
  readonly firstBatch: number;
  readonly previousChain: number;
}

export type ScannedSegment =
  /** It has no durable data; `torn` means that a first batch was being written. */
  | { readonly kind: "unbegun"; readonly torn: boolean }
  | {
      readonly kind: "begun";
      readonly header: SegmentHeader;
      readonly batches: readonly ScannedBatch[];
      /** Where an unfinished batch was cut off; undefined if there was none. */
      readonly tornOffset: number | undefined;
    };

/** Returns the header of a segment that must have begun, because a newer one follows. */
export function scanSegmentHeader(bytes: Buffer, sequence: number, file: string): SegmentHeader {
  const header = new SegmentScan(bytes, sequence, file, undefined).header();
  if (header === undefined) {
    throw new CorruptionError(file, 0, "the segment header is missing though a newer one follows");
  }
  return header;
}

/** `end` is undefined for the newest segment that has begun. */
export function scanSegment(
  bytes: Buffer,
  sequence: number,
  file: string,
  end: SegmentEnd | undefined,
): ScannedSegment {
  return new SegmentScan(bytes, sequence, file, end).run();
}

/** Where the scan of a segment goes on. */
export interface ScanPosition {
  readonly offset: number;
  /** How much the next piece must contain, for a batch that begins there. */
  readonly neededBytes: number;
  /** The next batch, the chain checksum before it, and the offset at which it would begin. */
  readonly batch: number;
  readonly chain: number;
  readonly batchOffset: number;
}

export interface ScannedPiece {
  readonly batches: readonly ScannedBatch[];
  readonly next: ScanPosition;
}

export function firstPosition({ firstBatch, previousChain }: SegmentHeader): ScanPosition {
  const place = { offset: PAGE_BYTES, neededBytes: 0, batchOffset: PAGE_BYTES };
  return { ...place, batch: firstBatch, chain: previousChain };
}

/**
 * Checks the pages from `from.offset` on, of a segment that a newer one follows. The rules are
 * those of `scanSegment`, but the file need not be in memory at once.
 */
export function scanPiece(
  bytes: Buffer,
  file: string,
  { header, end }: { readonly header: SegmentHeader; readonly end: SegmentEnd },
  from: ScanPosition,
): ScannedPiece {
  const scan = new SegmentScan(bytes, header.sequence, file, end, from.offset);
  return scan.piece(from, header.segmentBytes);
}

class SegmentScan {
  readonly #bytes: Buffer;
  readonly #sequence: number;
  readonly #file: string;
  readonly #end: SegmentEnd | undefined;
  /** The offset of `#bytes` in the file. */
  readonly #base: number;

  constructor(
    bytes: Buffer,
    sequence: number,
    file: string,
    end: SegmentEnd | undefined,
    base = 0,
  ) {
    this.#base = base;
    this.#bytes = bytes;
    this.#sequence = sequence;
    this.#file = file;
    this.#end = end;
  }

  run(): ScannedSegment {
    const header = this.header();
    if (header === undefined) return this.#unbegun();
    if (header.segmentBytes !== this.#bytes.length) {
      const reason = `the file has ${this.#bytes.length} bytes instead of ${header.segmentBytes}`;
      throw this.#corrupt(Math.min(header.segmentBytes, this.#bytes.length), reason);
    }
    const batches: ScannedBatch[] = [];
    let at = PAGE_BYTES;
    let expected = header.firstBatch;
    let chain = header.previousChain;
    while (at < this.#bytes.length && expected !== this.#end?.firstBatch) {
      const batch = this.#batch(at, expected, chain);
      if (batch === undefined) break;
      batches.push(batch);
      expected += 1;
      chain = batch.chain;
      at = batch.end;
    }
    this.#checkEnd(at, expected, chain);
    const torn = this.#checkTail(at, expected);
    if (this.#end === undefined && batches.length === 0) return { kind: "unbegun", torn: true };
    return { kind: "begun", header, batches, tornOffset: torn ? at : undefined };
  }

  piece(from: ScanPosition, segmentBytes: number): ScannedPiece {
    const base = this.#base;
    const { length } = this.#bytes;
    const isLast = base + length === segmentBytes;
    const batches: ScannedBatch[] = [];
    let { batch: expected, chain } = from;
    let at = from.batchOffset - base;
    const goOnAt = (offset: number, neededBytes: number): ScannedPiece => {
      const place = { offset: base + offset, neededBytes, batchOffset: base + at };
      return { batches, next: { ...place, batch: expected, chain } };
    };
    while (expected !== this.#end?.firstBatch) {
      const first = at < length ? this.#classify(at) : undefined;
      const neededBytes = pagesFor(first?.state === "ours" ? first.count : 1) * PAGE_BYTES;
      if (at + neededBytes > length && !isLast) return goOnAt(at, neededBytes);
      const batch = first && this.#batch(at, expected, chain);
      if (batch === undefined) break;
      batches.push(batch);
      expected += 1;
      chain = batch.chain;
      at = batch.end - base;
    }
    this.#checkEnd(at, expected, chain);
    this.#checkTail(at, expected);
    return goOnAt(length, 0);
  }

  /** Returns undefined if the header was never written. */
  header(): SegmentHeader | undefined {
    if (this.#bytes.length < PAGE_BYTES) {
      throw this.#corrupt(this.#bytes.length, "the file is shorter than a page");
    }
    const sector = this.#classify(0);
    if (sector.state === "damaged") throw this.#corrupt(0, sector.reason);
    if (sector.state !== "ours") return undefined;
    if (sector.kind !== "segment-header" || sector.index !== 0 || sector.count !== 1) {
      throw this.#corrupt(0, "no segment header stands where one must");
    }
    if (!this.#isZero(SECTOR_BYTES, PAGE_BYTES)) return undefined;
    try {
      return decodeSegmentHeader(this.#bytes, this.#sequence, sector.batch);
    } catch (error) {
      if (error instanceof MalformedError) throw this.#corrupt(0, error.message);
      throw error;
    }
  }

  /** Returns the complete batch at `at`, or undefined if a part of it is missing. */
  #batch(at: number, expected: number, chain: number): ScannedBatch | undefined {
    const first = this.#classify(at);
    if (first.state === "damaged") throw this.#corrupt(at, first.reason);
    if (first.state !== "ours" || first.batch !== expected || first.index !== 0) return undefined;
    if (first.kind === "segment-header") throw this.#corrupt(at, "a second segment header");
    const { count, kind } = first;
    const end = at + pagesFor(count) * PAGE_BYTES;
    if (count === 0 || end > this.#bytes.length) throw this.#corrupt(at, "a batch has no end");
    const payload = gatherIfIntact(this.#bytes, at, count) ?? this.#gather(at, first, count);
    // There are stale bytes in the padding, so the write that would have cleared them never
    // finished.
    if (payload === undefined || !this.#isZero(at + count * SECTOR_BYTES, end)) return undefined;
    return this.#decode(at, payload, kind, expected, chain);
  }

  /** Returns the payloads of a batch's sectors, or undefined if a sector is missing. */
  #gather(at: number, first: Sector, count: number): Buffer | undefined {
    let missing = false;
    for (let i = 1; i < count; i += 1) {
      const sectorAt = at + i * SECTOR_BYTES;
      const sector = this.#classify(sectorAt);
      if (sector.state === "damaged") throw this.#corrupt(sectorAt, sector.reason);
      if (sector.state !== "ours") missing = true;
      else if (!continues(sector, first, i)) {
        throw this.#corrupt(sectorAt, "a sector of another place stands here");
      }
    }
    return missing ? undefined : gatherPayload(this.#bytes, at, count);
  }

  #decode(
    offset: number,
    payload: Buffer,
    kind: "batch" | "mark",
    sequence: number,
    previousChain: number,
  ): ScannedBatch {
    const count = payload.length / SECTOR_PAYLOAD_BYTES;
    try {
      const { header, records } = decodeBatch(payload);
      if (header.previousChain !== previousChain) {
        throw this.#corrupt(offset, "the batch does not follow the one before");
      }
      const chain = batchChain(this.#bytes, offset, count, previousChain);
      const begin = this.#base + offset;
      const end = begin + pagesFor(count) * PAGE_BYTES;
      const { lastIndex } = header;
      return { kind, sequence, offset: begin, end, records, lastIndex, previousChain, chain };
    } catch (error) {
      if (error instanceof MalformedError) throw this.#corrupt(offset, error.message);
      throw error;
    }
  }

  #checkEnd(at: number, expected: number, chain: number): void {
    if (this.#end === undefined) return;
    if (expected !== this.#end.firstBatch) {
      const reason = `batch ${expected} is missing though the next segment proves it was durable`;
      throw this.#corrupt(at, reason);
    }
    if (chain !== this.#end.previousChain) {
      throw this.#corrupt(at, "the next segment follows another history");
    }
  }

  /** Checks everything after the last complete batch. Returns true for an interrupted write. */
  #checkTail(start: number, expected: number): boolean {
    let torn = false;
    const bytes = this.#bytes;
    for (
      let at = skipZeros(bytes, Math.max(0, start));
      at < bytes.length;
      at = skipZeros(bytes, at + SECTOR_BYTES)
    ) {
      const sector = this.#classify(at);
      if (sector.state === "damaged") throw this.#corrupt(at, sector.reason);
      if (sector.state !== "ours") continue;
      const inPlace = sector.batch === expected && start + sector.index * SECTOR_BYTES === at;
      if (!inPlace || sector.index >= sector.count || sector.kind === "segment-header") {
        const reason = `batch ${expected} is missing here though later bytes prove it was durable`;
        throw this.#corrupt(start, reason);
      }
      torn = true;
    }
    return torn;
  }

  /**
   * Header and first batch are one write: without the header, nothing here was durable, unless a
   * sector after the first batch proves otherwise.
   */
  #unbegun(): ScannedSegment {
    let torn = false;
    let count: number | undefined;
    let batch: number | undefined;
    const bytes = this.#bytes;
    for (let at = 0; at + SECTOR_BYTES <= bytes.length; at = skipZeros(bytes, at + SECTOR_BYTES)) {
      const sector = this.#classify(at);
      if (sector.state === "damaged") throw this.#corrupt(at, sector.reason);
      if (sector.state !== "ours") continue;
      torn = true;
      if (sector.kind === "segment-header") continue;
      count ??= sector.count;
      batch ??= sector.batch;
      const inPlace = PAGE_BYTES + sector.index * SECTOR_BYTES === at;
      if (!inPlace || sector.batch !== batch || sector.count !== count) {
        throw this.#corrupt(0, "the segment header is missing though later bytes need it");
      }
    }
    return { kind: "unbegun", torn };
  }

  #classify(at: number): Sector {
    return classifySector(this.#bytes, at, this.#sequence);
  }

  /** Returns false if an unfinished write left stale sectors. Throws for damage. */
  #isZero(from: number, to: number): boolean {
    if (isZeroRange(this.#bytes, from, to)) return true;
    let zero = true;
    for (let at = from; at < to; at += SECTOR_BYTES) {
      const sector = this.#classify(at);
      if (sector.state === "damaged") throw this.#corrupt(at, sector.reason);
      if (sector.state === "ours") throw this.#corrupt(at, "a sector stands where padding must");
      if (sector.state === "stale") zero = false;
    }
    return zero;
  }

  #corrupt(offset: number, reason: string): CorruptionError {
    return new CorruptionError(this.#file, this.#base + offset, reason);
  }
}

function continues(sector: Sector, first: Sector, index: number): boolean {
  if (sector.state !== "ours" || first.state !== "ours") return false;
  if (sector.kind !== first.kind || sector.batch !== first.batch) return false;
  return sector.index === index && sector.count === first.count;
}
