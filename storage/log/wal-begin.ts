/**
 * Creates the first segment of a run. Every start begins a new one, because the last batch on disk
 * may exist only in a cache (after a failed sync the kernel marks lost pages as clean). So this
 * batch is written again, as part of the new segment's first batch, before anything relies on it.
 * Nothing is ever appended to a segment of an earlier run, so its remains cannot be confused with
 * new batches.
 */
import type { HardState } from "../../raft/index.ts";
import type { Identity } from "../contract.ts";
import { CorruptionError, FileSystemError, isOutOfSpace } from "../errors.ts";
import type { File, FileSystem } from "../file-system/file-system.ts";
import { batchFileBytes, encodeBatch } from "./batch-codec.ts";
import { type EntryPlace, placeOf } from "./entry-places.ts";
import type { RecoveredLog } from "./log-recovery.ts";
import {
  encodeHardStateRecord,
  encodeRestartRecord,
  entryRecordHeader,
  type LogRecord,
  type LogStart,
} from "./record-codec.ts";
import { RESERVE_BYTES, ReserveFiles } from "./reserve-files.ts";
import { PAGE_BYTES } from "./sector.ts";
import { encodeSegmentHeader, segmentName } from "./segment-header.ts";
import type { WalPosition } from "./wal.ts";
import { ZEROS } from "./zeros.ts";

export interface FirstSegment {
  readonly fileSystem: FileSystem;
  readonly directory: string;
  readonly identity: Identity;
  readonly segmentBytes: number;
  readonly hardState: HardState;
  /** Set if the log must continue after a snapshot that it does not reach. */
  readonly restart: LogStart | undefined;
}

export interface BegunWal extends WalPosition {
  /** The highest index that was copied from the previous segment. */
  readonly lastIndex: number;
  /** The new position of the copied entries; undefined if there were none. */
  readonly place: EntryPlace | undefined;
}

export function beginWal(options: FirstSegment, log: RecoveredLog): BegunWal {
  const { fileSystem, directory, identity, hardState, restart } = options;
  const records: Uint8Array[] = [encodeHardStateRecord(hardState)];
  const carried = restart === undefined ? log.unproven : [];
  let lastIndex = 0;
  let recordCount = 1;
  for (const record of carried) {
    if (record.kind === "hard-state") continue;
    records.push(...encodeRecord(record));
    recordCount += 1;
    if (record.kind === "entry") lastIndex = Math.max(lastIndex, record.entry.index);
  }
  if (restart !== undefined) {
    records.push(encodeRestartRecord(restart));
    recordCount += 1;
  }
  const recordBytes = records.reduce((sum, record) => sum + record.length, 0);
  const usedBytes = PAGE_BYTES + batchFileBytes(recordBytes);
  const sequence = log.nextSegment;
  const needs = { usedBytes, wantedBytes: Math.max(options.segmentBytes, usedBytes) };
  const { file, segmentBytes } = allocate(fileSystem, directory, log, sequence, needs);
  const bytes = Buffer.alloc(usedBytes);
  const { nextBatch, chain: previousChain, previousSegment } = log;
  const link = { previousSegment, previousChain, firstBatch: nextBatch };
  encodeSegmentHeader(bytes, { identity, sequence, segmentBytes, ...link });
  const place = { kind: "batch", segment: sequence, sequence: nextBatch } as const;
  const first = lastIndex === 0 ? 0 : firstIndexOf(carried);
  const header = { previousChain, durableSequence: nextBatch - 1, firstIndex: first, lastIndex };
  const chain = encodeBatch(
    bytes,
    PAGE_BYTES,
    place,
    { ...header, recordCount },
    records,
    recordBytes,
  );
  file.writeSync(bytes, 0);
  const position = { file, sequence, segmentBytes, offset: usedBytes };
  const taken = placeOf(carried, { segment: sequence, offset: PAGE_BYTES, end: usedBytes });
  return { ...position, nextBatch: nextBatch + 1, chain, lastIndex, place: taken };
}

interface Needs {
  /** The size of the first write. */
  readonly usedBytes: number;
  readonly wantedBytes: number;
}

/** Uses a prepared file of the right size, or writes zeros. */
function allocate(
  fileSystem: FileSystem,
  directory: string,
  log: RecoveredLog,
  sequence: number,
  needs: Needs,
): { readonly file: File; readonly segmentBytes: number } {
  const path = `${directory}/${segmentName(sequence)}`;
  const spare = log.spares.find((found) => found.segmentBytes >= needs.wantedBytes);
  if (spare !== undefined) fileSystem.renameSync(`${directory}/${spare.name}`, path);
  const segmentBytes = spare?.segmentBytes ?? makeSegment(fileSystem, directory, path, needs);
  fileSystem.syncDirectorySync(directory);
  const file = fileSystem.openSync(path, { access: "write", durable: true });
  if (file.sizeSync() !== segmentBytes) {
    throw new CorruptionError(path, file.sizeSync(), "the prepared file changed its size");
  }
  return { file, segmentBytes };
}

/**
 * Returns the size of the segment. On a full disk, that is the size of the space reserved for
 * starts.
 */
function makeSegment(
  fileSystem: FileSystem,
  directory: string,
  path: string,
  { usedBytes, wantedBytes }: Needs,
): number {
  try {
    createZeroFile(fileSystem, path, wantedBytes);
    return wantedBytes;
  } catch (error) {
    if (!isOutOfSpace(error)) throw error;
    const reserve = new ReserveFiles(fileSystem, directory);
    if (usedBytes <= RESERVE_BYTES && reserve.takeAsLog(path)) return RESERVE_BYTES;
    // A larger last batch needs a new file, in the inodes and the space of the reserve.
    if (usedBytes <= RESERVE_BYTES || !reserve.drop("start")) throw error;
    const smaller = Math.min(wantedBytes, usedBytes + RESERVE_BYTES / 2);
    return makeSegment(fileSystem, directory, path, { usedBytes, wantedBytes: smaller });
  }
}

/** Creates a file of zeros. If there is not enough space, the file is removed again. */
function createZeroFile(fileSystem: FileSystem, path: string, byteLength: number): void {
  const temporary = `${path}.tmp`;
  const file = fileSystem.openSync(temporary, { access: "create" });
  try {
    for (let at = 0; at < byteLength; at += ZEROS.length) {
      file.writeSync(ZEROS.subarray(0, Math.min(ZEROS.length, byteLength - at)), at);
    }
    file.syncSync();
  } catch (error) {
    file.closeSync();
    if (error instanceof FileSystemError) fileSystem.unlinkSync(temporary);
    throw error;
  }
  file.closeSync();
  fileSystem.renameSync(temporary, path);
}

function encodeRecord(record: LogRecord): readonly Uint8Array[] {
  switch (record.kind) {
    case "hard-state":
      return [encodeHardStateRecord(record.hardState)];
    case "restart":
      return [encodeRestartRecord(record.start)];
    case "entry": {
      const encoded = record.entry.encoded;
      return encoded === undefined ? [] : [entryRecordHeader(encoded.length), encoded];
    }
  }
}

function firstIndexOf(records: readonly LogRecord[]): number {
  for (const record of records) {
    if (record.kind === "entry") return record.entry.index;
  }
  return 0;
}
