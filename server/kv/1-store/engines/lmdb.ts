/**
 * An engine in a file, based on LMDB, for more data than memory. The operating system caches
 * recently used data. The user installs the package `lmdb`.
 *
 * - Background writes become durable transaction by transaction, on a thread of LMDB.
 * - LMDB reads through a memory mapping, and crashes the process if the file has a hole. It does
 *   not verify data (durable/block-file.ts does).
 */
import {
  closeSync,
  existsSync,
  fdatasync,
  mkdirSync,
  open,
  readdirSync,
  read as readFile,
  rmSync,
  statfsSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import type { Database, open as openDatabase, RootDatabase } from "lmdb";
import { LockLostError, spaceOf } from "../../../../storage/index.ts";
import { SystemClock } from "../../../platform/clock.ts";
import type { DiskChange, DiskDone, DiskEntry, DiskMap, DiskSpace } from "./durable/disk-map.ts";
import type { EngineFiles } from "./durable/durable-engines.ts";
import { withLockInMemory } from "./lmdb-lock.ts";

/** The part of the package that is used. */
export interface Lmdb {
  readonly open: typeof openDatabase;
}

const clock = new SystemClock();
const FILE = "data.mdb";
/** The first transactions of a file need less than this. */
const FIRST_BYTES = 64 * 1024;
/**
 * Keys are read in random order, so reading the surrounding pages would only displace others. The
 * types of the package lack this option.
 */
const WITHOUT_READ_AHEAD = { noReadAhead: true };
/** The transaction is committed when the call returns, but the disk is not flushed. */
const COMMITTED_NOT_FLUSHED: number = 0x10002;
const READ_BYTES = 1024 * 1024;
/** Limits the rate to 100 MB per second, because others need the disk, too. */
const READ_PAUSE_MS = 10;

class LmdbMap implements DiskMap {
  readonly #path: string;
  readonly #database: RootDatabase<Buffer, Buffer>;
  readonly #confirmLock: () => boolean;

  constructor({ open }: Lmdb, directory: string, confirmLock: () => boolean) {
    this.#confirmLock = confirmLock;
    mkdirSync(directory, { recursive: true });
    this.#path = join(directory, FILE);
    if (!existsSync(this.#path)) requireRoom(this.#path);
    this.#database = withLockInMemory(this.#path, (path) =>
      open<Buffer, Buffer>({
        path,
        keyEncoding: "binary",
        encoder: { encode: (bytes: Buffer) => bytes, decode: copyOfValue },
        overlappingSync: false,
        eventTurnBatching: false,
        ...WITHOUT_READ_AHEAD,
      }),
    );
    if (statSync(this.#path).size < this.space.fileBytes) {
      this.close();
      throw new Error("the end of the file is missing");
    }
  }

  get space(): DiskSpace {
    const freeDiskBytes = (): number => spaceOf(statfsSync(this.#path)).freeBytes;
    return { ...sizesOf(this.#database), freeDiskBytes };
  }

  get(key: Buffer): Buffer | undefined {
    return this.#database.get(key);
  }

  last(key: Buffer, isBelow: boolean): DiskEntry | undefined {
    const range = { start: key, exclusiveStart: isBelow, reverse: true, limit: 1 };
    for (const entry of entriesOf(this.#database, range)) {
      return { key: Buffer.from(entry.key), value: entry.value };
    }
    return undefined;
  }

  write(changes: readonly DiskChange[], done: DiskDone): void {
    if (!this.#confirmLock()) {
      clock.soon(() => done(new LockLostError(this.#path)));
      return;
    }
    const written = this.#database.batch(() => {
      for (const [key, value] of changes) {
        if (value === undefined) void this.#database.remove(key);
        else void this.#database.put(key, value);
      }
    });
    settled(written).then(
      () => {
        // Later reads must see what was written.
        this.#database.resetReadTxn();
        done(undefined);
      },
      (error) => done(error instanceof Error ? error : new Error(String(error))),
    );
  }

  writeSync(changes: readonly DiskChange[], isDurable: boolean): void {
    if (!this.#confirmLock()) throw new LockLostError(this.#path);
    const work = (): void => {
      for (const [key, value] of changes) {
        if (value === undefined) this.#database.removeSync(key);
        else this.#database.putSync(key, value);
      }
    };
    if (isDurable) this.#database.transactionSync(work);
    else this.#database.transactionSync(work, COMMITTED_NOT_FLUSHED);
  }

  flush(done: DiskDone): void {
    open(this.#path, "r+", (error, fd) => {
      if (error !== null) {
        done(error);
        return;
      }
      fdatasync(fd, (syncError) => {
        closeSync(fd);
        done(syncError ?? undefined);
      });
    });
  }

  wait(): void {
    // Waits for the transaction in progress, whose writer gets its result.
    this.#database.transactionSync(() => {}, COMMITTED_NOT_FLUSHED);
  }

  readThrough(isCancelled: () => boolean, done: DiskDone): void {
    open(this.#path, "r", (error, fd) => {
      if (error !== null) {
        done(error);
        return;
      }
      const buffer = Buffer.allocUnsafeSlow(READ_BYTES);
      const next = (position: number): void => {
        readFile(fd, buffer, 0, READ_BYTES, position, (readError, bytesRead) => {
          if (readError === null && bytesRead > 0 && !isCancelled()) {
            clock.after(READ_PAUSE_MS, () => next(position + bytesRead));
            return;
          }
          closeSync(fd);
          done(readError ?? undefined);
        });
      };
      next(0);
    });
  }

  after(delayMs: number, run: () => void): void {
    if (delayMs === 0) clock.soon(run);
    else clock.after(delayMs, run);
  }

  close(): void {
    // No caller needs the result any more.
    this.#database.close().catch(() => {});
  }
}

/** Throws before LMDB begins a file without space, after which it could not be asked again. */
function requireRoom(path: string): void {
  try {
    writeFileSync(path, Buffer.alloc(FIRST_BYTES));
  } finally {
    rmSync(path, { force: true });
  }
}

/**
 * Copies into the pool of Node.js; the package would allocate a buffer for each block. It passes a
 * longer buffer whose `length` it has overridden.
 */
function copyOfValue(bytes: Uint8Array): Buffer {
  const copy = Buffer.allocUnsafe(bytes.length);
  copy.set(bytes.subarray(0, bytes.length));
  return copy;
}

/** LMDB reports the reason of a failure in a separate promise, which is rejected, too. */
async function settled(part: Promise<boolean>): Promise<void> {
  try {
    await part;
  } catch (error) {
    if (!(error instanceof Error) || !("commitError" in error)) throw error;
    await error.commitError;
    throw error;
  }
}

/** The types of the package lack the result of this call. */
function sizesOf(database: Database<Buffer, Buffer>): Omit<DiskSpace, "freeDiskBytes"> {
  const stats = database.getStats() as Record<string, number>;
  const { lastPageNumber = 0, pageSize = 0 } = stats;
  const { treeBranchPageCount = 0, treeLeafPageCount = 0, overflowPages = 0 } = stats;
  return {
    fileBytes: (lastPageNumber + 1) * pageSize,
    usedBytes: (treeBranchPageCount + treeLeafPageCount + overflowPages) * pageSize,
  };
}

function entriesOf(
  database: Database<Buffer, Buffer>,
  range: Parameters<Database["getRange"]>[0],
): Iterable<DiskEntry> {
  return database.getRange(range);
}

/** Each file is in a directory with its number as the name. */
export class LmdbFiles implements EngineFiles {
  readonly #lmdb: Lmdb;
  readonly #directory: string;
  readonly #confirmLock: () => boolean;

  constructor(lmdb: Lmdb, directory: string, confirmLock: () => boolean) {
    this.#confirmLock = confirmLock;
    this.#lmdb = lmdb;
    this.#directory = directory;
  }

  get numbers(): readonly number[] {
    if (!existsSync(this.#directory)) return [];
    return readdirSync(this.#directory)
      .filter((name) => /^\d+$/u.test(name))
      .map(Number);
  }

  open(number: number): DiskMap {
    if (!this.#confirmLock()) throw new LockLostError(this.#directory);
    return new LmdbMap(this.#lmdb, join(this.#directory, String(number)), this.#confirmLock);
  }

  remove(number: number): void {
    // After a loss of the lock, the file may be the one that the successor uses.
    if (!this.#confirmLock()) return;
    rmSync(join(this.#directory, String(number)), { recursive: true, force: true });
  }
}
