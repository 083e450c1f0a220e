/** Finds and counts the jobs of a queue, without reading those whose time has not come. */
import { type CollectionId, keyBehind, rangeOfCollection } from "../collections/element-key.ts";
import { ZERO_ID } from "../collections/stream-id.ts";
import {
  consumerKey,
  deliveriesFrom,
  deliveryKey,
  entryInKey,
  entryKey,
  groupKey,
  timedUntil,
  timeInKey,
} from "../collections/stream-key.ts";
import { consumerIn, type GroupState, groupIn, NEW_GROUP } from "../collections/stream-records.ts";
import { SKIPPED_MAX } from "../collections/stream-sizes.ts";
import type { EntryId, StreamTime } from "../command/stream-operation.ts";
import { type ByteRange, copyOf, rangeOf } from "../store/byte-range.ts";
import type { KeyRange, RecordView } from "../store/record-store.ts";
import { JOB_STATES, type JobState, QUEUE_CONSUMERS, QUEUE_GROUP } from "./job-state.ts";

type Elements = Pick<RecordView, "count" | "find" | "scan">;

export interface Candidate {
  readonly id: EntryId;
  /** Since when the job has been waiting, in cluster time. */
  readonly since: number;
  /** `skipped`: the group has not read the entry, but it is pending, as a delayed job is. */
  readonly kind: "new" | "due" | "skipped";
}

export interface JobCounts {
  readonly waiting: number;
  readonly delayed: number;
  readonly claimed: number;
  readonly oldestMs: number;
}

const PAGE_KEYS_MAX = 256;

export function queueGroupOf(elements: Elements, id: CollectionId): GroupState | undefined {
  const record = elements.find(groupKey(id, rangeOf(QUEUE_GROUP)));
  return record && groupIn(record.valueBytes);
}

export class QueueView {
  readonly #elements: Elements;
  readonly #id: CollectionId;
  readonly #group: GroupState;
  readonly #now: StreamTime;

  constructor(
    elements: Elements,
    id: CollectionId,
    now: StreamTime,
    group = queueGroupOf(elements, id),
  ) {
    this.#elements = elements;
    this.#id = id;
    this.#group = group ?? NEW_GROUP;
    this.#now = now;
  }

  /** Whether `due` knows all pending entries. */
  get isOrdered(): boolean {
    return this.#group.pending === (this.#group.order?.records ?? 0);
  }

  /** The entries that the group has not read, in the order of their ids. */
  *unread(): Generator<Candidate, undefined> {
    const { time, wallMs } = this.#now;
    for (const key of this.#keysIn(this.#unreadRange)) {
      const id = entryInKey(key);
      const addedMs = Number(Buffer.from(id, "latin1").readBigUInt64BE());
      const delivery = this.#elements.find(deliveryKey(this.#id, this.#group.number, id));
      const since = time - Math.max(0, wallMs - addedMs);
      yield { id, since, kind: delivery === undefined ? "new" : "skipped" };
    }
  }

  /** The pending jobs whose time has come. Without a deadline, that is after `idleMs`. */
  due(
    idleMs = Number.POSITIVE_INFINITY,
    states: readonly JobState[] = JOB_STATES,
  ): Generator<Candidate, undefined> {
    return oldestFirst(states.map((state) => this.#due(state, state === "delivered" ? idleMs : 0)));
  }

  counts(): JobCounts {
    const [elements, id, { number, last, pending }] = [this.#elements, this.#id, this.#group];
    const dueOf = (state: JobState) =>
      elements.count(timedUntil(id, number, state, this.#now.time));
    const [overdue, ready] = [dueOf("claimed"), dueOf("delayed")];
    const consumer = elements.find(consumerKey(id, number, rangeOf(QUEUE_CONSUMERS.delayed)));
    const delayed = consumer === undefined ? 0 : consumerIn(consumer.valueBytes).pending;
    const start = keyBehind(deliveryKey(id, number, last));
    const skipped = elements.count({ ...deliveriesFrom(id, number, ZERO_ID), start });
    const waiting = Math.max(0, elements.count(this.#unreadRange) - skipped) + overdue + ready;
    const oldestMs = waiting === 0 ? 0 : this.#oldestMs();
    return { waiting, delayed: delayed - ready, claimed: pending - delayed - overdue, oldestMs };
  }

  /** Behind very many delayed jobs, the result is an upper bound. */
  #oldestMs(): number {
    let left = SKIPPED_MAX;
    for (const { kind, since } of oldestFirst([this.unread(), this.due()])) {
      left -= 1;
      if (kind !== "skipped" || left === 0) return this.#now.time - since;
    }
    return 0;
  }

  get #unreadRange(): KeyRange {
    const start = keyBehind(entryKey(this.#id, this.#group.last));
    return { ...rangeOfCollection(this.#id, "name"), start };
  }

  *#due(state: JobState, idleMs: number): Generator<Candidate, undefined> {
    const until = this.#now.time - idleMs;
    if (until < 0) return;
    for (const key of this.#keysIn(timedUntil(this.#id, this.#group.number, state, until))) {
      yield { id: entryInKey(key), since: timeInKey(key) + idleMs, kind: "due" };
    }
  }

  /** Reads pages, because the caller changes the store, which it may not do during a scan. */
  *#keysIn({ start: first, end }: KeyRange): Generator<ByteRange, undefined> {
    for (let [start, size] = [first, 1]; ; size = Math.min(4 * size, PAGE_KEYS_MAX)) {
      const keys: ByteRange[] = [];
      this.#elements.scan({ start, end }, ({ key }) => keys.push(copyOf(key)) < size);
      yield* keys;
      const last = keys[size - 1];
      if (last === undefined) return;
      start = keyBehind(last);
    }
  }
}

/** Merges ordered sources. Among jobs of the same time, the earlier source comes first. */
export function* oldestFirst(
  sources: readonly Iterator<Candidate, undefined>[],
): Generator<Candidate, undefined> {
  const heads = sources.map((source) => source.next().value);
  for (;;) {
    const times = heads.map((head) => head?.since ?? Number.POSITIVE_INFINITY);
    const at = times.indexOf(Math.min(...times));
    const oldest = heads[at];
    if (oldest === undefined) return;
    yield oldest;
    heads[at] = sources[at]?.next().value;
  }
}
