/**
 * Creates the frames of one file (snapshot-codec.ts) in their order, and computes the checksums for
 * its footer. The caller writes each frame right after the previous one.
 */
import {
  checksumWithFrame,
  encodeFooter,
  encodeFrameHeader,
  FRAME_BROKEN_OFF,
  FRAME_CHUNK,
  FRAME_DESCRIPTION,
  FRAME_FOOTER,
} from "./snapshot-codec.ts";

export class FrameWriter {
  #frames = 0;
  #stateBytes = 0;
  #checksum = 0;

  description(payload: Uint8Array): Buffer {
    return this.#frame(FRAME_DESCRIPTION, payload);
  }

  chunk(payload: Uint8Array): Buffer {
    return Buffer.concat([this.chunkHeader(payload), payload]);
  }

  /** The caller writes the payload after it. */
  chunkHeader(payload: Uint8Array): Buffer {
    this.#stateBytes += payload.length;
    return this.#header(FRAME_CHUNK, payload);
  }

  footer(): Buffer {
    const totals = { chunkCount: this.#frames - 1, stateBytes: this.#stateBytes };
    return this.#frame(FRAME_FOOTER, encodeFooter({ ...totals, fileChecksum: this.#checksum }));
  }

  /** Returns the last frame of an incomplete file. */
  brokenOff(reason: string): Buffer {
    return this.#frame(FRAME_BROKEN_OFF, Buffer.from(reason));
  }

  #frame(kind: number, payload: Uint8Array): Buffer {
    return Buffer.concat([this.#header(kind, payload), payload]);
  }

  #header(kind: number, payload: Uint8Array): Buffer {
    const header = encodeFrameHeader(kind, this.#frames, payload);
    this.#frames += 1;
    this.#checksum = checksumWithFrame(this.#checksum, header);
    return header;
  }
}
