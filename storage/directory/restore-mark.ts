/**
 * A file that exists from before the first file of a restore until everything is durable. A node
 * that finds it does not start: a partial restore would be an empty founder, and two of those could
 * outvote the others.
 */
import { UnfinishedRestoreError } from "../errors.ts";
import { type FileSystem, replaceFileSync } from "../file-system/file-system.ts";

const MARK = "unfinished-restore";

export function hasRestoreMark(fileSystem: FileSystem, directory: string): boolean {
  return fileSystem.listSync(directory).includes(MARK);
}

export function refuseUnfinished(fileSystem: FileSystem, directory: string): void {
  if (hasRestoreMark(fileSystem, directory)) throw new UnfinishedRestoreError(directory);
}

export function setRestoreMark(fileSystem: FileSystem, directory: string): void {
  const leftover = `${MARK}.tmp`;
  if (fileSystem.listSync(directory).includes(leftover)) {
    fileSystem.unlinkSync(`${directory}/${leftover}`);
  }
  replaceFileSync(fileSystem, directory, MARK, Buffer.from("start again with --restore\n"));
}

export function removeRestoreMark(fileSystem: FileSystem, directory: string): void {
  fileSystem.unlinkSync(`${directory}/${MARK}`);
  fileSystem.syncDirectorySync(directory);
}
