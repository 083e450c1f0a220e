/**
 * Reads all keys and their elements at one revision, over as many turns of the event loop as
 * needed. Until its first pause the reader uses the current stores, so a small read pins nothing.
 */

import { TextMap } from "../../../platform/text-map.ts";
import {
  type ByteRange,
  compareRanges,
  keyRangeOf,
  lengthOf,
  passingRangeOf,
  textOf,
} from "../../1-store/bytes/byte-range.ts";
import { KeyRanks } from "../../1-store/engine-store/key-ranks.ts";
import { DATABASES, databaseOf, keyIn, nameOf } from "../../1-store/records/database.ts";
import type { ByteString, KvRecord } from "../../1-store/records/record.ts";
import type { HeldView, KeyRange, Visit } from "../../1-store/records/record-store.ts";
import type { Operation, ValuePart } from "../../2-commands/command/operation.ts";
import type { Refused } from "../../2-commands/results/result.ts";
import {
  holdAll,
  releaseAll,
  type Views,
  viewsOf,
} from "../../3-execution/collections/all-stores.ts";
import type { KeyStores } from "../../3-execution/collections/collections.ts";
import type { Ranks } from "../../3-execution/collections/long-names.ts";
import { MergedKeys } from "../../3-execution/collections/merged-keys.ts";
import { orderOfGroup } from "../../3-execution/collections/name-groups.ts";
import { describe } from "../../3-execution/formats/described.ts";
import { rangeOfCollection } from "../../3-execution/formats/element-key.ts";
import { type Head, headIn, isOfKind } from "../../3-execution/formats/head.ts";
import { boundsOfPart, resultOfPart } from "../../3-execution/formats/value-part.ts";
import { findItem, type OpenCollection, readCollection } from "./collection-reads.ts";
import { listPage } from "./list-page.ts";
import { ITEM_BYTES, pagesOf, type ReadResult, type Room, type Steps, scanOf } from "./pages.ts";
import { drawKey } from "./random-key.ts";
import type { ListPage, ListQuery } from "./reader.ts";

export interface PausableLimits {
  /** The size of the items that one step reads. */
  readonly pageBytes: number;
  /** The size of the only page of a pick `after` a name. The client asks for the rest. */
  readonly cursorPageBytes: number;
  /** The limit on the history that the stores keep for a pinned state. */
  readonly heldBytesMax: number;
}

interface Held extends Views<HeldView> {
  readonly stores: KeyStores;
  /** The number of keys in each database, cached because a pinned store counts by scanning. */
  readonly keyCounts: readonly number[];
  readonly historyBytes: number;
  /** The ranks of the collections that have changed since the state was pinned, by key. */
  readonly ranks: Map<ByteString, Ranks>;
}

export class PausableReader {
  /** Returns the current stores, which change when a snapshot is installed. */
  readonly #present: () => KeyStores;
  readonly #limits: PausableLimits;
  #held: Held | undefined;

  constructor(present: () => KeyStores, limits: PausableLimits) {
    this.#present = present;
    this.#limits = limits;
  }

  /** Pins the state. Must be called in the first turn if the read continues in a later turn. */
  hold(): void {
    const stores = this.#present();
    const keyCounts = DATABASES.map((database) => this.countKeys(keyIn(database, ""), undefined));
    const historyBytes = historyBytesOf(stores);
    this.#held = { ...holdAll(stores), stores, keyCounts, historyBytes, ranks: new TextMap() };
  }

