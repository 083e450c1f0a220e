/** Encodes all answers of a message at once, as a channel with an empty outbox does. */
import type { ByteWriter } from "../../../../storage/index.ts";
import { encodeResultsFrame } from "../encoding/peer-codec.ts";
import type { ForwardResults } from "../peer-message.ts";

/** Returns false if an answer is too large for a frame. */
export function encodeForwardResults(writer: ByteWriter, message: ForwardResults): boolean {
  let isComplete = true;
  for (let next = 0; next < message.results.length; ) {
    const { length } = writer;
    next = encodeResultsFrame(writer, message, next);
    isComplete &&= writer.length > length;
  }
  return isComplete;
}
