/**
 * Indexes, implemented a second time. This version has no entries and no encoding: it parses,
 * filters and sorts the records whenever it is asked. It repeats the pace of builds, which decides
 * what a write conflicts with and is therefore part of the log's meaning.
 */
import type { IndexDefinition, IndexValue } from "../../../../clients/contract.ts";
import type { Operation } from "../../../../server/kv/2-commands/command/operation.ts";
import { type KvRecord, type KvResult, keyIn } from "../../../../server/kv/index.ts";
import { Tally } from "../tally.ts";
import type { PlainSystem } from "./system.ts";
import type { ShownItem, Versions } from "./versions.ts";

type Refused = Extract<KvResult, { readonly kind: "refused" }>;
type Fault = Omit<NonNullable<Refused["violation"]>, "index">;
type Write = Extract<Operation<string>, { readonly kind: "put" | "delete" }>;
type Content = Pick<KvRecord, "value" | "type">;

/** An index at one moment. Only its sets change, which all moments of a declaration share. */
export interface PlainIndex extends IndexDefinition {
  readonly name: string;
  /** That of the declaration. */
  readonly revision: number;
  /** The prefix with its database. */
  readonly start: string;
  readonly state: "building" | "ready" | "failed";
  /** The first key that the build has not visited. */
  readonly next: string;
  /** The keys that a failed build may name. */
  readonly offenders: readonly string[];
  /** The keys that were put since the declaration. */
  readonly written: Set<string>;
  /** The records that the build has left out because they were due. */
  readonly skipped: Set<KvRecord>;
}

export interface IndexedMoment {
  readonly indexes: readonly PlainIndex[];
  readonly revision: number;
  readonly time: number;
}

export interface Row extends ShownItem<KvRecord> {
  /** Empty if the item cannot be indexed. */
  readonly values: readonly IndexValue[];
}

/** Clients stay far from this limit, on either side. */
const STRING_LENGTH_MAX = 900;
/** More than an element needs in a snapshot besides its item's key and value. */
const ELEMENT_BYTES = 100;

export class PlainIndexes {
  builtPerStep = 128;
  /** The upper bound for what indexes add to a snapshot. */
  writtenBytes = 0;
  readonly tally = new Tally();
  readonly #versions: Versions;
  readonly #system: PlainSystem;
  readonly #values = new WeakMap<KvRecord, Map<string, Row["values"]>>();
  #all: readonly PlainIndex[] = [];
  /** The number of items that the current entry has put under the index that is being built. */
  #added = 0;

  constructor(versions: Versions, system: PlainSystem) {
    this.#versions = versions;
    this.#system = system;
    versions.onPut = (key, record) => {
      for (const index of this.#covering(key)) {
        index.written.add(key);
        this.#weigh({ key, record });
        if (index === this.#building) this.#added += 1;
      }
    };
  }

  elementsOf(key: string): number {
    return 2 * this.#covering(key).length;
  }

  get #building(): PlainIndex | undefined {
    return this.#all.find(({ state }) => state === "building");
  }

