/**
 * A value in pieces as a `ByteRange`, so that stores and operations pass it like any other value.
 * Its length and checksum cost nothing, but `bytes` copies the whole value.
 */
import { type ByteRange, copyOf, lengthOf, wholeOf } from "../bytes/byte-range.ts";
import type { PieceNode } from "./piece-node.ts";
import {
  detachedTree,
  type Edit,
  editedTree,
  partsOf,
  readTree,
  rootWithoutPieces,
  treeOf,
} from "./piece-tree.ts";

export class PiecedValue implements ByteRange {
  readonly from = 0;
  readonly to: number;
  /** A store keeps the root and not this object, which may have a copy of the whole value. */
  readonly root: PieceNode;
  #bytes: Buffer | undefined;

  constructor(root: PieceNode) {
    this.root = root;
    this.to = root.length;
  }

  get bytes(): Buffer {
    this.#bytes ??= readTree(this.root, 0, this.to);
    return this.#bytes;
  }

  get checksum(): number {
    return this.root.checksum.crc;
  }
}

/** A value may keep so many other bytes of its entry alive: less than its leaves count for. */
const BESIDE_VALUE_BYTES_MAX = 2_048;
/** The first edit copies a value out of its entry, and is charged for much less. */
const SHARED_ENTRY_BYTES_MAX = 1.5 * 1024 * 1024;

/**
 * Cuts a value into pieces, unless it has pieces already. The value must not be empty. It is not
 * copied if it fills the memory of `entryData`, whose bytes never change.
 */
export function inPieces(value: ByteRange, entryData?: Uint8Array): PiecedValue {
  if (value instanceof PiecedValue) return value;
  const { buffer } = value.bytes;
  const bytesMax = Math.min(lengthOf(value) + BESIDE_VALUE_BYTES_MAX, SHARED_ENTRY_BYTES_MAX);
  const isEntry = buffer === entryData?.buffer && buffer.byteLength <= bytesMax;
  return new PiecedValue(treeOf(value, isEntry));
}

/** Returns a value that stays valid after writes, and that may be written to another key. */
export function keptValueOf(value: ByteRange): ByteRange {
  return value instanceof PiecedValue ? new PiecedValue(detachedTree(value.root)) : copyOf(value);
}

/** Returns a value of which only the length is left. Reading its bytes throws. */
export function droppedValue(length: number): PiecedValue {
  return new PiecedValue(rootWithoutPieces(length, { crc: 0, factor: 0 }));
}

export function rootOf(value: ByteRange | undefined): PieceNode | undefined {
  return value instanceof PiecedValue ? value.root : undefined;
}

/** Returns the bytes of any value without a copy. They are valid as long as the value. */
export function partsOfValue(value: ByteRange): Iterable<Buffer> {
  if (value instanceof PiecedValue) return partsOf(value.root);
  return [value.bytes.subarray(value.from, value.to)];
}

/** A value without pieces is cut first. Missing bytes before the edit become zeros. */
export function editedValue(value: ByteRange, edit: Edit): PiecedValue {
  return new PiecedValue(
    editedTree(lengthOf(value) === 0 ? undefined : inPieces(value).root, edit),
  );
}

/** Returns the bytes from `from` up to `to`, as far as the value has them. */
export function sliceOf(value: ByteRange, from: number, to: number): ByteRange {
  const end = Math.min(to, lengthOf(value));
  const start = Math.min(from, end);
  if (value instanceof PiecedValue) return wholeOf(readTree(value.root, start, end));
  return { bytes: value.bytes, from: value.from + start, to: value.from + end };
}
