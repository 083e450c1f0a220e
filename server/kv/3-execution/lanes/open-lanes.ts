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
  jobsIn,
  type LaneRecord,
  laneToBytes,
  type Place,
  type QueueRecord,
  queueToBytes,
} from "../formats/lane-records.ts";
import { LAST_ID, ZERO_ID } from "../formats/stream-id.ts";
import { deliveryKey, entryInKey, entryKey } from "../formats/stream-key.ts";
import { numberToBytes } from "../formats/stream-records.ts";
import { nameOfConsumer, type OpenGroup } from "../streams/open-group.ts";
import type { OpenStream } from "../streams/open-stream.ts";
import { LaneView } from "./lane-view.ts";

const NOTHING = wholeOf(Buffer.alloc(0));
/** An engine reads a whole entry to get at its lane. */
const STEP_BYTES = 4 * 1024 * 1024;
/** Each operation removes this many outdated records, and two for each that it may have added. */
const SWEPT_MIN = 16;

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
    this.view = new LaneView(stream, stream.id, group.state.number, now);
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
    for (const job of ids) this.enter(job);
    return ids.length;
  }

  /** Takes a job out of the index. Returns its lane, or undefined if the job was not there. */
  leave(id: EntryId, lane = this.laneOfJob(id)): LaneRecord | undefined {
    const place = lane && this.placeOf(id);
    if (lane === undefined || place === undefined) return undefined;
    this.#stream.remove(this.view.keys.job(lane.name, place), true);
    lane.sizes[place.state] -= 1;
    if (place.state === "claimed") lane.onlyClaim = undefined;
    this.#changed.add(lane);
    return lane;
  }

  enter(id: EntryId, lane = this.laneOfJob(id)): void {
    const place = lane && this.placeOf(id);
    if (lane === undefined || place === undefined) return;
    const key = this.view.keys.job(lane.name, place);
    this.#stream.put(key, NOTHING);
    lane.sizes[place.state] += 1;
    if (place.state === "claimed") lane.onlyClaim = lane.sizes.claimed === 1 ? place : undefined;
    if (id <= lane.cancelledUpTo && positionIn(key) < lane.cancelledBefore)
      lane.cancelledBefore = positionIn(key);
    this.#changed.add(lane);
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

  save(): void {
    const { view } = this;
    this.#sweepable += 2 * this.#changed.size;
    if (this.hasIndex) {
      const due = { ...view.keys.all("sweep"), end: view.keys.sweep("", view.now.time + 1) };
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
    const hasSettings = this.#forget(lane);
    this.file(lane);
    const sweepAt = isEmpty ? this.#nextSweepOf(lane) : 0;
    if (sweepAt !== lane.sweepAt) {
      if (lane.sweepAt > 0) this.#stream.remove(view.keys.sweep(lane.name, lane.sweepAt), true);
      if (sweepAt > 0) this.#stream.put(view.keys.sweep(lane.name, sweepAt), NOTHING);
      lane.sweepAt = sweepAt;
    }
    const isKept = !isEmpty || hasSettings || lane.cancelledUpTo !== "";
    if (isKept) this.#stream.put(view.keys.lane(lane.name), laneToBytes(lane));
    else this.#stream.remove(view.keys.lane(lane.name));
    return isKept;
  }

  /** An empty lane stays until its last start has left the window, or its rate would be reset. */
  #nextSweepOf(lane: LaneRecord): number {
    if (lane.firstStart < lane.nextStart)
      return Math.max(1, this.view.endOfStart(lane, lane.nextStart - 1));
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
    const isKept = hasSettings || this.hasIndex;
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
