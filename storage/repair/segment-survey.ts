/**
 * Reads everything that is readable in a damaged segment. Unlike a scan, it never stops at damage.
 *
 * Every intact sector names its batch and its position in it, so each one locates a whole batch,
 * including its damaged sectors. If batches are missing in between, damaged sectors that begin on a
 * page may be their remains.
 */
import { CorruptionError } from "../errors.ts";
import { UNREADABLE_BYTE } from "../file-system/page-read.ts";
import {
  classifySector,
  PAGE_BYTES,
  pagesFor,
  SECTOR_BYTES,
  type Sector,
  skipZeros,
} from "../log/sector.ts";
import type { SegmentHeader } from "../log/segment-header.ts";
import { scanSegmentHeader } from "../log/segment-scan.ts";
import type { DamagePlace } from "./repair-contract.ts";

export interface SectorRun {
  readonly offset: number;
  readonly count: number;
}

export interface SurveyedBatch extends SectorRun {
  readonly sequence: number;
  /**
   * "unfinished": a part was never written. After a crash, only the last batch can be in this
   * state.
   */
  readonly state: "whole" | "damaged" | "unfinished";
}

export interface SurveyedSegment {
  readonly sequence: number;
  /** The contents of the file, with missing bytes at its end filled in. */
  readonly bytes: Buffer;
  /** Undefined if it is damaged or was never written. */
  readonly header: SegmentHeader | undefined;
  /** In file order. */
  readonly batches: readonly SurveyedBatch[];
  readonly damage: readonly DamagePlace[];
}

export function surveySegment(found: Buffer, sequence: number, file: string): SurveyedSegment {
  const header = readHeader(found, sequence, file);
  // Without the header, the size of the file is unknown. An additional page shows that it
  // continues.
  const length = header?.segmentBytes ?? found.length + 2 * PAGE_BYTES;
  const bytes = filledUp(found, length - (length % PAGE_BYTES));
  const anchors = new Map<number, Anchor>();
  const damage = new DamageList(file);
  if (found.length !== (header?.segmentBytes ?? found.length)) {
    damage.add(found.length, "the file has another length than its header says");
  }
  for (let at = 0; at < bytes.length; at = skipZeros(bytes, at + SECTOR_BYTES)) {
    const sector = classifySector(bytes, at, sequence);
    if (sector.state === "ours") addAnchor(anchors, at, sector, bytes.length);
    else if (sector.state === "damaged" && at < found.length) damage.add(at, sector.reason);
  }
  const batches = [...anchors.values()]
    .sort((a, b) => a.offset - b.offset)
    .map((anchor) => ({ ...anchor, state: stateOf(bytes, sequence, anchor) }));
  return { sequence, bytes, header, batches, damage: damage.places };
}

/** Returns the first byte after the pages of a batch. */
export function endOf(run: SectorRun): number {
  return run.offset + pagesFor(run.count) * PAGE_BYTES;
}

/**
 * Returns damaged sectors from `from` on that no intact sector explains. Batches follow each other
 * without a gap, so the search ends at the first page that begins with an unwritten sector.
 */
export function damagedRuns(segment: SurveyedSegment, from: number, to: number): SectorRun[] {
  const { bytes, sequence } = segment;
  const runs: SectorRun[] = [];
  let offset = from;
  while (offset < to) {
    let count = 0;
    while (offset + count * SECTOR_BYTES < to) {
      if (survivorAt(bytes, offset + count * SECTOR_BYTES, sequence).state !== "damaged") break;
      count += 1;
    }
    if (count === 0) break;
    const run = { offset, count };
    runs.push(run);
    offset = endOf(run);
  }
  return runs;
}

/**
 * A zero sector with a single wrong byte was never written, because a written one has more non-zero
 * bytes.
 */
export function survivorAt(bytes: Buffer, at: number, segment: number): Sector {
  const sector = classifySector(bytes, at, segment);
  if (sector.state !== "damaged" || at + SECTOR_BYTES > bytes.length) return sector;
  let written = 0;
  for (let i = at; i < at + SECTOR_BYTES && written < 2; i += 1) {
    if (bytes[i] !== 0) written += 1;
  }
  return written < 2 ? { state: "zero" } : sector;
}

type Anchor = Omit<SurveyedBatch, "state">;

function addAnchor(
  anchors: Map<number, Anchor>,
  at: number,
  sector: Sector & { readonly state: "ours" },
  length: number,
): void {
  const offset = at - sector.index * SECTOR_BYTES;
  if (sector.kind === "segment-header" || sector.index >= sector.count) return;
  if (offset < PAGE_BYTES || offset % PAGE_BYTES !== 0 || anchors.has(offset)) return;
  // A shortened file of unknown size may end inside a batch.
  const count = Math.min(sector.count, Math.floor((length - offset) / SECTOR_BYTES));
  anchors.set(offset, { sequence: sector.batch, offset, count });
}

function stateOf(bytes: Buffer, segment: number, anchor: Anchor): SurveyedBatch["state"] {
  let state: SurveyedBatch["state"] = "whole";
  for (let i = 0; i < anchor.count; i += 1) {
    const sector = survivorAt(bytes, anchor.offset + i * SECTOR_BYTES, segment);
    if (sector.state === "zero" || sector.state === "stale") return "unfinished";
    const isOurs =
      sector.state === "ours" &&
      sector.batch === anchor.sequence &&
      sector.index === i &&
      sector.count === anchor.count;
    if (!isOurs) state = "damaged";
  }
  return state;
}

function readHeader(bytes: Buffer, sequence: number, file: string): SegmentHeader | undefined {
  try {
    return scanSegmentHeader(bytes, sequence, file);
  } catch (error) {
    if (error instanceof CorruptionError) return undefined;
    throw error;
  }
}

function filledUp(found: Buffer, length: number): Buffer {
  if (found.length >= length) return found.subarray(0, length);
  const bytes = Buffer.alloc(length, UNREADABLE_BYTE);
  found.copy(bytes);
  return bytes;
}

/** Creates one entry for each run of damaged sectors. */
class DamageList {
  readonly places: DamagePlace[] = [];
  readonly #file: string;
  #end = -1;

  constructor(file: string) {
    this.#file = file;
  }

  add(offset: number, reason: string): void {
    if (offset !== this.#end) this.places.push({ file: this.#file, offset, reason });
    this.#end = offset + SECTOR_BYTES;
  }
}
