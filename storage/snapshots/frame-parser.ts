/**
 * Parses a file of frames (snapshot-codec.ts) from pieces of any size, and passes on what is
 * verified: the description, then each chunk. Damage is a CorruptionError with file and offset. The
 * meaning of a description depends on the kind of file.
 */
import { asBuffer, getUint32 } from "../encoding/bytes.ts";
import { checksum, checksumOfFirst } from "../encoding/checksum.ts";
import { BrokenOffError, CorruptionError, MalformedError } from "../errors.ts";
import {
  checksumWithFrame,
  decodeFooter,
  FRAME_BROKEN_OFF,
  FRAME_BYTES_MAX,
  FRAME_CHUNK,
  FRAME_DESCRIPTION,
  FRAME_FOOTER,
  FRAME_HEADER_BYTES,
} from "./snapshot-codec.ts";

export class FrameParser<Description> {
  readonly #file: string;
  readonly #decode: (payload: Uint8Array) => Description;
  readonly #onChunk: (bytes: Uint8Array) => void;
  /** The beginning of a frame that is not complete yet. */
  #begun: Buffer = Buffer.alloc(0);
  #begunBytes = 0;
  /** The position of the next frame in the file. */
  #offset = 0;
  #frames = 0;
  #stateBytes = 0;
  #checksum = 0;
  #description: Description | undefined;
  #closed = false;

  constructor(
    file: string,
    decode: (payload: Uint8Array) => Description,
    onChunk: (bytes: Uint8Array) => void,
  ) {
    this.#file = file;
    this.#decode = decode;
    this.#onChunk = onChunk;
  }

  /** The number of intact frames. */
  get frames(): number {
    return this.#frames;
  }

  get description(): Description | undefined {
    return this.#description;
  }

  feed(bytes: Uint8Array): void {
    const fed = asBuffer(bytes);
    let at = this.#finishBegun(fed);
    for (;;) {
      const rest = fed.subarray(at);
      if (this.#closed) {
        if (rest.length > 0) this.afterFooter(rest, this.#offset);
        return;
      }
      const frameBytes = this.#frameBytes(rest);
      if (frameBytes === undefined || frameBytes > rest.length) break;
      this.#frame(rest.subarray(0, frameBytes));
      at += frameBytes;
    }
    this.#keep(fed.subarray(at));
  }

  /** Must be called at the end of the file. */
  end(): Description {
    if (!this.#closed || this.#description === undefined || this.#begunBytes > 0) {
      throw this.#corrupt(this.#offset, "the file ends too early");
    }
    return this.#description;
  }

  /** Takes bytes that follow the footer, which ends at `offset`. */
  protected afterFooter(_bytes: Buffer, offset: number): void {
    throw this.#corrupt(offset, "bytes follow the footer");
  }

  /** Returns how many bytes belonged to the frame that began in an earlier call. */
  #finishBegun(fed: Buffer): number {
    let at = 0;
    while (this.#begunBytes > 0 && at < fed.length) {
      const begun = this.#begun.subarray(0, this.#begunBytes);
      const wanted = (this.#frameBytes(begun) ?? FRAME_HEADER_BYTES) - begun.length;
      const taken = fed.subarray(at, at + wanted);
      this.#keep(taken);
      at += taken.length;
      const frame = this.#begun.subarray(0, this.#begunBytes);
      if (this.#frameBytes(frame) !== frame.length) continue;
      this.#frame(frame);
      this.#begunBytes = 0;
    }
    return at;
  }

  /** Copies the bytes, because the caller may use its buffer again. */
  #keep(bytes: Buffer): void {
    const needed = this.#begunBytes + bytes.length;
    if (needed > this.#begun.length) {
      const larger = Buffer.allocUnsafeSlow(2 * needed);
      this.#begun.copy(larger, 0, 0, this.#begunBytes);
      this.#begun = larger;
    }
    bytes.copy(this.#begun, this.#begunBytes);
    this.#begunBytes = needed;
  }

  /**
   * Returns undefined while the header is incomplete. Its length is only used if its CRC is
   * correct.
   */
  #frameBytes(begun: Buffer): number | undefined {
    const offset = this.#offset;
    if (begun.length < FRAME_HEADER_BYTES) return undefined;
    if (checksumOfFirst(begun, 16) !== getUint32(begun, 16)) {
      throw this.#corrupt(offset, "a frame header fails its checksum");
    }
    const payloadBytes = getUint32(begun, 8);
    if (payloadBytes > FRAME_BYTES_MAX) throw this.#corrupt(offset, "a frame is too long");
    return FRAME_HEADER_BYTES + payloadBytes;
  }

  #frame(frame: Buffer): void {
    const offset = this.#offset;
    const payload = frame.subarray(FRAME_HEADER_BYTES);
    const ofPayload = checksum(payload);
    if (ofPayload !== getUint32(frame, 12)) {
      throw this.#corrupt(offset + FRAME_HEADER_BYTES, "a frame fails its checksum");
    }
    if (getUint32(frame, 4) !== this.#frames) throw this.#corrupt(offset, "a frame is missing");
    try {
      this.#take(getUint32(frame, 0), payload, offset);
    } catch (error) {
      if (error instanceof MalformedError) throw this.#corrupt(offset, error.message);
      throw error;
    }
    this.#frames += 1;
    this.#checksum = checksumWithFrame(this.#checksum, frame);
    this.#offset += frame.length;
  }

  #take(kind: number, payload: Buffer, offset: number): void {
    const isFirst = this.#frames === 0;
    if (isFirst !== (kind === FRAME_DESCRIPTION)) {
      throw this.#corrupt(offset, "the description is not the first frame");
    }
    switch (kind) {
      case FRAME_DESCRIPTION:
        this.#description = this.#decode(payload);
        return;
      case FRAME_CHUNK:
        this.#stateBytes += payload.length;
        this.#onChunk(payload);
        return;
      case FRAME_FOOTER:
        this.#footer(payload, offset);
        return;
      case FRAME_BROKEN_OFF:
        throw new BrokenOffError(this.#file, offset, payload.toString("utf8"));
      default:
        throw this.#corrupt(offset, `frame kind ${kind} is unknown`);
    }
  }

  #footer(payload: Buffer, offset: number): void {
    const footer = decodeFooter(payload);
    const whole =
      footer.chunkCount === this.#frames - 1 &&
      footer.stateBytes === this.#stateBytes &&
      footer.fileChecksum === this.#checksum;
    if (!whole) throw this.#corrupt(offset, "the footer does not fit the file");
    this.#closed = true;
  }

  #corrupt(offset: number, reason: string): CorruptionError {
    return new CorruptionError(this.#file, offset, reason);
  }
}
