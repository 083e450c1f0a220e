/**
 * Reads the lanes of a queue, and computes when their jobs may start (docs/design/queues.md).
 * Running jobs are the claims and the kept slots whose deadline has not come, and the jobs of Redis
 * consumers until a claim takes them over. So a slot cannot leak.
 *
 * A queue with only limits of its own has no index of lanes. The first grouped job, or setting for
 * groups, begins one. A grouped job that XADD or an import has added does so when a claim meets it.
 */
import { assert } from "../../../../raft/index.ts";
import { type ByteRange, lengthOf } from "../../1-store/bytes/byte-range.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import type { KeyRange, RecordStore } from "../../1-store/records/record-store.ts";
import type { JobLimits } from "../../2-commands/command/queue-operation.ts";
import type { EntryId, StreamTime } from "../../2-commands/command/stream-operation.ts";
import { type CollectionId, keyBehind } from "../formats/element-key.ts";
import { lagOf } from "../formats/job-state.ts";
import { LaneKeys, laneInKey, type Timed, turnInKey } from "../formats/lane-key.ts";
import {
  type LaneRecord,
  type LaneState,
  laneIn,
  type Place,
  type QueueRecord,
  queueIn,
} from "../formats/lane-records.ts";
import { LAST_ID, millisecondsOf } from "../formats/stream-id.ts";
import { entryInKey, timedAfter, timedUntil, timeInKey } from "../formats/stream-key.ts";
import { type GroupState, numberIn } from "../formats/stream-records.ts";
import type { Hold, StateCounts } from "./lane-status.ts";

export interface LaneStores {
  readonly elements: Pick<RecordStore, "count" | "find" | "nth" | "scan">;
  readonly pausedMs: number;
  readonly hasExactQueues: boolean;
}

export interface LaneJob {
  readonly id: EntryId;
  readonly state: LaneState;
  /** When the job is due, in cluster time. */
  readonly since: number;
}

const STARTED: readonly LaneState[] = ["claimed", "retried"];
/** A job that a Redis client holds has no deadline. A claim makes it `retried` first. */
const PENDING: readonly LaneState[] = [...STARTED, "delayed"];
const STARTABLE: readonly LaneState[] = ["new", ...PENDING];

export class LaneView {
  readonly queue: QueueRecord;
  readonly now: StreamTime;
  readonly keys: LaneKeys;
  readonly #stores: LaneStores;
  readonly #id: CollectionId;
  readonly #group: GroupState;

  constructor(stores: LaneStores, id: CollectionId, group: GroupState, now: StreamTime) {
    this.#stores = stores;
    this.#id = id;
    this.#group = group;
    this.now = now;
    this.keys = new LaneKeys(id, group.number);
    this.queue = queueIn(stores.elements.find(this.keys.queue)?.valueBytes);
  }

