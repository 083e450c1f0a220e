/**
 * Splits a byte stream into frames, however it was split into chunks. It does not interpret the
 * frames: the same class finds sealed records in a stream, and messages in the records.
 *
 * Invariants: `push` is called only after `next` returned undefined. A frame that is complete
 * within one chunk is not copied, and any other frame at most once, when its end has arrived. So
 * the length field reserves no memory. The caller must not change a chunk.
 */
import { assert } from "../../../../raft/index.ts";
import { PeerProtocolError } from "../errors.ts";

/** Describes the frames of a stream. Each begins with its length, little-endian in four bytes. */
export interface Framing {
  readonly prefixBytes: number;
  /** The limits for the size of what follows the prefix. */
  readonly bodyBytesMin: number;
  readonly bodyBytesMax: number;
  /** Returns the body of a whole frame. Throws a `PeerProtocolError` if the frame is damaged. */
  open(frame: Buffer): Buffer;
  /**
   * The same for a frame in parts, of which the first has the whole prefix. It is for bodies that
   * continue each other as one stream, and so need not be joined.
   */
  openParts?(parts: readonly Buffer[]): Buffer[];
}

const EMPTY = Buffer.alloc(0);
/** Short parts of a frame are joined, since each part takes memory besides its bytes. */
const JOINED_BYTES_MAX = 1024;

export class FrameReader {
  readonly #framing: Framing;
  #chunk: Buffer = EMPTY;
  #offset = 0;
  /** The parts of a frame that has not arrived completely. */
  #partial: Buffer[] = [];
  #partialBytes = 0;
  /** The parts of a checked body that `next` has not returned yet. */
  #opened: Buffer[] = [];

  constructor(framing: Framing) {
    this.#framing = framing;
  }

  /** Whether the stream is between two frames, where it may end. */
  get isAtBoundary(): boolean {
    if (this.#opened.length > 0) return false;
    return this.#partialBytes === 0 && this.#offset === this.#chunk.length;
  }

  push(chunk: Buffer): void {
    assert(this.#offset === this.#chunk.length, "the chunk before is used up");
    this.#chunk = chunk;
    this.#offset = 0;
  }

  /**
   * Returns the body of the next frame, or undefined if it has not arrived completely. With
   * `openParts`, one body may take several calls.
   */
  next(): Buffer | undefined {
    if (this.#opened.length > 0) return this.#opened.shift();
    if (this.#partialBytes > 0) return this.#resume();
    const available = this.#chunk.length - this.#offset;
    if (available === 0) return this.#exhausted();
    if (available < this.#framing.prefixBytes) return this.#keep(this.#framing.prefixBytes);
    const frameBytes = this.#frameBytesAt(this.#chunk, this.#offset);
    if (available < frameBytes) return this.#keep(frameBytes);
    const frame = this.#chunk.subarray(this.#offset, this.#offset + frameBytes);
    this.#offset += frameBytes;
    return this.#framing.open(frame);
  }

  /** Returns the bytes after the last frame, for a stream that continues without frames. */
  rest(): Buffer {
    assert(this.#partialBytes === 0, "no frame is unfinished");
    const rest = this.#chunk.subarray(this.#offset);
    this.#exhausted();
    return rest;
  }

  #resume(): Buffer | undefined {
    const { prefixBytes } = this.#framing;
    if (this.#partialBytes < prefixBytes) {
      this.#take(prefixBytes);
      if (this.#partialBytes < prefixBytes) return this.#exhausted();
    }
    // The prefix is short, so the first part has all of it.
    const frameBytes = this.#frameBytesAt(this.#partial[0] ?? EMPTY, 0);
    this.#take(frameBytes);
    if (this.#partialBytes < frameBytes) return this.#exhausted();
    const parts = this.#partial;
    this.#partial = [];
    this.#partialBytes = 0;
    if (this.#framing.openParts !== undefined) {
      this.#opened = this.#framing.openParts(parts);
      return this.#opened.shift();
    }
    // A frame of its own memory keeps no other data alive.
    const frame = Buffer.allocUnsafeSlow(frameBytes);
    let at = 0;
    for (const part of parts) at += part.copy(frame, at);
    return this.#framing.open(frame);
  }

  #keep(frameBytes: number): undefined {
    this.#take(frameBytes);
    return this.#exhausted();
  }

  /** Moves bytes of the chunk to the partial frame until that holds `frameBytes`. */
  #take(frameBytes: number): void {
    const available = this.#chunk.length - this.#offset;
    const taken = Math.min(available, frameBytes - this.#partialBytes);
    const part = this.#chunk.subarray(this.#offset, this.#offset + taken);
    const last = this.#partial.at(-1);
    if (last === undefined || last.length + taken > JOINED_BYTES_MAX) this.#partial.push(part);
    else this.#partial[this.#partial.length - 1] = Buffer.concat([last, part]);
    this.#partialBytes += taken;
    this.#offset += taken;
  }

  #exhausted(): undefined {
    this.#chunk = EMPTY;
    this.#offset = 0;
    return undefined;
  }

  #frameBytesAt(bytes: Buffer, offset: number): number {
    const { prefixBytes, bodyBytesMin, bodyBytesMax } = this.#framing;
    const bodyBytes = bytes.readUInt32LE(offset);
    if (bodyBytes < bodyBytesMin) throw new PeerProtocolError("a frame is too short");
    if (bodyBytes > bodyBytesMax) throw new PeerProtocolError("a frame is too long");
    return prefixBytes + bodyBytes;
  }
}
