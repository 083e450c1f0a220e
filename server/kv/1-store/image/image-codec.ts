/**
 * The parts of an image as the chunks of a file. Each part belongs to a section:
 *
 *     section 1 | length 4 | beginning of the gap 4 | end of the gap 4 | the bytes outside the gap
 *
 * A part may continue in the next chunks, but its header is never cut.
 */
import { asBuffer } from "../bytes/bytes.ts";
import type { ImagePart } from "./image-parts.ts";

const HEADER_BYTES = 13;
/** Each chunk is one step of the writer, which takes about a millisecond. */
const CHUNK_BYTES = 512 * 1024;

export type Section = readonly [section: number, parts: Iterable<ImagePart>];

/** Each chunk must be used before the next one is asked for. */
export function* imageChunks(sections: Iterable<Section>): IterableIterator<Uint8Array> {
  const chunk = Buffer.allocUnsafeSlow(CHUNK_BYTES);
  let used = 0;
  for (const [section, parts] of sections) {
    for (const { bytes, gap = { from: bytes.length, to: bytes.length } } of parts) {
      if (used + HEADER_BYTES > CHUNK_BYTES) {
        yield chunk.subarray(0, used);
        used = 0;
      }
      used = chunk.writeUInt8(section, used);
      for (const number of [bytes.length, gap.from, gap.to])
        used = chunk.writeUInt32LE(number, used);
      for (let at = gap.from === 0 ? gap.to : 0; at < bytes.length; ) {
        if (used === CHUNK_BYTES) {
          yield chunk;
          used = 0;
        }
        const copied = asBuffer(bytes).copy(
          chunk,
          used,
          at,
          at < gap.from ? gap.from : bytes.length,
        );
        used += copied;
        at = at + copied === gap.from ? gap.to : at + copied;
      }
    }
  }
  yield chunk.subarray(0, used);
}

/** Puts the parts together again, each in a buffer of its own. */
export class ImageDecoder {
  readonly sections = new Map<number, Buffer[]>();
  #part: Buffer = Buffer.alloc(0);
  #gapFrom = 0;
  #gapTo = 0;
  /** The offset of the next byte in the part. */
  #filled = 0;

  push(bytes: Uint8Array): void {
    const chunk = asBuffer(bytes);
    for (let at = 0; at < chunk.length; ) {
      at += this.#filled === this.#part.length ? this.#begin(chunk, at) : this.#fill(chunk, at);
      if (this.#filled === this.#gapFrom) this.#filled = this.#gapTo;
    }
  }

  /** Returns how many bytes were taken, as `#fill` does. */
  #begin(chunk: Buffer, at: number): number {
    const section = chunk.readUInt8(at);
    this.#part = Buffer.allocUnsafeSlow(chunk.readUInt32LE(at + 1));
    this.#gapFrom = chunk.readUInt32LE(at + 5);
    this.#gapTo = chunk.readUInt32LE(at + 9);
    this.#filled = 0;
    const parts = this.sections.get(section) ?? [];
    parts.push(this.#part);
    this.sections.set(section, parts);
    return HEADER_BYTES;
  }

  #fill(chunk: Buffer, at: number): number {
    const end = this.#filled < this.#gapFrom ? this.#gapFrom : this.#part.length;
    const last = Math.min(chunk.length, at + end - this.#filled);
    const copied = chunk.copy(this.#part, this.#filled, at, last);
    this.#filled += copied;
    return copied;
  }
}
