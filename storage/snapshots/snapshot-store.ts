/**
 * The snapshot files of a data directory. A snapshot is written to another file, read back and
 * renamed, and counts once its name is durable. The two newest are kept, so that a damaged one can
 * be replaced by the one before and the log.
 */
import type { Clock, EntryId } from "../../raft/index.ts";
import type {
  Identity,
  ReceivedSnapshot,
  SnapshotDescription,
  SnapshotSink,
  SnapshotSource,
} from "../contract.ts";
import {
  CorruptionError,
  FileSystemError,
  IdentityMismatchError,
  isAllocationFailure,
} from "../errors.ts";
import type { File, FileSystem } from "../file-system/file-system.ts";
import { readOrDamage } from "../file-system/page-read.ts";
import { Jobs } from "../jobs.ts";
import {
  type DescribedSnapshot,
  parseSnapshotName,
  type SnapshotFile,
  snapshotName,
} from "./snapshot-codec.ts";
import { SnapshotParser } from "./snapshot-parser.ts";
import { SnapshotFileSink } from "./snapshot-receiver.ts";
import {
  readDescriptionSync,
  readSnapshotBytes,
  readSnapshotBytesSync,
  writeSnapshot,
} from "./snapshot-writer.ts";

const KEPT = 2;
/** Each read waits for a pass of the event loop, so one read fills a piece of a transfer. */
const SEND_BYTES = 4 * 1024 * 1024;

export interface StoredSnapshot {
  readonly file: SnapshotFile;
  readonly description: SnapshotDescription;
  readonly byteLength: number;
  /** The start did not need the file, so it is not known whether it is intact. */
  readonly isUnread?: boolean | undefined;
}

export interface SnapshotPlace {
  readonly fileSystem: FileSystem;
  readonly directory: string;
  readonly identity: Identity;
}

/** Returns the snapshot files in a directory by name, newest first, without reading them. */
export function listSnapshots(fileSystem: FileSystem, directory: string): readonly SnapshotFile[] {
  const files: SnapshotFile[] = [];
  for (const name of fileSystem.listSync(directory)) {
    const file = parseSnapshotName(name);
    if (file !== undefined) files.push(file);
  }
  return files.sort(newestFirst);
}

/** Reads and checks a whole snapshot. Throws CorruptionError for damage. */
export function verifySnapshotSync(place: SnapshotPlace, found: SnapshotFile): StoredSnapshot {
  return readStoredSync(place, found, readSnapshotBytesSync);
}

/** Reads only the description of a snapshot. Throws CorruptionError if it is damaged. */
export function describeSnapshotSync(place: SnapshotPlace, found: SnapshotFile): StoredSnapshot {
  return { ...readStoredSync(place, found, readDescriptionSync), isUnread: true };
}

function readStoredSync(
  { fileSystem, directory, identity }: SnapshotPlace,
  found: SnapshotFile,
  read: (file: File, parser: SnapshotParser) => DescribedSnapshot,
): StoredSnapshot {
  const path = `${directory}/${found.name}`;
  const file = fileSystem.openSync(path, { access: "read" });
  try {
    const parser = new SnapshotParser(path, () => {});
    const { metadata, summary, writer } = readOrDamage(path, () => read(file, parser));
    if (writer.clusterId !== identity.clusterId) {
      throw new IdentityMismatchError(`${path} is of cluster ${writer.clusterId}`);
    }
    if (metadata.index !== found.index || metadata.term !== found.term) {
      throw new CorruptionError(path, 0, "the snapshot is not the one its name says");
    }
    return { file: found, description: { metadata, summary }, byteLength: file.sizeSync() };
  } finally {
    file.closeSync();
  }
}

export interface SnapshotStoreOptions extends SnapshotPlace {
  readonly clock: Pick<Clock, "now">;
  readonly onFailure: (error: FileSystemError) => void;
}

export class SnapshotStore {
  readonly #fileSystem: FileSystem;
  readonly #directory: string;
  readonly #identity: Identity;
  readonly #clock: Pick<Clock, "now">;
  readonly #onFailure: (error: FileSystemError) => void;
  /** Newest first. */
  #files: SnapshotFile[];
  #newest: StoredSnapshot | undefined;
  #temporaries = 0;
  readonly #receivers = new Set<SnapshotFileSink>();
  /** Jobs that change the directory or read it for an installation. */
  readonly #jobs = new Jobs();
  #isClosing = false;

