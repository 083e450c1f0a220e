/**
 * Replaces a damaged log with a repaired one, or with the intact part.
 *
 * The new log is one independent segment. It replaces the old one at a single moment, the rename of
 * its file: before, the old files are the log and are still damaged; after it, recovery ignores
 * them. Everything that the rename relies on is durable before, in this order:
 *
 * 1. term and vote, and for a shortened log the standing "recovering" in the same slot, so that no
 *    crash can leave a shortened log without it;
 * 2. the snapshot after which the log continues;
 * 3. the removal of damaged snapshots. If one was needed, the log still begins after a missing
 *    snapshot, so the node still refuses to start.
 */
import type { Entry, HardState } from "../../raft/index.ts";
import { assert } from "../../raft/index.ts";
import type { Identity, ReceivedSnapshot, SnapshotSink } from "../contract.ts";
import { keepAsEvidence, removeEvidence } from "../directory/evidence.ts";
import { HARD_STATE_FILE, HardStateFile, readHardStateFile } from "../directory/hard-state-file.ts";
import { readIdentity } from "../directory/identity-file.ts";
import { DEFAULT_BATCH_BYTES, type StorageOptions } from "../durable-storage.ts";
import { isSameEntry, nameOf, previousOf } from "../encoding/entry-codec.ts";
import { CorruptionError, HardStateLostError } from "../errors.ts";
import type { FileSystem } from "../file-system/file-system.ts";
import type { LogStart } from "../log/record-codec.ts";
import { segmentName, segmentSequence } from "../log/segment-header.ts";
import { snapshotName } from "../snapshots/snapshot-codec.ts";
import { SnapshotFileSink } from "../snapshots/snapshot-receiver.ts";
import {
  listSnapshots,
  type StoredSnapshot,
  verifySnapshotSync,
} from "../snapshots/snapshot-store.ts";
import { type LogImage, writeLogImage } from "./log-image.ts";
import type { Rebuild } from "./repair-contract.ts";

/** Receives a peer's snapshot while the directory cannot be opened. Only one at a time. */
export function receiveRepairSnapshot(options: StorageOptions, identity: Identity): SnapshotSink {
  const { fileSystem, directory } = options;
  const taken = new Set(fileSystem.listSync(directory));
  let number = 1;
  while (taken.has(temporaryName(number))) number += 1;
  const path = `${directory}/${temporaryName(number)}`;
  return new SnapshotFileSink(fileSystem, path, identity, () => {});
}

/**
 * After this, `openStorage` succeeds. The directory must not be open. Throws FileSystemError if the
 * disk fails; a new survey can then repeat the repair at any time.
 */
export function rebuildLog(options: StorageOptions, rebuild: Rebuild): void {
  const { fileSystem, directory } = options;
  const identity = readIdentity(fileSystem, directory, options);
  const stored = readHardStateFile(fileSystem, directory, identity, options.onReport ?? (() => {}));
  if (stored === undefined) {
    throw new HardStateLostError(`${directory}/${HARD_STATE_FILE}`, 0, "the file is missing");
  }
  const { whole, damaged } = judgeSnapshots(options, identity, rebuild);
  const base = baseOf(rebuild, whole);
  const start = startOf(rebuild.entries, base);
  checkPromises(stored.hardState, rebuild, base);
  const { hardState, entries } = rebuild;
  removeEvidence(fileSystem, directory, "damaged");
  const file = new HardStateFile(fileSystem, directory, identity, stored, () => {});
  try {
    const { newestSegment, newestBatch } = stored;
    const standing = rebuild.isRecovering ? "recovering" : stored.standing;
    file.repairSync({ hardState, newestSegment, newestBatch }, { standing });
    publishSnapshot(options, rebuild);
    keepAsEvidence(fileSystem, directory, "damaged", damaged);
    const old = segmentsOf(fileSystem, directory);
    const sequence = Math.max(newestSegment, ...old) + 1;
    const batchBytesMax = options.batchBytesMax ?? DEFAULT_BATCH_BYTES;
    const image = { identity, sequence, hardState, start, entries, batchBytesMax };
    writeSegment(options, sequence, image);
    const rebuilt = { hardState, newestSegment: sequence, newestBatch: 0 };
    file.repairSync(rebuilt, { oldestSegment: sequence });
    keepAsEvidence(fileSystem, directory, "damaged", old.map(segmentName));
  } finally {
    file.closeSync();
  }
}

