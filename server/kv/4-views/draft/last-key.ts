/** An operation uses its key several times, and in the stores of both values and heads. */
import { type ByteRange, recentTextOf } from "../../1-store/bytes/byte-range.ts";
import type { ByteString } from "../../1-store/records/record.ts";

export class LastKey {
  /** The bytes of a range in use never change. */
  #range: ByteRange | undefined;
  #text: ByteString = "";

  /** For a caller that has made the range from this text. */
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
