/**
 * A store that is obviously correct: all versions of all keys in a map, which is sorted on demand.
 * It runs the same random steps on a real store and on itself, and compares the answers.
 */

import assert from "node:assert/strict";
import type { SeededRandom } from "../../../../../raft/index.ts";
import { type ByteRange, rangeOf, textOf } from "../../bytes/byte-range.ts";
import { HashSum } from "../../hashes/hash-sum.ts";
import { hashRecord } from "../../hashes/state-hash.ts";
import { ImageDecoder, imageChunks } from "../../image/image-codec.ts";
import { type ImageParts, ImageReader } from "../../image/image-parts.ts";
import { editedValue, inPieces, PiecedValue } from "../../pieces/pieced-value.ts";
import type { KvRecord } from "../record.ts";
import type {
  HeldView,
  KeyRange,
  LoadedStore,
  RecordView,
  StoredRecord,
  VisitChange,
} from "../record-store.ts";
import { recordBytes } from "../version.ts";

/** A store that may check its own invariants. */
export interface CheckedStore extends LoadedStore {
  check?(): void;
  image?(): ImageParts;
  resume?(image: ImageReader): void;
}

export type OpenCheckedStore = (sum: HashSum) => CheckedStore;

const LEASES = [0, 1, 2n ** 60n + 1n] as const;
const PLAIN = { lease: 0, expiresAt: 0 } as const;

interface Version {
  readonly revision: number;
  /** Undefined if the version is a deletion. */
  readonly record: KvRecord | undefined;
}

type Pair = readonly [string, KvRecord];

interface Bounds {
  readonly start: string;
  readonly end: string | undefined;
  readonly reverse: boolean;
}

const EVERYTHING: Bounds = { start: "", end: undefined, reverse: false };

export interface Habits {
  readonly keys: number;
  /** Returns the key for a number. */
  readonly keyOf: (n: number) => string;
  /** The percentage of writes that are deletions. */
  readonly deletions: number;
  /** The number of revisions that compaction keeps. */
  readonly window: number;
  /** See `LoadedStore.beside`. */
  readonly isOfPresent?: boolean;
  /** Returns the length of a value. */
  readonly drawLength?: (random: SeededRandom) => number;
  /** Most values have pieces, and half of the writes edit the current value. */
  readonly hasPieces?: boolean;
  /** The store grows for this many writes, then shrinks for as many, with neighbouring keys. */
  readonly phaseWrites?: number;
}

export class ModelledStore {
  readonly #random: SeededRandom;
  readonly #habits: Habits;
  readonly #versions = new Map<string, Version[]>();
  readonly #holds: { readonly view: HeldView; readonly pairs: readonly Pair[] }[] = [];
  #sum = new HashSum();
  readonly #open: OpenCheckedStore;
  #store: CheckedStore;
  #revision = 0;
  #compacted = 0;
  #writes = 0;
  /** The revisions that compaction has not reached, and some that it has. */
  #recent: number[] = [];

  constructor(random: SeededRandom, habits: Habits, open: OpenCheckedStore) {
    this.#random = random;
    this.#habits = habits;
    this.#open = open;
    this.#store = open(this.#sum);
  }

  step(): void {
    const random = this.#random;
    const dice = random.below(1_000);
    if (dice < 900) this.#change();
    else if (dice < 930) this.#read();
    else if (dice < 940) this.#list();
    else if (dice < 950) this.#hold();
    else if (dice < 962) this.#release();
    else this.#compact();
  }

