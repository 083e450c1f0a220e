/**
 * The map of bytes on disk below a durable engine. Its data may be damaged, so the caller verifies
 * it. Types only.
 */

/** The value undefined deletes the key. */
export type DiskChange = readonly [key: Buffer, value: Buffer | undefined];

export interface DiskEntry {
  readonly key: Buffer;
  readonly value: Buffer;
}

export type DiskDone = (error: Error | undefined) => void;

export interface DiskSpace {
  readonly fileBytes: number;
  /** The part of the file that has entries. */
  readonly usedBytes: number;
  readonly freeDiskBytes: () => number;
}

export interface DiskMap {
  readonly space: DiskSpace;
  get(key: Buffer): Buffer | undefined;
  /**
   * Returns the entry with the highest key that is not above this one, or with `isBelow`, that is
   * below it.
   */
  last(key: Buffer, isBelow: boolean): DiskEntry | undefined;
  /**
   * Writes in the background. When `done` is called, all changes are durable and readable, or none
   * is. Only one call at a time. The bytes must not change any more.
   */
  write(changes: readonly DiskChange[], done: DiskDone): void;
  /** Writes synchronously. Without `isDurable`, the changes become durable with the next flush. */
  writeSync(changes: readonly DiskChange[], isDurable: boolean): void;
  flush(done: DiskDone): void;
  /** Waits until the disk has finished its writes. */
  wait(): void;
  /** Reads everything in the background. `done` gets an error if a part cannot be read. */
  readThrough(isCancelled: () => boolean, done: DiskDone): void;
  /** Runs a function after the delay and after other work. */
  after(delayMs: number, run: () => void): void;
  close(): void;
}
