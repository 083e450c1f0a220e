/** The keys that the rows of `npm run bench -- commands` use, and their random words. */
import type { Words } from "../../loads/redis-line.ts";

export const VALUE = "v".repeat(32);
const FILLED_AT_ONCE = 1_000;

/** The same size gives the same draws, so all systems hold the same data. */
export class Draws {
  /** The number of elements in each key, and of the plain keys. */
  readonly size: number;
  #seed = 1;
  #serial = 0;

  constructor(size: number) {
    this.size = size;
  }

  below(end = this.size): number {
    this.#seed = (this.#seed * 48_271) % 2_147_483_647;
    return this.#seed % end;
  }

  /** Returns a number that is above those of all elements, and new each time. */
  fresh(): number {
    this.#serial += 1;
    return this.size + this.#serial;
  }

  /** Returns a longitude and a latitude in Europe. */
  place(): string {
    return `${this.below(20_000) / 1_000} ${(40_000 + this.below(15_000)) / 1_000}`;
  }
}

export function times<Item>(count: number, make: (at: number) => Item): Item[] {
  return Array.from({ length: count }, (_, at) => make(at));
}

/** Returns the commands, as lines, that add the elements with these numbers. */
type Fill = (numbers: readonly number[], draws: Draws) => readonly string[];

function each(start: string, words: (at: number, draws: Draws) => string): Fill {
  return (numbers, draws) => [`${start} ${numbers.map((at) => words(at, draws)).join(" ")}`];
}

const FILLS: Readonly<Record<string, Fill>> = {
  "k:": each("MSET", (at) => `k:${at} ${VALUE}`),
  h: each("HSET h", (at) => `f${at} ${VALUE}`),
  he: (numbers, draws) => [
    ...each("HSET he", (at) => `f${at} ${VALUE}`)(numbers, draws),
    ...each(`HEXPIRE he 9000 FIELDS ${numbers.length}`, (at) => `f${at}`)(numbers, draws),
  ],
  l: each("RPUSH l", (at) => `e${at}`),
  numbers: each("RPUSH numbers", (_, draws) => `${draws.below()}`),
  s: each("SADD s", (at) => `m${at}`),
  s2: each("SADD s2", (at) => `m${2 * at}`),
  popped: each("SADD popped", (at) => `m${at}`),
  few: () => ["SADD few m1 m2 m3"],
  z: each("ZADD z", (at) => `${at} m${at}`),
  z2: each("ZADD z2", (at, draws) => `${draws.below()} m${2 * at}`),
  due: each("ZADD due", (at) => `${at} m${at}`),
  lex: each("ZADD lex", (at) => `0 m${at}`),
  geo: each("GEOADD geo", (at, draws) => `${draws.place()} p${at}`),
  x: (numbers) => [
    ...numbers.map((at) => `XADD x ${at + 1}-0 f ${VALUE}`),
    ...(numbers[0] === 0 ? ["XGROUP CREATE x g 0"] : []),
    "XREADGROUP GROUP g c STREAMS x >",
  ],
  jobs: (numbers) => (numbers[0] === 0 ? ["XGROUP CREATE jobs g 0 MKSTREAM"] : []),
  bits: (numbers) => [`APPEND bits ${"@bcdefghi\x80".repeat(numbers.length)}`],
  words: () => [`MSET words ${"raft".repeat(25)} words2 ${"after".repeat(20)}`],
  hll: each("PFADD hll", (at) => `${at}`),
  hll2: each("PFADD hll2", (at) => `${-at}`),
};

/** The words that show that a row needs the plain keys. */
const FOR_PLAIN_KEYS = /^(?:k:\d+|KEYS|SCAN|RANDOMKEY|DBSIZE)$/u;

/** Yields the batches of commands that fill the keys which `commands` use. */
export function* fillsFor(commands: readonly Words[], size: number): Iterable<readonly Words[]> {
  const used = new Set(commands.flat().map((word) => `${word}`.replace(FOR_PLAIN_KEYS, "k:")));
  const fills = Object.entries(FILLS).filter(([key]) => used.has(key));
  const draws = new Draws(size);
  for (let from = 0; from < size; from += FILLED_AT_ONCE) {
    const numbers = times(Math.min(FILLED_AT_ONCE, size - from), (at) => from + at);
    yield fills.flatMap(([, fill]) => fill(numbers, draws)).map((line) => line.split(" "));
  }
}
