/**
 * The newest writes to an engine that are not in its file yet: the last value of each key, sorted
 * by key.
 */

import sortedBtree from "sorted-btree";
import { progressed } from "../../../../platform/progress.ts";
import { asBuffer } from "../../bytes/bytes.ts";
import { compareByteStrings } from "../../records/ordered-map.ts";
import type { EngineRange, PassingBytes } from "../engine.ts";
import { ValueArena } from "./value-arena.ts";

/** Marks a deleted key. */
export const DELETED = new Uint8Array(0);

/** Keys are strings with one character for each byte, so `<` is byte order. */
export type Change = readonly [key: string, value: Uint8Array];

/** The overhead of an entry. */
const OVERHEAD_BYTES = 100;

/** Deletions are stored separately, so that scans of a range do not have to skip them. */
export interface ReadableLayer {
  /** The approximate size that the changes have, or had, in memory. Each write of a key counts. */
  readonly byteCount: number;
  readonly hasDeletions: boolean;
  /** Only for a key that has no value in this layer. */
  hasDeleted(key: string): boolean;
  get(key: string): Uint8Array | undefined;
  /** Returns the next value in the direction of the scan, or the first one without `after`. */
  nextValue(range: TextRange, after: string | undefined): Change | undefined;
  /** Returns all values and deletions, sorted. */
  changes(): IterableIterator<Change>;
  /** Called when the layer is not read any more. */
  release?(): void;
}

export class Layer implements ReadableLayer {
  readonly #deletions = newTree();
  readonly #positions = newTree();
  readonly #values = new ValueArena();
  #byteCount = 0;

  get byteCount(): number {
    return this.#byteCount;
  }

  get(key: string): Uint8Array | undefined {
    progressed();
    const position = this.#positions.get(key);
    if (position !== undefined) return this.#values.at(position);
    return this.#deletions.get(key) === undefined ? undefined : DELETED;
  }

  get hasDeletions(): boolean {
    return this.#deletions.size > 0;
  }

  /** Whether the last write of the key here was a deletion. */
  hasDeleted(key: string): boolean {
    return this.#deletions.get(key) !== undefined;
  }

  set(key: string, value: PassingBytes, isImmutable = false): void {
    progressed();
    const from = value === DELETED ? this.#positions : this.#deletions;
    // A look-up is much cheaper than deleting a key that does not exist.
    if (from.get(key) !== undefined) from.delete(key);
    if (value === DELETED) this.#deletions.set(key, 0);
    else this.#positions.set(key, this.#values.add(value, isImmutable));
    this.#byteCount += OVERHEAD_BYTES + key.length + value.length;
  }

  nextValue(range: TextRange, after: string | undefined): Change | undefined {
    const found = nextIn(this.#positions, range, after);
    return found && [found[0], this.#values.at(found[1])];
  }

  changes(): IterableIterator<Change> {
    return merged([
      changesIn(this.#positions, (position) => this.#values.at(position)),
      changesIn(this.#deletions, () => DELETED),
    ]);
  }
}

type Tree = ReturnType<typeof newTree>;

function newTree() {
  return new sortedBtree.default<string, number>(undefined, compareByteStrings);
}

function nextIn(
  tree: Tree,
  { start, end, reverse }: TextRange,
  after: string | undefined,
): readonly [key: string, position: number] | undefined {
  progressed();
  if (reverse) {
    const found = tree.nextLowerPair(after ?? end);
    return found !== undefined && found[0] >= start ? found : undefined;
  }
  const found = after === undefined ? tree.getPairOrNextHigher(start) : tree.nextHigherPair(after);
  return found !== undefined && found[0] < end ? found : undefined;
}

export interface TextRange {
  readonly start: string;
  readonly end: string;
  readonly reverse: boolean;
}

export function textRange({ start, end, reverse }: EngineRange): TextRange {
  return { start: textOf(start), end: textOf(end), reverse };
}

export function engineRange({ start, end, reverse }: TextRange): EngineRange {
  return { start: bytesOf(start), end: bytesOf(end), reverse };
}

/** Merges the values of several layers in the order of a scan. */
export class LayersScan {
  readonly #layers: readonly ReadableLayer[];
  readonly #range: TextRange;
  /** The next entry of each layer. */
  readonly #heads: (Change | undefined)[];
  /** The newest layer with the next key. */
  #first: number;

  /** `layers` are sorted from the newest. */
  constructor(layers: readonly ReadableLayer[], range: TextRange) {
    this.#layers = layers;
    this.#range = range;
    this.#heads = layers.map((layer) => layer.nextValue(range, undefined));
    this.#first = firstOf(this.#heads, range.reverse);
  }

  /** The next key may be deleted. To look beyond it could cost more than the whole scan. */
  get next(): string | undefined {
    return this.#first < 0 ? undefined : this.#heads[this.#first]?.[0];
  }

  /** Passes the next key, and returns its value, unless a newer layer has deleted it. */
  take(key: string): Uint8Array | undefined {
    const layers = this.#layers;
    const heads = this.#heads;
    const first = this.#first;
    let value = heads[first]?.[1];
    for (const [at, layer] of layers.entries()) {
      if (at < first && layer.hasDeleted(key)) value = undefined;
      if (heads[at]?.[0] === key) heads[at] = layer.nextValue(this.#range, key);
    }
    this.#first = firstOf(heads, this.#range.reverse);
    return value;
  }
}

/**
 * Returns the layer with the next key. For equal keys, this is the newest one. -1 if there is none.
 */
function firstOf(heads: readonly (Change | undefined)[], isReverse: boolean): number {
  let first = -1;
  let best = "";
  for (let at = 0; at < heads.length; at += 1) {
    const key = heads[at]?.[0];
    if (key === undefined || (first >= 0 && (isReverse ? key <= best : key >= best))) continue;
    first = at;
    best = key;
  }
  return first;
}

/** Returns each key of the layers once, sorted, with its newest change. */
export function changesOf(layers: readonly ReadableLayer[]): IterableIterator<Change> {
  const [only] = layers;
  if (only !== undefined && layers.length === 1) return only.changes();
  return merged(layers.map((layer) => layer.changes()));
}

/** Of equal keys, the first source wins. */
export function* merged(sources: readonly Iterator<Change, undefined>[]): IterableIterator<Change> {
  const heads = sources.map((source) => source.next().value);
  for (;;) {
    const next = heads[firstOf(heads, false)];
    if (next === undefined) return;
    progressed();
    yield next;
    for (let at = 0; at < sources.length; at += 1) {
      if (heads[at]?.[0] === next[0]) heads[at] = sources[at]?.next().value;
    }
  }
}

function* changesIn(tree: Tree, valueAt: (position: number) => Uint8Array): Generator<Change> {
  for (const [key, position] of tree.entries()) yield [key, valueAt(position)];
}

export function textOf(bytes: PassingBytes): string {
  return asBuffer(bytes).toString("latin1");
}

export function bytesOf(text: string): Buffer {
  return Buffer.from(text, "latin1");
}