  release(): void {
    if (this.#held !== undefined) releaseAll(this.#held);
    this.#held = undefined;
  }

  /** Whether the state must be released: a snapshot replaced it, or it pins too much history. */
  get isLost(): boolean {
    if (this.#held === undefined) return false;
    const { stores, historyBytes } = this.#held;
    if (stores !== this.#present()) return true;
    return historyBytesOf(stores) - historyBytes > this.#limits.heldBytesMax;
  }

  get revision(): number {
    return this.#views.records.revision;
  }

  countKeys(start: ByteString, end: ByteString | undefined): number {
    const isWhole = nameOf(start) === "" && end === undefined;
    const held = isWhole ? this.#held?.keyCounts[databaseOf(start)] : undefined;
    return held ?? this.#keys.count(keyRangeOf(start, end));
  }

  get(key: ByteString, part?: ValuePart): KvRecord | undefined {
    return this.#keys.get(passingRangeOf(key), part);
  }

  list(query: ListQuery): ListPage {
    return listPage(this.#keys, query);
  }

  randomKey(database: number, share: number): ByteString | undefined {
    return drawKey(this.#present(), this.#keys, database, share);
  }

  /** Reads one named element of an existing collection. Returns undefined for any other read. */
  readOne(operation: Operation): ReadResult | undefined {
    if (operation.kind !== "elements" || operation.shows === "count") return undefined;
    const { key, of, pick, shows } = operation;
    const name = pick.by === "name" && pick.names.length === 1 ? pick.names[0] : undefined;
    const { heads, elements } = this.#views;
    const record = heads.find(key);
    const head = record && headIn(record.valueBytes);
    if (name === undefined || head === undefined || !isOfKind(of, head)) return undefined;
    const item = findItem(elements, head, name, shows === "all");
    const count = item === undefined ? 0 : 1;
    return { kind: "elements", length: head.length, count, items: [item], isMore: false };
  }

  /** Executes operations that read one key each. A large result contains only its first page. */
  *evaluate(operations: Iterable<Operation>): Steps<readonly ReadResult[] | Refused> {
    const results: ReadResult[] = [];
    // All operations share the first page.
    const room: Room = { bytes: this.#limits.pageBytes };
    let before = room.bytes;
    for (const operation of operations) {
      if (results.length > 0) {
        yield ITEM_BYTES + before - room.bytes;
        before = room.bytes;
      }
      const result = yield* this.#read(operation, room);
      if (typeof result === "string")
        return { kind: "refused", reason: result, at: results.length };
      results.push(result);
    }
    return results;
  }

  *#read(operation: Operation, room: Room): Steps<ReadResult | Refused["reason"]> {
    if (!("key" in operation)) throw new Error(`${operation.kind} is not a read of one key`);
    const { key } = operation;
    const { records, heads } = this.#views;
    const head = heads.find(key);
    const record = head ?? records.find(key);
    switch (operation.kind) {
      case "get": {
        if (head !== undefined) return "wrong-type";
        const { part } = operation;
        const length = record === undefined ? 0 : lengthOf(record.valueBytes);
        const [from, to] = part === undefined ? [0, length] : boundsOfPart(part, length);
        room.bytes -= to - from;
        if (part !== undefined) return resultOfPart(record, part);
        return { kind: "record", record: record?.copy() };
      }
      case "describe":
        return { kind: "described", record: record && describe(record, head) };
      case "elements":
      case "rank":
      case "read-stream":
        if (record !== head) return "wrong-type";
        return yield* readCollection(operation, head && this.#open(key, head.valueBytes), room);
      default:
        throw new Error(`${operation.kind} is not a read`);
    }
  }

  #open(key: ByteRange, headBytes: ByteRange): OpenCollection {
    const head = headIn(headBytes);
    return {
      head,
      limits: this.#limits,
      elements: () => this.#views.elements,
      pausedMs: this.#present().collections.pausedMs,
      hasWholeNameOrder: this.#present().collections.hasWholeNameOrder,
      orderOf: (group) =>
        this.#isCurrent(key)
          ? this.#present().collections.orderOf(group)
          : orderOfGroup(this.#views.elements, group),
      ranks: () => this.#ranksOf(key, head),
    };
  }

  /** Whether the current store has the collection as this reader shows it. */
  #isCurrent(key: ByteRange): boolean {
    if (this.#held === undefined) return true;
    const changedAt = this.#present().collections.find(key)?.revision;
    return changedAt !== undefined && changedAt <= this.revision;
  }

  /**
   * A pinned store finds a rank only by scanning. The current store has the same ranks until the
   * collection changes; after that, the pinned elements are counted once.
   */
  *#ranksOf(key: ByteRange, head: Head): Steps<Ranks> {
    const held = this.#held;
    const { collections } = this.#present();
    if (held === undefined || this.#isCurrent(key)) return collections.elements;
    const known = held.ranks.get(textOf(key));
    if (known !== undefined) return known;
    const whole = rangeOfCollection(head.id);
    const scan = (range: KeyRange, visit: Visit): void =>
      held.elements.scan(within(whole, range), visit);
    const ranks = new KeyRanks({ scan }, []);
    const source = scanOf(
      () => held.elements,
      whole,
      Number.POSITIVE_INFINITY,
      (record) => {
        ranks.note(record.key, 1);
        return undefined;
      },
    );
    for (const _page of pagesOf(source, this.#limits.pageBytes)) yield 0;
    held.ranks.set(textOf(key), ranks);
    return ranks;
  }

  get #views(): Views {
    return this.#held ?? viewsOf(this.#present());
  }

  get #keys(): MergedKeys {
    const { records, heads } = this.#views;
    return new MergedKeys(records, heads);
  }
}

function historyBytesOf({ records, collections }: KeyStores): number {
  const { heads, elements } = collections;
  return [records, heads, elements].reduce(
    (sum, store) => sum + store.historyBytes + (store.replacedPieces?.total ?? 0),
    0,
  );
}

/** Clamps an open-ended range to `whole`. */
function within(whole: KeyRange, range: KeyRange): KeyRange {
  const start = compareRanges(range.start, whole.start) < 0 ? whole.start : range.start;
  return { ...range, start, end: range.end ?? whole.end };
}
