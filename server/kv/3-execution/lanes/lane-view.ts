/**
 * Reads the lanes of a queue, and computes when their jobs may start (docs/design/queues.md).
 * Running jobs are the claims whose deadline has not come, so a slot cannot leak.
 */
import { type ByteRange, textOf } from "../../1-store/bytes/byte-range.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import type { KeyRange, RecordStore } from "../../1-store/records/record-store.ts";
import type { JobLimits } from "../../2-commands/command/queue-operation.ts";
import type { EntryId, StreamTime } from "../../2-commands/command/stream-operation.ts";
import { type CollectionId, rangeWithPrefix } from "../formats/element-key.ts";
import {
  LANE_STATES,
  type LaneRecord,
  type LaneState,
  laneIn,
  type QueueRecord,
  queueIn,
} from "../formats/lane-records.ts";
import { millisecondsOf } from "../formats/stream-id.ts";
import {
  endingIn,
  entryInKey,
  type LanePart,
  laneKey,
  sixBytes,
  timedAfter,
  timeInKey,
} from "../formats/stream-key.ts";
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

/** A turn's key has the time, the revision and a number within that revision before the name. */
export const TURN_BYTES = 18;
const STARTED: readonly LaneState[] = ["claimed", "retried"];
/** A job that a Redis client holds has no deadline. A claim makes it `retried` first. */
const STARTABLE: readonly LaneState[] = ["new", "claimed", "retried", "delayed"];

/** The beginning of the keys that belong to one lane. No other lane's is a prefix of it. */
export function prefixOf(lane: ByteString): ByteString {
  return String.fromCharCode(lane.length) + lane;
}

/** The position of a job in its lane's index. `time` is the stored one, and 0 for a new job. */
export function positionOf(state: LaneState, time: number, id: EntryId): ByteString {
  return String.fromCharCode(LANE_STATES.indexOf(state)) + sixBytes(time) + id;
}

export function timeIn(stamp: ByteString): number {
  let time = 0;
  for (let at = 0; at < 6; at += 1) time = time * 256 + stamp.charCodeAt(at);
  return time;
}

export class LaneView {
  readonly queue: QueueRecord;
  readonly now: StreamTime;
  readonly #stores: LaneStores;
  readonly #id: CollectionId;
  readonly #group: number;

  constructor(stores: LaneStores, id: CollectionId, group: number, now: StreamTime) {
    this.#stores = stores;
    this.#id = id;
    this.#group = group;
    this.now = now;
    this.queue = queueIn(stores.elements.find(this.key("queue", ""))?.valueBytes);
  }

  key(part: LanePart, ending: ByteString): ByteRange {
    return laneKey(this.#id, this.#group, part, ending);
  }

  lane(name: ByteString): LaneRecord {
    return laneIn(name, this.#stores.elements.find(this.key("lane", name))?.valueBytes);
  }

  /** The endings of up to `limit` keys that begin with `prefix`, from `prefix + from` on. */
  endings(part: LanePart, limit: number, prefix = "", from = ""): ByteString[] {
    const all = rangeWithPrefix(this.key(part, prefix));
    const range = from === "" ? all : { start: this.key(part, prefix + from), end: all.end };
    const found: ByteString[] = [];
    this.#stores.elements.scan(
      range,
      ({ key }) => found.push(textOf(endingIn(key, prefix.length))) < limit,
    );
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

  startKey({ name }: LaneRecord | QueueRecord, number: number): ByteRange {
    return name === undefined
      ? this.key("queueStart", sixBytes(number))
      : this.key("start", prefixOf(name) + sixBytes(number));
  }

  /** When a start leaves the window of the rate; 0 for a forgotten start, or without a rate. */
  endOfStart(gate: LaneRecord | QueueRecord, number: number): number {
    const { rate } = this.limitsOf(gate);
    if (rate === undefined || number < gate.firstStart) return 0;
    const record = this.#stores.elements.find(this.startKey(gate, number));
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
    const claims = gate.name === undefined ? this.#running : this.#jobs(gate, "claimed");
    const count = gate.name === undefined ? elements.count(claims) : gate.sizes.claimed;
    const record = count < concurrency ? undefined : elements.nth(claims, count - concurrency);
    return record === undefined ? 0 : timeInKey(record.key) + pausedMs;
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

  /** The first turns, whether or not they have come. */
  turns(limit: number): readonly { readonly time: number; readonly name: ByteString }[] {
    return this.endings("turn", limit).map((ending) => ({
      time: timeIn(ending),
      name: ending.slice(TURN_BYTES),
    }));
  }

  /** The first jobs of a lane that are due, in the order in which they start. */
  dueJobs(lane: LaneRecord, limit: number): readonly LaneJob[] {
    const jobs = this.#statesOf(lane).flatMap((state) => this.#firstJobs(lane, state, limit));
    const due = jobs.filter(({ since }) => since <= this.now.time);
    return due.sort((first, second) => first.since - second.since).slice(0, limit);
  }

  /** How many of the lane's jobs in this state are due. */
  countDue(lane: LaneRecord, state: LaneState): number {
    if (lane.sizes[state] === 0) return 0;
    const after = positionOf(state, this.now.time - this.#lagOf(state) + 1, "");
    const end = this.key("job", prefixOf(lane.name) + after);
    return this.#stores.elements.count({ ...this.#jobs(lane, state), end });
  }

  #dueOf(lane: LaneRecord): number {
    if (lane.sizes.new > 0 && !this.#isBound(lane)) return 0;
    let due = Infinity;
    for (const state of this.#statesOf(lane))
      due = Math.min(due, this.#firstJobs(lane, state, 1)[0]?.since ?? Infinity);
    return due;
  }

  /** Whether the lane is ordered, and a job that it has started still exists. */
  #isBound(lane: LaneRecord): boolean {
    return lane.sizes.claimed + lane.sizes.retried > 0 && this.limitsOf(lane).ordered === true;
  }

  #statesOf(lane: LaneRecord): readonly LaneState[] {
    return this.#isBound(lane) ? STARTED : STARTABLE;
  }

  #firstJobs(lane: LaneRecord, state: LaneState, limit: number): readonly LaneJob[] {
    const jobs: LaneJob[] = [];
    if (lane.sizes[state] === 0) return jobs;
    const { time, wallMs } = this.now;
    this.#stores.elements.scan(this.#jobs(lane, state), ({ key }) => {
      const id = entryInKey(key);
      const since =
        state === "new"
          ? time - Math.max(0, wallMs - millisecondsOf(id))
          : timeInKey(key) + this.#lagOf(state);
      return jobs.push({ id, state, since }) < limit;
    });
    return jobs;
  }

  #jobs({ name }: LaneRecord, state: LaneState): KeyRange {
    const prefix = prefixOf(name) + String.fromCharCode(LANE_STATES.indexOf(state));
    return rangeWithPrefix(this.key("job", prefix));
  }

  /** See `lagOf` in job-state.ts. */
  #lagOf(state: LaneState): number {
    return state === "claimed" ? this.#stores.pausedMs : 0;
  }
}
