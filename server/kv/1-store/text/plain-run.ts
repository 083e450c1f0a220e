/** Skips plain characters in a JSON string, four bytes in each step. Most text consists of them. */

/** The highest bit of each of four bytes. */
const HIGH = 0x8080_8080 | 0;
const ONES = 0x0101_0101;
const SPACES = 0x2020_2020;
const QUOTES = 0x2222_2222;
const BACKSLASHES = 0x5c5c_5c5c;

const SPACE = 0x20;
const QUOTE = 0x22;
const BACKSLASH = 0x5c;

/** Returns the position of the next quote, backslash or control character, at most `end`. */
export function plainRunEnd(text: DataView, from: number, end: number): number {
  let at = from;
  for (; at + 4 <= end; at += 4) {
    const word = text.getInt32(at, true);
    const quotes = word ^ QUOTES;
    const backslashes = word ^ BACKSLASHES;
    // Subtracting from a smaller byte borrows, which sets that byte's highest bit ("Hacker's
    // Delight", 6-1).
    const found =
      ((word - SPACES) & ~word) |
      ((quotes - ONES) & ~quotes) |
      ((backslashes - ONES) & ~backslashes);
    if ((found & HIGH) !== 0) break;
  }
  while (at < end && isPlain(text.getUint8(at))) at += 1;
  return at;
}

function isPlain(byte: number): boolean {
  return byte >= SPACE && byte !== QUOTE && byte !== BACKSLASH;
}
