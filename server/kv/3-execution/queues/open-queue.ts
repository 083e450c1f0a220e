/** A queue while one operation changes it. Its stream and its group are created if necessary. */

import { VISIBILITY_MS_DEFAULT } from "../../../../clients/contract/queue-contract.ts";
import { type ByteRange, rangeOf } from "../../1-store/bytes/byte-range.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import { laneOf } from "../../2-commands/command/job-lane.ts";
import type { Receipt } from "../../2-commands/command/queue-operation.ts";
import type { EntryId, NewId } from "../../2-commands/command/stream-operation.ts";
import type { KeyStores } from "../collections/collections.ts";
import { OWN_QUEUE } from "../formats/job-origin.ts";
import {
  type JobState,
  POSTPONED_CONSUMER,
  QUEUE_CONSUMERS,
  QUEUE_GROUP,
} from "../formats/job-state.ts";
import { isCancelledIn, type LaneRecord } from "../formats/lane-records.ts";
import { idOf, ZERO_ID } from "../formats/stream-id.ts";
import { entryKey, queueGroupOf } from "../formats/stream-key.ts";
import { isPrepared } from "../lanes/lane-status.ts";
import { OpenLanes } from "../lanes/open-lanes.ts";
import type { Allowance } from "../limits/allowance.ts";
import type { Moment } from "../limits/moment.ts";
import { JOBS_PER_COMMAND } from "../limits/stream-limits.ts";
import { type Member, OpenGroup } from "../streams/open-group.ts";
import { OpenStream } from "../streams/open-stream.ts";
import { dateBacklog } from "../streams/queue-clock.ts";
import { QueueView } from "./queue-view.ts";

type Hidden = JobState | "postponed";

const CONSUMERS: Readonly<Record<Hidden, ByteString>> = {
  ...QUEUE_CONSUMERS,
  postponed: POSTPONED_CONSUMER,
};

/**
 * A dead letter is found by its present id and by its first one. Ids are times, so with sequence
 * numbers from 0, the present id of one job would often be the first id of another.
 */
const DEAD_LETTER_SEQUENCE = 1_000_000n;

export class OpenQueue {
  readonly key: ByteRange;
  readonly stream: OpenStream;
  readonly group: OpenGroup;
  /** Undefined for a queue without lanes, limits and pauses. */
  lanes: OpenLanes | undefined;
  readonly #revision: number;
  readonly #moment: Moment;
  readonly #members: Partial<Record<Hidden, Member>> = {};

  constructor(keys: KeyStores, key: ByteRange, revision: number, moment: Moment) {
    this.key = key;
    this.#revision = revision;
    this.#moment = moment;
    this.stream = new OpenStream(keys, keys.collections.headOf(key), revision);
    const state = queueGroupOf(this.stream.elements, this.stream.id);
    this.group = new OpenGroup(
      this.stream,
      rangeOf(QUEUE_GROUP),
      state ?? this.stream.newGroup(ZERO_ID, undefined),
    );
    if (this.stream.state.hasLanes) this.openLanes();
  }

