/**
 * Caches the text of the last key. An operation uses its key several times, in the stores of both
 * values and heads.
 */
import { type ByteRange, recentTextOf } from "../../1-store/bytes/byte-range.ts";
import type { ByteString } from "../../1-store/records/record.ts";

export class LastKey {
  /** Compared by identity: the bytes of a range never change while the range is in use. */
  #range: ByteRange | undefined;
  #text: ByteString = "";

  /** For a caller that already has the text of the range. */
  set(range: ByteRange, text: ByteString): ByteRange {
    this.#range = range;
    this.#text = text;
    return range;
  }

  textOf(range: ByteRange): ByteString {
    if (range !== this.#range) this.set(range, recentTextOf(range));
    return this.#text;
  }
}
