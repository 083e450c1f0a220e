/**
 * All keys with their elements at one moment, read in pages. A page's cursor is a key of the store,
 * so a page costs the same anywhere in a collection, and other writes do not shift it.
 */

import { assert } from "../../../../raft/index.ts";
import { passingRangeOf, rangeOf, textOf } from "../../1-store/bytes/byte-range.ts";
import type { ByteString, KvRecord } from "../../1-store/records/record.ts";
import type {
  HeldView,
  KeyRange,
  RecordView,
  StoredRecord,
} from "../../1-store/records/record-store.ts";
import { laneOf } from "../../2-commands/command/job-lane.ts";
import type { MovedJob } from "../../2-commands/command/queue-operation.ts";
import type { EntryId } from "../../2-commands/command/stream-operation.ts";
import type { Element } from "../../2-commands/results/result.ts";
import { holdAll, releaseAll, type Views } from "../../3-execution/collections/all-stores.ts";
import type { KeyStores } from "../../3-execution/collections/collections.ts";
import { MergedKeys } from "../../3-execution/collections/merged-keys.ts";
import { elementByScore, elementOf } from "../../3-execution/formats/element.ts";
import { keyBehind, nameInKey, rangeOfCollection } from "../../3-execution/formats/element-key.ts";
import { type Head, headIn } from "../../3-execution/formats/head.ts";
import { allOrigins, originIn } from "../../3-execution/formats/job-origin.ts";
import { jobStateOf, lagOf } from "../../3-execution/formats/job-state.ts";
import { LaneKeys, laneInKey } from "../../3-execution/formats/lane-key.ts";
import { isCancelledIn, laneIn, queueIn } from "../../3-execution/formats/lane-records.ts";
import { ZERO_ID } from "../../3-execution/formats/stream-id.ts";
import {
  consumerInKey,
  consumersOf,
  deliveriesFrom,
  entryInKey,
  entryKey,
  groupKey,
  queueGroupOf,
} from "../../3-execution/formats/stream-key.ts";
import {
  type ConsumerState,
  consumerIn,
  deliveryIn,
  type GroupState,
  groupIn,
  type StreamState,
} from "../../3-execution/formats/stream-records.ts";
import {
  type LaneSettings,
  type QueueSettings,
  settingsOf,
} from "../../3-execution/lanes/lane-status.ts";
import { nameOfConsumer } from "../../3-execution/streams/open-group.ts";
import { listPage } from "./list-page.ts";
import type { ListPage, ListQuery } from "./reader.ts";

export interface PageQuery {
  /** The `next` of the previous page; undefined for the first page. */
  readonly from?: ByteString | undefined;
  readonly reverse?: boolean | undefined;
  readonly limit: number;
}

export interface Paged<Item> {
  readonly items: readonly Item[];
  /** Undefined on the last page. */
  readonly next: ByteString | undefined;
}

/** An entry that was delivered to a consumer and is not acknowledged yet. */
export interface PendingEntry {
  readonly id: EntryId;
  readonly consumer: ByteString;
  /** The last delivery, in cluster time. */
  readonly time: number;
  readonly count: number;
}

type Named<State> = State & { readonly name: ByteString };

/** A page ends with the item that exceeds this size. */
const PAGE_BYTES = 256 * 1024;

/** Except for `get`, the methods that take a key require that the key holds a collection. */
export class KeyView {
  readonly revision: number;
  readonly #keys: MergedKeys;
  readonly #heads: RecordView;
  readonly #elements: RecordView;
  readonly #pausedMs: number;

  constructor({ records, heads, elements }: Views, pausedMs: number) {
    this.#pausedMs = pausedMs;
    this.revision = records.revision;
    this.#keys = new MergedKeys(records, heads);
    this.#heads = heads;
    this.#elements = elements;
  }

  get(key: ByteString): KvRecord | undefined {
    return this.#keys.find(passingRangeOf(key))?.copy();
  }

  list(query: ListQuery): ListPage {
    return listPage(this.#keys, query);
  }

  /** Sorted sets are ordered by score, lists by rank, and the others by name or id. */
  elements(key: ByteString, query: PageQuery): Paged<Element> {
    const head = this.#head(key);
    const { id } = head;
    const elements = this.#elements;
    const isByScore = head.kind === "sorted-set";
    return this.#page(rangeOfCollection(id, isByScore ? "score" : "name"), query, (record) =>
      isByScore ? elementByScore(elements, id, record) : elementOf(elements, head, record, true),
    );
  }

  /** Undefined for another kind of collection. */
  stream(key: ByteString): StreamState | undefined {
    return this.#head(key).stream;
  }

  group(key: ByteString, name: ByteString): GroupState | undefined {
    const record = this.#elements.find(groupKey(this.#head(key).id, rangeOf(name)));
    return record === undefined ? undefined : groupIn(record.valueBytes);
  }

