/**
 * The lanes, limits and pauses of a queue while one operation changes it. `save` must be called
 * before the stream's.
 *
 * - A job's record in the index follows from its entry and its delivery alone. Whoever changes
 *   either calls `leave` before and `enter` afterwards.
 * - A lane's turn is never later than the time from which the lane can start a job. It is earlier
 *   only after an outage or a change of `eachLane`, so a claim checks the lane again.
 */
import { type ByteRange, lengthOf, wholeOf } from "../../1-store/bytes/byte-range.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import { laneOf } from "../../2-commands/command/job-lane.ts";
import type { JobLimits } from "../../2-commands/command/queue-operation.ts";
import type { EntryId, StreamTime } from "../../2-commands/command/stream-operation.ts";
import { keyBehind, rangeOfCollection } from "../formats/element-key.ts";
import { jobStateOf, POSTPONED_CONSUMER } from "../formats/job-state.ts";
import { positionIn, sweepInKey } from "../formats/lane-key.ts";
import {
  areSameLimits,
  hasLimits,
  isCancelledIn,
  jobsIn,
  type KeptSlot,
  type LaneRecord,
  laneToBytes,
  type Place,
  type QueueRecord,
  queueToBytes,
  slotIn,
  slotToBytes,
} from "../formats/lane-records.ts";
import { LAST_ID, millisecondsOf, ZERO_ID } from "../formats/stream-id.ts";
import { deliveryKey, entryInKey, entryKey } from "../formats/stream-key.ts";
import { NEW_CLOCK, numberToBytes } from "../formats/stream-records.ts";
import { nameOfConsumer, type OpenGroup } from "../streams/open-group.ts";
import type { OpenStream } from "../streams/open-stream.ts";
import { LaneView } from "./lane-view.ts";

const NOTHING = wholeOf(Buffer.alloc(0));
/** An engine reads a whole entry to get at its lane. */
const STEP_BYTES = 4 * 1024 * 1024;
/** Each operation removes this many outdated records, and two for each that it may have added. */
const SWEPT_MIN = 16;
/** How long the caller of a cancellation has for its next step, which counts the further jobs. */
const UNCOUNTED_MS = 600_000;

type Group = Pick<OpenGroup, "state" | "deliveryOf">;

export class OpenLanes {
  readonly view: LaneView;
  readonly #stream: OpenStream;
  readonly #group: Group;
  readonly #revision: number;
  /** The lanes that have been read, and those of them whose record must be written. */
  readonly #lanes = new Map<ByteString, LaneRecord>();
  readonly #changed = new Set<LaneRecord>();
  readonly #consumers = new Map<number, ByteString>();
  #isQueueChanged = false;
  #turns = 0;
  #sweepable = SWEPT_MIN;

  constructor(stream: OpenStream, group: Group, revision: number, now: StreamTime) {
    this.#stream = stream;
    this.#group = group;
    this.#revision = revision;
    this.view = new LaneView(stream, stream.id, group.state, now);
  }

  get isChanged(): boolean {
    return this.#isQueueChanged || this.#changed.size > 0;
  }

  /** Otherwise the queue has only limits of its own, and its jobs start in the usual order. */
  get hasIndex(): boolean {
    return this.view.queue.indexedUpTo !== "";
  }

  lane(name: ByteString): LaneRecord {
    const known = this.#lanes.get(name);
    if (known !== undefined) return known;
    const lane = this.view.lane(name);
    this.#lanes.set(name, lane);
    return lane;
  }

  /** Returns a record that the caller may change: a lane's, or without a name the queue's. */
  changing(name: ByteString): LaneRecord;
  changing(name?: ByteString): LaneRecord | QueueRecord;
  changing(name?: ByteString): LaneRecord | QueueRecord {
    if (name === undefined) {
      this.#isQueueChanged = true;
      return this.view.queue;
    }
    const lane = this.lane(name);
    this.#changed.add(lane);
    return lane;
  }

  setEachLane(limits: JobLimits): void {
    const { queue } = this.view;
    if (areSameLimits(limits, queue.eachLane)) return;
    this.beginIndex();
    this.changing();
    queue.eachLane = limits;
    queue.staleFrom = "";
  }

