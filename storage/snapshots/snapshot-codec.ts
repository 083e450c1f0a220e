/**
 * A snapshot file consists of frames: one description, the chunks of the state in order, one
 * footer.
 *
 *   0 kind (4)   4 frame number (4)   8 payload length (4)   12 payload CRC (4)
 *  16 CRC over bytes 0 to 15 (4)      20 payload
 *
 * The footer's payload has the number of chunks, the size of the state and the CRC of everything
 * before the footer. Nothing may follow it. So checksums cover every bit of the file, no frame can
 * be lost or moved, and each chunk can be used as soon as it was read.
 */
import { assert } from "../../raft/index.ts";
import type { Identity, SnapshotDescription } from "../contract.ts";
import { ByteReader } from "../encoding/byte-reader.ts";
import { ByteWriter } from "../encoding/byte-writer.ts";
import { getUint32, putUint32 } from "../encoding/bytes.ts";
import {
  checksum,
  checksumFactor,
  checksumOfFirst,
  multiplyChecksum,
} from "../encoding/checksum.ts";
import { readConfiguration, writeConfiguration } from "../encoding/configuration-codec.ts";
import { MalformedError, UnsupportedFormatError } from "../errors.ts";

export const FRAME_HEADER_BYTES = 20;
export const FRAME_DESCRIPTION = 1;
export const FRAME_CHUNK = 2;
export const FRAME_FOOTER = 3;
/** Replaces the footer if the writer cannot continue. Its payload contains the reason. */
export const FRAME_BROKEN_OFF = 4;
/** A frame that claims to be larger is damaged or hostile, and no memory is allocated for it. */
export const FRAME_BYTES_MAX = 16 * 1024 * 1024;

const MAGIC = "RAFT-SNAPSHOT";
const FORMAT_VERSION = 1;
/** The file calls this its feature level, which is unrelated to that of the cluster. */
const FILE_FEATURES = 1;

/** A snapshot's description together with the cluster and the node that wrote it. */
export interface DescribedSnapshot extends SnapshotDescription {
  readonly writer: Identity;
}

export interface SnapshotFooter {
  readonly chunkCount: number;
  readonly stateBytes: number;
  readonly fileChecksum: number;
}

export function encodeFrameHeader(kind: number, number: number, payload: Uint8Array): Buffer {
  assert(payload.length <= FRAME_BYTES_MAX, "a snapshot chunk fits a frame");
  const header = Buffer.allocUnsafe(FRAME_HEADER_BYTES);
  putUint32(header, 0, kind);
  putUint32(header, 4, number);
  putUint32(header, 8, payload.length);
  putUint32(header, 12, checksum(payload));
  putUint32(header, 16, checksumOfFirst(header, 16));
  return header;
}

/** Continues the checksum of a file. The header has that of the payload, which is not read. */
export function checksumWithFrame(before: number, frame: Buffer): number {
  const withHeader = checksum(frame.subarray(0, FRAME_HEADER_BYTES), before);
  const factor = checksumFactor(getUint32(frame, 8));
  return (multiplyChecksum(withHeader, factor) ^ getUint32(frame, 12)) >>> 0;
}

export function encodeDescription(description: SnapshotDescription, writer: Identity): Buffer {
  const { metadata, summary } = description;
  const bytes = new ByteWriter();
  bytes.raw(Buffer.from(MAGIC, "latin1"));
  bytes.u32(FORMAT_VERSION);
  bytes.u32(FILE_FEATURES);
  bytes.shortText(writer.clusterId);
  bytes.uint(writer.nodeId);
  bytes.uint(writer.incarnation);
  bytes.u32(metadata.group);
  bytes.uint(metadata.term);
  bytes.uint(metadata.index);
  bytes.uint(metadata.time);
  bytes.uint(metadata.configurationIndex);
  bytes.u32(metadata.entryChecksum);
  writeConfiguration(bytes, metadata.configuration);
  bytes.bytes(summary);
  return bytes.take();
}

export function decodeDescription(payload: Uint8Array): DescribedSnapshot {
  const bytes = new ByteReader(payload);
  if (bytes.raw(MAGIC.length).toString("latin1") !== MAGIC) {
    throw new MalformedError("this is no snapshot");
  }
  const version = bytes.u32();
  if (version !== FORMAT_VERSION) throw new UnsupportedFormatError("snapshot version", version);
  const features = bytes.u32();
  if (features > FILE_FEATURES)
    throw new UnsupportedFormatError("snapshot feature level", features);
  const writer = { clusterId: bytes.shortText(), nodeId: bytes.uint(), incarnation: bytes.uint() };
  const group = bytes.u32();
  const term = bytes.uint();
  const index = bytes.uint();
  const time = bytes.uint();
  const configurationIndex = bytes.uint();
  const entryChecksum = bytes.u32();
  const configuration = readConfiguration(bytes);
  const summary = Uint8Array.from(bytes.bytes());
  bytes.end();
  const entry = { group, term, index, time };
  const metadata = { ...entry, configuration, configurationIndex, entryChecksum };
  return { metadata, summary, writer };
}

export function encodeFooter(footer: SnapshotFooter): Buffer {
  const bytes = new ByteWriter();
  bytes.uint(footer.chunkCount);
  bytes.uint(footer.stateBytes);
  bytes.u32(footer.fileChecksum);
  return bytes.take();
}

export function decodeFooter(payload: Uint8Array): SnapshotFooter {
  const bytes = new ByteReader(payload);
  const chunkCount = bytes.uint();
  const stateBytes = bytes.uint();
  const fileChecksum = bytes.u32();
  bytes.end();
  return { chunkCount, stateBytes, fileChecksum };
}

const NAME = /^snapshot-(\d{16})-(\d{16})\.snap$/;

export interface SnapshotFile {
  readonly name: string;
  readonly term: number;
  readonly index: number;
}

/** The names sort by index, then term. */
export function snapshotName(index: number, term: number): string {
  return `snapshot-${String(index).padStart(16, "0")}-${String(term).padStart(16, "0")}.snap`;
}

export function parseSnapshotName(name: string): SnapshotFile | undefined {
  const [, index, term] = NAME.exec(name) ?? [];
  if (index === undefined || term === undefined) return undefined;
  return { name, index: Number(index), term: Number(term) };
}
