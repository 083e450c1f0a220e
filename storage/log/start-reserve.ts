/**
 * Reserves space for starts on a full disk. Each start begins a new log file; without space for it,
 * a node could neither serve reads nor vote. So some small files of zeros are kept, and a start
 * without other space turns one of them into its log.
 */
import { FileSystemError } from "../errors.ts";
import type { Done, FileSystem } from "../file-system/file-system.ts";
import { Jobs } from "../jobs.ts";
import { ZEROS } from "./zeros.ts";

/** Enough for about twenty elections. */
export const RESERVE_BYTES = 256 * 1024;
const NAMES = ["reserve-1", "reserve-2", "reserve-3", "reserve-4"] as const;
/** Empty files. Beside its log, a start needs inodes for its lock, and four to fill an engine. */
const INODE_NAMES = Array.from({ length: 12 }, (_, at) => `inode-reserve-${at + 1}`);
const ALL_NAMES = [...NAMES, ...INODE_NAMES];

/**
 * Creates missing files while the node runs, if there is space. It also writes the others again,
 * because a copy of the directory may share their blocks.
 */
export class StartReserve {
  readonly #fileSystem: FileSystem;
  readonly #directory: string;
  readonly #jobs = new Jobs();
  readonly #written = new Set<string>();
  #isFilling = false;
  #isClosing = false;

  constructor(fileSystem: FileSystem, directory: string) {
    this.#fileSystem = fileSystem;
    this.#directory = directory;
  }

  fill(): void {
    if (this.#isFilling || this.#isClosing) return;
    const present = new Set(this.#fileSystem.listSync(this.#directory));
    const missing = ALL_NAMES.filter((name) => !present.has(name));
    const old = NAMES.filter((name) => present.has(name) && !this.#written.has(name));
    this.#write([...missing, ...old]);
  }

  #write([name, ...others]: readonly string[]): void {
    if (name === undefined || this.#isClosing) return;
    this.#isFilling = true;
    const made = this.#jobs.begin((error: FileSystemError | undefined) => {
      this.#isFilling = false;
      if (error !== undefined) return;
      this.#written.add(name);
      this.#write(others);
    });
    const zeros = ZEROS.subarray(0, INODE_NAMES.includes(name) ? 0 : RESERVE_BYTES);
    makeReserveFile(this.#fileSystem, `${this.#directory}/${name}`, zeros, made);
  }

  /** Calls `done` when nothing accesses the directory any more. */
  close(done: () => void): void {
    this.#isClosing = true;
    this.#jobs.end(done);
  }
}

/** Creates the file completely or not at all. */
export function makeReserveFile(
  fileSystem: FileSystem,
  path: string,
  bytes: Uint8Array,
  made: Done,
): void {
  const temporary = `${path}.tmp`;
  const giveUp = (error: FileSystemError): void => {
    fileSystem.unlink(temporary, () => made(error));
  };
  fileSystem.open(temporary, { access: "create" }, (openError, file) => {
    if (file === undefined) {
      made(openError);
      return;
    }
    file.write(bytes, 0, (writeError) => {
      file.sync((syncError) => {
        file.close((closeError) => {
          const error = writeError ?? syncError ?? closeError;
          if (error !== undefined) giveUp(error);
          else fileSystem.rename(temporary, path, made);
        });
      });
    });
  });
}

/** Renames one of the files to `path`. Returns false if none is left. */
export function takeStartReserve(fileSystem: FileSystem, directory: string, path: string): boolean {
  const present = new Set(fileSystem.listSync(directory));
  const name = NAMES.findLast((reserved) => present.has(reserved));
  if (name === undefined) return false;
  fileSystem.renameSync(`${directory}/${name}`, path);
  return true;
}

/** Removes one of the files to free its inode and its space. Returns false if none is left. */
export function dropStartReserve(fileSystem: FileSystem, directory: string): boolean {
  const present = new Set(fileSystem.listSync(directory));
  const name = ALL_NAMES.findLast((reserved) => present.has(reserved));
  if (name !== undefined) fileSystem.unlinkSync(`${directory}/${name}`);
  return name !== undefined;
}

/** Creates a file of zeros. If there is not enough space, the file is removed again. */
export function createZeroFile(fileSystem: FileSystem, path: string, byteLength: number): void {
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
