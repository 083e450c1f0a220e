/** Divides the bytes of a gRPC request into messages: each begins with a flag and its length. */
import { CODES, Status } from "../status.ts";
import { MESSAGE_HEAD_BYTES } from "../wire/form.ts";

const COMPRESSED = new Status(
  CODES.unimplemented,
  "raft-kv: compressed messages are not supported; turn compression off in the client",
);

const NOTHING = Buffer.alloc(0);
/** The room for a message follows the bytes that have arrived, and not the length in its head. */
const GROWTH = 4;

export class MessageReader {
  readonly #bytesMax: number;
  /**
   * The beginning of an incomplete message, with room for more. It is copied, because what arrived
   * may be part of a much larger chunk, or come byte by byte.
   */
  #rest = NOTHING;
  #restBytes = 0;
  /** The length of the next message with its head, once that has arrived. */
  #wantedBytes = MESSAGE_HEAD_BYTES;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** The memory for an incomplete message. */
  get pendingBytes(): number {
    return this.#rest.length;
  }

  /** Returns why the request cannot go on, if so. */
  read(bytes: Buffer, visit: (message: Buffer) => void): Status | undefined {
    let whole = bytes;
    if (this.#restBytes > 0) {
      this.#keep(bytes);
      if (this.#restBytes < this.#wantedBytes) return undefined;
      whole = this.#rest.subarray(0, this.#restBytes);
      this.#rest = NOTHING;
      this.#restBytes = 0;
    }
    let at = 0;
    this.#wantedBytes = MESSAGE_HEAD_BYTES;
    while (whole.length - at >= MESSAGE_HEAD_BYTES) {
      if (whole[at] !== 0) return COMPRESSED;
      const length = whole.readUInt32BE(at + 1);
      if (length > this.#bytesMax) return tooLarge(length, this.#bytesMax);
      const end = at + MESSAGE_HEAD_BYTES + length;
      if (end > whole.length) {
        this.#wantedBytes = end - at;
        break;
      }
      visit(whole.subarray(at + MESSAGE_HEAD_BYTES, end));
      at = end;
    }
    if (at < whole.length) this.#keep(whole.subarray(at));
    return undefined;
  }

  #keep(bytes: Buffer): void {
    const length = this.#restBytes + bytes.length;
    if (length > this.#rest.length) {
      const room = Math.min(this.#wantedBytes, GROWTH * length);
      const larger = Buffer.allocUnsafe(Math.max(length, room));
      larger.set(this.#rest.subarray(0, this.#restBytes));
      this.#rest = larger;
    }
    this.#rest.set(bytes, this.#restBytes);
    this.#restBytes = length;
  }
}

function tooLarge(length: number, most: number): Status {
  const text = `grpc: received message larger than max (${length} vs. ${most})`;
  return new Status(CODES.resourceExhausted, text);
}
