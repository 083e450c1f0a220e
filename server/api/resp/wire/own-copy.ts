/** Copies a word that outlives its request. */
import type { ByteString } from "../../../kv/index.ts";

/** A word is a slice of the text that was received, and V8 keeps all of that text for a slice. */
export function ownCopyOf(word: ByteString): ByteString {
  return Buffer.from(word, "latin1").toString("latin1");
}
