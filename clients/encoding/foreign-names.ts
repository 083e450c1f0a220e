/** Names that programs pass as options by habit: those of other stores, and fields of answers. */

/** What some options are called in Redis and Consul, and here. */
const ELSEWHERE: ReadonlyMap<string, string> = new Map([
  ["nx", "ifAbsent"],
  ["xx", "ifExists"],
  ["ex", "ttl"],
  ["px", "ttlMs"],
  ["cas", "ifRevision"],
]);

/** What selects several keys in other stores. A delete with it would delete one key, or none. */
const OF_RANGES = ["prefix", "recurse", "recursive"];

/** The option that another store calls `name`. */
export function calledHere(name: string): string | undefined {
  return ELSEWHERE.get(name.toLowerCase());
}

export function isOfRanges(name: string): boolean {
  return OF_RANGES.includes(name.toLowerCase());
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
  "leaseId",
  "items",
  "prefixes",
]);

export function withoutAnswer<Options extends object>(options: Options): Options {
  if (!("createRevision" in options || "items" in options)) return options;
  const wishes = Object.entries(options).filter(([name]) => !SAID_BY_AN_ANSWER.has(name));
  return Object.fromEntries(wishes) as Options;
}
