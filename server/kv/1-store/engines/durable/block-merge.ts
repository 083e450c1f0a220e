/**
 * Merges sorted changes into the blocks of a file. Long blocks are split, and short ones are joined
 * with the next.
 *
 * - The result of `take` must be written atomically: before and after it, the ranges of the blocks
 *   follow each other without a gap. So an interrupted merge can be repeated.
 */
import { assert } from "../../../../../raft/index.ts";
import { checksum } from "../../../../../storage/index.ts";
import { compareRanges, wholeOf } from "../../bytes/byte-range.ts";
import { asBuffer } from "../../bytes/bytes.ts";
import { type ApartValue, Block, encodeBlock, encodeEntry, keyOfEntry } from "./block.ts";
import type { DiskChange } from "./disk-map.ts";
import { bytesOf, type Change, DELETED } from "./layer.ts";

/** With their keys and the overhead of LMDB, four of them fit on a page of 4 KiB. */
const BLOCK_BYTES = 950;
const SHORT_BLOCK_BYTES = BLOCK_BYTES / 4;
/** Longer values are separate entries, so that a block can be written without them. */
const NEAR_BYTES_MAX = 1_300;
/** After many deletions, this many empty blocks are joined at a time. */
const JOINED_MAX = 50;
/** A long key counts as several changes, because it takes pages of memory until it is written. */
const KEY_BYTES_PER_CHANGE = 128;
/** So does a long value, because it is checked and copied. */
const VALUE_BYTES_PER_CHANGE = 2048;

export interface BlockSource {
  blockOf(key: Buffer): Block;
  blockBehind(block: Block): Block;
  keyOfBlock(start: Buffer): Buffer;
  keyOfValue(number: number): Buffer;
  mintNumber(): number;
}

/** The ranges of consecutive blocks. */
export type Span = Pick<Block, "start" | "end">;

export function beginsIn(block: Block, { start, end }: Span): boolean {
  return !isBefore(block, start) && (end === undefined || isBefore(block, end));
}

export class BlockMerge {
  readonly #source: BlockSource;
  readonly #changes: Iterator<Change>;
  #next: Change | undefined;
  #nextKey = bytesOf("");
  /** Sorted blocks that later changes may affect, and that cannot be read yet. */
  #written: Block[] = [];
  #toWrite: DiskChange[] = [];
  #extraUnwritten = 0;
  #firstStart: Buffer | undefined;

  constructor(source: BlockSource, changes: Iterator<Change>) {
    this.#source = source;
    this.#changes = changes;
    this.#pass();
  }

  get isDone(): boolean {
    return this.#next === undefined;
  }

  /** The number of blocks that `take` would return. A long value counts as several. */
  get unwritten(): number {
    return this.#toWrite.length + this.#extraUnwritten;
  }

  /** The changes that `take` would return leave all blocks outside of it as they are. */
  get span(): Span | undefined {
    return this.#firstStart && { start: this.#firstStart, end: this.#written.at(-1)?.end };
  }

  work(countMax: number): void {
    for (let left = countMax; left > 0 && !this.isDone; ) left -= this.#run(left);
  }

  /** Returns the changes to write now. They must be readable before the next merge. */
  take(): readonly DiskChange[] {
    const taken = this.#toWrite;
    this.#toWrite = [];
    this.#extraUnwritten = 0;
    this.#written = [];
    this.#firstStart = undefined;
    return taken;
  }

