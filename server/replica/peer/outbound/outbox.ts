/**
 * The frames that wait for a channel's next write. They are encoded into one buffer, except for a
 * long forwarded command: copying that into new memory would hold the event loop.
 */
import { ByteWriter } from "../../../../storage/index.ts";
import { GATHERED_BYTES_MAX } from "../../../platform/limits.ts";
import { encodeAroundCommand, encodeMessage } from "../encoding/peer-codec.ts";
import type { Forward } from "../peer-message.ts";
import { CARRIER_PREFIX_BYTES, type Carrier } from "./carrier.ts";

/** The buffer grows if necessary. */
const INITIAL_BYTES = 16 * 1024;

export class Outbox {
  /** Takes the next frames. */
  readonly writer = new ByteWriter(CARRIER_PREFIX_BYTES, INITIAL_BYTES);
  /** The bytes in front of the writer's. */
  #parts: Uint8Array[] = [];
  #partsBytes = 0;

  get length(): number {
    return this.#partsBytes + this.writer.length;
  }

  /** Returns false and adds nothing if the message is too large for a frame. */
  addForward(message: Forward): boolean {
    const { requests } = message;
    const isLong = requests.length === 1 && (requests[0]?.command.length ?? 0) > GATHERED_BYTES_MAX;
    if (!isLong) return encodeMessage(this.writer, message);
    const frame = encodeAroundCommand(message);
    if (frame === undefined) return false;
    for (const part of [this.#takeWritten(), ...frame]) {
      this.#parts.push(part);
      this.#partsBytes += part.length;
    }
    return true;
  }

  sendWith(carrier: Pick<Carrier, "send" | "sendParts">): void {
    if (this.#partsBytes > 0) {
      const parts = [...this.#parts, this.#takeWritten()];
      this.clear();
      carrier.sendParts(parts);
    } else if (this.writer.isEmpty) return;
    else if (carrier.send(this.writer.take())) this.writer.reuse();
    else this.writer.renew();
  }

  clear(): void {
    this.#parts = [];
    this.#partsBytes = 0;
    this.writer.reuse();
  }

  #takeWritten(): Buffer {
    const frames = this.writer.take().subarray(CARRIER_PREFIX_BYTES);
    this.writer.renew();
    return frames;
  }
}
