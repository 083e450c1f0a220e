/** Stores that count the records that are read or written. */
import { EngineStore } from "../1-store/engine-store/engine-store.ts";
import type { EngineRange, VisitEntry } from "../1-store/engines/engine.ts";
import { BtreeEngine } from "../1-store/engines/testing/btree.ts";
import { openMemoryStore } from "../1-store/memory/memory-store.ts";
import type { OpenStore } from "../1-store/records/record-store.ts";

export interface Touched {
  records: number;
}

/** A long value counts as several records, so that reading all of it for one byte is noticed. */
const RECORD_BYTES = 256;

class CountingEngine extends BtreeEngine {
  readonly #touched: Touched;

  constructor(touched: Touched) {
    super();
    this.#touched = touched;
  }

  #count(value: Uint8Array | undefined): void {
    const length = value?.length ?? 0;
    this.#touched.records += length > 8 * RECORD_BYTES ? Math.ceil(length / RECORD_BYTES) : 1;
  }

  override get(key: Uint8Array): Uint8Array | undefined {
    const value = super.get(key);
    this.#count(value);
    return value;
  }

  override put(key: Uint8Array, value: Uint8Array): void {
    this.#count(value);
    super.put(key, value);
  }

  override delete(key: Uint8Array): void {
    this.#count(undefined);
    super.delete(key);
  }

  override scan(range: EngineRange, visit: VisitEntry): void {
    super.scan(range, (key, value) => {
      this.#count(value);
      return visit(key, value);
    });
  }
}

/** In memory, each of these calls descends one tree. A scan also counts each visit. */
const COUNTED: ReadonlySet<unknown> = new Set(["find", "put", "remove", "count", "nth", "scan"]);
const OPENING: ReadonlySet<unknown> = new Set(["beside", "at", "hold"]);

function counting<View extends object>(view: View, touched: Touched): View {
  const visiting = (given: unknown): unknown =>
    typeof given !== "function"
      ? given
      : (record: unknown): unknown => {
          touched.records += 1;
          return given(record);
        };
  return new Proxy(view, {
    set: (target, name, value) => Reflect.set(target, name, value),
    get(target, name) {
      const member: unknown = Reflect.get(target, name);
      if (typeof member !== "function") return member;
      return (...given: unknown[]): unknown => {
        if (COUNTED.has(name)) touched.records += 1;
        const result = member.apply(target, name === "scan" ? given.map(visiting) : given);
        return OPENING.has(name) ? counting(result, touched) : result;
      };
    },
  });
}

export const COUNTED_STORES = {
  memory:
    (touched: Touched): OpenStore =>
    (sum, ends) =>
      counting(openMemoryStore(sum, ends), touched),
  engine:
    (touched: Touched): OpenStore =>
    (sum, ends) =>
      new EngineStore(new CountingEngine(touched), sum, ends),
} as const;