  #covering(key: string): readonly PlainIndex[] {
    return this.#all.filter(({ state, start }) => state !== "failed" && key.startsWith(start));
  }

  #weigh({ key, record }: ShownItem<KvRecord>): void {
    this.writtenBytes += 2 * (ELEMENT_BYTES + key.length + record.value.length);
  }

  /** Returns the items under an index in the order of their keys, whose ids are ASCII. */
  #itemsOf(index: PlainIndex, revision = this.#versions.revision): readonly Row[] {
    return this.#versions.between(index.start, `${index.start}\xff`, revision).map((item) => {
      const known = this.#values.get(item.record) ?? new Map<string, Row["values"]>();
      const values = known.get(index.name) ?? valuesOf(index, item.record);
      const row = { ...item, values: "problem" in values ? [] : values };
      this.#values.set(item.record, known.set(index.name, row.values));
      return row;
    });
  }

  /** Returns what a ready index has at a revision, in its order. */
  rowsOf(index: PlainIndex, revision: number): readonly Row[] {
    const items = this.#itemsOf(index, revision);
    return items.filter(({ record }) => !index.skipped.has(record)).sort(compareRows);
  }

  // ---- Building --------------------------------------------------------------------------------

  /** Called after each change of the system space. A declaration makes the first step. */
  follow(time: number): void {
    this.#all = this.#system.list("index").map(([path, { value, revision }]) => {
      const known = this.#all.find((index) => index.revision === revision);
      if (known !== undefined) return known;
      const [space = "", name = ""] = path.split("/");
      const definition: IndexDefinition = JSON.parse(value);
      const start = keyIn(Number(space.slice("index".length)), definition.prefix);
      const sets = { written: new Set<string>(), skipped: new Set<KvRecord>() };
      const progress = { state: "building", next: start, offenders: [] } as const;
      const index = { ...definition, name, revision, start, ...progress, ...sets };
      this.writtenBytes += 2 * ELEMENT_BYTES + value.length;
      return this.#built(index, this.builtPerStep, time);
    });
  }

  /** Ends an entry, and returns the indexes after it. */
  end(isTimeAlone: boolean, time: number): readonly PlainIndex[] {
    const count = isTimeAlone ? this.builtPerStep : this.#added;
    const building = this.#building;
    this.#added = 0;
    if (building === undefined || count === 0) return this.#all;
    this.#all = this.#all.map((one) => (one === building ? this.#built(one, count, time) : one));
    return this.#all;
  }

  #built(index: PlainIndex, count: number, time: number): PlainIndex {
    const items = this.#itemsOf(index);
    const living = items.filter(({ record }) => !isDue(record, time));
    const ahead = items.filter(({ key }) => key >= index.next);
    const offenders = new Set<string>();
    for (const item of ahead.slice(0, count)) {
      this.#weigh(item);
      if (!living.includes(item)) {
        if (!index.written.has(item.key)) index.skipped.add(item.record);
        this.tally.count("indexes: a build met a due item");
        continue;
      }
      const holders = living.filter(
        ({ key, values }) =>
          key !== item.key &&
          (key < item.key || index.written.has(key)) &&
          conflicts(index, values, item.values),
      );
      if (item.values.length === 0 || holders.length > 0)
        for (const { key } of [item, ...holders]) offenders.add(key);
    }
    const next = ahead[count]?.key;
    const state = offenders.size > 0 ? "failed" : next === undefined ? "ready" : "building";
    this.tally.count(`indexes: ${index.next === index.start ? "first" : "later"} step, ${state}`);
    return { ...index, state, next: next ?? "", offenders: [...offenders] };
  }

  // ---- Refusals --------------------------------------------------------------------------------

  /** Checks the state that the operations would leave. A range's deletion frees no value yet. */
  refusalOf(
    operations: readonly Operation<string>[],
    time: number,
    takesPlace: (write: Write) => boolean,
  ): Refused | undefined {
    if (this.#all.length === 0) return undefined;
    for (const [at, operation] of operations.entries()) {
      const key = editedBy(operation);
      const refusal = key === undefined ? undefined : this.refusalOfEdit(key, at);
      if (refusal !== undefined) return refusal;
    }
    const writes = operations.map((one) =>
      (one.kind === "put" || one.kind === "delete") && takesPlace(one) ? one : undefined,
    );
    for (const [at, put] of writes.entries()) {
      if (put?.kind !== "put") continue;
      for (const index of this.#covering(put.key)) {
        const values = valuesOf(index, put);
        if ("problem" in values) return this.#refused(index, values, at);
        if (index.unique && this.#isTaken(index, values, writes, at, time))
          return this.#refused(index, { problem: "duplicate", fields: index.on }, at);
      }
    }
    return undefined;
  }

  #isTaken(
    index: PlainIndex,
    values: Row["values"],
    writes: readonly (Write | undefined)[],
    at: number,
    time: number,
  ): boolean {
    const isClaimed = writes.slice(0, at).some((other) => {
      if (other?.kind !== "put" || !other.key.startsWith(index.start)) return false;
      const claimed = valuesOf(index, other);
      return !("problem" in claimed) && conflicts(index, claimed, values);
    });
    if (isClaimed) return true;
    return this.#itemsOf(index).some(({ key, record, values: held }) => {
      const isKnown = index.state === "ready" || key < index.next || index.written.has(key);
      if (!isKnown || !conflicts(index, held, values) || key === writes[at]?.key) return false;
      const isReplaced = writes.some((other) => other?.key === key);
      if (!isReplaced && !isDue(record, time)) return true;
      this.tally.count(`indexes: the holder of a value is ${isReplaced ? "replaced" : "due"}`);
      return false;
    });
  }

  /** For any write of a value that is not a put. */
  refusalOfEdit(key: string, at: number): Refused | undefined {
    const [index] = this.#covering(key);
    return index && this.#refused(index, { problem: "not-json", fields: index.on }, at);
  }

  #refused({ name }: PlainIndex, fault: Fault, at: number): Refused {
    this.tally.count(`indexes: refused, ${fault.problem}`);
    const reason = fault.problem === "duplicate" ? "unique-violation" : "not-indexable";
    return { kind: "refused", reason, at, violation: { index: name, ...fault } };
  }
}