  openLanes(): OpenLanes {
    this.lanes ??= new OpenLanes(this.stream, this.group, this.#revision, this.#moment);
    return this.lanes;
  }

  /**
   * Takes one step of building the indexes. Returns whether those of the lanes are complete. The
   * operations of one transaction share this work.
   */
  prepare(allowance: Allowance): boolean {
    const limit = allowance.isExhausted ? 1 : JOBS_PER_COMMAND;
    const timed = this.group.orderByTime(limit);
    allowance.elements -= timed;
    const { lanes } = this;
    if (lanes === undefined) return true;
    if (timed > 0) lanes.changing();
    allowance.elements -= lanes.prepare(limit);
    return this.view().isOrdered && isPrepared(lanes.view.queue);
  }

  /** Lets a job that names a lane give the queue an index. Returns whether the job did. */
  beginLanesFor(entry: ByteRange): boolean {
    if (this.lanes?.hasIndex === true || laneOf(entry) === "") return false;
    this.openLanes().beginIndex();
    // The bit `isQueue` makes the operations on streams release the jobs that they delete.
    this.group.orderByTime(1);
    return true;
  }

  /** Returns undefined if the stream has no ids left. */
  append(entry: ByteRange, wanted: NewId = { kind: "now" }): EntryId | undefined {
    const id = this.stream.addEntry(wanted, entry, this.#moment.wallMs);
    if (id !== undefined) this.lanes?.enter(id, this.lanes.laneOfJob(id, entry), true);
    return id;
  }

  get deadLetterId(): NewId {
    const id = idOf(BigInt(this.#moment.wallMs), DEAD_LETTER_SEQUENCE);
    return id > this.stream.state.last ? { kind: "exact", id } : { kind: "now" };
  }

  /** Returns the id under which a job has come back to this queue, or else the given one. */
  presentId(id: EntryId): EntryId {
    return this.stream.presentIdOf({ queue: OWN_QUEUE, firstId: id }) ?? id;
  }

  view(): QueueView {
    return new QueueView(this.stream, this.stream.id, this.#moment, this.group.state);
  }

  /** The value is only valid until the next change. */
  find(id: EntryId): ByteRange | undefined {
    return this.stream.find(entryKey(this.stream.id, id))?.valueBytes;
  }

  deliveriesOf(id: EntryId): number {
    return this.group.deliveryOf(id)?.count ?? 0;
  }

  /** Makes a job pending until `forMs` from now. An earlier receipt becomes invalid. */
  hide(
    id: EntryId,
    state: Hidden,
    forMs: number,
    deliveries: number,
    receipt = 0,
    ofJob?: LaneRecord,
  ): void {
    const { time } = this.#moment;
    this.#members[state] ??= this.group.member(rangeOf(CONSUMERS[state]), time);
    const lane = this.lanes?.leave(id, ofJob);
    this.group.give(id, this.#members[state], time + forMs, deliveries, receipt);
    this.lanes?.enter(id, lane);
  }

  /** Delays a pending job. In a lane, a job that has been started stays recognisable as such. */
  delay(id: EntryId, forMs: number, deliveries: number): void {
    const isStarted = this.lanes?.hasIndex === true && this.lanes.placeOf(id)?.state !== "delayed";
    this.hide(id, isStarted && deliveries === 0 ? "postponed" : "delayed", forMs, deliveries);
  }

  /** A claim that has expired may have lost its slot to another job. */
  mayRenew(id: EntryId): boolean {
    const { lanes } = this;
    const delivery = lanes && this.group.deliveryOf(id);
    if (lanes === undefined || delivery === undefined) return true;
    const { time } = this.#moment;
    if (this.group.timeOf(delivery) > time) return true;
    if (lanes.view.freeSlots === 0) return false;
    if (!lanes.hasIndex) return true;
    const lane = isPrepared(lanes.view.queue) ? lanes.laneOfJob(id) : undefined;
    return lane !== undefined && lanes.view.slotOf(lane) <= time;
  }

  /** Delays a job that was just added. */
  delayNew(id: EntryId, forMs: number): void {
    this.hide(id, "delayed", forMs, 0);
    // Pass the job now if it is the next unread one. Otherwise a later claim skips it.
    if (this.view().unread().next().value?.id === id) this.group.advance([id]);
  }

  /** The job must exist. */
  replace(id: EntryId, value: ByteRange): void {
    this.stream.put(entryKey(this.stream.id, id), value);
  }

  /** Returns false if there is no such job. A caller that has just found the entry passes it. */
  delete(id: EntryId, entry?: ByteRange): boolean {
    this.lanes?.leave(id, this.lanes.laneOfJob(id, entry));
    this.group.release(id);
    return this.stream.deleteEntry(id, entry !== undefined);
  }

  /** Whether a job only waits for a step of its lane's cancellation to delete it. */
  isCancelled(id: EntryId, entry: ByteRange): boolean {
    const { lanes } = this;
    if (lanes?.hasIndex !== true || !this.stream.hasExactQueues) return false;
    return isCancelledIn(lanes.lane(laneOf(entry)), id);
  }

  /** Returns the entry of a job that is not cancelled. It is only valid until the next change. */
  findLive(id: EntryId): ByteRange | undefined {
    const entry = this.find(id);
    return entry === undefined || this.isCancelled(id, entry) ? undefined : entry;
  }

  /** An entry that a Redis client has acknowledged stays in the stream, but its job is done. */
  hasJob(id: EntryId): boolean {
    if (this.findLive(id) === undefined) return false;
    return !this.stream.hasExactQueues || this.view().statusOf(id) !== undefined;
  }

  /** Deletes a job, which keeps its slot if it is running. Returns false without such a job. */
  cancel(id: EntryId): boolean {
    const { lanes } = this;
    const place = this.stream.hasExactQueues ? lanes?.placeOf(id) : undefined;
    if (place?.state === "claimed" || place?.state === "delivered") {
      // The job of a Redis consumer has no deadline, and no claim will take it over now.
      const time = place.time + (place.state === "delivered" ? VISIBILITY_MS_DEFAULT : 0);
      const receipt = this.group.receiptOf(id) ?? 0;
      const entry = this.find(id);
      if (entry !== undefined && time + this.stream.pausedMs > this.#moment.time)
        lanes?.keepSlot(id, { lane: laneOf(entry), time, receipt });
    }
    return this.delete(id);
  }

  /** The worker of a cancelled job has stopped, so the slot is free. Other receipts do nothing. */
  endCancelled({ id, revision }: Receipt): void {
    if (this.lanes === undefined || !this.stream.hasExactQueues) return;
    const entry = this.group.receiptOf(id) === revision ? this.find(id) : undefined;
    if (entry === undefined) this.lanes.freeSlot(id, revision);
    else if (this.isCancelled(id, entry)) {
      this.lanes.changing();
      this.delete(id);
    }
  }

  save(): void {
    this.lanes?.save();
    if (this.stream.hasExactQueues) dateBacklog(this.stream, this.group, this.#moment.time);
    this.group.save();
    this.stream.save(this.key, this.#revision, this.#moment);
  }
}

/** Ends the claims and delays of jobs that an operation on the stream has deleted. */
export function releaseDeleted(stream: OpenStream, ids: readonly EntryId[]): void {
  const state = queueGroupOf(stream.elements, stream.id);
  if (state === undefined) return;
  const group = new OpenGroup(stream, rangeOf(QUEUE_GROUP), state);
  if (ids.filter((id) => group.releaseIfDeleted(id)).length > 0) group.save();
}
