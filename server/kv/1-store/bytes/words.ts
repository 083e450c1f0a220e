/**
 * Reads four bytes at a time. A Buffer returns single bytes, and creating a DataView costs more
 * than reading a short value. So the views of the last two buffers are kept: most reads and copies
 * use the same two buffers many times in a row.
 */
import { viewOf } from "../../../../storage/index.ts";

/** Below this length, a loop over the bytes is as fast. */
const WORDS_WORTH_BYTES = 24;
/** A shorter buffer, such as the key of an element, is seldom used again. */
const VIEW_WORTH_BYTES = 160;

let buffer: Uint8Array = new Uint8Array(0);
let view = viewOf(buffer);
let otherBuffer = buffer;
let otherView = view;

/** Whether `count` bytes of this buffer are read or written faster as 32-bit words. */
export function areWordsWorthIt(bytes: Uint8Array, count: number): boolean {
  return count >= WORDS_WORTH_BYTES && bytes.length >= VIEW_WORTH_BYTES;
}

export function wordsOf(bytes: Uint8Array): DataView {
  if (bytes === buffer) return view;
  if (bytes === otherBuffer) return otherView;
  otherBuffer = buffer;
  otherView = view;
  buffer = bytes;
  view = viewOf(bytes);
  return view;
}

/** The buffer of the snapshot or the command that is being read, which has a view anyway. */
let read = buffer;
let readView = view;

/** Returns a view of a buffer from which many keys and values will be taken. */
export function beginReading(bytes: Uint8Array): DataView {
  read = bytes;
  readView = viewOf(bytes);
  return readView;
}

/** Returns a view only if that costs nothing, so it pays even for a few bytes. */
export function knownWordsOf(bytes: Uint8Array): DataView | undefined {
  return bytes === read ? readView : undefined;
}

/** Copies between two different buffers. Returns the offset after the copy. */
export function copyWords(
  source: DataView,
  from: number,
  to: number,
  target: DataView,
  at: number,
): number {
  const distance = at - from;
  let next = from;
  for (; next + 4 <= to; next += 4)
    target.setInt32(next + distance, source.getInt32(next, true), true);
  for (; next < to; next += 1) target.setUint8(next + distance, source.getUint8(next));
  return to + distance;
}
