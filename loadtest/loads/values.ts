/** Values that differ in each write, and cost the client no copy. */
import { randomBytes } from "node:crypto";

/** Each value begins one byte further in the same random text. */
const SHIFTS = 1024 * 1024;

export function valuesOf(valueBytes: number, isBinary: boolean): () => Buffer {
  const random = randomBytes(valueBytes + SHIFTS);
  const text = isBinary ? random : Buffer.from(random.toString("base64"));
  let at = 0;
  return () => {
    at = (at + 1) % SHIFTS;
    return text.subarray(at, at + valueBytes);
  };
}