  // ---- The index -------------------------------------------------------------------------------

  beginIndex(): void {
    if (this.hasIndex) return;
    this.changing();
    this.view.queue.indexedUpTo = ZERO_ID;
  }

  /** Indexes up to `limit` jobs, or renews as many stale turns. Returns how many. */
  prepare(limit: number): number {
    const { queue } = this.view;
    const jobs = this.hasIndex && queue.indexedUpTo !== LAST_ID ? this.#index(limit) : 0;
    if (queue.staleFrom === undefined || jobs === limit) return jobs;
    const names = this.view.names(limit - jobs + 1, queue.staleFrom);
    this.changing();
    queue.staleFrom = names.length > limit - jobs ? names.pop() : undefined;
    for (const name of names) this.changing(name);
    return jobs + names.length;
  }

  #index(limit: number): number {
    const { elements, id } = this.#stream;
    const { number, last } = this.#group.state;
    const { queue } = this.view;
    const after = queue.indexedUpTo;
    const ids: EntryId[] = [];
    const collect = ({ key }: { readonly key: ByteRange }) => ids.push(entryInKey(key)) < limit;
    // Of the entries that the group has read, only the pending ones are jobs.
    const behind = (entry: EntryId) => keyBehind(deliveryKey(id, number, entry));
    if (after < last) elements.scan({ start: behind(after), end: behind(last) }, collect);
    const start = keyBehind(entryKey(id, after < last ? last : after));
    let bytes = 0;
    if (ids.length < limit) {
      elements.scan({ ...rangeOfCollection(id, "name"), start }, (record) => {
        bytes += lengthOf(record.valueBytes);
        return collect(record) && bytes < STEP_BYTES;
      });
    }
    this.changing();
    const isCut = ids.length === limit || bytes >= STEP_BYTES;
    queue.indexedUpTo = (isCut ? ids.at(-1) : undefined) ?? LAST_ID;
    for (const job of ids) {
      const lane = this.enter(job);
      if (lane !== undefined && this.#stream.hasExactQueues && isCancelledIn(lane, job))
        this.#noteUncounted(lane, 1);
    }
    return ids.length;
  }

  /** Takes a job out of the index. Returns its lane, or undefined if the job was not there. */
  leave(id: EntryId, lane = this.laneOfJob(id)): LaneRecord | undefined {
    const place = lane && this.placeOf(id);
    if (lane === undefined || place === undefined) return undefined;
    this.#stream.remove(this.view.keys.job(lane.name, place), true);
    lane.sizes[place.state] -= 1;
    if (this.#isLater(lane, place)) lane.laterJobs = Math.max(0, lane.laterJobs - 1);
    if (place.state === "claimed") lane.onlyClaim = undefined;
    this.#changed.add(lane);
    return lane;
  }

  /** The opposite of `leave`. `isAdded`: the job is new in this operation. */
  enter(id: EntryId, lane = this.laneOfJob(id), isAdded = false): LaneRecord | undefined {
    const place = lane && this.placeOf(id);
    if (lane === undefined || place === undefined) return undefined;
    const { keys, now } = this.view;
    const key = keys.job(lane.name, place);
    const hasTime =
      place.state === "new" &&
      this.#stream.hasExactQueues &&
      (isAdded || millisecondsOf(id) > now.wallMs);
    this.#stream.put(key, hasTime ? numberToBytes(this.#addedBy(id, isAdded)) : NOTHING);
    lane.sizes[place.state] += 1;
    if (this.#isLater(lane, place)) lane.laterJobs += 1;
    if (place.state === "claimed") lane.onlyClaim = lane.sizes.claimed === 1 ? place : undefined;
    if (isCancelledIn(lane, id) && positionIn(key) < lane.cancelledBefore)
      lane.cancelledBefore = positionIn(key);
    this.#changed.add(lane);
    return lane;
  }

  #addedBy(id: EntryId, isAdded: boolean): number {
    const { addedUpTo, addedBy } = this.#group.state.clock ?? NEW_CLOCK;
    return !isAdded && id <= addedUpTo ? addedBy : this.view.now.time;
  }

  #isLater({ cancelledUpTo }: LaneRecord, { id, state }: Place): boolean {
    return (
      cancelledUpTo !== "" && id > cancelledUpTo && state !== "new" && this.#stream.hasExactQueues
    );
  }

