/**
 * Patterns for keys: `*`, `?`, `[a-c]`, `[^a]`, and a backslash before a literal character.
 *
 * Only the last `*` is tried again after a mismatch, so the time is limited by the product of both
 * lengths.
 */
import type { ByteString } from "../../../kv/index.ts";

export const TOO_SLOW_PATTERN = "ERR the pattern takes too long for these names; use a shorter one";
/** About a tenth of a second, besides one step for each byte of the names. */
const STEPS_MAX = 10_000_000;
/** Enough for any pattern with a key of 1,024 bytes, and for one of 64 bytes with any key. */
const STEPS_PER_KEY_MAX = 1_100_000;

export function matches(pattern: ByteString, text: ByteString): boolean {
  return matchesWithin(pattern, text, { steps: Number.POSITIVE_INFINITY });
}

/** For a key, or the channel of its events. Returns undefined if the comparison takes too long. */
export function matchesKey(pattern: ByteString, key: ByteString): boolean | undefined {
  const left = { steps: STEPS_PER_KEY_MAX + pattern.length };
  const isMatch = matchesWithin(pattern, key, left);
  return left.steps < 0 ? undefined : isMatch;
}

/** Returns undefined if the comparison with one of the keys takes too long. */
export function matchingKeys(
  pattern: ByteString,
  keys: readonly ByteString[],
): readonly ByteString[] | undefined {
  const found: ByteString[] = [];
  for (const key of keys) {
    const isMatch = matchesKey(pattern, key);
    if (isMatch === undefined) return undefined;
    if (isMatch) found.push(key);
  }
  return found;
}

/** For names of any length or number. Returns undefined if the comparison takes too long. */
export function allMatching<Item>(
  pattern: ByteString,
  items: readonly Item[],
  nameOf: (item: Item) => ByteString,
): readonly Item[] | undefined {
  const left = { steps: items.reduce((sum, item) => sum + nameOf(item).length, STEPS_MAX) };
  const found = items.filter((item) => matchesWithin(pattern, nameOf(item), left));
  return left.steps < 0 ? undefined : found;
}

/** The result means nothing if no steps are left. */
function matchesWithin(pattern: ByteString, text: ByteString, left: { steps: number }): boolean {
  let at = 0;
  let of = 0;
  let starAt = -1;
  let starOf = 0;
  while (of < text.length && --left.steps >= 0) {
    const end = at < pattern.length ? matchOne(pattern, at, text.charCodeAt(of)) : -1;
    if (pattern[at] === "*") {
      starAt = at;
      starOf = of;
      at += 1;
    } else if (end !== -1) {
      at = end;
      of += 1;
    } else if (starAt === -1) {
      return false;
    } else {
      starOf += 1;
      of = starOf;
      at = starAt + 1;
    }
  }
  while (pattern[at] === "*" && --left.steps >= 0) at += 1;
  return at === pattern.length;
}

/** Returns the common beginning of all matching keys, so that only those must be read. */
export function literalPrefix(pattern: ByteString): ByteString {
  const special = pattern.search(/[*?[\\]/u);
  return special === -1 ? pattern : pattern.slice(0, special);
}

/** Returns the position in the pattern after the part that matches this character; -1 for none. */
function matchOne(pattern: ByteString, at: number, code: number): number {
  switch (pattern[at]) {
    case "*":
      return -1;
    case "?":
      return at + 1;
    case "[":
      return matchClass(pattern, at + 1, code);
    case "\\":
      if (at + 1 < pattern.length) return pattern.charCodeAt(at + 1) === code ? at + 2 : -1;
      return code === 0x5c ? at + 1 : -1;
    default:
      return pattern.charCodeAt(at) === code ? at + 1 : -1;
  }
}

/** Which characters a class has, and the position after it. */
interface Class {
  readonly has: Uint8Array;
  readonly end: number;
}

const CHARACTERS = 256;
/** The classes of longer patterns are read only once for all texts. */
const SHORT_BYTES = 256;
const CLASSES_MAX = 1_000;
let last = { pattern: "", classes: new Map<number, Class>() };

function matchClass(pattern: ByteString, from: number, code: number): number {
  if (pattern.length > SHORT_BYTES) {
    const { has, end } = longClass(pattern, from);
    return has[code] === 1 ? end : -1;
  }
  let isIn = false;
  const end = readClass(pattern, from, (low, high) => {
    if (code >= low && code <= high) isIn = true;
  });
  return isIn === (pattern[from] === "^") ? -1 : end;
}

function longClass(pattern: ByteString, from: number): Class {
  const isKnown = last.pattern === pattern && last.classes.size < CLASSES_MAX;
  if (!isKnown) last = { pattern, classes: new Map() };
  const known = last.classes.get(from);
  if (known !== undefined) return known;
  // How many ranges begin at a character, less those that ended before it.
  const begun = new Int32Array(CHARACTERS + 1);
  const end = readClass(pattern, from, (low, high) => {
    begun[low] = (begun[low] ?? 0) + 1;
    begun[high + 1] = (begun[high + 1] ?? 0) - 1;
  });
  const isNot = pattern[from] === "^";
  let open = 0;
  const has = Uint8Array.from({ length: CHARACTERS }, (_, code) => {
    open += begun[code] ?? 0;
    return open > 0 === isNot ? 0 : 1;
  });
  const made = { has, end };
  last.classes.set(from, made);
  return made;
}

/** Visits the ranges of a class, and returns the position after it. */
function readClass(
  pattern: ByteString,
  from: number,
  visit: (low: number, high: number) => void,
): number {
  let at = pattern[from] === "^" ? from + 1 : from;
  while (at < pattern.length && pattern[at] !== "]") {
    if (pattern[at] === "\\" && at + 1 < pattern.length) at += 1;
    const low = pattern.charCodeAt(at);
    const isRange = pattern[at + 1] === "-" && at + 2 < pattern.length;
    const high = isRange ? pattern.charCodeAt(at + 2) : low;
    visit(Math.min(low, high), Math.max(low, high));
    at += isRange ? 3 : 1;
  }
  return Math.min(at + 1, pattern.length);
}
