/**
 * Reads the lanes of a queue, and computes when their jobs may start (docs/design/queues.md).
 * Running jobs are the claims whose deadline has not come, so a slot cannot leak.
 */
import { assert } from "../../../../raft/index.ts";
import type { ByteRange } from "../../1-store/bytes/byte-range.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import type { KeyRange, RecordStore } from "../../1-store/records/record-store.ts";
import type { JobLimits } from "../../2-commands/command/queue-operation.ts";
import type { EntryId, StreamTime } from "../../2-commands/command/stream-operation.ts";
import type { CollectionId } from "../formats/element-key.ts";
import { LaneKeys, laneInKey, type Timed, turnInKey } from "../formats/lane-key.ts";
import {
  type LaneRecord,
  type LaneState,
  laneIn,
  type Place,
  type QueueRecord,
  queueIn,
} from "../formats/lane-records.ts";
import { millisecondsOf } from "../formats/stream-id.ts";
import { entryInKey, timedAfter, timeInKey } from "../formats/stream-key.ts";
import { numberIn } from "../formats/stream-records.ts";
import type { Hold } from "./lane-status.ts";

export interface LaneStores {
  readonly elements: Pick<RecordStore, "count" | "find" | "nth" | "scan">;
  readonly pausedMs: number;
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
  readonly #group: number;

  constructor(stores: LaneStores, id: CollectionId, group: number, now: StreamTime) {
    this.#stores = stores;
    this.#id = id;
    this.#group = group;
    this.now = now;
    this.keys = new LaneKeys(id, group);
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
    const count = gate.name === undefined ? elements.count(this.#running) : gate.sizes.claimed;
    return count < concurrency ? 0 : this.#timeOfClaim(gate, count - concurrency) + pausedMs;
  }

  #timeOfClaim(gate: LaneRecord | QueueRecord, place: number): number {
    if (gate.name !== undefined && gate.onlyClaim !== undefined) return gate.onlyClaim.time;
    const claims = gate.name === undefined ? this.#running : this.keys.jobsIn(gate.name, "claimed");
    const record = this.#stores.elements.nth(claims, place);
    assert(record !== undefined, "a claim that is counted has a record");
    return timeInKey(record.key);
  }

  get freeSlots(): number {
    const { concurrency } = this.queue.limits;
    if (concurrency === undefined) return Infinity;
    return Math.max(0, concurrency - this.#stores.elements.count(this.#running));
  }

  get #running(): KeyRange {
    return timedAfter(this.#id, this.#group, "claimed", this.now.time - this.#stores.pausedMs);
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
      if (job !== undefined && (next === undefined || job.since < next.since)) next = job;
    }
    return next;
  }

  /** The next job of a lane, unless only new jobs can start. */
  nextPending(lane: LaneRecord): LaneJob | undefined {
    return this.nextJob(lane, this.#isBound(lane) ? STARTED : PENDING);
  }

  /** How many of the lane's jobs in this state are due. */
  countDue({ name, sizes }: LaneRecord, state: LaneState): number {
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
    return lane.sizes.claimed + lane.sizes.retried > 0 && this.limitsOf(lane).ordered === true;
  }

  #statesOf(lane: LaneRecord): readonly LaneState[] {
    return this.#isBound(lane) ? STARTED : STARTABLE;
  }

  #firstJob({ name, sizes, onlyClaim }: LaneRecord, state: LaneState): LaneJob | undefined {
    if (sizes[state] === 0) return undefined;
    if (state === "claimed" && onlyClaim !== undefined) return this.#jobAt(onlyClaim);
    const read = (key: ByteRange) =>
      this.#jobAt({ state, time: timeInKey(key), id: entryInKey(key) });
    return this.first(this.keys.jobsIn(name, state), 1, read)[0];
  }

  #jobAt({ state, time, id }: Place): LaneJob {
    const since =
      state === "new"
        ? this.now.time - Math.max(0, this.now.wallMs - millisecondsOf(id))
        : time + this.#lagOf(state);
    return { id, state, since };
  }

  /** See `lagOf` in job-state.ts. */
  #lagOf(state: LaneState): number {
    return state === "claimed" ? this.#stores.pausedMs : 0;
  }
}
