/**
 * A leaf of the tree: neighbouring records in one slotted page outside the JavaScript heap.
 *
 *     slots, sorted by key | free space | cells | prefix of all keys
 *
 * - A new cell takes free space, and a removed one leaves a gap. Without free space, or with too
 *   many gaps, the cells move to a new page whose size fits them. So a half-full leaf wastes no
 *   memory.
 * - No cell changes in a page that a hold shares. So a copy of a leaf needs only its own slots.
 */

import { assert } from "../../../../raft/index.ts";
import { type ByteRange, copyRange, lengthOf, sharedLength, textOf } from "../bytes/byte-range.ts";
import { viewOf } from "../bytes/bytes.ts";
import { equalBytes } from "../bytes/equal-bytes.ts";
import { copyWords } from "../bytes/words.ts";
import { type ImageParts, type ImageReader, numbersPart } from "../image/image-parts.ts";
import type { ByteString } from "../records/record.ts";
import { Cell, keyAt, lengthAt, type NewCell, plainBytesAt, suffixAt } from "./cell.ts";
import type { Pages } from "./pages.ts";
import { hintAt, hintOf, offsetAt, SLOT_BYTES, setSlot } from "./slot.ts";

const PAGE_BYTES_MAX = 2 ** 16;
/** Counted with whole keys, so that the cells also fit into a page when the prefix gets shorter. */
const PLAIN_BYTES_MAX = PAGE_BYTES_MAX / 2;
/** The free space of a new page. Less would save memory, but move the cells more often. */
const FREE_PART = 1 / 6;
const FREE_BYTES_MIN = 512;
/** A page shrinks when its gaps and its free space exceed this part of its contents. */
const UNUSED_PART_MAX = 2 / 3;
/**
 * The limit after a removal at either end of a leaf, as in a queue, whose other cells will soon be
 * removed, too.
 */
const DRAINED_PART_MAX = 3;
/** A page also shrinks when it exceeds what `--state-bytes-max` counts by this part. */
const UNCOUNTED_PART_MAX = 1 / 4;
const NO_PAGE: Buffer = Buffer.alloc(0);

/** The cells of a leaf from one index up to another. */
type Slice = readonly [leaf: Leaf, from: number, to: number];

export class Leaf {
  readonly kind = "leaf";
  readonly epoch: number;
  count = 0;
  readonly #pages: Pages;
  #page = NO_PAGE;
  #pageEpoch = 0;
  /** The page itself, or a copy of its slots once the leaf has left the present tree. */
  #slots = NO_PAGE;
  #prefixLength = 0;
  /** The end of the free space. */
  #cellsAt = 0;
  /** The size of the cells with whole keys. */
  #plainBytes = 0;
  /** The index at which the last search ended. */
  #finger = 0;
  /** The long values by the index of their cell; undefined if there are none. */
  #longValues: (Buffer | undefined)[] | undefined;

  constructor(pages: Pages) {
    this.#pages = pages;
    this.epoch = pages.epoch;
  }

  /**
   * Returns a leaf that collects sorted cells for `takeAll`. Its page has no prefix and room for a
   * full leaf, so the cells are moved only once. It is in no tree, and its page is not counted.
   */
  static collector(pages: Pages): Leaf {
    const leaf = new Leaf(pages);
    leaf.#page = Buffer.allocUnsafeSlow(PAGE_BYTES_MAX);
    leaf.#slots = leaf.#page;
    leaf.#cellsAt = PAGE_BYTES_MAX;
    return leaf;
  }

  /** Moves the cells of a collector to a new leaf. */
  takeAll(): Leaf {
    const leaf = this.#pack([[this, 0, this.count]]);
    this.count = 0;
    this.#cellsAt = PAGE_BYTES_MAX;
    this.#plainBytes = 0;
    this.#longValues = undefined;
    return leaf;
  }