  constructor(
    options: SnapshotStoreOptions,
    found: readonly SnapshotFile[],
    newest: StoredSnapshot | undefined,
  ) {
    this.#fileSystem = options.fileSystem;
    this.#directory = options.directory;
    this.#identity = options.identity;
    this.#clock = options.clock;
    this.#onFailure = options.onFailure;
    this.#files = [...found];
    this.#newest = newest;
  }

  get newest(): StoredSnapshot | undefined {
    return this.#newest;
  }

  readSync(onChunk: (bytes: Uint8Array) => void): void {
    const newest = this.#newest;
    if (newest === undefined) return;
    readSnapshotFileSync(this.#fileSystem, this.#path(newest.file.name), onChunk);
  }

  /**
   * Abandons snapshots that are being saved, received or read, and completes renames and removals.
   * No job begins after this call.
   */
  close(done: () => void): void {
    this.#isClosing = true;
    for (const receiver of this.#receivers) receiver.abort();
    this.#jobs.end(done);
  }

  readonly #isCancelled = (): boolean => this.#isClosing;

  /** Reads and checks the newest snapshot's chunks. */
  read(onChunk: (bytes: Uint8Array) => void, tell: (error: Error | undefined) => void): void {
    const done = this.#jobs.begin(tell);
    const path = this.#path(this.#newest?.file.name ?? "");
    this.#fileSystem.open(path, { access: "read" }, (error, file) => {
      if (file === undefined) {
        done(error);
        return;
      }
      const parser = new SnapshotParser(path, onChunk);
      const pace = { isCancelled: this.#isCancelled, clock: this.#clock };
      readSnapshotBytes(file, parser, pace, (readError) => {
        file.close(() => done(readError));
      });
    });
  }

  save(
    description: SnapshotDescription,
    chunks: IterableIterator<Uint8Array>,
    tell: (error: Error | undefined) => void,
  ): void {
    const done = this.#jobs.begin(tell);
    const temporary = this.#temporary("save");
    const written = (error: Error | undefined, byteLength: number): void => {
      if (error !== undefined) {
        this.#fileSystem.unlink(temporary, () => done(error));
        return;
      }
      this.publish({ description, path: temporary, byteLength }, () => done(undefined));
    };
    const fileSystem = this.#fileSystem;
    const clock = this.#clock;
    const file = { fileSystem, path: temporary, writer: this.#identity, clock };
    writeSnapshot(file, description, chunks, this.#isCancelled, written);
  }

  /** Counts as a job until it ends. A transfer that begins too late has ended from the start. */
  receive(): SnapshotSink {
    const ended = this.#isClosing
      ? () => {}
      : this.#jobs.begin(() => this.#receivers.delete(receiver));
    const path = this.#temporary("receive");
    const receiver = new SnapshotFileSink(this.#fileSystem, path, this.#identity, ended);
    if (this.#isClosing) receiver.abort();
    else this.#receivers.add(receiver);
    return receiver;
  }

  /** A file that cannot be removed now is removed at the next start. */
  discard(received: ReceivedSnapshot): void {
    if (this.#isClosing) return;
    this.#fileSystem.unlink(
      received.path,
      this.#jobs.begin(() => {}),
    );
  }

  /**
   * Renames a verified temporary file. After a failure here it is unknown which snapshot on disk is
   * the newest, so it ends the process like a failed sync.
   */
  publish(verified: ReceivedSnapshot, tell: () => void): void {
    const done = this.#jobs.begin(tell);
    const { index, term } = verified.description.metadata;
    const file = { name: snapshotName(index, term), index, term };
    this.#fileSystem.rename(verified.path, this.#path(file.name), (renameError) => {
      if (renameError !== undefined) {
        this.#onFailure(renameError);
        return;
      }
      this.#fileSystem.syncDirectory(this.#directory, (syncError) => {
        if (syncError !== undefined) {
          this.#onFailure(syncError);
          return;
        }
        const { description, byteLength } = verified;
        this.#files = this.#files.filter((other) => other.name !== file.name);
        this.#files.push(file);
        this.#files.sort(newestFirst);
        if (this.#files[0] === file) this.#newest = { file, description, byteLength };
        this.#prune(done);
      });
    });
  }

  /**
   * Returns undefined if no snapshot is known to be intact, or if there is no file descriptor for
   * it.
   */
  open(): SnapshotSource | undefined {
    const newest = this.#newest;
    if (newest === undefined || newest.isUnread === true) return undefined;
    try {
      return openSnapshotFile(this.#fileSystem, this.#path(newest.file.name), newest);
    } catch (error) {
      if (error instanceof FileSystemError && isAllocationFailure(error)) return undefined;
      throw error;
    }
  }

  /** Checks the newest snapshot, unless the start has read it. */
  verify(done: (error: Error | undefined) => void): void {
    const unread = this.#newest;
    if (unread?.isUnread !== true) {
      done(undefined);
      return;
    }
    this.read(
      () => {},
      (error) => {
        const isReplaced = this.#newest !== unread;
        if (error === undefined && !isReplaced) this.#newest = { ...unread, isUnread: false };
        done(isReplaced ? undefined : error);
      },
    );
  }

  /**
   * Removes older ones one by one, each durably, so that the remaining ones are always the newest.
   */
  #prune(done: () => void): void {
    const oldest = this.#files.length > KEPT ? this.#files.at(-1) : undefined;
    if (oldest === undefined) {
      done();
      return;
    }
    this.#fileSystem.unlink(this.#path(oldest.name), (error) => {
      if (error !== undefined && error.errno !== "ENOENT") {
        this.#onFailure(error);
        return;
      }
      this.#files.pop();
      this.#fileSystem.syncDirectory(this.#directory, (syncError) => {
        if (syncError !== undefined) this.#onFailure(syncError);
        else this.#prune(done);
      });
    });
  }

  #temporary(purpose: string): string {
    this.#temporaries += 1;
    return this.#path(`snapshot-${purpose}-${this.#temporaries}.tmp`);
  }

  #path(name: string): string {
    return `${this.#directory}/${name}`;
  }
}

