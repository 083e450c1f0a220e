/**
 * An engine in memory, over a skip list (Pugh 1990): a sorted linked list with express lanes. Each
 * entry is in the lowest lane, and in each higher one with a chance of a quarter.
 */
import type { Engine, EngineRange, PassingBytes, VisitEntry } from "./engine.ts";

/** Enough for four to the power of sixteen entries. */
const LANES = 16;
/** Longer keys are compared faster by native code. */
const LOOPED_BYTES_MAX = 256;

interface Entry {
  readonly key: Uint8Array;
  value: Uint8Array;
  /** The next entry in each lane that this one is in, from the lowest up. */
  readonly next: (Entry | undefined)[];
}

export class SkipListEngine implements Engine {
  /** A sentinel before all entries. */
  #head: Entry = emptyEntry();
  readonly #random: () => number;

  constructor(random: () => number = Math.random) {
    this.#random = random;
  }

  get(key: PassingBytes): Uint8Array | undefined {
    const entry = this.#before(key).next[0];
    return entry !== undefined && compare(entry.key, key) === 0 ? entry.value : undefined;
  }

  put(key: PassingBytes, value: PassingBytes): void {
    const before: Entry[] = [];
    const found = this.#before(key, before).next[0];
    if (found !== undefined && compare(found.key, key) === 0) {
      found.value = new Uint8Array(value);
      return;
    }
    const entry: Entry = { key: new Uint8Array(key), value: new Uint8Array(value), next: [] };
    for (let lane = 0; lane === 0 || (lane < LANES && this.#random() < 0.25); lane += 1) {
      const previous = before[lane] ?? this.#head;
      entry.next[lane] = previous.next[lane];
      previous.next[lane] = entry;
    }
  }

  delete(key: PassingBytes): void {
    const before: Entry[] = [];
    const found = this.#before(key, before).next[0];
    if (found === undefined || compare(found.key, key) !== 0) return;
    for (const [lane, next] of found.next.entries()) {
      const previous = before[lane] ?? this.#head;
      previous.next[lane] = next;
    }
  }

  scan({ start, end, reverse }: EngineRange, visit: VisitEntry): void {
    if (reverse) {
      this.#scanBack(start, end, visit);
      return;
    }
    let entry = this.#before(start).next[0];
    while (entry !== undefined && compare(entry.key, end) < 0) {
      if (!visit(entry.key, entry.value)) return;
      entry = entry.next[0];
    }
  }

  close(): void {
    this.#head = emptyEntry();
  }

  /** Links only lead forward, so each step back is a search. */
  #scanBack(start: PassingBytes, end: PassingBytes, visit: VisitEntry): void {
    let entry = this.#before(end);
    while (entry !== this.#head && compare(entry.key, start) >= 0) {
      if (!visit(entry.key, entry.value)) return;
      entry = this.#before(entry.key);
    }
  }

  /** Returns the last entry below `key`, and notes the last one of each lane in `lanes`. */
  #before(key: PassingBytes, lanes?: Entry[]): Entry {
    let entry = this.#head;
    for (let lane = LANES - 1; lane >= 0; lane -= 1) {
      let next = entry.next[lane];
      while (next !== undefined && compare(next.key, key) < 0) {
        entry = next;
        next = entry.next[lane];
      }
      if (lanes !== undefined) lanes[lane] = entry;
    }
    return entry;
  }
}

function emptyEntry(): Entry {
  return { key: new Uint8Array(0), value: new Uint8Array(0), next: [] };
}

function compare(a: Uint8Array, b: Uint8Array): number {
  const common = Math.min(a.length, b.length);
  if (common > LOOPED_BYTES_MAX) return Buffer.compare(a, b);
  for (let at = 0; at < common; at += 1) {
    const difference = (a[at] ?? 0) - (b[at] ?? 0);
    if (difference !== 0) return difference;
  }
  return a.length - b.length;
}
