/**
 * Random commands with valid, unusual and invalid arguments, for each command of redis-server 7
 * that concerns values, keys and transactions.
 */
import type { SeededRandom } from "../../../../raft/index.ts";
import { pick } from "../../../../raft/testing/dice.ts";
import { COLLECTION_DRAWS, type CollectionFamily, FILLING } from "./random-collections.ts";
import { DERIVED } from "./random-derived.ts";

export type Words = readonly string[];
export type Draw = (draw: Drawing) => Words;

export type Family = CollectionFamily | "derived";

export const KEYS = ["a", "b", "c", "k{1}"];
/** Three of them share their first 15,000 bytes. The longest leaves room for an ending. */
export const LONG_KEYS = [15_001, 15_002, 16_380, 1_024].map((length) => "a".repeat(length));
const VALUES = [
  "1",
  "10",
  "-5",
  "abc",
  "",
  "3.5",
  "9223372036854775807",
  "\0\xff",
  " 7",
  "007",
  "hello world",
  "1e3",
  "-0",
  "+1",
  "1 ",
  "0.25",
  "nan",
];
const NUMBERS = ["0", "1", "-1", "2", "5", "-3", "100", "-100", "x", "9223372036854775807"];
const OFFSETS = ["0", "3", "-1", "x", "10", "7", "100"];
/** Where a piece ends, where a value becomes large, and beyond. */
const EDGES = [8_160, 65_536, 73_440, 80_000];
/** Times in seconds or milliseconds. None of them expires during the comparison. */
const TIMES = ["900000", "100000", "800000", "0", "-1", "x", "700000"];
const PATTERNS = ["*", "a*", "[a-b]", "?", "[^a]", "k{*", "\\a", "[b-a]", "k*1}", "[a", "a\\"];

export class Drawing {
  readonly #random: SeededRandom;
  readonly #seconds: number;
  readonly #keys: Words;
  readonly #hasLargeValues: boolean;

  constructor(random: SeededRandom, seconds: number, keys: Words = KEYS, hasLargeValues = false) {
    this.#hasLargeValues = hasLargeValues;
    this.#keys = keys;
    this.#random = random;
    this.#seconds = seconds;
  }