function checkPromises(promised: HardState, rebuild: Rebuild, base: LogStart): void {
  const { hardState, isRecovering } = rebuild;
  assert(hardState.term >= promised.term, "a term never goes back");
  if (!isRecovering) return;
  assert(hardState.term > promised.term, "truncating the log requires a term above the stored one");
  assert(hardState.vote === 0, "truncating the log requires a term without a vote");
  const isCertain = hardState.commitIndex <= base.index;
  assert(isCertain, "the commit index of a truncated log must not exceed the snapshot's");
}

interface Snapshots {
  /** The newest intact snapshot, if any. */
  readonly whole: StoredSnapshot | undefined;
  readonly damaged: readonly string[];
}

function judgeSnapshots(
  { fileSystem, directory }: StorageOptions,
  identity: Identity,
  { snapshot: received }: Rebuild,
): Snapshots {
  let whole: StoredSnapshot | undefined;
  const damaged: string[] = [];
  for (const file of listSnapshots(fileSystem, directory)) {
    try {
      const snapshot = verifySnapshotSync({ fileSystem, directory, identity }, file);
      whole ??= snapshot;
    } catch (error) {
      if (!(error instanceof CorruptionError)) throw error;
      // The received snapshot replaces one of the same name.
      if (received === undefined || file.name !== fileNameOf(received)) damaged.push(file.name);
    }
  }
  return { whole, damaged };
}

/** Returns the last entry that the snapshot covers, after which the new log continues. */
function baseOf({ snapshot }: Rebuild, whole: StoredSnapshot | undefined): LogStart {
  const received = snapshot?.description.metadata;
  const onDisk = whole?.description.metadata;
  const metadata = (received?.index ?? 0) > (onDisk?.index ?? 0) ? received : onDisk;
  if (metadata === undefined) return { index: 0, term: 0, checksum: 0 };
  return { index: metadata.index, term: metadata.term, checksum: metadata.entryChecksum };
}

/** Checks that snapshot and entries form one log without a gap, and returns its beginning. */
function startOf(entries: readonly Entry[], base: LogStart): LogStart {
  const start = startOfEntries(entries);
  if (start === undefined) return base;
  assert(start.index <= base.index, "the log begins no later than the snapshot ends");
  const held =
    start.index === base.index ? start.term : entries[base.index - start.index - 1]?.term;
  assert(held === base.term, "snapshot and log are of one history");
  return start;
}

function startOfEntries(entries: readonly Entry[]): LogStart | undefined {
  let start: LogStart | undefined;
  let before: Entry | undefined;
  for (const entry of entries) {
    const { index, encoded } = entry;
    assert(encoded !== undefined, "an entry of a rebuilt log has its bytes");
    const previous = previousOf(encoded);
    start ??= { index: index - 1, ...previous };
    if (before !== undefined) {
      assert(index === before.index + 1, "a rebuilt log has no hole");
      assert(isSameEntry(previous, nameOf(before)), "each entry names the one before");
    }
    before = entry;
  }
  return start;
}

function publishSnapshot({ fileSystem, directory }: StorageOptions, { snapshot }: Rebuild): void {
  if (snapshot === undefined) return;
  fileSystem.renameSync(snapshot.path, `${directory}/${fileNameOf(snapshot)}`);
  fileSystem.syncDirectorySync(directory);
}

function fileNameOf({ description }: ReceivedSnapshot): string {
  return snapshotName(description.metadata.index, description.metadata.term);
}

/** Writes the segment beside its final name, where a crash may have left an earlier attempt. */
function writeSegment(options: StorageOptions, sequence: number, image: LogImage): void {
  const { fileSystem, directory } = options;
  const path = `${directory}/${segmentName(sequence)}`;
  const temporary = `${path}.tmp`;
  if (fileSystem.listSync(directory).includes(`${segmentName(sequence)}.tmp`)) {
    fileSystem.unlinkSync(temporary);
  }
  const file = fileSystem.openSync(temporary, { access: "create" });
  try {
    writeLogImage(file, image);
    file.syncSync();
  } finally {
    file.closeSync();
  }
  fileSystem.renameSync(temporary, path);
  fileSystem.syncDirectorySync(directory);
}

function segmentsOf(fileSystem: FileSystem, directory: string): readonly number[] {
  const sequences: number[] = [];
  for (const name of fileSystem.listSync(directory)) {
    const sequence = segmentSequence(name);
    if (sequence !== undefined) sequences.push(sequence);
  }
  return sequences;
}

function temporaryName(number: number): string {
  return `snapshot-repair-${number}.tmp`;
}