  /** Keeps the index right while `change` deletes these jobs or changes their deliveries. */
  around<Result>(ids: readonly EntryId[], change: () => Result): Result {
    const jobs = new Set(ids);
    for (const id of jobs) this.leave(id);
    const result = change();
    for (const id of jobs) this.enter(id);
    return result;
  }

  /** Returns undefined if there is no such entry, or if the index does not cover it yet. */
  laneOfJob(id: EntryId, entry?: ByteRange): LaneRecord | undefined {
    if (id > this.view.queue.indexedUpTo) return undefined;
    const found = entry ?? this.#stream.find(entryKey(this.#stream.id, id))?.valueBytes;
    return found && this.lane(laneOf(found));
  }

  /** Returns undefined for an entry that the group has read and acknowledged. */
  placeOf(id: EntryId): Place | undefined {
    const delivery = this.#group.deliveryOf(id);
    if (delivery === undefined)
      return id > this.#group.state.last ? { state: "new", time: 0, id } : undefined;
    const name = this.#nameOf(delivery.consumer);
    const state = jobStateOf(name);
    const isRetried = state === "delayed" && (delivery.count > 0 || name === POSTPONED_CONSUMER);
    return { state: isRetried ? "retried" : state, time: delivery.time, id };
  }

  #nameOf(consumer: number): ByteString {
    const known = this.#consumers.get(consumer);
    if (known !== undefined) return known;
    const name = nameOfConsumer(this.#stream, this.#stream.id, this.#group.state.number, consumer);
    this.#consumers.set(consumer, name);
    return name;
  }

  // ---- Cancellations ---------------------------------------------------------------------------

  /** Cancels the jobs that a lane has now. Later steps delete them. */
  cancelLane(name: ByteString): void {
    this.beginIndex();
    const lane = this.changing(name);
    if (this.#stream.hasExactQueues) {
      const { waiting, delayed, claimed } = this.view.countCancelled(lane);
      if (lane.cancelledUpTo === "") lane.uncounted = 0;
      this.#noteUncounted(lane, jobsIn(lane) - waiting - delayed - claimed);
    }
    lane.cancelledUpTo = this.#stream.state.last;
    lane.cancelledBefore = "";
    lane.laterJobs = 0;
  }