  *image(): ImageParts {
    const long =
      this.#longValues?.flatMap((bytes, index) => (bytes ? [{ bytes, index }] : [])) ?? [];
    const sizes = [this.count, this.#prefixLength, this.#cellsAt, this.#plainBytes];
    yield numbersPart([...sizes, ...long.map(({ index }) => index)]);
    yield { bytes: this.#withoutGaps(), gap: { from: SLOT_BYTES * this.count, to: this.#cellsAt } };
    yield* long;
  }

  /** Returns a copy of the page with zeros in place of removed cells. */
  #withoutGaps(): Buffer {
    const page = this.#page;
    const copy = Buffer.alloc(page.length);
    page.copy(copy, 0, 0, SLOT_BYTES * this.count);
    page.copy(copy, page.length - this.#prefixLength, page.length - this.#prefixLength);
    for (let index = 0; index < this.count; index += 1) {
      const at = this.#offsetOf(index);
      copyBytes(page, at, at + plainBytesAt(page, at) - this.#prefixLength, copy, at);
    }
    return copy;
  }

  static fromImage(pages: Pages, image: ImageReader): Leaf {
    const leaf = new Leaf(pages);
    const [count = 0, prefixLength = 0, cellsAt = 0, plainBytes = 0, ...long] = image.numbers();
    leaf.count = count;
    leaf.#page = pages.adopt(image.bytes());
    leaf.#slots = leaf.#page;
    leaf.#pageEpoch = leaf.epoch;
    leaf.#prefixLength = prefixLength;
    leaf.#cellsAt = cellsAt;
    leaf.#plainBytes = plainBytes;
    for (const index of long) {
      leaf.#longValues ??= new Array(count);
      leaf.#longValues[index] = pages.adopt(image.bytes());
    }
    return leaf;
  }

  /** Above 1, the leaf must be split. */
  fullness(countMax: number): number {
    return Math.max(this.count / countMax, this.#plainBytes / PLAIN_BYTES_MAX);
  }

  at(index: number): Cell {
    const longValue = this.#longValues?.[index];
    return new Cell(this.#page, this.#offsetOf(index), this.#prefixLength, longValue);
  }

  /** Returns the index of a key, or the complement (`~`) of the index that the key would get. */
  search(key: ByteRange): number {
    const side = this.#compareWithPrefix(key);
    if (side !== 0) return side < 0 ? ~0 : ~this.count;
    const slots = this.#slots;
    const hint = hintOf(key.bytes, key.from + this.#prefixLength, key.to);
    let low = 0;
    let high = this.count;
    // Queues and the fields of one hash are used in order, so most keys are next to the key of the
    // last search.
    let middle = Math.min(this.#finger, high - 1);
    for (let isFirst = true; low < high; isFirst = false) {
      this.#finger = middle;
      const order = hint - hintAt(slots, middle) || this.#compareWithCell(key, middle);
      if (order === 0) return middle;
      if (order < 0) high = middle;
      else low = middle + 1;
      middle = isFirst ? middle + Math.sign(order) : (low + high) >> 1;
    }
    this.#finger = low;
    return ~low;
  }

  /** Returns the number of keys before this one. */
  rankOf(key: ByteRange): number {
    const index = this.search(key);
    return index < 0 ? ~index : index;
  }

  /**
   * `isLast`: this is the last leaf of the tree, where new collections add their records.
   */
  insert(index: number, cell: NewCell, isLast = false): void {
    const freeBytes = this.#cellsAt - SLOT_BYTES * (this.count + 1);
    const hasRoom = cell.plainBytes - this.#prefixLength <= freeBytes;
    if (!hasRoom || this.#compareWithPrefix(cell.key) !== 0) this.#repack(cell, isLast);
    const slot = SLOT_BYTES * index;
    if (index < this.count) this.#page.copyWithin(slot + SLOT_BYTES, slot, SLOT_BYTES * this.count);
    this.#cellsAt -= cell.plainBytes - this.#prefixLength;
    cell.write(this.#page, this.#cellsAt, this.#prefixLength);
    this.#link(index);
    if (cell.isLong) {
      const value = this.#pages.allocate(lengthOf(cell.value));
      copyRange(cell.value, value, 0);
      this.#longValues ??= new Array(this.count);
      this.#longValues.splice(index, 0, value);
    } else this.#longValues?.splice(index, 0, undefined);
    this.count += 1;
    this.#plainBytes += cell.plainBytes;
  }

  replace(index: number, cell: NewCell): void {
    const offset = this.#offsetOf(index);
    const growth = cell.plainBytes - plainBytesAt(this.#page, offset);
    const isLong = cell.isLong || this.#longValues?.[index] !== undefined;
    if (growth > 0 || isLong || this.#pages.isShared(this.#pageEpoch)) {
      this.#unlink(index);
      this.insert(index, cell);
    } else {
      cell.write(this.#page, offset, this.#prefixLength);
      this.#plainBytes += growth;
    }
    if (growth < 0) this.#shrink(false);
  }

  remove(index: number): void {
    this.#unlink(index);
    this.#shrink(index === 0 || index === this.count);
  }

  /** Returns a new leaf that takes over the page. This leaf keeps its records for the holds. */
  fork(): Leaf {
    const fork = new Leaf(this.#pages);
    fork.#adopt(this);
    fork.#longValues = this.#longValues?.slice();
    this.#slots = Buffer.allocUnsafeSlow(SLOT_BYTES * this.count);
    this.#page.copy(this.#slots);
    this.#pages.retain(this.#slots.length, this.epoch);
    return fork;
  }

  /** Returns two leaves of about the same size that replace this one, and the key between them. */
  split(): readonly [Leaf, ByteString, Leaf] {
    const middle = this.#plainBytes > PLAIN_BYTES_MAX ? this.#middleByBytes() : this.count >> 1;
    this.#free();
    const left = this.#pack([[this, 0, middle]]);
    return [left, textOf(this.#keyAt(middle)), this.#pack([[this, middle, this.count]])];
  }

  /** Returns a leaf that replaces this one and the next. */
  merge(next: Leaf): Leaf {
    this.#free();
    next.#free();
    return this.#pack([this, next].map((leaf) => [leaf, 0, leaf.count]));
  }

  #middleByBytes(): number {
    let middle = 0;
    for (let bytes = 0; 2 * bytes < this.#plainBytes; middle += 1) {
      bytes += plainBytesAt(this.#page, this.#offsetOf(middle));
    }
    return middle;
  }

  #offsetOf(index: number): number {
    return offsetAt(this.#slots, index);
  }

  #keyAt(index: number): ByteRange {
    return keyAt(this.#page, this.#offsetOf(index), this.#prefixLength);
  }

  /** Returns 0 if the key begins with the prefix. */
  #compareWithPrefix({ bytes, from, to }: ByteRange): number {
    const page = this.#page;
    const prefixAt = page.length - this.#prefixLength;
    const length = Math.min(to - from, this.#prefixLength);
    const at = equalBytes(bytes, from, page, prefixAt, length);
    if (at < length) return (bytes[from + at] ?? 0) - (page[prefixAt + at] ?? 0);
    return length - this.#prefixLength;
  }

  /** The key must begin with the prefix. */
  #compareWithCell({ bytes, from, to }: ByteRange, index: number): number {
    const page = this.#page;
    const offset = this.#offsetOf(index);
    const otherTo = from + lengthAt(page, offset);
    const end = Math.min(to, otherTo);
    let at = from + this.#prefixLength;
    const distance = suffixAt(page, offset) - at;
    at += equalBytes(bytes, at, page, at + distance, end - at);
    return at < end ? (bytes[at] ?? 0) - (page[at + distance] ?? 0) : to - otherTo;
  }

  /** Points a slot to the cell that was written last. */
  #link(index: number): void {
    const page = this.#page;
    const from = suffixAt(page, this.#cellsAt);
    const to = from + lengthAt(page, this.#cellsAt) - this.#prefixLength;
    setSlot(page, index, this.#cellsAt, hintOf(page, from, to));
  }

  #unlink(index: number): void {
    this.#plainBytes -= plainBytesAt(this.#page, this.#offsetOf(index));
    const slot = SLOT_BYTES * index;
    this.#page.copyWithin(slot, slot + SLOT_BYTES, SLOT_BYTES * this.count);
    this.count -= 1;
    const longValue = this.#longValues?.splice(index, 1)[0];
    // The epoch of a long value is not kept, so the value counts for every hold.
    if (longValue !== undefined) this.#pages.free(longValue, 1);
  }

  #shrink(isAtEnd: boolean): void {
    const used = usedBytes(this.count, this.#plainBytes, this.#prefixLength);
    const counted = usedBytes(this.count, this.#plainBytes, 0);
    const bytesMax = isAtEnd
      ? (1 + DRAINED_PART_MAX) * used
      : Math.min((1 + UNUSED_PART_MAX) * used, (1 + UNCOUNTED_PART_MAX) * counted);
    if (this.#page.length > bytesMax + 2 * FREE_BYTES_MIN) this.#repack();
  }

  #repack(coming?: NewCell, isLast = false): void {
    this.#free();
    this.#adopt(this.#pack([[this, 0, this.count]], coming, isLast ? UNUSED_PART_MAX : FREE_PART));
  }

  #free(): void {
    if (this.#page !== NO_PAGE) this.#pages.free(this.#page, this.#pageEpoch);
  }

  #adopt(other: Leaf): void {
    this.count = other.count;
    this.#page = other.#page;
    this.#slots = other.#page;
    this.#pageEpoch = other.#pageEpoch;
    this.#prefixLength = other.#prefixLength;
    this.#cellsAt = other.#cellsAt;
    this.#plainBytes = other.#plainBytes;
    this.#longValues = other.#longValues;
  }

  /**
   * Returns a new leaf with these cells, whose prefix and free space also fit `coming`, which is
   * inserted next.
   */
  #pack(slices: readonly Slice[], coming?: NewCell, freePart = FREE_PART): Leaf {
    const leaf = new Leaf(this.#pages);
    const outerKeys = coming === undefined ? [] : [coming.key];
    let count = outerKeys.length;
    for (const [source, from, to] of slices) {
      if (from < to) outerKeys.push(source.#keyAt(from), source.#keyAt(to - 1));
      count += to - from;
      leaf.#plainBytes += source.#plainBytesBetween(from, to);
    }
    const [first] = outerKeys;
    if (first === undefined) return leaf;
    const prefixLength = Math.min(...outerKeys.map((key) => sharedLength(first, key)));
    const used = usedBytes(count, leaf.#plainBytes + (coming?.plainBytes ?? 0), prefixLength);
    assert(used < PAGE_BYTES_MAX, "the cells of a leaf fit into a page");
    const freeBytes = Math.max(FREE_BYTES_MIN, Math.floor(used * freePart));
    leaf.#page = this.#pages.allocate(Math.min(used + freeBytes, PAGE_BYTES_MAX));
    leaf.#slots = leaf.#page;
    leaf.#pageEpoch = leaf.epoch;
    leaf.#prefixLength = prefixLength;
    leaf.#cellsAt = leaf.#page.length - prefixLength;
    copyBytes(first.bytes, first.from, first.from + prefixLength, leaf.#page, leaf.#cellsAt);
    for (const [source, from, to] of slices) {
      if (source.#prefixLength === prefixLength) leaf.#appendRuns(source, from, to);
      else leaf.#appendWithNewPrefix(source, from, to);
      source.#longValues?.slice(from, to).forEach((value, index) => {
        if (value === undefined) return;
        leaf.#longValues ??= new Array(coming === undefined ? count : count - 1);
        leaf.#longValues[leaf.count - (to - from) + index] = value;
      });
    }
    return leaf;
  }

  #plainBytesBetween(from: number, to: number): number {
    if (to - from === this.count) return this.#plainBytes;
    let bytes = 0;
    for (let at = from; at < to; at += 1) bytes += plainBytesAt(this.#page, this.#offsetOf(at));
    return bytes;
  }

  /** Most cells lie directly below the cell of the previous key, and one call copies such a run. */
  #appendRuns(source: Leaf, from: number, to: number): void {
    const page = source.#page;
    let runFrom = 0;
    let runTo = 0;
    for (let index = from; index < to; index += 1) {
      const offset = source.#offsetOf(index);
      const byteCount = plainBytesAt(page, offset) - this.#prefixLength;
      if (offset + byteCount !== runFrom) {
        copyBytes(page, runFrom, runTo, this.#page, this.#cellsAt);
        runTo = offset + byteCount;
      }
      runFrom = offset;
      this.#cellsAt -= byteCount;
      setSlot(this.#page, this.count++, this.#cellsAt, hintAt(source.#slots, index));
    }
    copyBytes(page, runFrom, runTo, this.#page, this.#cellsAt);
  }

  #appendWithNewPrefix(source: Leaf, from: number, to: number): void {
    const page = source.#page;
    const words = viewOf(page);
    const target = viewOf(this.#page);
    const restored = Math.max(0, source.#prefixLength - this.#prefixLength);
    const dropped = Math.max(0, this.#prefixLength - source.#prefixLength);
    for (let index = from; index < to; index += 1) {
      const offset = source.#offsetOf(index);
      const suffix = suffixAt(page, offset);
      const plainBytes = plainBytesAt(page, offset);
      this.#cellsAt -= plainBytes - this.#prefixLength;
      let at = copyWords(words, offset, suffix, target, this.#cellsAt);
      at = copyWords(words, page.length - restored, page.length, target, at);
      copyWords(words, suffix + dropped, offset + plainBytes - source.#prefixLength, target, at);
      this.#link(this.count++);
    }
  }
}

function usedBytes(count: number, plainBytes: number, prefixLength: number): number {
  return plainBytes + count * (SLOT_BYTES - prefixLength) + prefixLength;
}

function copyBytes(bytes: Buffer, from: number, to: number, target: Buffer, at: number): void {
  copyRange({ bytes, from, to }, target, at);
}
