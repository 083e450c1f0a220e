/**
 * A layer in a temporary file. One command may change more than fits into memory, and the engine's
 * own file must not get those changes before a checkpoint. No later process reads this file, so it
 * is never flushed.
 *
 *     16 | key     the value
 *     17 | key     nothing: the key was deleted, unless it has a value again
 */
import type { BlockFile } from "./block-file.ts";
import {
  bytesOf,
  type Change,
  DELETED,
  engineRange,
  merged,
  type ReadableLayer,
  type TextRange,
  textOf,
} from "./layer.ts";

/** Behind these bytes, recent-blocks.ts still tells the kinds of keys apart. */
const VALUES = "\x10";
const DELETIONS = "\x11";
const END = "\x12";
const NOTHING = Buffer.alloc(0);
const BYTES_PER_READ = 16 * 1024;

export class SpilledLayer implements ReadableLayer {
  readonly #file: BlockFile;
  readonly #removeFile: () => void;
  #byteCount = 0;
  #hasDeletions = false;

  constructor(file: BlockFile, removeFile: () => void) {
    this.#file = file;
    this.#removeFile = removeFile;
  }

  get byteCount(): number {
    return this.#byteCount;
  }

  get hasDeletions(): boolean {
    return this.#hasDeletions;
  }

  /** Takes over the changes of a newer layer. After an error, the file may have some of them. */
  add(layer: ReadableLayer): void {
    this.#hasDeletions ||= layer.hasDeletions;
    this.#file.load(entriesOf(layer));
    this.#byteCount += layer.byteCount;
  }

  get(key: string): Uint8Array | undefined {
    return this.#file.get(bytesOf(VALUES + key)) ?? (this.hasDeleted(key) ? DELETED : undefined);
  }

  hasDeleted(key: string): boolean {
    return this.#hasDeletions && this.#file.get(bytesOf(DELETIONS + key)) !== undefined;
  }

  nextValue({ start, end, reverse }: TextRange, after: string | undefined): Change | undefined {
    const from = after === undefined || reverse ? start : `${after}\0`;
    const to = after !== undefined && reverse ? after : end;
    return this.#read({ start: VALUES + from, end: VALUES + to, reverse }, 0)[0];
  }

  changes(): IterableIterator<Change> {
    return merged([this.#changesIn(VALUES, DELETIONS), this.#changesIn(DELETIONS, END)]);
  }

  release(): void {
    this.#file.close();
    this.#removeFile();
  }

  *#changesIn(prefix: string, end: string): IterableIterator<Change> {
    for (let start = prefix; ; ) {
      const entries = this.#read({ start, end, reverse: false }, BYTES_PER_READ);
      const last = entries.at(-1);
      if (last === undefined) return;
      for (const [key, value] of entries) yield [key, prefix === VALUES ? value : DELETED];
      start = `${prefix}${last[0]}\0`;
    }
  }

  /** Returns entries without their prefix, up to the one that reaches `bytesMax`. */
  #read(range: TextRange, bytesMax: number): readonly Change[] {
    const entries: Change[] = [];
    let byteCount = 0;
    this.#file.scan(engineRange(range), (key, value) => {
      entries.push([textOf(key.subarray(1)), value]);
      byteCount += key.length + value.length;
      return byteCount < bytesMax;
    });
    return entries;
  }
}

function* entriesOf(layer: ReadableLayer): IterableIterator<Change> {
  const deleted: string[] = [];
  for (const [key, value] of layer.changes()) {
    if (value === DELETED) deleted.push(key);
    yield [VALUES + key, value];
  }
  for (const key of deleted) yield [DELETIONS + key, NOTHING];
}