  one<Item>(items: readonly Item[]): Item {
    return pick(this.#random, items);
  }

  get key(): string {
    return this.one(this.#keys);
  }

  get value(): string {
    return this.one(VALUES);
  }

  get number(): string {
    return this.one(NUMBERS);
  }

  /** Returns a position in a value, in units of which a byte has `perByte`. */
  offset(perByte: 1 | 8, small: Words = OFFSETS): string {
    if (!this.#hasLargeValues || this.#random.below(3) === 0) return this.one(small);
    return String(perByte * (this.one(EDGES) - 2) + this.#random.below(4 * perByte));
  }

  get time(): string {
    return this.one(TIMES);
  }

  /** A time in seconds since 1970. */
  get moment(): string {
    return this.one([String(this.#seconds + 500), String(this.#seconds - 5), "1", "x", "-1"]);
  }

  get momentMs(): string {
    return `${this.moment}${this.one(["000", ""])}`;
  }

  expiry(): Words {
    return this.one<() => Words>([
      () => ["KEEPTTL"],
      () => [this.one(["EX", "PX", "ex"]), this.time],
      () => ["EXAT", this.moment],
      () => ["PXAT", this.momentMs],
    ])();
  }

  shuffled(groups: readonly Words[]): Words {
    const left = [...groups];
    const words: string[] = [];
    while (left.length > 0) {
      words.push(...(left.splice(this.#random.below(left.length), 1)[0] ?? []));
    }
    return words;
  }
}

const NOTHING: Words = [];
const WHEN: readonly Words[] = [
  NOTHING,
  NOTHING,
  ["NX"],
  ["XX"],
  ["GT"],
  ["LT"],
  ["xx", "lt"],
  ["XX", "GT"],
  ["NX", "XX"],
  ["GT", "LT"],
  ["FOO"],
];

function set(draw: Drawing): Words {
  const options = [
    draw.one([NOTHING, NOTHING, ["NX"], ["XX"]]),
    draw.one([NOTHING, NOTHING, ["GET"]]),
    draw.one([NOTHING, NOTHING, draw.expiry()]),
    draw.one([...Array<Words>(12).fill(NOTHING), ["FOO"], draw.expiry()]),
  ];
  return [draw.key, draw.value, ...draw.shuffled(options)];
}

const key: Draw = (draw) => [draw.key];
const twoKeys: Draw = (draw) => [draw.key, draw.key];
const nothing: Draw = () => NOTHING;
const range: Draw = (draw) => [draw.key, draw.offset(1, NUMBERS), draw.offset(1, NUMBERS)];
const pairs: Draw = (draw) => [
  draw.key,
  draw.value,
  draw.key,
  draw.value,
  ...draw.one([...Array<Words>(9).fill(NOTHING), ["odd"]]),
];

function fieldParts(draw: Drawing, names: Words): Words {
  const part = (): Words => {
    const name = draw.one(names);
    const type = draw.one(["u8", "i8", "u4", "i5", "u13", "i64", "u63", "u1", "u64", "x"]);
    const place = draw.offset(8, ["0", "1", "#1", "#2", "7", "30", "x"]);
    const overflow = draw.one([NOTHING, ["OVERFLOW", draw.one(["SAT", "FAIL", "wrap", "x"])]]);
    const isRead = name === "GET";
    return isRead ? [name, type, place] : [...overflow, name, type, place, draw.number];
  };
  return draw.one([part, () => [...part(), ...part()], () => [...part(), ...part(), ...part()]])();
}

/** The random arguments of each command. */
export const DRAWS: Readonly<Record<string, Draw>> = {
  append: (draw) => [draw.key, draw.value],
  bitcount: (draw) => [
    draw.key,
    ...draw.one([
      NOTHING,
      [draw.number],
      [draw.number, draw.number],
      [draw.number, draw.number, draw.one(["BIT", "byte", "x"])],
    ]),
  ],
  bitfield: (draw) => [draw.key, ...fieldParts(draw, ["GET", "SET", "SET", "INCRBY", "INCRBY"])],
  bitfield_ro: (draw) => [draw.key, ...fieldParts(draw, ["GET", "GET", "GET", "GET", "SET"])],
  bitop: (draw) => [
    draw.one(["AND", "or", "XOR", "NOT", "x"]),
    draw.key,
    draw.key,
    ...draw.one([NOTHING, [draw.key]]),
  ],
  bitpos: (draw) => [
    draw.key,
    draw.one(["0", "1", "2", "x"]),
    ...draw.one([
      NOTHING,
      [draw.number],
      [draw.number, draw.number],
      [draw.number, draw.number, draw.one(["BIT", "BYTE", "x"])],
    ]),
  ],
  copy: (draw) => [
    draw.key,
    draw.key,
    ...draw.one([NOTHING, ["REPLACE"], ["DB", "0"], ["DB", "0", "replace"], ["x"]]),
  ],
  dbsize: nothing,
  decr: key,
  decrby: (draw) => [draw.key, draw.number],
  del: twoKeys,
  discard: nothing,
  exec: nothing,
  exists: twoKeys,
  expire: (draw) => [draw.key, draw.time, ...draw.one(WHEN)],
  expireat: (draw) => [draw.key, draw.moment, ...draw.one(WHEN)],
  expiretime: key,
  flushall: (draw) => draw.one([NOTHING, ["SYNC"], ["x"]]),
  flushdb: (draw) => draw.one([NOTHING, ["ASYNC"], ["x"]]),
  get: key,
  getbit: (draw) => [draw.key, draw.offset(8)],
  getdel: key,
  getex: (draw) => [
    draw.key,
    ...draw.one([NOTHING, draw.expiry(), ["PERSIST"], ["PX", "90000", "PERSIST"], ["x"]]),
  ],
  getrange: range,
  getset: (draw) => [draw.key, draw.value],
  incr: key,
  incrby: (draw) => [draw.key, draw.number],
  // Small halves and quarters are also exact as floating-point numbers.
  incrbyfloat: (draw) => ["f", draw.one(["0.5", "-0.25", "1", "1e2", "x", "", " 1", "-3"])],
  keys: (draw) => [draw.one(PATTERNS)],
  lcs: (draw) => [
    draw.key,
    draw.key,
    ...draw.one([
      NOTHING,
      ["LEN"],
      ["IDX"],
      ["IDX", "WITHMATCHLEN"],
      ["LEN", "IDX"],
      ["x"],
      ["IDX", "MINMATCHLEN", draw.number],
    ]),
  ],
  mget: twoKeys,
  move: (draw) => [draw.key, draw.one(["0", "16", "x"])],
  mset: pairs,
  msetnx: pairs,
  multi: nothing,
  object: (draw) => [draw.one(["FREQ", "x"]), draw.key],
  persist: key,
  pexpire: (draw) => [draw.key, draw.time, ...draw.one(WHEN)],
  pexpireat: (draw) => [draw.key, draw.momentMs, ...draw.one(WHEN)],
  pexpiretime: key,
  psetex: (draw) => [draw.key, draw.time, draw.value],
  pttl: key,
  rename: twoKeys,
  renamenx: twoKeys,
  scan: (draw) => [
    draw.one(["0", "0", "x"]),
    "COUNT",
    "1000",
    ...draw.one([NOTHING, ["MATCH", draw.one(PATTERNS)], ["TYPE", "string"], ["TYPE", "hash"]]),
  ],
  select: () => ["0"],
  set,
  setbit: (draw) => [draw.key, draw.offset(8), draw.one(["0", "1", "2"])],
  setex: (draw) => [draw.key, draw.time, draw.value],
  setnx: (draw) => [draw.key, draw.value],
  setrange: (draw) => [draw.key, draw.offset(1), draw.value],
  strlen: key,
  substr: range,
  touch: twoKeys,
  ttl: key,
  type: key,
  unlink: twoKeys,
  unwatch: nothing,
  watch: (draw) => draw.one([[draw.key], [draw.key, draw.key]]),
};

const NAMES = Object.keys(DRAWS);
/** These commands are more frequent, so that there is data to read and transactions end. */
const FREQUENT = ["set", "set", "set", "set", "append", "setrange", "exec", "exec", "get"];

/** Commands for all keys, whatever their values are. */
const GENERIC = [
  "copy",
  "del",
  "exists",
  "expire",
  "persist",
  "rename",
  "renamenx",
  "ttl",
  "type",
  "unlink",
  "multi",
  "exec",
  "exec",
  "exec",
  "discard",
  "watch",
  "unwatch",
  "set",
  "get",
  "append",
  "incr",
  "getset",
  "setnx",
  "strlen",
  "mget",
  "dbsize",
  "scan",
];

/** Draws a command for strings, or mostly for collections of one type. */
export function drawCommand(draw: Drawing, family?: Family): Words {
  const { name, args } = family === undefined ? drawUsual(draw) : drawFor(draw, family);
  const isBare = draw.one([...Array<boolean>(60).fill(false), true]);
  return [name.toUpperCase(), ...(isBare ? NOTHING : (args?.(draw) ?? NOTHING))];
}

function drawUsual(draw: Drawing) {
  const name = draw.one([...NAMES, ...FREQUENT, ...FREQUENT]);
  return { name, args: DRAWS[name] };
}

function drawFor(draw: Drawing, family: Family) {
  if (family === "derived") {
    const name = draw.one([...Object.keys(DERIVED), "geoadd", "geoadd", "rpush", "rpush", "pfadd"]);
    return { name, args: DERIVED[name] };
  }
  const families = Object.values(COLLECTION_DRAWS);
  const own = Array.from({ length: 15 }, () => COLLECTION_DRAWS[family]);
  const draws = draw.one([...own, ...families, DRAWS, DRAWS]);
  const names = draws === DRAWS ? GENERIC : Object.keys(draws);
  const name = draw.one(draws === own[0] ? [...names, ...FILLING[family]] : names);
  return { name, args: draws[name] };
}