  #noteUncounted(lane: LaneRecord, jobs: number): void {
    lane.uncounted += jobs;
    lane.uncountedUntil = this.view.now.time + UNCOUNTED_MS;
  }

  /** Returns the number of cancelled jobs that no earlier call has returned. */
  takeUncounted({ name, uncounted }: LaneRecord): number {
    if (uncounted > 0) this.changing(name).uncounted = 0;
    return uncounted;
  }

  /** Lets a running job that is cancelled keep its slot, if a limit counts that slot. */
  keepSlot(id: EntryId, slot: KeptSlot): void {
    const { keys, queue } = this.view;
    const gates = [queue, this.lane(slot.lane)];
    if (gates.every((gate) => this.view.limitsOf(gate).concurrency === undefined)) return;
    // XSETID lets a stream use an id again.
    this.freeSlot(id);
    this.#stream.put(keys.slot(id), slotToBytes(slot));
    for (const { name } of gates) this.#stream.put(keys.slotByTime(name, slot.time, id), NOTHING);
    this.changing();
    queue.keptSlots += 1;
  }

  /** Returns false if the job keeps no slot, or keeps one for another receipt. */
  freeSlot(id: EntryId, receipt?: number): boolean {
    const { keys, queue } = this.view;
    const record = queue.keptSlots === 0 ? undefined : this.#stream.find(keys.slot(id));
    const slot = record && slotIn(record.valueBytes);
    if (slot === undefined || (receipt ?? slot.receipt) !== slot.receipt) return false;
    this.#stream.remove(keys.slot(id), true);
    for (const name of [undefined, slot.lane])
      this.#stream.remove(keys.slotByTime(name, slot.time, id), true);
    this.changing();
    queue.keptSlots -= 1;
    if (this.hasIndex) this.changing(slot.lane);
    return true;
  }

  // ---- Starts and turns ------------------------------------------------------------------------

  /**
   * Counts a claimed job towards the rates, and sends its lane to the end of the round. Returns
   * whether the queue's rate allows another start.
   */
  noteStart(lane: LaneRecord | undefined): boolean {
    const { view } = this;
    if (lane !== undefined) {
      this.#countStart(lane);
      this.#setTurn(lane, Infinity);
    }
    this.#countStart(view.queue);
    return view.windowOf(view.queue) <= view.now.time;
  }

  /**
   * Counts a further start of a running job towards the rates. If one of them allows none now,
   * returns the time until both do. The job has its slot, and a pause lets it finish.
   */
  noteRerun(name: ByteString): number {
    const { view } = this;
    const gates = this.hasIndex ? [view.queue, this.lane(name)] : [view.queue];
    const waitMs = Math.max(...gates.map((gate) => view.windowOf(gate))) - view.now.time;
    if (waitMs > 0) return waitMs;
    for (const gate of gates) this.#countStart(gate);
    return 0;
  }

  #countStart(gate: LaneRecord | QueueRecord): void {
    if (this.view.limitsOf(gate).rate === undefined) return;
    this.changing(gate.name);
    const { keys, now } = this.view;
    this.#stream.put(keys.start(gate.name, gate.nextStart), numberToBytes(now.time));
    gate.nextStart += 1;
    this.#sweepable += 2;
  }

  /** Computes a lane's turn anew. A lane whose turn has come keeps its place. */
  file(lane: LaneRecord): void {
    const now = this.view.now.time;
    const time = Math.max(now, this.view.startOf(lane));
    const before = Math.max(now, lane.turn?.time ?? Infinity);
    if (time !== before) this.#setTurn(lane, time);
  }

  /**
   * Yields the first lane whose turn has come, until the caller has given that lane another turn.
   * New turns come after those that are due, so the turns can be read in pages.
   */
  *dueLanes(pageSize: number): Generator<LaneRecord, undefined> {
    for (;;) {
      const page = this.view.dueTurns(pageSize);
      if (page.length === 0) return;
      for (const { name } of page) {
        const lane = this.lane(name);
        const { turn } = lane;
        do yield lane;
        while (lane.turn === turn);
      }
    }
  }

  /** Gives the lanes that this operation has changed so far their turns. */
  fileChanged(): void {
    for (const lane of this.#changed) this.file(lane);
  }

  #setTurn(lane: LaneRecord, time: number): void {
    const { keys } = this.view;
    if (lane.turn !== undefined) this.#stream.remove(keys.turn(lane.name, lane.turn), true);
    this.#changed.add(lane);
    this.#turns += 1;
    lane.turn =
      time === Infinity ? undefined : { time, revision: this.#revision, number: this.#turns };
    if (lane.turn !== undefined) this.#stream.put(keys.turn(lane.name, lane.turn), NOTHING);
  }

  // ---- Saving ----------------------------------------------------------------------------------

  /** Lets `save` remove this many further outdated records. */
  sweepMore(records: number): void {
    this.changing();
    this.#sweepable += records;
  }

  save(): void {
    const { view } = this;
    if (view.queue.keptSlots > 0) {
      const ended = view.endedSlots(view.now.time);
      for (const id of view.first(ended, this.#sweepable, entryInKey)) this.freeSlot(id);
    }
    this.#sweepable += 2 * this.#changed.size;
    if (this.hasIndex) {
      const due = view.dueSweeps(view.now.time);
      for (const { name } of view.first(due, this.#sweepable, sweepInKey)) this.changing(name);
    }
    let hasLanes = false;
    for (const lane of this.#changed) hasLanes = this.#saveLane(lane) || hasLanes;
    this.#saveQueue(hasLanes);
  }

  /** Returns whether the lane still has a record. */
  #saveLane(lane: LaneRecord): boolean {
    const { view } = this;
    const isEmpty = jobsIn(lane) === 0;
    if (isEmpty && view.queue.indexedUpTo === LAST_ID) {
      lane.cancelledUpTo = "";
      lane.cancelledBefore = "";
    }
    if (this.#stream.hasExactQueues) this.#saveCancellation(lane);
    const hasSettings = this.#forget(lane);
    this.file(lane);
    const sweepAt = this.#nextSweepOf(lane, isEmpty);
    if (sweepAt !== lane.sweepAt) {
      if (lane.sweepAt > 0) this.#stream.remove(view.keys.sweep(lane.name, lane.sweepAt), true);
      if (sweepAt > 0) this.#stream.put(view.keys.sweep(lane.name, sweepAt), NOTHING);
      lane.sweepAt = sweepAt;
    }
    const isKept = !isEmpty || hasSettings || lane.cancelledUpTo !== "" || lane.uncounted > 0;
    if (isKept) this.#stream.put(view.keys.lane(lane.name), laneToBytes(lane));
    else this.#stream.remove(view.keys.lane(lane.name));
    return isKept;
  }

  #saveCancellation(lane: LaneRecord): void {
    const { keys, now } = this.view;
    if (lane.uncountedUntil <= now.time) lane.uncounted = 0;
    if (lane.cancelledUpTo !== "") this.#stream.put(keys.cancelled(lane.name), NOTHING);
    else if (lane.wasCancelling) {
      this.#stream.remove(keys.cancelled(lane.name));
      lane.laterJobs = 0;
    }
  }

  /** An empty lane stays until its last start has left the window, or its rate would be reset. */
  #nextSweepOf(lane: LaneRecord, isEmpty: boolean): number {
    if (!isEmpty && !this.#stream.hasExactQueues) return 0;
    if (lane.firstStart < lane.nextStart) {
      const end = Math.max(1, this.view.endOfStart(lane, lane.nextStart - 1));
      // A busy lane would otherwise move its sweep with each start.
      return !isEmpty && lane.sweepAt > this.view.now.time ? Math.min(end, lane.sweepAt) : end;
    }
    if (!isEmpty) return 0;
    if (lane.uncounted > 0) return lane.uncountedUntil;
    return lane.pausedUntil === Infinity ? 0 : lane.pausedUntil;
  }

  /** A queue without lanes and settings becomes a plain one again. */
  #saveQueue(hasLanes: boolean): void {
    const { view } = this;
    const { queue } = view;
    const stream = this.#stream;
    const hasSettings = this.#forget(queue);
    const needsIndex = hasLanes || queue.indexedUpTo !== LAST_ID || hasLimits(queue.eachLane);
    if (!needsIndex && view.names(1).length === 0) {
      this.changing();
      queue.indexedUpTo = "";
      queue.staleFrom = undefined;
    }
    const isKept = hasSettings || this.hasIndex || queue.keptSlots > 0;
    if (!isKept) stream.remove(view.keys.queue);
    else if (this.#isQueueChanged) stream.put(view.keys.queue, queueToBytes(queue));
    if (stream.state.hasLanes !== isKept) stream.state = { ...stream.state, hasLanes: isKept };
  }

  /** Drops a pause that has ended, and old starts. Returns whether anything is left to store. */
  #forget(gate: LaneRecord | QueueRecord): boolean {
    const { view } = this;
    const now = view.now.time;
    if (gate.pausedUntil > 0 && gate.pausedUntil <= now) this.changing(gate.name).pausedUntil = 0;
    for (; gate.firstStart < gate.nextStart && this.#sweepable > 0; this.#sweepable -= 1) {
      if (view.endOfStart(gate, gate.firstStart) > now) break;
      this.#stream.remove(view.keys.start(gate.name, gate.firstStart), true);
      this.changing(gate.name).firstStart += 1;
    }
    return hasLimits(gate.limits) || gate.pausedUntil > 0 || gate.firstStart < gate.nextStart;
  }
}
