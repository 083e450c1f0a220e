/**
 * An image is a copy of the buffers of the stores in memory, from which the same build continues
 * without reading single records (docs/design/disk.md). Each class writes its own parts, and reads
 * them back in the same order.
 */
import { assert } from "../../../../raft/index.ts";

const NUMBER_BYTES = 8;

export interface ImagePart {
  /** Valid until the store changes. */
  readonly bytes: Uint8Array;
  /** Unused bytes, which may be old memory of the process. They are left out. */
  readonly gap?: { readonly from: number; readonly to: number } | undefined;
}

export type ImageParts = Generator<ImagePart, void>;

/** The parts of the stores by their place beside the first one, which has `FIRST_STORE`. */
export type StoreImages<Parts> = ReadonlyMap<number, Parts>;

export const FIRST_STORE = 32;

export function numbersPart(numbers: readonly number[]): ImagePart {
  const bytes = Buffer.allocUnsafe(NUMBER_BYTES * numbers.length);
  numbers.forEach((number, at) => void bytes.writeDoubleLE(number, NUMBER_BYTES * at));
  return { bytes };
}

/** Hands out the parts of one store. Their file has passed its checksums. */
export class ImageReader {
  readonly #parts: (Buffer | undefined)[];
  #next = 0;

  constructor(parts: Buffer[]) {
    this.#parts = parts;
  }

  get isAtEnd(): boolean {
    return this.#next === this.#parts.length;
  }

  /** The buffer has its own memory, and belongs to the caller. */
  bytes(): Buffer {
    const part = this.#parts[this.#next];
    assert(part !== undefined, "an image has the parts that its build writes");
    this.#parts[this.#next++] = undefined;
    return part;
  }

  /** For the bytes of an `Int32Array`. */
  words(): Int32Array {
    const { buffer, byteOffset, length } = this.bytes();
    return new Int32Array(buffer, byteOffset, length / Int32Array.BYTES_PER_ELEMENT);
  }

  numbers(): number[] {
    const bytes = this.bytes();
    const numbers: number[] = [];
    for (let at = 0; at < bytes.length; at += NUMBER_BYTES) {
      const number = bytes.readDoubleLE(at);
      // A field that once gets a number on the heap stays slower in all objects of its class.
      numbers.push(number === (number | 0) ? number | 0 : number);
    }
    return numbers;
  }
}
