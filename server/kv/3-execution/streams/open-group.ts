/**
 * A consumer group while one operation changes it: its consumers and their pending entries. `save`
 * must be called at the end.
 */
import { assert } from "../../../../raft/index.ts";
import {
  type ByteRange,
  copyOf,
  lengthOf,
  textOf,
  wholeOf,
} from "../../1-store/bytes/byte-range.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import { recordBytes } from "../../1-store/records/version.ts";
import type { EntryId } from "../../2-commands/command/stream-operation.ts";
import { keyBehind, rangeOfCollection } from "../formats/element-key.ts";
import { type JobState, jobStateOf, lagOf } from "../formats/job-state.ts";
import { LAST_ID, ZERO_ID } from "../formats/stream-id.ts";
import {
  consumerKey,
  consumerNameKey,
  deliveriesFrom,
  deliveryKey,
  entryInKey,
  entryKey,
  groupKey,
  ownedKey,
  timedKey,
  workOf,
} from "../formats/stream-key.ts";
import {
  atMost,
  type ConsumerState,
  consumerIn,
  consumerToBytes,
  DELIVERY_BYTES,
  type Delivery,
  deliveryIn,
  deliveryToBytes,
  type GroupState,
  groupToBytes,
  numberIn,
  numberToBytes,
  variableBytesOf,
} from "../formats/stream-records.ts";
import type { OpenStream } from "./open-stream.ts";
import { isBeforeAll, readWith } from "./stream-progress.ts";

const NOTHING = wholeOf(Buffer.alloc(0));

type Changing<State> = { -readonly [Field in keyof State]: Changing<State[Field]> };

/** A consumer whose state is changed in place. */
export interface Member {
  readonly name: ByteRange;
  readonly jobState: JobState;
  readonly state: Changing<ConsumerState>;
  /** Its share of the group's `variableBytes`. */
  countedBytes: number;
}

export class OpenGroup {
  state: Changing<GroupState>;
  readonly #stream: OpenStream;
  readonly #name: ByteRange;
  readonly #members = new Map<number, Member>();
  /** The entry that was used last, and its delivery. Most changes ask for that several times. */
  #entry: EntryId = "";
  #delivery: Delivery | undefined;

  /** `state` is changed in place. */
  constructor(stream: OpenStream, name: ByteRange, state: GroupState) {
    this.#stream = stream;
    this.#name = name;
    this.state = state;
  }

  findMember(name: ByteRange): Member | undefined {
    const record = this.#stream.find(consumerKey(this.#stream.id, this.state.number, name));
    if (record === undefined) return undefined;
    const state = consumerIn(record.valueBytes);
    return this.#kept(name, state, variableBytesOf(name, state));
  }

  /** Like `seenMember`, for a consumer that gets an entry. */
  member(name: ByteRange, now: number): Member {
    const member = this.seenMember(name, now);
    member.state.active = now;
    return member;
  }

  /** Creates the consumer if there is none with this name. To be called once for a name. */
  seenMember(name: ByteRange, now: number): Member {
    const found = this.findMember(name);
    if (found !== undefined) {
      found.state.seen = now;
      return found;
    }
    const { id } = this.#stream;
    const { consumersMade, consumers, number: group } = this.state;
    const number = consumersMade + 1;
    this.state = { ...this.state, consumersMade: number, consumers: consumers + 1 };
    this.#stream.put(consumerNameKey(id, group, number), name);
    return this.#kept(name, { number, seen: now, active: undefined, pending: 0 }, 0);
  }

  /** The consumer's pending entries must have been released. */
  removeMember({ name, state: { number }, countedBytes }: Member): void {
    const { id } = this.#stream;
    const { number: group, consumers, variableBytes } = this.state;
    this.#stream.remove(consumerKey(id, group, name));
    this.#stream.remove(consumerNameKey(id, group, number));
    this.#members.delete(number);
    const rest = variableBytes - countedBytes;
    this.state = { ...this.state, consumers: consumers - 1, variableBytes: rest };
  }

