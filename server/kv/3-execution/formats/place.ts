/**
 * The places of items in a list: the names under which the items are stored, which sort in list
 * order. A place has one or more digits of six bytes. The first item of a list gets the middle
 * digit, and each push the next digit on its side. An item inserted between two neighbours gets a
 * place next to one of them, or a place that is one digit longer.
 */

import {
  type ByteRange,
  compareRanges,
  copyOf,
  newRange,
  wholeOf,
} from "../../1-store/bytes/byte-range.ts";
import { setUint48, uint48At } from "../numbers/big-endian.ts";

const DIGIT_BYTES = 6;
const MIDDLE = 2 ** 47;
const DIGIT_MAX = 2 ** 48 - 1;
/** Longer names are shortened in keys (element-key.ts), and would lose their order. */
const PLACE_BYTES_MAX = 900;

export const FIRST_PLACE = wholeOf(digits(MIDDLE));

function digits(digit: number): Buffer {
  const bytes = Buffer.alloc(DIGIT_BYTES);
  bytes.writeUIntBE(digit, 0, DIGIT_BYTES);
  return bytes;
}

function firstDigit({ bytes, from }: ByteRange): number {
  return uint48At(bytes, from);
}

/** Returns the place before the first item or after the last one, whose place is `outermost`. */
export function placeBeyond(outermost: ByteRange, isBehind: boolean): ByteRange {
  const place = newRange(DIGIT_BYTES);
  setUint48(place.bytes, place.from, firstDigit(outermost) + (isBehind ? 1 : -1));
  return place;
}

/** Returns the neighbour's place with its last digit changed by `by`; undefined on overflow. */
function stepFrom(neighbour: ByteRange, by: 1 | -1): ByteRange | undefined {
  const place = copyOf(neighbour).bytes;
  const at = place.length - DIGIT_BYTES;
  const digit = place.readUIntBE(at, DIGIT_BYTES) + by;
  if (digit < 1 || digit > DIGIT_MAX) return undefined;
  place.writeUIntBE(digit, at, DIGIT_BYTES);
  return wholeOf(place);
}

function within({ bytes, from, to }: ByteRange): ByteRange {
  return wholeOf(Buffer.concat([bytes.subarray(from, to), digits(MIDDLE)]));
}

/**
 * Returns a place between two neighbours, or undefined if the place would be too long. That takes
 * hundreds of inserts, each between the two items inserted before it.
 */
export function placeBetween(
  before: ByteRange,
  after: ByteRange,
  isNearAfter: boolean,
): ByteRange | undefined {
  const steps = [stepFrom(before, 1), stepFrom(after, -1)];
  const choices = [...(isNearAfter ? steps.reverse() : steps), within(before)];
  return choices.find(
    (place) =>
      place !== undefined &&
      place.to <= PLACE_BYTES_MAX &&
      compareRanges(before, place) < 0 &&
      compareRanges(place, after) < 0,
  );
}
