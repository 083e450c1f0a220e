/**
 * The first page of a segment: the owner of the log, and the previous segment and batch. It is
 * written together with the segment's first batch, in one write, so a segment has begun when both
 * exist. Until then its file is only prepared space under its final name.
 */

import type { Identity } from "../contract.ts";
import { ByteReader } from "../encoding/byte-reader.ts";
import { ByteWriter } from "../encoding/byte-writer.ts";
import { MalformedError, UnsupportedFormatError } from "../errors.ts";
import { encodeSectors, PAGE_BYTES, SECTOR_BYTES, SECTOR_HEADER_BYTES } from "./sector.ts";

const MAGIC = "RAFT-WAL";
const HEADER_VERSION = 1;

export interface SegmentHeader {
  readonly identity: Identity;
  readonly sequence: number;
  /** The size of the whole file, which does not change after its creation. */
  readonly segmentBytes: number;
  /** The previous segment; 0 for the first one. */
  readonly previousSegment: number;
  /** The chain checksum at its end, up to but not including `firstBatch`. */
  readonly previousChain: number;
  /** Batches from here on are in this segment; any such batches in the previous one are void. */
  readonly firstBatch: number;
}

export function encodeSegmentHeader(into: Buffer, header: SegmentHeader): void {
  const writer = new ByteWriter();
  writer.raw(Buffer.from(MAGIC, "latin1"));
  writer.u32(HEADER_VERSION);
  writer.uint(header.segmentBytes);
  writer.uint(header.previousSegment);
  writer.u32(header.previousChain);
  writer.uint(header.identity.nodeId);
  writer.uint(header.identity.incarnation);
  writer.shortText(header.identity.clusterId);
  into.fill(0, 0, PAGE_BYTES);
  into.set(writer.take(), SECTOR_HEADER_BYTES);
  const { sequence, firstBatch } = header;
  encodeSectors(into, 0, {
    kind: "segment-header",
    segment: sequence,
    batch: firstBatch,
    count: 1,
  });
}

/** Decodes an intact header sector. `firstBatch` is in the sector's own header. */
export function decodeSegmentHeader(
  bytes: Buffer,
  sequence: number,
  firstBatch: number,
): SegmentHeader {
  const reader = new ByteReader(bytes.subarray(SECTOR_HEADER_BYTES, SECTOR_BYTES));
  if (reader.raw(MAGIC.length).toString("latin1") !== MAGIC) {
    throw new MalformedError("the segment header does not begin as it should");
  }
  const version = reader.u32();
  if (version !== HEADER_VERSION) throw new UnsupportedFormatError("segment version", version);
  const segmentBytes = reader.uint();
  const previousSegment = reader.uint();
  const previousChain = reader.u32();
  const nodeId = reader.uint();
  const incarnation = reader.uint();
  const identity = { clusterId: reader.shortText(), nodeId, incarnation };
  return { identity, sequence, segmentBytes, previousSegment, previousChain, firstBatch };
}

const NAME = /^wal-(\d{16})\.log$/;

export function segmentName(sequence: number): string {
  return `wal-${String(sequence).padStart(16, "0")}.log`;
}

/** Returns undefined for files that are not segments. */
export function segmentSequence(name: string): number | undefined {
  const digits = NAME.exec(name)?.[1];
  return digits === undefined ? undefined : Number(digits);
}