  lane(name: ByteString): LaneRecord {
    return laneIn(name, this.#stores.elements.find(this.keys.lane(name))?.valueBytes);
  }

  /** The names of the lanes that have a record. */
  names(limit: number, from = ""): ByteString[] {
    const { end } = this.keys.all("lane");
    return this.first({ start: this.keys.lane(from), end }, limit, laneInKey);
  }

  /** The names of the lanes whose cancelled jobs are not all deleted. */
  cancelling(limit: number): ByteString[] {
    return this.first(this.keys.all("cancelled"), limit, laneInKey);
  }

  /** Reads the first keys of a range. */
  first<Item>(range: KeyRange, limit: number, read: (key: ByteRange) => Item): Item[] {
    const found: Item[] = [];
    this.#stores.elements.scan(range, ({ key }) => found.push(read(key)) < limit);
    return found;
  }

  /** The limits that apply. */
  limitsOf({ name, limits }: LaneRecord | QueueRecord): JobLimits {
    if (name === undefined) return limits;
    const each = this.queue.eachLane;
    const ordered = limits.ordered ?? each.ordered;
    const concurrency = ordered === true ? 1 : (limits.concurrency ?? each.concurrency);
    return { concurrency, rate: limits.rate ?? each.rate, ordered };
  }

  // ---- Limits ----------------------------------------------------------------------------------

  /** When a start leaves the window of the rate; 0 for a forgotten start, or without a rate. */
  endOfStart(gate: LaneRecord | QueueRecord, number: number): number {
    const { rate } = this.limitsOf(gate);
    if (rate === undefined || number < gate.firstStart) return 0;
    const record = this.#stores.elements.find(this.keys.start(gate.name, number));
    return record === undefined ? 0 : numberIn(record.valueBytes) + rate.perMs;
  }

  /** From when on the rate allows another start. */
  windowOf(gate: LaneRecord | QueueRecord): number {
    const { rate } = this.limitsOf(gate);
    return rate === undefined ? 0 : this.endOfStart(gate, gate.nextStart - rate.count);
  }

  /** From when on a slot is free, unless a claim is renewed or ends earlier. */
  slotOf(gate: LaneRecord | QueueRecord): number {
    const { concurrency } = this.limitsOf(gate);
    if (concurrency === undefined) return 0;
    const { elements, pausedMs } = this.#stores;
    const slots = concurrency - this.#deliveredIn(gate);
    if (slots <= 0) return Infinity;
    const claims = gate.name === undefined ? elements.count(this.#running) : gate.sizes.claimed;
    const kept = this.queue.keptSlots === 0 ? 0 : elements.count(this.keys.slotsOf(gate.name));
    if (claims + kept < slots) return 0;
    const ofClaims = { size: claims, at: (place: number) => this.#timeOfClaim(gate, place) };
    const ofKept = {
      size: kept,
      at: (place: number) => this.#timeIn(this.keys.slotsOf(gate.name), place),
    };
    return nthLatest(ofClaims, ofKept, slots) + pausedMs;
  }

  /** The number of jobs of Redis consumers that have a slot. */
  #deliveredIn(gate: LaneRecord | QueueRecord): number {
    if (!this.#stores.hasExactQueues) return 0;
    if (gate.name !== undefined) return gate.sizes.delivered;
    return this.#stores.elements.count(
      timedUntil(this.#id, this.#group.number, "delivered", Infinity),
    );
  }

  #timeOfClaim(gate: LaneRecord | QueueRecord, place: number): number {
    if (gate.name !== undefined && gate.onlyClaim !== undefined) return gate.onlyClaim.time;
    const claims = gate.name === undefined ? this.#running : this.keys.jobsIn(gate.name, "claimed");
    return this.#timeIn(claims, place);
  }

  #timeIn(range: KeyRange, place: number): number {
    const record = this.#stores.elements.nth(range, place);
    assert(record !== undefined, "a slot that is counted has a record");
    return timeInKey(record.key);
  }

  get freeSlots(): number {
    const { concurrency } = this.queue.limits;
    if (concurrency === undefined) return Infinity;
    const { elements } = this.#stores;
    const { keptSlots } = this.queue;
    const kept = keptSlots === 0 ? 0 : keptSlots - elements.count(this.endedSlots(this.now.time));
    const running = elements.count(this.#running) + kept + this.#deliveredIn(this.queue);
    return Math.max(0, concurrency - running);
  }

  /** The kept slots whose deadline has come by this cluster time. */
  endedSlots(time: number): KeyRange {
    const last = this.keys.slotByTime(
      undefined,
      Math.max(0, time - this.#stores.pausedMs),
      LAST_ID,
    );
    return { ...this.keys.slotsOf(undefined), end: keyBehind(last) };
  }

  /** The lanes that have outdated records by this cluster time. */
  dueSweeps(time: number): KeyRange {
    return { ...this.keys.all("sweep"), end: this.keys.sweep("", time + 1) };
  }

  get #running(): KeyRange {
    return timedAfter(
      this.#id,
      this.#group.number,
      "claimed",
      this.now.time - this.#stores.pausedMs,
    );
  }

  /** From when on neither a pause nor a limit prevents a start. */
  openingOf(gate: LaneRecord | QueueRecord): number {
    return Math.max(gate.pausedUntil, this.windowOf(gate), this.slotOf(gate));
  }

  holdOf(gate: LaneRecord | QueueRecord): Hold | undefined {
    const holds: Hold[] = [{ reason: "pause", until: gate.pausedUntil }];
    if (gate.name !== undefined && this.#isBound(gate))
      holds.push({ reason: "order", until: Math.max(this.#dueOf(gate), this.slotOf(gate)) });
    holds.push({ reason: "rate", until: this.windowOf(gate) });
    holds.push({ reason: "concurrency", until: this.slotOf(gate) });
    return holds.find(({ until }) => until > this.now.time);
  }

  // ---- Turns -----------------------------------------------------------------------------------

  /** From when on a claim has something to do in this lane. */
  startOf(lane: LaneRecord): number {
    if (lane.cancelledUpTo !== "") return 0;
    const due = this.#dueOf(lane);
    return due === Infinity ? due : Math.max(due, this.openingOf(lane));
  }

  /** The time of the first turn, whether or not it has come; Infinity without one. */
  get firstTurn(): number {
    return this.first(this.keys.all("turn"), 1, turnInKey)[0]?.time ?? Infinity;
  }

  dueTurns(limit: number): readonly Timed[] {
    const end = this.keys.turn("", { time: this.now.time + 1, revision: 0, number: 0 });
    return this.first({ start: this.keys.all("turn").start, end }, limit, turnInKey);
  }

  /** The job of a lane that starts next, which may not be due yet. */
  nextJob(lane: LaneRecord, states = this.#statesOf(lane)): LaneJob | undefined {
    let next: LaneJob | undefined;
    for (const state of states) {
      const job = this.#firstJob(lane, state);
      if (job !== undefined && (next === undefined || this.#precedes(job, next))) next = job;
    }
    return next;
  }

  #precedes(job: LaneJob, other: LaneJob): boolean {
    if (!this.#stores.hasExactQueues) return job.since < other.since;
    if (job.since === other.since) return job.id < other.id;
    // A new job was due before any later one was added, whatever a clock says.
    const [earlier, later] = job.id < other.id ? [job, other] : [other, job];
    return (earlier.state === "new" || earlier.since < later.since) === (earlier === job);
  }

  /** When the first job of a lane is due, whether or not that job may start. */
  firstDue(lane: LaneRecord): number {
    return Math.min(...STARTABLE.map((state) => this.#firstJob(lane, state)?.since ?? Infinity));
  }

  /** The next job of a lane, unless only new jobs can start. */
  nextPending(lane: LaneRecord): LaneJob | undefined {
    return this.nextJob(lane, this.#isBound(lane) ? STARTED : PENDING);
  }

  /** Counts all jobs of a lane, also the cancelled ones that are not deleted yet. */
  countAll(lane: LaneRecord): StateCounts {
    return this.#count(lane, lane.sizes.new, lane.sizes.delayed);
  }

  /**
   * The index does not tell which of the delayed jobs that are due came after the cancellation.
   * They all count as cancelled as far as possible, so that no cancelled job counts as waiting.
   */
  countCancelled(lane: LaneRecord): StateCounts {
    const { name, sizes, cancelledUpTo: id, laterJobs } = lane;
    if (id === "") return { waiting: 0, delayed: 0, claimed: 0 };
    const end = keyBehind(this.keys.job(name, { state: "new", time: 0, id }));
    const unread = this.#stores.elements.count({ ...this.keys.jobsIn(name, "new"), end });
    return this.#count(lane, unread, Math.max(0, sizes.delayed - laterJobs));
  }

  #count(lane: LaneRecord, unread: number, delayed: number): StateCounts {
    const { sizes } = lane;
    const overdue = this.#countDue(lane, "claimed");
    const ready =
      this.#countDue(lane, "retried") + Math.min(delayed, this.#countDue(lane, "delayed"));
    return {
      waiting: unread + overdue + ready,
      delayed: sizes.retried + delayed - ready,
      claimed: sizes.claimed + sizes.delivered - overdue,
    };
  }

  #countDue({ name, sizes }: LaneRecord, state: LaneState): number {
    if (sizes[state] === 0) return 0;
    const end = this.keys.job(name, {
      state,
      time: this.now.time - this.#lagOf(state) + 1,
      id: "",
    });
    return this.#stores.elements.count({ ...this.keys.jobsIn(name, state), end });
  }

  #dueOf(lane: LaneRecord): number {
    if (lane.sizes.new > 0 && !this.#isBound(lane)) return 0;
    return this.nextJob(lane)?.since ?? Infinity;
  }

  /** Whether the lane is ordered, and a job that it has started still exists. */
  #isBound(lane: LaneRecord): boolean {
    const started = lane.sizes.claimed + lane.sizes.retried + this.#deliveredIn(lane);
    return started > 0 && this.limitsOf(lane).ordered === true;
  }

  #statesOf(lane: LaneRecord): readonly LaneState[] {
    return this.#isBound(lane) ? STARTED : STARTABLE;
  }

  #firstJob({ name, sizes, onlyClaim }: LaneRecord, state: LaneState): LaneJob | undefined {
    if (sizes[state] === 0) return undefined;
    if (state === "claimed" && onlyClaim !== undefined) return this.#jobAt(onlyClaim);
    const read = (key: ByteRange) =>
      this.#jobAt({ state, time: timeInKey(key), id: entryInKey(key) });
    const [job] = this.first(this.keys.jobsIn(name, state), 1, read);
    const addedAt = job?.state === "new" ? this.addedAt(name, job.id) : undefined;
    return job && addedAt !== undefined ? { ...job, since: addedAt } : job;
  }

  /** When a new job was added, in cluster time; undefined if only its id tells. */
  addedAt(name: ByteString, id: EntryId): number | undefined {
    if (!this.#stores.hasExactQueues) return undefined;
    const record = this.#stores.elements.find(this.keys.job(name, { state: "new", time: 0, id }));
    return record && lengthOf(record.valueBytes) > 0 ? numberIn(record.valueBytes) : undefined;
  }

  #jobAt({ state, time, id }: Place): LaneJob {
    const since =
      state === "new"
        ? this.now.time - Math.max(0, this.now.wallMs - millisecondsOf(id))
        : time + this.#lagOf(state);
    return { id, state, since };
  }

  #lagOf(state: LaneState): number {
    return lagOf(state === "claimed" ? state : "delayed", this.#stores.pausedMs, this.#group);
  }
}

/** Times in ascending order. */
interface Times {
  readonly size: number;
  readonly at: (place: number) => number;
}

/** Finds the nth latest time of two lists, by a binary search for the share of the first list. */
function nthLatest(first: Times, second: Times, nth: number): number {
  const latest = ({ size, at }: Times, count: number) =>
    count === 0 ? Infinity : at(size - count);
  let low = Math.max(0, nth - second.size);
  let high = Math.min(nth, first.size);
  while (low < high) {
    const share = Math.ceil((low + high) / 2);
    if (latest(first, share) >= latest(second, nth - share + 1)) low = share;
    else high = share - 1;
  }
  return Math.min(latest(first, low), latest(second, nth - low));
}