  /** Compares the complete state. */
  check(): void {
    const store = this.#store;
    store.check?.();
    assert.deepEqual(pairsOf(store), this.#pairsAt(this.#revision));
    if (this.#hasHistory) {
      assert.deepEqual(this.#changes(this.#compacted), this.#expectedChanges(this.#compacted));
    }
    const past = this.#drawRevision();
    assert.deepEqual(pairsOf(this.#at(past)), this.#pairsAt(past));
    for (const { view, pairs } of this.#holds) assert.deepEqual(pairsOf(view), pairs);
    const living = this.#pairsAt(this.#revision);
    const bytes = living.map(([key, { value }]) => recordBytes(key.length, value.length));
    assert.equal(store.size, living.length);
    assert.equal(hashOf(this.#sum), this.#hashFromRecords());
    assert.equal(
      store.recordBytes,
      bytes.reduce((sum, each) => sum + each, 0),
    );
  }

  /** Continues with a store that was loaded from this one, as after a restart of a node. */
  restart(): void {
    while (this.#holds.length > 0) this.#release();
    this.#sum = new HashSum();
    const loaded = this.#open(this.#sum);
    // The later steps meet keys that still wait for the tree, as in the replay of a log.
    loaded.setFilling?.(true);
    this.#at(this.#compacted).scan({ start: rangeOf(""), end: undefined }, (record) => {
      loaded.load(record.key, copyOfValue(record), record);
      return true;
    });
    loaded.begin(this.#compacted);
    const replay: VisitChange = (change) => {
      const { key, revision } = change;
      if (change.kind === "delete") loaded.remove(key, revision, change);
      else loaded.replay(key, copyOfValue(change.record), change.record);
      return true;
    };
    if (this.#hasHistory) this.#store.changesAfter(this.#compacted, replay);
    loaded.advance(this.#revision);
    this.#store.close();
    this.#store = loaded;
  }

  /** Continues with a store that was resumed from an image of this one, if it can have one. */
  resumeImage(): void {
    const parts = this.#habits.hasPieces === true ? undefined : this.#store.image?.();
    if (parts === undefined) return;
    const decoder = new ImageDecoder();
    for (const chunk of imageChunks([[0, parts]])) decoder.push(chunk);
    while (this.#holds.length > 0) this.#release();
    this.#sum = new HashSum();
    this.#store = this.#open(this.#sum);
    this.#store.resume?.(new ImageReader(decoder.sections.get(0) ?? []));
    this.check();
  }

  /** Releases all holds and removes the whole history, so that only current records remain. */
  settle(): void {
    while (this.#holds.length > 0) this.#release();
    this.#compacted = this.#revision;
    this.#store.compact(this.#revision);
    this.#store.trim(Number.POSITIVE_INFINITY);
  }

  get memoryBytes(): number {
    return this.#store.memoryBytes;
  }

  get recordBytes(): number {
    return this.#store.recordBytes;
  }

  get #hasHistory(): boolean {
    return this.#habits.isOfPresent !== true;
  }

  #at(revision: number): RecordView {
    return this.#hasHistory ? this.#store.at(revision) : this.#store;
  }

  /** Creates one revision, which usually changes one key, and sometimes changes a key twice. */
  #change(): void {
    const random = this.#random;
    const revision = this.#revision + 1 + (random.below(100) === 0 ? 2 ** 33 : 0);
    let changes = random.below(4) === 0 ? 1 + random.below(5) : 1;
    for (; changes > 0; changes -= 1) this.#write(...this.#drawWrite(), revision);
    if (!this.#hasHistory) this.#compacted = this.#revision;
  }

  #drawWrite(): readonly [key: string, isDeletion: boolean] {
    const { phaseWrites, deletions, keyOf } = this.#habits;
    if (phaseWrites === undefined || this.#random.below(20) === 0) {
      return [this.#drawKey(), this.#random.below(100) < deletions];
    }
    const phase = Math.floor(this.#writes / phaseWrites);
    const n = this.#writes % phaseWrites;
    this.#writes += 1;
    return [keyOf(phase % 4 < 2 ? n : phaseWrites - 1 - n), phase % 2 === 1];
  }

  #write(key: string, isDeletion: boolean, revision: number): void {
    const random = this.#random;
    const current = this.#recordAt(key, revision);
    const bytes = rangeOf(key);
    if (isDeletion) {
      if (current === undefined) return;
      this.#store.remove(bytes, revision);
      this.#remember(key, { revision, record: undefined });
      return;
    }
    const [value, valueBytes] = this.#drawValue(key, current?.value.toString() ?? "", revision);
    const type = random.below(2) === 0 ? "text" : "binary";
    const isSameChange = current?.revision === revision;
    const record: KvRecord = {
      value,
      type,
      revision,
      createRevision: current?.createRevision ?? revision,
      version: (current?.version ?? 0) + (isSameChange ? 0 : 1),
      ...(random.below(4) === 0
        ? { lease: LEASES[random.below(3)] ?? 0, expiresAt: random.below(9) }
        : PLAIN),
      time: random.below(2) * 2 ** 41,
      principal: random.below(2) * 2 ** 31,
      ...(this.#hasHistory ? {} : { ...PLAIN, time: 0, principal: 0 }),
    };
    assert.deepEqual(plainCopy(this.#store.put(bytes, valueBytes, record)), record);
    this.#remember(key, { revision, record });
  }

  #drawValue(key: string, current: string, revision: number): readonly [string, ByteRange] {
    const random = this.#random;
    const length = this.#drawLength();
    const value = "".padEnd(length, `${String.fromCharCode(random.below(256))}${revision}`);
    const dice = this.#habits.hasPieces === true && length > 0 ? random.below(8) : 0;
    if (dice === 0) return [value, rangeOf(value)];
    if (dice < 4) return [value, inPieces(rangeOf(value))];
    const offset = random.below(length);
    const part = value.slice(0, 1 + random.below(dice === 4 ? 10_000 : 10));
    const before = this.#store.find(rangeOf(key))?.valueBytes ?? rangeOf("");
    return [
      current.slice(0, offset).padEnd(offset, "\0") + part + current.slice(offset + part.length),
      editedValue(before, { offset, bytes: rangeOf(part) }),
    ];
  }

  /** Only the last change of a key within a revision counts. */
  #remember(key: string, version: Version): void {
    if (version.revision > this.#revision) this.#recent.push(version.revision);
    this.#revision = version.revision;
    const versions = this.#versions.get(key) ?? [];
    if (versions.at(-1)?.revision === version.revision) versions.pop();
    this.#versions.set(key, [...versions, version]);
  }

  #read(): void {
    const key = this.#drawKey();
    const range = rangeOf(key);
    const revision = this.#drawRevision();
    assert.deepEqual(plainCopy(this.#store.find(range)), this.#recordAt(key, this.#revision));
    assert.deepEqual(plainCopy(this.#at(revision).find(range)), this.#recordAt(key, revision));
    for (const { view, pairs } of this.#holds) {
      assert.deepEqual(plainCopy(view.find(range)), pairs.find(([held]) => held === key)?.[1]);
    }
    if (this.#hasHistory) this.#compareVersions(key, revision);
  }

  #compareVersions(key: string, upTo: number): void {
    const versions = (this.#versions.get(key) ?? []).filter(({ revision }) => revision <= upTo);
    const first = versions.findLastIndex(({ revision }) => revision <= this.#compacted);
    const kept = versions.slice(Math.max(first, 0));
    const known = kept.flatMap(({ revision, record }, index) => {
      const isSeen = record !== undefined || kept[index - 1]?.record !== undefined;
      return isSeen ? [describe(revision, key, record, undefined)] : [];
    });
    const found: string[] = [];
    this.#store.versionsOf(rangeOf(key), upTo, (change) => {
      const record = change.kind === "put" ? change.record.copy() : undefined;
      return found.push(describe(change.revision, key, record, undefined)) > 0;
    });
    assert.deepEqual(found.reverse(), known);
  }

  #compareChanged({ start, end }: Bounds, revision: number): void {
    const isIn = (key: string): boolean => key >= start && (end === undefined || key < end);
    const isChanged = this.#expectedChanges(revision).some((change) => isIn(keyIn(change)));
    const range = { start: rangeOf(start), end: end === undefined ? undefined : rangeOf(end) };
    assert.equal(this.#store.isUnchanged(range, revision, { keys: 10_000 }), !isChanged);
  }

  #list(): void {
    const random = this.#random;
    const end = random.below(4) === 0 ? undefined : this.#drawKey();
    const bounds = { start: this.#drawKey(), end, reverse: random.below(2) === 0 };
    const revision = this.#drawRevision();
    const limit = 1 + random.below(20);
    const pairs = this.#pairsAt(revision, bounds);
    const view = this.#at(revision);
    assert.deepEqual(pairsOf(view, bounds, limit), pairs.slice(0, limit));
    assert.equal(view.count(rangeIn(bounds)), pairs.length);
    const present = this.#pairsAt(this.#revision, bounds);
    assert.equal(this.#store.count(rangeIn(bounds)), present.length);
    for (const place of [0, random.below(present.length + 1), present.length]) {
      const found = this.#store.nth(rangeIn(bounds), place)?.copyWithKey();
      assert.deepEqual(found && [found.key, withString(found.record)], present[place]);
    }
    if (this.#hasHistory) this.#compareChanged(bounds, revision);
    else assert.deepEqual(pairsOf(view, bounds), pairs);
  }

  #hold(): void {
    if (this.#holds.length > 3) return;
    const revision = this.#drawRevision();
    this.#holds.push({ view: this.#store.hold(revision), pairs: this.#pairsAt(revision) });
  }

  #release(): void {
    const [hold] = this.#holds.splice(this.#random.below(Math.max(this.#holds.length, 1)), 1);
    if (hold === undefined) return;
    assert.deepEqual(pairsOf(hold.view), hold.pairs);
    assert.equal(hold.view.count(rangeIn(EVERYTHING)), hold.pairs.length);
    hold.view.release();
  }

  #compact(): void {
    const kept = this.#random.below(this.#habits.window + 1);
    this.#recent = this.#recent.slice(-this.#habits.window - 1);
    this.#compacted = Math.max(this.#compacted, this.#recent.at(-kept - 1) ?? 0);
    this.#store.compact(this.#compacted);
    this.#store.trim(this.#random.below(60));
    if (this.#random.below(20) === 0) this.#forget();
  }

  /** Removes compacted versions. Held views have copies of theirs. */
  #forget(): void {
    for (const [key, versions] of this.#versions) {
      const first = versions.findLastIndex(({ revision }) => revision <= this.#compacted);
      const kept = versions.slice(Math.max(first, 0));
      if (kept.length === 1 && kept[0]?.record === undefined) this.#versions.delete(key);
      else this.#versions.set(key, kept);
    }
  }

  #hashFromRecords(): string {
    const sum = new HashSum();
    this.#store.scan({ start: rangeOf(""), end: undefined }, (record) => {
      hashRecord(sum, {
        ...record.copy(),
        key: record.key,
        valueBytes: rangeOf(textOf(record.valueBytes)),
      });
      sum.add();
      return true;
    });
    return hashOf(sum);
  }

  #drawKey(): string {
    return this.#habits.keyOf(this.#random.below(this.#habits.keys));
  }

  #drawLength(): number {
    if (this.#habits.drawLength !== undefined) return this.#habits.drawLength(this.#random);
    const kind = this.#random.below(40);
    if (kind === 0) return 300 + this.#random.below(5_000);
    return this.#random.below(kind === 1 ? 300 : 24);
  }

  #drawRevision(): number {
    const back = this.#random.below(Math.min(this.#revision - this.#compacted, 100) + 1);
    return this.#revision - back;
  }

  #recordAt(key: string, revision: number): KvRecord | undefined {
    return this.#versions.get(key)?.findLast((version) => version.revision <= revision)?.record;
  }

  #pairsAt(revision: number, { start, end, reverse }: Bounds = EVERYTHING): readonly Pair[] {
    const keys = [...this.#versions.keys()]
      .filter((key) => key >= start && (end === undefined || key < end))
      .sort((a, b) => (a < b ? -1 : 1));
    const pairs = keys.flatMap((key): Pair[] => {
      const record = this.#recordAt(key, revision);
      return record === undefined ? [] : [[key, record]];
    });
    return reverse ? pairs.reverse() : pairs;
  }

  #changes(after: number): readonly string[] {
    const changes: string[] = [];
    let last = 0;
    this.#store.changesAfter(after, (change) => {
      const { key, revision, previous } = change;
      const record = change.kind === "put" ? change.record.copy() : undefined;
      assert.ok(revision >= last, "changes come in order");
      last = revision;
      changes.push(describe(revision, textOf(key), record, previous?.copy()));
      return true;
    });
    return changes.sort(byText);
  }

  #expectedChanges(after: number): readonly string[] {
    const changes = [...this.#versions].flatMap(([key, versions]) =>
      versions.flatMap(({ revision, record }, index) => {
        const previous = versions[index - 1]?.record;
        const isSeen = revision > after && (record !== undefined || previous !== undefined);
        return isSeen ? [describe(revision, key, record, previous)] : [];
      }),
    );
    return changes.sort(byText);
  }
}

/** A store shares no pieces with another store. */
function copyOfValue({ valueBytes }: StoredRecord): ByteRange {
  return valueBytes instanceof PiecedValue ? inPieces(rangeOf(textOf(valueBytes))) : valueBytes;
}

/** `deepEqual` cannot see the bytes of a shared value. */
function withString(record: KvRecord): KvRecord {
  return { ...record, value: record.value.toString() };
}

function plainCopy(record: StoredRecord | undefined): KvRecord | undefined {
  return record && withString(record.copy());
}

function byText(a: string, b: string): number {
  return a < b ? -1 : 1;
}

function describe(
  revision: number,
  key: string,
  record: KvRecord | undefined,
  previous: KvRecord | undefined,
): string {
  return JSON.stringify([
    revision,
    key,
    record?.value.toString(),
    record?.version,
    previous?.value.toString(),
  ]);
}

function keyIn(described: string): string {
  const [, key] = JSON.parse(described) as [number, string];
  return key;
}

function pairsOf(view: RecordView, bounds = EVERYTHING, limit = Number.POSITIVE_INFINITY): Pair[] {
  const pairs: Pair[] = [];
  view.scan(
    rangeIn(bounds),
    (record) => pairs.push([textOf(record.key), withString(record.copy())]) < limit,
  );
  return pairs;
}

function rangeIn({ start, end, reverse }: Bounds): KeyRange {
  return { start: rangeOf(start), end: end === undefined ? undefined : rangeOf(end), reverse };
}

/** Returns 16 digits, so that two sums can be compared. */
function hashOf(sum: HashSum): string {
  sum.begin(0);
  return sum.valueWithItem();
}
