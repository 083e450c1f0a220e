/**
 * A file in the format of a snapshot, in which a state machine saves its state for its next start.
 * It may be missing or damaged at any time; then the start reads snapshots and log instead.
 *
 * - It is renamed after it was written, so it is complete unless the disk damages it.
 */
import type { Identity, SnapshotDescription } from "../contract.ts";
import { CorruptionError, FileSystemError } from "../errors.ts";
import type { FileSystem } from "../file-system/file-system.ts";
import type { DescribedSnapshot } from "./snapshot-codec.ts";
import { readSnapshotFileSync } from "./snapshot-store.ts";
import { writeSnapshot } from "./snapshot-writer.ts";

export interface StateFile {
  readonly fileSystem: FileSystem;
  readonly directory: string;
  readonly name: string;
}

/** Replaces the previous file. `done` is called once the new one is durable. */
export function saveStateFile(
  { fileSystem, directory, name }: StateFile,
  writer: Identity,
  description: SnapshotDescription,
  chunks: IterableIterator<Uint8Array>,
  isCancelled: () => boolean,
  done: (error: Error | undefined) => void,
): void {
  const path = `${directory}/${name}.tmp`;
  const file = { fileSystem, path, writer, isReadBack: false };
  writeSnapshot(file, description, chunks, isCancelled, (error) => {
    if (error !== undefined) {
      fileSystem.unlink(path, () => done(error));
      return;
    }
    fileSystem.rename(path, `${directory}/${name}`, (renameError) => {
      if (renameError !== undefined) done(renameError);
      else fileSystem.syncDirectory(directory, done);
    });
  });
}

/**
 * Returns undefined if there is no intact file. `onChunk` may have received some chunks by then.
 */
export function readStateFileSync(
  { fileSystem, directory, name }: StateFile,
  onChunk: (bytes: Uint8Array) => void,
): DescribedSnapshot | undefined {
  try {
    return readSnapshotFileSync(fileSystem, `${directory}/${name}`, onChunk);
  } catch (error) {
    if (error instanceof CorruptionError || error instanceof FileSystemError) return undefined;
    throw error;
  }
}

/** Removes the file durably, if there is one. */
export function removeStateFileSync({ fileSystem, directory, name }: StateFile): void {
  if (!fileSystem.listSync(directory).includes(name)) return;
  fileSystem.unlinkSync(`${directory}/${name}`);
  fileSystem.syncDirectorySync(directory);
}
