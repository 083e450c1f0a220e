/**
 * Compares the indexes of a node with those of the specification. Equal state hashes would not show
 * a fault that all nodes share.
 */
import { isDeepStrictEqual } from "node:util";
import { textOf, wholeOf } from "../../../../server/kv/1-store/bytes/byte-range.ts";
import type { LoadedStore } from "../../../../server/kv/1-store/records/record-store.ts";
import { LEFTOVERS, revisionInKey } from "../../../../server/kv/3-execution/formats/element-key.ts";
import {
  type KvReader,
  type KvStateMachine,
  nameOf,
  type OpenStore,
  openMemoryStore,
  rangeOfSelection,
} from "../../../../server/kv/index.ts";
import {
  conflicts,
  type IndexedMoment,
  isDue,
  type PlainIndexes,
} from "../specification/indexes.ts";
import { jsonOf } from "../workload/operation.ts";
import { promised, require } from "./violation.ts";

const ALL_ENTRIES = rangeOfSelection({ equal: [] });

export function requireIndexes(
  who: string,
  reader: KvReader,
  model: PlainIndexes,
  { indexes, revision, time }: IndexedMoment,
): void {
  const requireSame = (what: string, held: unknown, right: unknown): void =>
    promised(
      "state-mismatch",
      isDeepStrictEqual(held, right),
      () => `${who} has ${what} ${jsonOf(held)}, right is ${jsonOf(right)}`,
    );
  requireSame(
    "the indexes",
    reader.indexes.map(({ name, progress }) => `${nameOf(name)} ${progress.state}`),
    indexes.map(({ name, state }) => `${name} ${state}`),
  );
  for (const [at, held] of reader.indexes.entries()) {
    const { progress } = held;
    const index = indexes[at];
    if (index === undefined || progress.state === "building") continue;
    if (progress.state === "failed") {
      const { keys } = progress;
      require(keys.length > 0 && keys.every((key) => index.offenders.includes(key)), () =>
        `${who} blames ${jsonOf(keys)} for ${index.name}, right are some of ${jsonOf(index.offenders)}`);
      continue;
    }
    const rows = model.rowsOf(index, revision);
    const entries = held.entriesIn(ALL_ENTRIES, Infinity);
    requireSame(
      `in ${index.name} the keys`,
      entries.map((entry) => held.keyOf(entry)),
      rows.map(({ key }) => key),
    );
    const lost = rows.find(
      ({ values }, nth) => !entries[nth]?.startsWith(rangeOfSelection({ equal: values }).start),
    );
    require(lost === undefined, () =>
      `${who} has ${lost?.key} under other values in ${index.name}`);
    const living = rows.filter(({ record }) => !isDue(record, time));
    const second = living.find(({ values }, nth) =>
      conflicts(index, values, living[nth - 1]?.values ?? []),
    );
    require(second === undefined, () => `${who} has the duplicate ${second?.key} in ${index.name}`);
  }
}

/** The place of the elements among the stores of a machine. */
const ELEMENTS_PLACE = 1;
const ELEMENTS = { start: wholeOf(Buffer.of(1)), end: wholeOf(Buffer.of(2)) };
/** The elements of an index have the ordinal 0 (server/kv/3-execution/formats/element-key.ts). */
const OF_INDEX = /^.{7}\0{4}/su;

/** Looks into the elements of a machine, where no reader would find those of a dropped index. */
export class ElementSpy {
  #elements: LoadedStore | undefined;

  readonly openStore: OpenStore = (...parts) => {
    const first = openMemoryStore(...parts);
    const beside = first.beside.bind(first);
    first.beside = (place, ...rest) => {
      const store = beside(place, ...rest);
      if (place === ELEMENTS_PLACE) this.#elements = store;
      return store;
    };
    return first;
  };

  /** An index has two elements for each entry, and one for its progress until it is ready. */
  requireNoStrays(machine: KvStateMachine, { indexes }: IndexedMoment): void {
    const elements = this.#elements;
    require(elements !== undefined, () => "a machine opens a store for its elements");
    if (elements.count(LEFTOVERS) > 0) {
      require(machine.nextDeadline() === 0, () => "no entry is wanted to remove the leftovers");
      return;
    }
    const held: Record<number, number> = {};
    elements.scan(ELEMENTS, ({ key }) => {
      const revision = revisionInKey(key);
      if (OF_INDEX.test(textOf(key))) held[revision] = (held[revision] ?? 0) + 1;
      return true;
    });
    const right: Record<number, number> = {};
    for (const [at, { revision, state }] of indexes.entries()) {
      const entries =
        state === "failed" ? 0 : (machine.reader.indexes[at]?.count(ALL_ENTRIES) ?? 0);
      const count = 2 * entries + Number(state !== "ready");
      if (count > 0) right[revision] = count;
    }
    promised(
      "growth",
      isDeepStrictEqual(held, right),
      () =>
        `the indexes of these revisions have ${jsonOf(held)} elements, right is ${jsonOf(right)}`,
    );
  }
}
