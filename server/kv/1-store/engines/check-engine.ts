/**
 * Tests an engine with random calls, and compares each answer with that of a plain list. Throws at
 * the first difference, with the seed that repeats it.
 */
import { isDeepStrictEqual } from "node:util";
import type { Engine, EngineRange, OpenEngine } from "./engine.ts";

export interface CheckOptions {
  /** The number of seeds, from 1; 10 by default. */
  readonly seeds?: number | undefined;
  /** Runs only this seed. */
  readonly seed?: number | undefined;
  /** The number of calls for each seed; 2,000 by default. */
  readonly calls?: number | undefined;
}

const KEYS = 200;
const LONG_VALUE_BYTES = 70_000;

/**
 * @example
 * test("my engine is an engine", () => checkEngine(() => new MyEngine()));
 */
export function checkEngine(open: OpenEngine, options: CheckOptions = {}): void {
  const { seed, seeds = 10, calls = 2_000 } = options;
  for (let each = seed ?? 1; each <= (seed ?? seeds); each += 1) {
    const engine = open();
    const check = new Check(engine, each);
    try {
      for (let call = 0; call < calls; call += 1) check.next();
      check.end();
    } catch (error) {
      throw new Error(`with seed ${each}: ${String(error)}`, { cause: error });
    }
    engine.close();
  }
}

type Pair = readonly [key: string, value: string];

class Check {
  readonly #engine: Engine;
  readonly #expected = new Map<string, string>();
  #state: number;

  constructor(engine: Engine, seed: number) {
    this.#engine = engine;
    this.#state = seed;
  }

  next(): void {
    const dice = this.#below(100);
    if (dice < 50) this.#write();
    else if (dice < 55) this.#writeTogether();
    else if (dice < 80) this.#get(this.#drawKey());
    else this.#scan();
  }

  end(): void {
    const all = { start: bytesOf(""), end: new Uint8Array(1_100).fill(255), reverse: false };
    requireSame("all entries", this.#found(all, KEYS + 1), this.#pairs("", "\xff\xff\xff", false));
  }

  #write(): void {
    const key = this.#drawKey();
    const keyBytes = bytesOf(key);
    if (this.#below(3) === 0) {
      this.#engine.delete(keyBytes);
      this.#expected.delete(key);
    } else {
      const length = this.#below(100) === 0 ? LONG_VALUE_BYTES : this.#below(40);
      const value = String.fromCharCode(this.#below(256)).repeat(length);
      const valueBytes = bytesOf(value);
      this.#engine.put(keyBytes, valueBytes);
      // Callers may reuse their buffers, so the engine must have made copies.
      valueBytes.fill(1);
      this.#expected.set(key, value);
    }
    keyBytes.fill(1);
    this.#get(key);
  }

  #writeTogether(): void {
    const work = (): void => {
      for (let left = this.#below(10); left > 0; left -= 1) this.#write();
    };
    if (this.#engine.batch === undefined) work();
    else this.#engine.batch(work);
  }

  #get(key: string): void {
    const found = this.#engine.get(bytesOf(key));
    const value = found === undefined ? undefined : textOf(found);
    requireSame(`the value of ${JSON.stringify(key)}`, value, this.#expected.get(key));
  }

  #scan(): void {
    const start = this.#drawKey();
    const end = this.#drawKey();
    const reverse = this.#below(2) === 0;
    const limit = 1 + this.#below(20);
    const range = { start: bytesOf(start), end: bytesOf(end), reverse };
    const expected = this.#pairs(start, end, reverse).slice(0, limit);
    requireSame(
      `a scan ${JSON.stringify({ start, end, reverse })}`,
      this.#found(range, limit),
      expected,
    );
  }

  /** Also reads each value during the scan. */
  #found(range: EngineRange, limit: number): readonly Pair[] {
    const pairs: Pair[] = [];
    this.#engine.scan(range, (key, value) => {
      const pair: Pair = [textOf(key), textOf(value)];
      pairs.push(pair);
      this.#get(pair[0]);
      return pairs.length < limit;
    });
    return pairs;
  }

  #pairs(start: string, end: string, reverse: boolean): readonly Pair[] {
    const pairs = [...this.#expected].filter(([key]) => key >= start && key < end);
    pairs.sort(([a], [b]) => (a < b ? -1 : 1));
    return reverse ? pairs.reverse() : pairs;
  }

  /** Returns keys with common prefixes, long keys, and all possible bytes. */
  #drawKey(): string {
    const n = this.#below(KEYS);
    const beginning = ["", "\0", "\0\0", "key/", "\xff", "k".repeat(1_000)][n % 6] ?? "";
    return beginning + String.fromCharCode(n, 255 - n);
  }

  #below(limit: number): number {
    this.#state = (Math.imul(this.#state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((this.#state / 2 ** 32) * limit);
  }
}

function requireSame(what: string, found: unknown, expected: unknown): void {
  if (isDeepStrictEqual(found, expected)) return;
  const [a, b] = [found, expected].map((value) => shortened(JSON.stringify(value)));
  throw new Error(`${what}: ${a} in place of ${b}`);
}

function shortened(text: string | undefined): string {
  if (text === undefined) return "nothing";
  return text.length > 300 ? `${text.slice(0, 300)} ...` : text;
}

/** Not those of durable/layer.ts: this module is published without the packages of that one. */
function bytesOf(text: string): Uint8Array {
  return Buffer.from(text, "latin1");
}

function textOf({ buffer, byteOffset, length }: Uint8Array): string {
  return Buffer.from(buffer, byteOffset, length).toString("latin1");
}
