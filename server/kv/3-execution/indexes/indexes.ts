/**
 * All indexes of the state (docs/design/indexes.md). The store of the values calls this class
 * before each put and removal, so no writer can bypass an index. It is too late to refuse a write
 * there, which refusal.ts does before the command.
 */
import type { ByteRange } from "../../1-store/bytes/byte-range.ts";
import type { ByteString, ValueType } from "../../1-store/records/record.ts";
import type { ValueIndexes } from "../../1-store/records/record-store.ts";
import type { KeyStores } from "../collections/collections.ts";
import type { SystemReader } from "../system/system-space.ts";
import { beginsWith } from "../system/usage.ts";
import { ALL_INDEXES, declarationIn, overlapOf } from "./definition.ts";
import { OpenIndex } from "./open-index.ts";
import { type Item, itemIn, tupleOf } from "./tuple.ts";

/** An item has this many elements in each index. */
export const ELEMENTS_PER_ITEM = 2;
/**
 * A command that may change more elements of indexes needs a long entry, and an entry that has
 * changed more defers further commands. This is 10 ms in memory, and 80 with the engine on disk.
 */
export const SHORT_INDEX_ELEMENTS_MAX = 2_000;
const NONE: readonly OpenIndex[] = [];

export class Indexes implements ValueIndexes {
  /** Sorted by database and name. */
  all: readonly OpenIndex[] = NONE;
  /** Those that have not failed. */
  active: readonly OpenIndex[] = NONE;
  weightMax = 1;
  /** The number of elements that the current entry has changed, as `elementsOf` counts them. */
  changed = 0;
  readonly #keys: KeyStores;
  readonly #builtPerStep: number;
  #building: OpenIndex | undefined;
  /** The number of items that the current entry has put while an index is being built. */
  #added = 0;
  /** A value is parsed for its check, and needed again for its entries. */
  #last: { readonly value: ByteRange; readonly item: Item } | undefined;

  constructor(keys: KeyStores, system: SystemReader, builtPerStep: number) {
    this.#keys = keys;
    this.#builtPerStep = builtPerStep;
    this.#open(system);
  }

  get isBuilding(): boolean {
    return this.#building !== undefined;
  }

  find(name: ByteString): OpenIndex | undefined {
    return this.all.find((index) => index.name === name);
  }

  /** Called after definitions were written or deleted. A small build ends at once. */
  follow(system: SystemReader, now: number): void {
    const before = this.all;
    this.#open(system);
    for (const index of before) if (!this.all.includes(index)) index.drop();
    for (const index of this.all) {
      if (before.includes(index)) continue;
      index.beginBuild();
      this.#build(index, this.#builtPerStep, now);
    }
    this.#sort();
  }

  #open(system: SystemReader): void {
    this.all = system.list(ALL_INDEXES).map((record) => {
      const known = this.all.find(({ revision }) => revision === record.revision);
      return known ?? new OpenIndex(this.#keys, declarationIn(record), record.revision);
    });
    this.#sort();
  }

  #sort(): void {
    this.active = this.all.filter(({ progress }) => progress.state !== "failed");
    this.#building = this.active.find(({ progress }) => progress.state === "building");
    this.weightMax = 1 + ELEMENTS_PER_ITEM * overlapOf(this.active.map(({ prefix }) => prefix));
    this.#keys.records.indexes = this.active.length === 0 ? undefined : this;
  }

  #build(index: OpenIndex, countMax: number, now: number): void {
    this.changed += ELEMENTS_PER_ITEM * index.build(countMax, now);
    if (index.progress.state !== "building") this.#sort();
  }

  /**
   * Ends a log entry, and returns `changed`. A build advances in the entries that the leader
   * proposes for it, and by as many items as an entry has put, so no load can outrun it.
   */
  end(isTimeAlone: boolean, now: number): number {
    const count = isTimeAlone ? this.#builtPerStep : this.#added;
    if (this.#building !== undefined && count > 0) this.#build(this.#building, count, now);
    const { changed } = this;
    this.changed = 0;
    this.#added = 0;
    this.#last = undefined;
    return changed;
  }

  covering(key: ByteRange): readonly OpenIndex[] {
    let found = NONE;
    for (const index of this.active) if (beginsWith(key, index.start)) found = [...found, index];
    return found;
  }

  elementsOf(key: ByteRange): number {
    return ELEMENTS_PER_ITEM * this.covering(key).length;
  }

  itemIn(type: ValueType, value: ByteRange): Item {
    if (this.#last?.value !== value) this.#last = { value, item: itemIn(type, value) };
    return this.#last.item;
  }

  beforePut(key: ByteRange, value: ByteRange, type: ValueType): void {
    for (const index of this.covering(key)) {
      const id = index.idOf(key);
      const tuple = tupleOf(index.definition, this.itemIn(type, value), id);
      // etcd can write an unchanged value again, which the build has yet to find fault with.
      if (!("problem" in tuple)) index.set(id, tuple.bytes);
      if (index === this.#building) this.#added += 1;
      this.changed += ELEMENTS_PER_ITEM;
    }
  }

  beforeRemove(key: ByteRange): void {
    for (const index of this.covering(key)) {
      index.set(index.idOf(key), undefined);
      this.changed += ELEMENTS_PER_ITEM;
    }
  }
}