/** Knows the edits that clients try on items. */
function editedBy(operation: Operation<string>): string | undefined {
  if (operation.kind === "copy" || operation.kind === "rename") return operation.to;
  return operation.kind === "append" || operation.kind === "set-range" ? operation.key : undefined;
}

/** Clients write their JSON in ASCII. */
function valuesOf(
  { on, optional }: IndexDefinition,
  { type, value }: Content,
): Row["values"] | Fault {
  if (type !== "json") return { problem: "not-json", fields: on };
  const item = JSON.parse(value.toString());
  if (item?.constructor !== Object) return { problem: "not-an-object", fields: on };
  const values: IndexValue[] = [];
  for (const field of on) {
    const one = item[field] ?? null;
    const fields = [field];
    if (!(field in item) && !optional) return { problem: "missing", fields };
    const isBroken = typeof one === "string" && Buffer.from(one).toString() !== one;
    if (isBroken || one instanceof Object) return { problem: "not-a-scalar", fields };
    if (typeof one === "number" && Math.abs(one) >= 2 ** 53)
      return { problem: "unsafe-number", fields };
    values.push(one);
  }
  const isLong = values.some((one) => `${one}`.length > STRING_LENGTH_MAX);
  return isLong ? { problem: "too-long", fields: on } : values;
}

export function isDue({ expiresAt }: KvRecord, time: number): boolean {
  return expiresAt !== 0 && expiresAt <= time;
}

export function conflicts(
  { unique, on }: IndexDefinition,
  a: Row["values"],
  b: Row["values"],
): boolean {
  return unique && a.length === on.length && a.every((one, at) => one !== null && one === b[at]);
}

const TYPES = ["object", "boolean", "number", "string"];

export function compareValues(a: IndexValue, b: IndexValue): number {
  if (a === b) return 0;
  if (typeof a !== typeof b) return TYPES.indexOf(typeof a) - TYPES.indexOf(typeof b);
  if (typeof a === "string") return Buffer.compare(Buffer.from(a), Buffer.from(`${b}`));
  return Number(a) - Number(b);
}

export function compareRows(a: Row, b: Row): number {
  for (const [at, value] of a.values.entries()) {
    const order = compareValues(value, b.values[at] ?? null);
    if (order !== 0) return order;
  }
  return Number(a.key > b.key) - Number(a.key < b.key);
}
