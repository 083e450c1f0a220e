/**
 * The files that reserve space, for two purposes:
 * - "start": each start begins a new log file; without space for it, a node could neither serve
 *   reads nor vote. A start without other space turns a small file of zeros into its log.
 * - "write": overwrites may need space, too (`write-reserve.ts`).
 *
 * Removing a file frees space only if it owns its blocks, but a copy of the directory may share
 * them, and no call tells whether it does. So each process writes all files again. It also keeps
 * the last ones open without a name, where no later copy finds them.
 */
import { randomFillSync } from "node:crypto";
import { assert } from "../../raft/index.ts";
import { FileSystemError, isOutOfSpace } from "../errors.ts";
import type { Done, File, FileSystem } from "../file-system/file-system.ts";
import { ZEROS } from "./zeros.ts";

type Purpose = "start" | "write";

export const FILE_BYTES = 1024 * 1024;
/** Enough for about twenty elections. */
export const RESERVE_BYTES = 256 * 1024;
const LOGS = numbered("reserve", 4);
/** Empty files. Beside its log, a start needs inodes for its lock, and four to fill an engine. */
const INODES = numbered("inode-reserve", 12);
const NAMES = { start: [...LOGS, ...INODES], write: numbered("write-reserve", 22) } as const;
/** Enough for the largest batch. Each takes a descriptor, and is gone before the next start. */
const UNLINKED = NAMES.write.slice(-6);

function numbered(stem: string, count: number): readonly string[] {
  return Array.from({ length: count }, (_, at) => `${stem}-${at + 1}`);
}

export class ReserveFiles {
  readonly #fileSystem: FileSystem;
  readonly #directory: string;
  /** The value is the open file, if it is unlinked. */
  readonly #present = new Map<string, File | undefined>();
  /** The files whose blocks no earlier copy shares. */
  readonly #written = new Set(INODES);
  /** The files share this buffer, since an idle node would not collect one for each. */
  #buffer: Buffer | undefined;

  constructor(fileSystem: FileSystem, directory: string) {
    this.#fileSystem = fileSystem;
    this.#directory = directory;
    this.find([...NAMES.start, ...NAMES.write]);
  }

  /** Looks which of the files exist, since a start or an operator may have taken some. */
  find(names: readonly string[] = NAMES.start): void {
    const found = this.#fileSystem.listSync(this.#directory);
    for (const name of names) {
      if (found.includes(name)) this.#present.set(name, undefined);
      else this.#present.delete(name);
    }
  }

  /** The number of files for writes. */
  get count(): number {
    return NAMES.write.filter((name) => this.#present.has(name)).length;
  }

  /** Whether a file for writes is left from an earlier process, so that a copy may share it. */
  get mayBeShared(): boolean {
    return this.#present.has(this.#next("write") ?? "");
  }

  isComplete(purpose: Purpose): boolean {
    return this.#next(purpose) === undefined;
  }

  /**
   * The room may not suffice for all. Starts need their missing files most. Writes need files that
   * own their blocks, in the order in which they are dropped.
   */
  #next(purpose: Purpose): string | undefined {
    const names = NAMES[purpose];
    const missing = names.find((name) => !this.#present.has(name));
    const old = names.findLast((name) => this.#present.has(name) && !this.#written.has(name));
    return purpose === "start" ? (missing ?? old) : (old ?? missing);
  }

  writeNext(purpose: Purpose, fileSystem: FileSystem, done: (isWritten: boolean) => void): void {
    const name = this.#next(purpose);
    assert(name !== undefined, "a complete reserve is not written");
    const written = (file: File | undefined): void => {
      this.#present.set(name, file);
      this.#written.add(name);
      if (this.isComplete("write")) this.#buffer = undefined;
      done(true);
    };
    const path = this.#pathOf(name);
    const zeros = ZEROS.subarray(0, LOGS.includes(name) ? RESERVE_BYTES : 0);
    makeFile(fileSystem, path, purpose === "start" ? zeros : this.#randomBytes(), (error) => {
      if (error !== undefined) done(false);
      else if (UNLINKED.includes(name)) this.#unlinkOpen(path, written);
      else written(undefined);
    });
  }

  /** A file system may compress, so zeros would take no space. */
  #randomBytes(): Buffer {
    this.#buffer ??= Buffer.allocUnsafeSlow(FILE_BYTES);
    return randomFillSync(this.#buffer);
  }

  /** After a failure, the file keeps its name, and still reserves its space. */
  #unlinkOpen(path: string, done: (file: File | undefined) => void): void {
    this.#fileSystem.open(path, { access: "read" }, (_error, file) => {
      if (file === undefined) done(undefined);
      else {
        this.#fileSystem.unlink(path, (error) => {
          if (error === undefined) done(file);
          else file.close(() => done(undefined));
        });
      }
    });
  }

  /** Renames a file of zeros to `path`. Returns false if none is left. */
  takeAsLog(path: string): boolean {
    const name = LOGS.findLast((each) => this.#present.has(each));
    if (name !== undefined) this.#fileSystem.renameSync(this.#pathOf(name), path);
    return name !== undefined && this.#present.delete(name);
  }

  /**
   * Frees the space and the inode of one file. A start gets the files for writes first. Returns
   * false if none is left, or none can be removed.
   */
  drop(purpose: Purpose): boolean {
    if (purpose === "start" && this.drop("write")) return true;
    const name = NAMES[purpose].findLast((each) => this.#present.has(each));
    return name !== undefined && this.#drop(name);
  }

  dropUnlinked(): void {
    for (const [name, file] of this.#present) if (file !== undefined) this.#drop(name);
  }

  #drop(name: string): boolean {
    const file = this.#present.get(name);
    try {
      if (file === undefined) this.#fileSystem.unlinkSync(this.#pathOf(name));
      else file.closeSync();
    } catch (error) {
      if (!(error instanceof FileSystemError)) throw error;
      // An operator who looks for space may have removed the file. A failed close still closes.
      if (file === undefined && error.errno !== "ENOENT") return false;
    }
    return this.#present.delete(name);
  }

  /**
   * Tries whether an overwrite fails for lack of space. Only a full disk gives an answer. A start
   * writes the last named file again first, so that file is the least likely to share its blocks.
   */
  isOverwriteRefused(): boolean {
    const name = NAMES.write.findLast(
      (each) => this.#present.has(each) && !this.#present.get(each),
    );
    if (name === undefined) return false;
    try {
      const file = this.#fileSystem.openSync(this.#pathOf(name), { access: "write" });
      try {
        file.writeSync(randomFillSync(Buffer.allocUnsafeSlow(FILE_BYTES)), 0);
      } finally {
        file.closeSync();
      }
      return false;
    } catch (error) {
      if (!(error instanceof FileSystemError)) throw error;
      return isOutOfSpace(error);
    }
  }

  #pathOf(name: string): string {
    return `${this.#directory}/${name}`;
  }
}

/** Creates the file completely or not at all. A temporary file would keep every later try out. */
function makeFile(fileSystem: FileSystem, path: string, bytes: Uint8Array, made: Done): void {
  const temporary = `${path}.tmp`;
  const end: Done = (error) => {
    if (error === undefined) made(undefined);
    else fileSystem.unlink(temporary, () => made(error));
  };
  fileSystem.open(temporary, { access: "create" }, (openError, file) => {
    if (file === undefined) end(openError);
    file?.write(bytes, 0, (writeError) => {
      file.sync((syncError) => {
        file.close((closeError) => {
          const error = writeError ?? syncError ?? closeError;
          if (error !== undefined) end(error);
          else fileSystem.rename(temporary, path, end);
        });
      });
    });
  });
}