  deliveryOf(entry: EntryId): Delivery | undefined {
    if (entry === this.#entry) this.#stream.elements.chargeFind?.();
    else this.#delivery = storedDelivery(this.#stream, this.state.number, entry);
    this.#entry = entry;
    return this.#delivery;
  }

  /**
   * Records that the group has read these entries, and `skipped` others between them. With
   * `countsTrimmed`, it has also passed the entries that were trimmed before it got to them.
   */
  advance(entries: readonly EntryId[], skipped = 0, countsTrimmed = false): void {
    const last = entries.at(-1);
    if (last === undefined) return;
    const { elements, id, length, state } = this.#stream;
    const oldest = length === 0 ? undefined : elements.nth(rangeOfCollection(id, "name"), 0);
    const stream = { ...state, length, first: oldest ? entryInKey(oldest.key) : ZERO_ID };
    const isBehind = countsTrimmed && isBeforeAll(stream, this.state.last);
    const before = isBehind ? state.added - length : this.state.read;
    const read = entries.reduce((sum, entry) => readWith(stream, sum, entry), before);
    this.state.read =
      read === undefined || skipped === 0 ? read : Math.min(read + skipped, state.added);
    this.state.last = last;
  }

  /** Makes an entry pending for a consumer, whoever owned it before. `receipt` is 0 for none. */
  give(entry: EntryId, member: Member, time: number, count: number, receipt = 0): void {
    const { id } = this.#stream;
    const { number: group } = this.state;
    const before = this.deliveryOf(entry);
    if (before !== undefined) this.#removeTimed(entry, before);
    const owner = before?.consumer;
    const consumer = member.state.number;
    if (owner !== consumer) {
      if (owner !== undefined) this.#disown(entry, owner);
      else this.state.pending += 1;
      member.state.pending += 1;
      this.#stream.put(ownedKey(id, group, consumer, entry), NOTHING);
    }
    const stored = Math.max(0, time - lagOf(member.jobState, this.#stream.pausedMs, this.state));
    const delivery = { consumer, time: atMost(stored), count: atMost(count) };
    this.#delivery = delivery;
    this.#stream.put(deliveryKey(id, group, entry), deliveryToBytes(delivery));
    this.#putTimed(entry, delivery, receipt);
  }

  /** Returns false if the entry is not pending. */
  release(entry: EntryId): boolean {
    const delivery = this.deliveryOf(entry);
    if (delivery === undefined) return false;
    this.#removeTimed(entry, delivery);
    this.#disown(entry, delivery.consumer);
    this.#stream.remove(deliveryKey(this.#stream.id, this.state.number, entry), true);
    this.#delivery = undefined;
    this.state.pending -= 1;
    return true;
  }

  save(): void {
    const { id } = this.#stream;
    for (const member of this.#members.values()) {
      const { name, state } = member;
      const bytes = variableBytesOf(name, state);
      this.state.variableBytes += bytes - member.countedBytes;
      member.countedBytes = bytes;
      const key = consumerKey(id, this.state.number, name);
      this.#stream.put(key, consumerToBytes(state));
    }
    this.#stream.put(groupKey(id, this.#name), groupToBytes(this.state));
  }

  /** Removes the group. Later log entries remove its consumers and pending entries. */
  drop(): void {
    const { id, state } = this.#stream;
    const { number, pending, consumers, variableBytes } = this.state;
    this.#stream.remove(groupKey(id, this.#name));
    this.#stream.state = { ...state, groups: state.groups - 1 };
    const count = 2 * (pending + consumers);
    if (count === 0) return;
    const bytes = pending * DELIVERED_BYTES + consumers * MEMBER_BYTES + 2 * variableBytes;
    const timed = this.state.order?.records ?? 0;
    this.#stream.leave(workOf(id, number), count + timed, bytes + timed * TIMED_BYTES);
  }

  /** Builds up to `limit` more records of the index by time. Returns how many were added. */
  orderByTime(limit: number): number {
    const { order, number } = this.state;
    if (order?.upTo === LAST_ID) return 0;
    const range = deliveriesFrom(this.#stream.id, number, order?.upTo ?? ZERO_ID);
    const start = order === undefined ? range.start : keyBehind(range.start);
    const found: (readonly [EntryId, Delivery])[] = [];
    this.#stream.elements.scan({ ...range, start }, ({ key, valueBytes }) => {
      return found.push([entryInKey(key), deliveryIn(valueBytes)]) < limit;
    });
    const records = order?.records ?? 0;
    const last = records + found.length < this.state.pending ? found.at(-1) : undefined;
    this.state = { ...this.state, order: { upTo: last?.[0] ?? LAST_ID, records } };
    this.#stream.state = { ...this.#stream.state, isQueue: true };
    for (const [entry, delivery] of found) {
      this.#putTimed(entry, delivery, 0);
      this.releaseIfDeleted(entry);
    }
    return found.length;
  }

  /** Whether a job has a deadline although the group has not read it yet, as a delayed job may. */
  isAhead(entry: EntryId): boolean {
    return entry > this.state.last && this.#hasDeadline(entry);
  }

  /**
   * A job with a deadline is pending only while its entry exists; QueueView relies on this. Other
   * deleted entries stay pending, as in Redis.
   */
  releaseIfDeleted(entry: EntryId): boolean {
    if (!this.#hasDeadline(entry)) return false;
    return this.#stream.find(entryKey(this.#stream.id, entry)) === undefined && this.release(entry);
  }

  #hasDeadline(entry: EntryId): boolean {
    if (this.state.order === undefined) return false;
    const delivery = this.deliveryOf(entry);
    return delivery !== undefined && this.#jobStateOf(delivery) !== "delivered";
  }

  /** Returns the stored time of a delivery as a cluster time. */
  timeOf(delivery: Delivery): number {
    const { pausedMs } = this.#stream;
    if (pausedMs === 0 && !this.state.clock?.leadMs) return delivery.time;
    return delivery.time + lagOf(this.#jobStateOf(delivery), pausedMs, this.state);
  }

  /** Whether a job is delayed until after `time`. */
  isDelayed(entry: EntryId, time: number): boolean {
    const delivery = this.deliveryOf(entry);
    return (
      delivery !== undefined &&
      delivery.time > time &&
      this.#jobStateOf(delivery) === "delayed" &&
      this.timeOf(delivery) > time
    );
  }

  /** Returns the revision of the claim that holds a job, if that claim got a receipt. */
  receiptOf(entry: EntryId): number | undefined {
    const delivery = this.deliveryOf(entry);
    const record = delivery && this.#stream.find(this.#timedKey(entry, delivery));
    return (record && numberIn(record.valueBytes)) || undefined;
  }

  #putTimed(entry: EntryId, delivery: Delivery, receipt: number): void {
    if (!this.#countTimed(entry, 1)) return;
    this.#stream.put(this.#timedKey(entry, delivery), numberToBytes(receipt));
  }

  #removeTimed(entry: EntryId, delivery: Delivery): void {
    if (this.#countTimed(entry, -1)) this.#stream.remove(this.#timedKey(entry, delivery), true);
  }

  /** Returns false if the index by time does not cover the entry yet. */
  #countTimed(entry: EntryId, by: 1 | -1): boolean {
    const { order } = this.state;
    if (order === undefined || entry > order.upTo) return false;
    order.records += by;
    return true;
  }

  #jobStateOf({ consumer }: Delivery): JobState {
    return this.#memberOf(consumer).jobState;
  }

  #timedKey(entry: EntryId, delivery: Delivery): ByteRange {
    const state = this.#jobStateOf(delivery);
    return timedKey(this.#stream.id, this.state.number, state, delivery.time, entry);
  }

  #disown(entry: EntryId, owner: number): void {
    const member = this.#memberOf(owner);
    this.#stream.remove(ownedKey(this.#stream.id, this.state.number, owner, entry), true);
    member.state.pending -= 1;
  }

