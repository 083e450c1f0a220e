/** Converts text to a string with one character for each of its bytes, the format of the store. */
import type { ByteString } from "../records/record.ts";

export function bytesOf(text: string): ByteString {
  return Buffer.from(text).toString("latin1");
}

export function textOf(bytes: ByteString): string {
  return Buffer.from(bytes, "latin1").toString();
}