  groups(key: ByteString, query: PageQuery): Paged<Named<GroupState>> {
    return this.#page(rangeOfCollection(this.#head(key).id, "group"), query, (record) => ({
      ...groupIn(record.valueBytes),
      name: textOf(nameInKey(record.key)),
    }));
  }

  hasEntryAfter(key: ByteString, entry: EntryId): boolean {
    const from = textOf(keyBehind(entryKey(this.#head(key).id, entry)));
    return this.elements(key, { from, limit: 0 }).next !== undefined;
  }

  /** Returns how many of the entries have not been delivered to the group. */
  lag(key: ByteString, { last }: GroupState): number {
    const { id } = this.#head(key);
    const start = keyBehind(entryKey(id, last));
    return this.#elements.count({ ...rangeOfCollection(id, "name"), start });
  }

  consumers(key: ByteString, group: GroupState, query: PageQuery): Paged<Named<ConsumerState>> {
    return this.#page(consumersOf(this.#head(key).id, group.number), query, (record) => ({
      ...consumerIn(record.valueBytes),
      name: textOf(consumerInKey(record.key)),
    }));
  }

  pending(key: ByteString, group: GroupState, query: PageQuery): Paged<PendingEntry> {
    const { id } = this.#head(key);
    return this.#page(deliveriesFrom(id, group.number, ZERO_ID), query, (record) => {
      const entry = entryInKey(record.key);
      const { consumer, time, count } = deliveryIn(record.valueBytes);
      const name = nameOfConsumer(this.#elements, id, group.number, consumer);
      return {
        id: entry,
        consumer: name,
        time: time + lagOf(jobStateOf(name), this.#pausedMs, group),
        count,
      };
    });
  }

  /** The jobs that have moved, by their present ids. */
  origins(key: ByteString, query: PageQuery): Paged<MovedJob<ByteString>> {
    return this.#page(allOrigins(this.#head(key).id), query, (record) => ({
      id: entryInKey(record.key),
      ...originIn(record.valueBytes),
    }));
  }

  /** Undefined for a stream without lanes, limits or a pause. */
  queueSettings(key: ByteString): QueueSettings | undefined {
    const record = this.#elements.find(this.#laneKeys(key).queue);
    return record && settingsOf(queueIn(record.valueBytes));
  }

  /** All lanes of a queue by name, also those without settings. */
  laneSettings(key: ByteString, query: PageQuery): Paged<LaneSettings> {
    return this.#page(this.#laneKeys(key).all("lane"), query, (record) => {
      const { name, limits, pausedUntil } = laneIn(laneInKey(record.key), record.valueBytes);
      return { name, limits, pausedUntil };
    });
  }

  /** Returns a test for the jobs that are cancelled, although they are not deleted yet. */
  cancelledIn(key: ByteString): (entry: EntryId) => boolean {
    const { id, stream } = this.#head(key);
    if (stream?.hasLanes !== true) return () => false;
    const keys = this.#laneKeys(key);
    if (this.#elements.count(keys.all("cancelled")) === 0) return () => false;
    return (entry) => {
      const job = this.#elements.find(entryKey(id, entry));
      if (job === undefined) return false;
      const name = laneOf(job.valueBytes);
      return isCancelledIn(laneIn(name, this.#elements.find(keys.lane(name))?.valueBytes), entry);
    };
  }

  #laneKeys(key: ByteString): LaneKeys {
    const { id } = this.#head(key);
    return new LaneKeys(id, queueGroupOf(this.#elements, id)?.number ?? 0);
  }

  #head(key: ByteString): Head {
    const record = this.#heads.find(passingRangeOf(key));
    assert(record !== undefined, "the key has a collection");
    return headIn(record.valueBytes);
  }

  /** A cursor outside the range belongs to another collection, and gives an empty last page. */
  #page<Item>(
    whole: KeyRange,
    query: PageQuery,
    read: (record: StoredRecord) => Item,
  ): Paged<Item> {
    const { from, reverse = false, limit } = query;
    let range = { ...whole, reverse };
    if (from !== undefined) {
      const isInside =
        from >= textOf(whole.start) && whole.end !== undefined && from < textOf(whole.end);
      if (!isInside) return { items: [], next: undefined };
      range = reverse
        ? { ...range, end: rangeOf(`${from}\0`) }
        : { ...range, start: rangeOf(from) };
    }
    const items: Item[] = [];
    let bytes = 0;
    let next: ByteString | undefined;
    this.#elements.scan(range, (record) => {
      if (items.length === limit || bytes > PAGE_BYTES) next = textOf(record.key);
      if (next !== undefined) return false;
      const item = read(record);
      for (const part of Object.values(Object(item)))
        if (typeof part === "string") bytes += part.length;
      return items.push(item) > 0;
    });
    return { items, next };
  }
}

/** A reader that pins old versions. It is aborted if those versions take too much memory. */
export interface Hold {
  readonly heldRevision: number;
  giveUp(): void;
}

/** A view that later writes do not change. It stays in `holds` until it is released. */
export class HeldKeys implements Hold {
  readonly heldRevision: number;
  readonly view: KeyView;
  readonly #held: Views<HeldView>;
  readonly #holds: Set<Hold>;

  constructor(stores: KeyStores, holds: Set<Hold>) {
    this.heldRevision = stores.records.revision;
    this.#held = holdAll(stores);
    this.view = new KeyView(this.#held, stores.collections.pausedMs);
    this.#holds = holds.add(this);
  }

  /** The view must not be read once this is false. */
  get isReadable(): boolean {
    return this.#holds.has(this);
  }

  giveUp(): void {
    if (this.#holds.delete(this)) releaseAll(this.#held);
  }
}
