/**
 * A layer in a temporary file. One command may change more than fits into memory, and the engine's
 * own file must not get those changes before a checkpoint. No later process reads this file, so it
 * is never flushed.
 *
 * A deletion is stored as an empty value, and every other value has one more byte in front.
 */
import type { BlockFile } from "./block-file.ts";
import {
  bytesOf,
  type Change,
  DELETED,
  engineRange,
  type ReadableLayer,
  type TextRange,
  textOf,
} from "./layer.ts";

const EMPTY = Buffer.alloc(0);
const IN_FRONT = Buffer.of(1);
const BYTES_PER_READ = 16 * 1024;
/** Its end is longer than any key. */
const EVERYTHING: TextRange = { start: "", end: "\xff".repeat(2_000), reverse: false };

export class SpilledLayer implements ReadableLayer {
  readonly #file: BlockFile;
  readonly #removeFile: () => void;
  #byteCount = 0;

  constructor(file: BlockFile, removeFile: () => void) {
    this.#file = file;
    this.#removeFile = removeFile;
  }

  get byteCount(): number {
    return this.#byteCount;
  }

  /** Takes over the changes of a newer layer. After an error, it may have some of them. */
  add(layer: ReadableLayer): void {
    this.#file.load(stored(layer.changes()));
    this.#byteCount += layer.byteCount;
  }

  get(key: string): Uint8Array | undefined {
    const value = this.#file.get(bytesOf(key));
    return value && original(value);
  }

  nextValue(range: TextRange, after: string | undefined): Change | undefined {
    return this.#read(range, after, 0)[0];
  }

  *changes(): IterableIterator<Change> {
    let after: string | undefined;
    do {
      const changes = this.#read(EVERYTHING, after, BYTES_PER_READ);
      yield* changes;
      after = changes.at(-1)?.[0];
    } while (after !== undefined);
  }

  release(): void {
    this.#file.close();
    this.#removeFile();
  }

  /** Returns the next changes, up to the one that reaches `bytesMax`. */
  #read(range: TextRange, after: string | undefined, bytesMax: number): readonly Change[] {
    const changes: Change[] = [];
    let byteCount = 0;
    this.#file.scan(engineRange(restOf(range, after)), (key, value) => {
      changes.push([textOf(key), original(value)]);
      byteCount += key.length + value.length;
      return byteCount < bytesMax;
    });
    return changes;
  }
}

function restOf(range: TextRange, after: string | undefined): TextRange {
  if (after === undefined) return range;
  return range.reverse ? { ...range, end: after } : { ...range, start: `${after}\0` };
}

function* stored(changes: Iterable<Change>): IterableIterator<Change> {
  for (const [key, value] of changes) {
    yield [key, value === DELETED ? EMPTY : Buffer.concat([IN_FRONT, value])];
  }
}

function original(value: Uint8Array): Uint8Array {
  return value.length === 0 ? DELETED : value.subarray(IN_FRONT.length);
}
