/**
 * The places of items in a list: the names under which they are stored, whose order is that of the
 * list. A place has one or more digits of six bytes. The first item of a list gets the middle of
 * all digits, and each push the next digit on its side. An item between two neighbours gets the
 * next digit of one of them, or one digit more.
 */

import {
  type ByteRange,
  compareRanges,
  copyOf,
  newRange,
  wholeOf,
} from "../../1-store/bytes/byte-range.ts";
import { setUint48, uint48At } from "./big-endian.ts";

const DIGIT_BYTES = 6;
const MIDDLE = 2 ** 47;
const DIGIT_MAX = 2 ** 48 - 1;
/** Longer names are not stored as a whole, and would lose their order. */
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

/** Returns the place before or behind all others, of which `outermost` is the last one there. */
export function placeBeyond(outermost: ByteRange, isBehind: boolean): ByteRange {
  const place = newRange(DIGIT_BYTES);
  setUint48(place.bytes, place.from, firstDigit(outermost) + (isBehind ? 1 : -1));
  return place;
}

/** Returns the place with the same beginning and the next digit at its end. */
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
 * Returns a place between two neighbours. Undefined if it would be too long, after hundreds of
 * items that were each put between the two before them.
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