  /** Changes a block, and the following ones as long as it is too short. */
  #run(countMax: number): number {
    let left = countMax;
    let block = this.#blockOf(this.#nextKey);
    const { start } = block;
    this.#firstStart ??= start;
    const entries: Buffer[] = [];
    let byteCount = 0;
    for (let joined = 0; ; joined += 1) {
      const before = entries.length;
      left -= this.#change(block, entries, left);
      for (let at = before; at < entries.length; at += 1) byteCount += entries[at]?.length ?? 0;
      const isEnough = byteCount >= SHORT_BLOCK_BYTES || joined === JOINED_MAX || left <= 0;
      if (isEnough || block.end === undefined) break;
      block = this.#blockBehind(block);
      this.#toWrite.push([this.#source.keyOfBlock(block.start), undefined]);
    }
    this.#emit(start, block.end, entries, byteCount);
    return Math.max(countMax - left, 1);
  }

  /** Adds the rest of the block after the changes, and returns their number. */
  #change(block: Block, entries: Buffer[], countMax: number): number {
    let at = 0;
    let count = 0;
    while (count < countMax && this.#next !== undefined) {
      const key = this.#nextKey;
      const value = this.#next[1];
      if (!block.isBeforeEnd(key)) break;
      const found = block.search(key);
      for (; at < found; at += 1) entries.push(block.entryAt(at));
      if (block.hasKeyAt(at, key)) {
        this.#removeApart(block.valueAt(at));
        at += 1;
      }
      if (value !== DELETED) entries.push(encodeEntry(key, this.#placed(value)));
      count += 1 + Math.floor(key.length / KEY_BYTES_PER_CHANGE) + extraChangesOf(value);
      this.#pass();
    }
    for (; at < block.count; at += 1) entries.push(block.entryAt(at));
    return count;
  }

  #placed(value: Uint8Array): Uint8Array | ApartValue {
    if (value.length <= NEAR_BYTES_MAX) return value;
    const number = this.#source.mintNumber();
    this.#toWrite.push([this.#source.keyOfValue(number), asBuffer(value)]);
    this.#extraUnwritten += extraChangesOf(value);
    return { number, length: value.length, checksum: checksum(value) };
  }

  #removeApart(value: Buffer | ApartValue): void {
    if (value instanceof Uint8Array) return;
    this.#toWrite.push([this.#source.keyOfValue(value.number), undefined]);
  }

  /** Splits the entries into blocks of about the same length. */
  #emit(
    first: Buffer,
    end: Buffer | undefined,
    entries: readonly Buffer[],
    byteCount: number,
  ): void {
    // A key may be longer than a block should be.
    const roomBytes = Math.max(SHORT_BLOCK_BYTES, BLOCK_BYTES - first.length);
    const parts = Math.max(1, Math.ceil(byteCount / roomBytes));
    const written: Block[] = [];
    let start = first;
    let from = 0;
    let bytes = 0;
    for (const [at, entry] of entries.entries()) {
      bytes += entry.length;
      const next = entries[at + 1];
      if (next === undefined || bytes + next.length / 2 < byteCount / parts) continue;
      const nextStart = keyOfEntry(next);
      written.push(this.#put(start, nextStart, entries.slice(from, at + 1)));
      start = nextStart;
      from = at + 1;
      bytes = 0;
    }
    written.push(this.#put(start, end, entries.slice(from)));
    const later = end === undefined ? [] : this.#written.filter((each) => !isBefore(each, end));
    this.#written = [...written, ...later];
  }

  #put(start: Buffer, end: Buffer | undefined, entries: readonly Buffer[]): Block {
    const bytes = encodeBlock(start, end, entries);
    this.#toWrite.push([this.#source.keyOfBlock(start), bytes]);
    return new Block(start, bytes);
  }

  #blockOf(key: Buffer): Block {
    return this.#written.find((block) => block.covers(key)) ?? this.#source.blockOf(key);
  }

  #blockBehind(block: Block): Block {
    const { end } = block;
    assert(end !== undefined, "another block follows");
    return this.#written.find(({ start }) => start.equals(end)) ?? this.#source.blockBehind(block);
  }

  #pass(): void {
    const next = this.#changes.next();
    const before = this.#next;
    this.#next = next.done === true ? undefined : next.value;
    if (this.#next !== undefined) this.#nextKey = bytesOf(this.#next[0]);
    if (before === undefined || this.#next === undefined) return;
    assert(before[0] < this.#next[0], "the changes of a merge are sorted");
  }
}

function extraChangesOf(value: Uint8Array): number {
  return Math.floor(value.length / VALUE_BYTES_PER_CHANGE);
}

function isBefore({ start }: Block, key: Buffer): boolean {
  return compareRanges(wholeOf(start), wholeOf(key)) < 0;
}
