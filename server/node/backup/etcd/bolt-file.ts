/**
 * Reads a file of bbolt, the database of etcd: named buckets, each a B+tree of pages. Only the
 * pages on the path to the current entry are in memory.
 *
 *     page      id 8 | flags 2 | count 2 | further pages 4 | elements of 16 bytes | their data
 *     meta      magic 4 | version 4 | page size 4 | flags 4 | root 16 | 16 more | transaction 8
 *     branch    offset 4 | key length 4 | child page 8
 *     leaf      flags 4 | offset 4 | key length 4 | value length 4
 *     bucket    root page 8 | sequence 8 | its only page, if the root is 0
 *
 * Numbers are little-endian, and offsets count from their element. Whatever points outside its page
 * or the file is a MalformedError.
 */
import { MalformedError } from "../../../../storage/index.ts";

const MAGIC = 0xed0c_daed;
const VERSION = 2;
const HEADER_BYTES = 16;
const ELEMENT_BYTES = 16;
const META_BYTES = HEADER_BYTES + 56;
const BRANCH = 1;
const LEAF = 2;
/** Far more than any tree needs. */
const DEPTH_MAX = 64;

export function isBolt(head: Buffer): boolean {
  return head.length >= META_BYTES && head.readUInt32LE(HEADER_BYTES) === MAGIC;
}

export interface Bytes {
  readonly size: number;
  read(at: number, length: number): Buffer;
}

export type BoltEntry = readonly [key: Buffer, value: Buffer];

export class BoltFile {
  readonly #bytes: Bytes;
  readonly #pageBytes: number;
  readonly #buckets = new Map<string, Buffer>();

  constructor(bytes: Bytes) {
    this.#bytes = bytes;
    const first = this.#read(0, META_BYTES);
    const version = first.readUInt32LE(HEADER_BYTES + 4);
    if (version !== VERSION) throw new MalformedError(`its database has version ${version}`);
    this.#pageBytes = first.readUInt32LE(HEADER_BYTES + 8);
    if (this.#pageBytes < META_BYTES) throw new MalformedError("its pages are too small");
    // Transactions write the two meta pages in turn.
    const second = this.#read(this.#pageBytes, META_BYTES);
    const meta = numberAt(second, 64) > numberAt(first, 64) ? second : first;
    for (const [name, bucket] of this.#walk(this.#page(numberAt(meta, 32)), 0, new Set())) {
      this.#buckets.set(name.toString("latin1"), bucket);
    }
  }

  has(bucket: string): boolean {
    return this.#buckets.has(bucket);
  }

  /** Yields the entries in the order of their keys. A missing bucket has none. */
  *entries(name: string): Generator<BoltEntry> {
    const bucket = this.#buckets.get(name);
    if (bucket === undefined) return;
    const root = numberAt(bucket, 0);
    yield* this.#walk(root === 0 ? bucket.subarray(16) : this.#page(root), 0, new Set());
  }

  *#walk(page: Buffer, depth: number, seen: Set<number>): Generator<BoltEntry> {
    const header = within(page, 0, HEADER_BYTES);
    const flags = header.readUInt16LE(8);
    const count = header.readUInt16LE(10);
    if (flags !== BRANCH && flags !== LEAF) throw new MalformedError("a page is not of a tree");
    for (let index = 0; index < count; index += 1) {
      const at = HEADER_BYTES + index * ELEMENT_BYTES;
      const element = within(page, at, ELEMENT_BYTES);
      if (flags === LEAF) {
        const keyAt = at + element.readUInt32LE(4);
        const key = within(page, keyAt, element.readUInt32LE(8));
        yield [key, within(page, keyAt + key.length, element.readUInt32LE(12))];
        continue;
      }
      const child = numberAt(element, 8);
      if (seen.has(child) || depth === DEPTH_MAX) throw new MalformedError("its pages are no tree");
      yield* this.#walk(this.#page(child), depth + 1, seen.add(child));
    }
  }

  #page(id: number): Buffer {
    const at = id * this.#pageBytes;
    const page = this.#read(at, this.#pageBytes);
    if (numberAt(page, 0) !== id) throw new MalformedError(`page ${id} has another number`);
    const further = page.readUInt32LE(12);
    return further === 0 ? page : this.#read(at, (1 + further) * this.#pageBytes);
  }

  #read(at: number, length: number): Buffer {
    if (at + length > this.#bytes.size) throw new MalformedError("a page is beyond its end");
    return this.#bytes.read(at, length);
  }
}

function within(page: Buffer, at: number, length: number): Buffer {
  if (at + length > page.length) throw new MalformedError("an entry is beyond its page");
  return page.subarray(at, at + length);
}

function numberAt(bytes: Buffer, at: number): number {
  return Number(within(bytes, at, 8).readBigUInt64LE());
}
