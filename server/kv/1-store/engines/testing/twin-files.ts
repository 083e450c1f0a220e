/**
 * Simulated engine files on a disk. Their content outlives the process that wrote it. A power
 * failure loses unflushed data, and bits can flip.
 */

import type { DiskChange, DiskDone, DiskEntry, DiskMap, DiskSpace } from "../durable/disk-map.ts";
import type { EngineFiles } from "../durable/durable-engines.ts";
import { BtreeEngine } from "./btree.ts";

interface Held {
  entries: BtreeEngine;
  isFlushed: boolean;
  /** What the file reports, whatever its entries are. */
  space?: DiskSpace;
}

const ALL = { start: Buffer.alloc(0), end: Buffer.of(255, 255), reverse: false };

/** The disk of one machine. */
export class TwinDisk {
  readonly held = new Map<number, Held>();

  /**
   * Simulates a power failure before the operating system has written any page, so that unflushed
   * files are unreadable.
   */
  cutPower(): void {
    for (const [number, { isFlushed }] of this.held) if (!isFlushed) this.held.delete(number);
  }

  /**
   * Flips a bit in a key or a value. `below` returns a random number. Returns false if there is no
   * data.
   */
  rot(below: (limit: number) => number): boolean {
    const files = [...this.held.values()];
    const file = files[below(Math.max(files.length, 1))];
    const entries: (readonly [Buffer, Buffer])[] = [];
    file?.entries.scan(
      ALL,
      (key, value) => entries.push([Buffer.from(key), Buffer.from(value)]) > 0,
    );
    const victim = entries[below(Math.max(entries.length, 1))];
    if (file === undefined || victim === undefined) return false;
    const part = victim[below(4) === 0 || victim[1].length === 0 ? 0 : 1];
    const at = below(part.length);
    part[at] = (part[at] ?? 0) ^ (1 << below(8));
    file.entries = new BtreeEngine();
    for (const [key, value] of entries) file.entries.put(key, value);
    return true;
  }
}

/**
 * The files as one process sees them. `after` runs a function later, if the process still exists.
 */
export class TwinFiles implements EngineFiles {
  readonly #disk: TwinDisk;
  readonly #after: (run: () => void) => void;

  constructor(disk: TwinDisk, after: (run: () => void) => void) {
    this.#disk = disk;
    this.#after = after;
  }

  get numbers(): readonly number[] {
    return [...this.#disk.held.keys()];
  }

  open(number: number): DiskMap {
    const held = this.#disk.held.get(number) ?? { entries: new BtreeEngine(), isFlushed: false };
    this.#disk.held.set(number, held);
    return new TwinMap(held, this.#after);
  }

  remove(number: number): void {
    this.#disk.held.delete(number);
  }
}

class TwinMap implements DiskMap {
  readonly #held: Held;
  readonly #after: (run: () => void) => void;

  constructor(held: Held, after: (run: () => void) => void) {
    this.#held = held;
    this.#after = after;
  }

  get space(): DiskSpace {
    return this.#held.space ?? { fileBytes: 0, usedBytes: 0, freeDiskBytes: () => 0 };
  }

  get(key: Buffer): Buffer | undefined {
    const value = this.#held.entries.get(key);
    return value === undefined ? undefined : Buffer.from(value);
  }

  last(key: Buffer, isBelow: boolean): DiskEntry | undefined {
    let found: DiskEntry | undefined;
    const end = isBelow ? key : Buffer.concat([key, Buffer.of(0)]);
    this.#held.entries.scan({ start: ALL.start, end, reverse: true }, (foundKey, value) => {
      found = { key: Buffer.from(foundKey), value: Buffer.from(value) };
      return false;
    });
    return found;
  }

  write(changes: readonly DiskChange[], done: DiskDone): void {
    this.#after(() => {
      this.writeSync(changes, true);
      done(undefined);
    });
  }

  writeSync(changes: readonly DiskChange[], isDurable: boolean): void {
    this.#held.isFlushed ||= isDurable;
    for (const [key, value] of changes) {
      if (value === undefined) this.#held.entries.delete(key);
      else this.#held.entries.put(key, value);
    }
  }

  flush(done: DiskDone): void {
    this.#after(() => {
      this.#held.isFlushed = true;
      done(undefined);
    });
  }

  wait(): void {}

  readThrough(_isCancelled: () => boolean, done: DiskDone): void {
    this.#after(() => done(undefined));
  }

  after(_delayMs: number, run: () => void): void {
    this.#after(run);
  }

  /** Does nothing, because other readers may still use the file. */
  close(): void {}
}
