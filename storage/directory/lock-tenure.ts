/**
 * Tells the owner of a directory whether it still has the lock, which another process may take once
 * it has not been renewed for `STALE_MS`.
 *
 * - For half that time after a renewal began, the answer needs no look at the disk. Both clocks
 *   must agree on that, because the monotonic one stands still while a machine is suspended.
 * - Later, the owner file decides. A successor changes it before it reads any data. So a write
 *   after which the file is unchanged is one that every successor will find.
 * - That file is read at once on a local disk, because a program may keep the thread pool busy for
 *   seconds. Only a file server, which may hang, is asked through the pool.
 * - A lost lock stays lost, and is neither renewed nor removed, because it is the successor's.
 */
import * as nodeFs from "node:fs";
import type { Clock } from "../../raft/index.ts";
import { errnoOf, isOutOfSpace, LockLostError } from "../errors.ts";
import { isOnFileServer } from "../file-system/disk-facts.ts";
import type { LockCheck } from "../file-system/locked-file-system.ts";

/** After this time without an update, the owner of a lock counts as gone. */
export const STALE_MS = 10_000;
const CERTAIN_MS = STALE_MS / 2;

export interface TenureOptions {
  readonly directory: string;
  readonly clock: Clock;
  /** Only shows that the machine was suspended. A jump costs a look at the disk, and no more. */
  readonly wallTimeMs: () => number;
  /** Called once if the lock is lost. The process must then stop using the directory. */
  readonly onCompromised?: ((error: Error) => void) | undefined;
}

interface Moment {
  readonly monotonicMs: number;
  readonly wallMs: number;
}

/** Both fields are undefined if there is no file, as after a start on a full disk. */
interface OwnerFile {
  readonly text: string | undefined;
  readonly changedMs: number | undefined;
}

type Done = (error: Error | null) => void;

export class LockTenure implements LockCheck {
  readonly #ownerPath: string;
  readonly #options: TenureOptions;
  readonly #isOnFileServer: boolean;
  #renewedAt: Moment;
  /** Undefined while the lock is being taken. */
  #written: OwnerFile | undefined;
  /** The lock was lost or released. */
  #isOver = false;

  /** Must be called before the lock is made. */
  constructor(ownerPath: string, options: TenureOptions) {
    this.#ownerPath = ownerPath;
    this.#options = options;
    this.#isOnFileServer = isOnFileServer(options.directory);
    this.#renewedAt = this.#now();
  }

  /** Must be called once this process has written the owner file. */
  begin(): void {
    const changedMs = this.#changedMs();
    this.#written = { text: changedMs === undefined ? undefined : this.#text(), changedMs };
  }

  isCertain(): boolean {
    if (!this.#isOnFileServer) return this.confirmSync();
    return !this.#isOver && (this.#written === undefined || this.#isRecent(this.#renewedAt));
  }

  /**
   * An answer that took long may be outdated, so the file is read again. That happens only once, or
   * a slow disk would never confirm the lock.
   */
  confirm(done: (isHeld: boolean) => void, mayRepeat = true): void {
    if (this.isCertain() || this.#isOver) {
      done(!this.#isOver);
      return;
    }
    const began = this.#now();
    nodeFs.readFile(this.#ownerPath, "utf8", (error, text) => {
      if (mayRepeat && !this.#isRecent(began)) this.confirm(done, false);
      else if (error === null && text === this.#written?.text) done(!this.#isOver);
      // The disk has just answered, so the rare cases may block.
      else done(this.confirmSync());
    });
  }

  /** Whether the lock is held. Reports its loss, or that it cannot be checked. */
  confirmSync(): boolean {
    try {
      if (this.#isHeld()) return true;
    } catch (error) {
      this.lose(error);
    }
    this.lose();
    return false;
  }

  #isHeld(): boolean {
    if (this.#isOver) return false;
    const written = this.#written;
    return written === undefined || this.#isRecent(this.#renewedAt) || this.#finds(written);
  }

  #isRecent({ monotonicMs, wallMs }: Moment): boolean {
    const { clock, wallTimeMs } = this.#options;
    return Math.max(clock.now() - monotonicMs, Math.abs(wallTimeMs() - wallMs)) < CERTAIN_MS;
  }

  lose(cause?: unknown): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#options.onCompromised?.(new LockLostError(this.#options.directory, cause));
  }

  /**
   * The file system for proper-lockfile, which by itself would renew or remove a successor's lock.
   * It removes a lock with `rmdir` at a release, and with `rmdirSync` when the process exits.
   */
  callsOfLockfile(beforeExit: () => void): object {
    return {
      mkdir: nodeFs.mkdir,
      stat: nodeFs.stat,
      utimes: (path: string, _accessed: Date, changed: Date, done: Done): void => {
        this.confirm((isHeld) => {
          if (isHeld) this.#renew(path, changed, done);
          else done(new LockLostError(this.#options.directory));
        });
      },
      rmdir: (path: string, done: Done): void => {
        if (this.#written === undefined) nodeFs.rmdir(path, done);
        else this.#release(path, done);
      },
      rmdirSync: (path: string): void => {
        beforeExit();
        if (this.#isHeld()) nodeFs.rmdirSync(path);
      },
    };
  }

  #renew(lock: string, time: Date, done: Done): void {
    const began = this.#now();
    touch(lock, time, (error) => {
      this.confirm((isHeld) => {
        if (error === null && isHeld) this.#renewedAt = began;
        done(error);
      });
    });
  }

  #release(lock: string, done: Done): void {
    const isHeld = this.#isHeld();
    this.#isOver = true;
    if (!isHeld) {
      done(null);
      return;
    }
    // The next owner may write its file as soon as the lock is gone.
    nodeFs.rm(this.#ownerPath, { force: true }, (earlier) => {
      nodeFs.rmdir(lock, (error) => done(earlier ?? error));
    });
  }

  #finds({ text, changedMs }: OwnerFile): boolean {
    const foundMs = this.#changedMs();
    if (foundMs === undefined || text === undefined) return foundMs === changedMs;
    try {
      return this.#text() === text;
    } catch (error) {
      // A process without a free descriptor cannot read the file, but may still have its lock.
      if (errnoOf(error) !== "EMFILE" && errnoOf(error) !== "ENFILE") throw error;
      return foundMs === changedMs;
    }
  }

  #text(): string {
    return nodeFs.readFileSync(this.#ownerPath, "utf8");
  }

  #changedMs(): number | undefined {
    return nodeFs.statSync(this.#ownerPath, { throwIfNoEntry: false })?.mtimeMs;
  }

  #now(): Moment {
    return { monotonicMs: this.#options.clock.now(), wallMs: this.#options.wallTimeMs() };
  }
}

/** Beyond a quota, btrfs refuses the call but shows the new time, and a start sees only that. */
function touch(path: string, time: Date, done: Done): void {
  nodeFs.utimes(path, time, time, (error) => {
    if (!isOutOfSpace(error)) done(error);
    else nodeFs.stat(path, (_, stats) => done(stats?.mtime.getTime() === +time ? null : error));
  });
}