  #memberOf(number: number): Member {
    const known = this.#members.get(number);
    if (known !== undefined) return known;
    const record = this.#stream.find(consumerNameKey(this.#stream.id, this.state.number, number));
    const name = record === undefined ? undefined : copyOf(record.valueBytes);
    const member = name === undefined ? undefined : this.findMember(name);
    assert(member !== undefined, "a pending entry has a consumer");
    return member;
  }

  #kept(name: ByteRange, state: ConsumerState, countedBytes: number): Member {
    const member = this.#members.get(state.number) ?? {
      name,
      jobState: jobStateOf(textOf(name)),
      state,
      countedBytes,
    };
    this.#members.set(state.number, member);
    return member;
  }
}

const NO_ID = { revision: 0, ordinal: 0 };
const ANY_ENTRY: ByteString = "\0".repeat(16);

function sizeOf(key: ByteRange, valueBytes: number): number {
  return recordBytes(key.to - key.from, valueBytes);
}

/** The sizes of the two records of a pending entry, and of a consumer's two without its name. */
const DELIVERED_BYTES =
  sizeOf(deliveryKey(NO_ID, 0, ANY_ENTRY), DELIVERY_BYTES) +
  sizeOf(ownedKey(NO_ID, 0, 0, ANY_ENTRY), 0);
const MEMBER_BYTES =
  sizeOf(consumerKey(NO_ID, 0, NOTHING), DELIVERY_BYTES) + sizeOf(consumerNameKey(NO_ID, 0, 0), 0);
const TIMED_BYTES = sizeOf(timedKey(NO_ID, 0, "claimed", 0, ANY_ENTRY), lengthOf(numberToBytes(0)));
export const PENDING_JOB_BYTES = DELIVERED_BYTES + TIMED_BYTES;

export function storedDelivery(
  stream: OpenStream,
  group: number,
  entry: EntryId,
): Delivery | undefined {
  const record = stream.find(deliveryKey(stream.id, group, entry));
  return record && deliveryIn(record.valueBytes);
}

/** The name of a consumer, for answers. */
export function nameOfConsumer(
  elements: Pick<OpenStream, "find">,
  id: OpenStream["id"],
  group: number,
  consumer: number,
): ByteString {
  const record = elements.find(consumerNameKey(id, group, consumer));
  return record === undefined ? "" : textOf(record.valueBytes);
}
