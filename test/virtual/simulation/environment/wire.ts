/**
 * Encodes and decodes messages with the production codec, as if they were sent between processes.
 */

import { FRAMES } from "../../../../server/replica/peer/encoding/frame.ts";
import { FrameReader } from "../../../../server/replica/peer/encoding/frame-reader.ts";
import {
  decodeFrame,
  encodeEnvelope,
  encodeMessage,
} from "../../../../server/replica/peer/encoding/peer-codec.ts";
import type { PeerMessage } from "../../../../server/replica/peer/index.ts";
import { encodeForwardResults } from "../../../../server/replica/peer/testing/all-results.ts";
import { ByteWriter } from "../../../../storage/index.ts";
import { Violation } from "../checks/violation.ts";

export class Wire {
  readonly #writer = new ByteWriter();
  readonly #reader = new FrameReader(FRAMES);

  /**
   * Returns the messages that arrive, since a large batch of answers is sent as several messages.
   */
  copy(message: PeerMessage): readonly PeerMessage[] {
    this.#reader.push(Buffer.from(this.#encoded(message)));
    const copies: PeerMessage[] = [];
    for (let frame = this.#reader.next(); frame !== undefined; frame = this.#reader.next()) {
      const copy = decodeFrame(frame);
      if (copy !== undefined) copies.push(copy);
    }
    return copies;
  }

  bytesOf(message: PeerMessage): number {
    return this.#encoded(message).length;
  }

  #encoded(message: PeerMessage): Uint8Array {
    this.#writer.reuse();
    if (!encode(this.#writer, message)) throw new Violation(`a ${message.kind} fits no frame`);
    return this.#writer.take();
  }
}

function encode(writer: ByteWriter, message: PeerMessage): boolean {
  switch (message.kind) {
    case "raft":
      return encodeEnvelope(writer, message.envelope);
    case "forward-results":
      return encodeForwardResults(writer, message);
    default:
      return encodeMessage(writer, message);
  }
}
