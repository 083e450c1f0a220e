/**
 * Several stores in one engine. Every store but the first prefixes its keys with a byte that is
 * higher than the kinds of entry-keys.ts. The engine is closed with the last store.
 */

import type { Engine, EngineRange, PassingBytes, VisitEntry } from "../engines/engine.ts";
import { putImmutable } from "../engines/put-immutable.ts";
import { LongKeyEngine } from "./long-key-engine.ts";
import { readNumbers } from "./store-numbers.ts";

const FIRST_SPACE = 16;

export class EngineSpaces {
  /** The space of the first store. It takes keys of any length, as all spaces do. */
  readonly engine: Engine;
  #users = 1;

  constructor(engine: Engine) {
    this.engine = engine instanceof EngineSpace ? engine : new LongKeyEngine(engine);
  }

  batch(work: () => void): void {
    if (this.engine.batch === undefined) work();
    else this.engine.batch(work);
  }

  open(place: number): Engine {
    this.#users += 1;
    return new EngineSpace(this.engine, FIRST_SPACE + place, () => this.release());
  }

  has(place: number): boolean {
    return readNumbers(new EngineSpace(this.engine, FIRST_SPACE + place, () => {})).revision > 0;
  }

  /** Called when one of the stores is closed. */
  release(): void {
    this.#users -= 1;
    if (this.#users === 0) this.engine.close();
  }
}

class EngineSpace implements Engine {
  readonly #engine: Engine;
  readonly #prefix: number;
  readonly close: () => void;

  constructor(engine: Engine, prefix: number, close: () => void) {
    this.#engine = engine;
    this.#prefix = prefix;
    this.close = close;
  }

  get(key: PassingBytes): Uint8Array | undefined {
    return this.#engine.get(this.#within(key));
  }

  put(key: PassingBytes, value: PassingBytes): void {
    this.#engine.put(this.#within(key), value);
  }

  putImmutable(key: PassingBytes, value: Uint8Array): void {
    putImmutable(this.#engine, this.#within(key), value);
  }

  delete(key: PassingBytes): void {
    this.#engine.delete(this.#within(key));
  }

  scan({ start, end, reverse }: EngineRange, visit: VisitEntry): void {
    const range = { start: this.#within(start), end: this.#within(end), reverse };
    this.#engine.scan(range, (key, value) => visit(key.subarray(1), value));
  }

  #within(key: PassingBytes): Buffer {
    const bytes = Buffer.allocUnsafe(1 + key.length);
    bytes[0] = this.#prefix;
    bytes.set(key, 1);
    return bytes;
  }
}
