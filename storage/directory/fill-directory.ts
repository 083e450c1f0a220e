/**
 * Creates a data directory with a state from elsewhere, for a founder of a cluster that is restored
 * from a backup.
 *
 * - It replaces nothing except the remains of an earlier attempt, or an unassigned directory.
 * - The snapshot has term 0, which no leader ever has. This distinguishes a founder from a member
 *   with existing data (`foundingIndexOf`).
 */
import type { LogIndex } from "../../raft/index.ts";
import type { SnapshotDescription } from "../contract.ts";
import { openStorage, type StorageOptions } from "../durable-storage.ts";
import { DirectoryInUseError } from "../errors.ts";
import type { FileSystem } from "../file-system/file-system.ts";
import { segmentSequence } from "../log/segment-header.ts";
import { parseSnapshotName } from "../snapshots/snapshot-codec.ts";
import { HARD_STATE_FILE } from "./hard-state-file.ts";
import { findIdentity, IDENTITY_FILE, isUnassigned } from "./identity-file.ts";
import { hasRestoreMark, removeRestoreMark, setRestoreMark } from "./restore-mark.ts";

/**
 * The caller must hold the directory's lock. `done` is called with an error, or once everything is
 * durable.
 */
export function fillDirectory(
  options: StorageOptions,
  description: SnapshotDescription,
  chunks: IterableIterator<Uint8Array>,
  done: (error: Error | undefined) => void,
): void {
  const { fileSystem, directory } = options;
  fileSystem.makeDirectorySync(directory);
  clear(fileSystem, directory);
  const storage = openStorage({ ...options, writeReserve: undefined, isBeingFilled: true });
  storage.saveSnapshot(description, chunks, (error) => {
    storage.close(() => {
      if (error === undefined) removeRestoreMark(fileSystem, directory);
      done(error);
    });
  });
}

function clear(fileSystem: FileSystem, directory: string): void {
  const names = fileSystem.listSync(directory).filter(isNodeData);
  if (!hasRestoreMark(fileSystem, directory)) {
    const found = findIdentity(fileSystem, directory);
    const isFree = found === undefined ? names.length === 0 : isUnassigned(found);
    if (!isFree) throw new DirectoryInUseError(directory);
    setRestoreMark(fileSystem, directory);
  }
  for (const name of names) fileSystem.unlinkSync(`${directory}/${name}`);
  fileSystem.syncDirectorySync(directory);
}

/** Secrets and locks may be in the same directory. */
export function isNodeData(name: string): boolean {
  const isOfLog = segmentSequence(name) !== undefined || parseSnapshotName(name) !== undefined;
  return isOfLog || name === HARD_STATE_FILE || name === IDENTITY_FILE;
}

/** Returns the end of the log of a founder that has not had a leader yet. */
export function foundingIndexOf(snapshot: SnapshotDescription | undefined): LogIndex {
  return snapshot?.metadata.term === 0 ? snapshot.metadata.index : 0;
}