/** Passes on the chunks of a snapshot file after checking each. */
export function readSnapshotFileSync(
  fileSystem: FileSystem,
  path: string,
  onChunk: (bytes: Uint8Array) => void,
): DescribedSnapshot {
  const file = fileSystem.openSync(path, { access: "read" });
  try {
    return readSnapshotBytesSync(file, new SnapshotParser(path, onChunk));
  } finally {
    file.closeSync();
  }
}

/** Opens a verified snapshot file for sending. */
function openSnapshotFile(
  fileSystem: FileSystem,
  path: string,
  { description, byteLength }: Pick<StoredSnapshot, "description" | "byteLength">,
): SnapshotSource {
  const file = fileSystem.openSync(path, { access: "read" });
  return new OpenSnapshot(file, description, byteLength);
}

class OpenSnapshot implements SnapshotSource {
  readonly description: SnapshotDescription;
  readonly byteLength: number;
  readonly #file: File;
  #state: "idle" | "reading" | "closed" = "idle";

  constructor(file: File, description: SnapshotDescription, byteLength: number) {
    this.#file = file;
    this.description = description;
    this.byteLength = byteLength;
  }

  read(at: number, done: (error: Error | undefined, bytes: Uint8Array | undefined) => void): void {
    if (this.#state !== "idle") {
      done(new Error("the snapshot is closed, or being read"), undefined);
      return;
    }
    const left = this.byteLength - at;
    // The receiver may keep the bytes, so each piece is a separate buffer.
    const bytes = Buffer.allocUnsafeSlow(Math.min(left, SEND_BYTES));
    this.#state = "reading";
    this.#file.read(bytes, at, (error, bytesRead) => {
      if (this.#state === "closed") {
        this.#file.close(() => done(new Error("the snapshot is closed"), undefined));
        return;
      }
      this.#state = "idle";
      if (error !== undefined) done(error, undefined);
      else done(undefined, bytesRead === 0 ? undefined : bytes.subarray(0, bytesRead));
    });
  }

  close(): void {
    if (this.#state === "closed") return;
    const isReading = this.#state === "reading";
    this.#state = "closed";
    if (!isReading) this.#file.close(() => {});
  }
}

function newestFirst(a: EntryId, b: EntryId): number {
  return b.index - a.index || b.term - a.term;
}
