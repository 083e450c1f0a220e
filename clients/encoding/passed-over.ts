/**
 * Decides which unknown options only cause a warning. Programs often use one object for all calls,
 * with unrelated fields. But a name that resembles a condition is refused: a condition with a
 * typing error would be missing, and the write would succeed.
 */

/**
 * Options that decide whether a write succeeds, which revision is read, or when something expires.
 */
const LIKE_A_WISH = /^if|revision|version|match|absent|exist|lock|ttl|expir/iu;

/** What such options are called in Redis and Consul, and here. */
const ELSEWHERE: ReadonlyMap<string, string> = new Map([
  ["nx", "ifAbsent"],
  ["xx", "ifExists"],
  ["ex", "ttl"],
  ["px", "ttlMs"],
  ["cas", "ifRevision"],
]);

/** What selects several keys in other stores. A delete with it would delete one key, or none. */
export const OF_RANGES = ["prefix", "recurse", "recursive"];

/** The option or the call that another store calls `name`. */
export function calledHere(name: string): string | undefined {
  const isRange = OF_RANGES.includes(name.toLowerCase());
  return ELSEWHERE.get(name.toLowerCase()) ?? (isRange ? "deleteRange" : undefined);
}

/** Whether the unknown option `name` can be ignored by a call that supports `known`. */
export function isNoWish(name: string, known: Iterable<string>): boolean {
  const isWish = LIKE_A_WISH.test(name) || ELSEWHERE.has(name.toLowerCase());
  return !isWish && !isMisspelled(name, known);
}

export function isMisspelled(name: string, known: Iterable<string>): boolean {
  const typed = name.toLowerCase();
  return [...known].some((each) => isSlip(typed, each.toLowerCase()));
}

/**
 * Whether the names differ by one letter or by two swapped ones, or one is the beginning of the
 * other.
 */
function isSlip(typed: string, meant: string): boolean {
  if (typed.length > 2 && (meant.startsWith(typed) || typed.startsWith(meant))) return true;
  const shorter = Math.min(typed.length, meant.length);
  let start = 0;
  while (start < shorter && typed[start] === meant[start]) start += 1;
  let end = 0;
  while (end < shorter - start && typed.at(-1 - end) === meant.at(-1 - end)) end += 1;
  const [one = "", other = ""] = [typed, meant].map((each) => each.slice(start, each.length - end));
  const isSwapped = one.length === 2 && other === `${one[1]}${one[0]}`;
  return isSwapped || (one.length <= 1 && other.length <= 1);
}

/**
 * Fields of records and pages, in case one is passed as options. Their revision is not meant as an
 * option.
 */
const SAID_BY_AN_ANSWER: ReadonlySet<string> = new Set([
  "key",
  "value",
  "revision",
  "createRevision",
  "version",
  "time",
  "principal",
  "items",
  "prefixes",
]);

export function withoutAnswer<Options extends object>(options: Options): Options {
  if (!("createRevision" in options || "items" in options)) return options;
  const wishes = Object.entries(options).filter(([name]) => !SAID_BY_AN_ANSWER.has(name));
  return Object.fromEntries(wishes) as Options;
}
