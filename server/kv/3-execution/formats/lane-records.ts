/** The records of a queue's lanes, limits and pauses. lane-key.ts has their keys. */
import { type ByteRange, newRange, wholeOf } from "../../1-store/bytes/byte-range.ts";
import { writeBytes } from "../../1-store/bytes/bytes.ts";
import { latin1Of } from "../../1-store/bytes/latin1.ts";
import { varintAt, varintEnd, writeVarint } from "../../1-store/packed/varint.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import type { JobLimits } from "../../2-commands/command/queue-operation.ts";
import type { EntryId } from "../../2-commands/command/stream-operation.ts";

/**
 * The states of a job in its lane's index, in the order in which a cancellation deletes them.
 * `retried` is a delayed job that has been started before. The positions are part of the format.
 */
export const LANE_STATES = ["claimed", "delivered", "retried", "delayed", "new"] as const;
export type LaneState = (typeof LANE_STATES)[number];

/** What the queue and each lane have. An operation changes its copy in place. */
export interface Gate {
  limits: JobLimits;
  /** In cluster time; Infinity until `resume`. */
  pausedUntil: number;
  /** The starts with the numbers from `firstStart` to before `nextStart` have a record. */
  firstStart: number;
  nextStart: number;
}

export interface QueueRecord extends Gate {
  readonly name: undefined;
  eachLane: JobLimits;
  /** The jobs up to this id are in their lanes; "" if the queue has only limits of its own. */
  indexedUpTo: EntryId;
  /** From this name on, the lanes have turns from before the last change of `eachLane`. */
  staleFrom: ByteString | undefined;
  /** The number of slots that cancelled jobs keep. */
  keptSlots: number;
}

/** A job that was cancelled while it ran counts as running until `time`, which is uptime. */
export interface KeptSlot {
  readonly lane: ByteString;
  readonly time: number;
  readonly receipt: number;
}

/** Where a job is in its lane's index. `time` is the stored one, and 0 for a new job. */
export interface Place {
  readonly state: LaneState;
  readonly time: number;
  readonly id: EntryId;
}

/** Lanes are served by time, and then in the order in which they got their turns. */
export interface Turn {
  readonly time: number;
  readonly revision: number;
  /** Counts the turns of one operation. */
  readonly number: number;
}

export interface LaneRecord extends Gate {
  readonly name: ByteString;
  /** The number of records in the index. A claim whose deadline has passed is still `claimed`. */
  readonly sizes: Record<LaneState, number>;
  turn: Turn | undefined;
  /** The time in the key that has the lane examined again; 0 without one. */
  sweepAt: number;
  /** The jobs up to this id are being cancelled; "" if none are. */
  cancelledUpTo: EntryId;
  /** The position in the index before which no such job is left. */
  cancelledBefore: ByteString;
  /** How many pending jobs came after the cancellation. None of them has started. */
  laterJobs: number;
  /** The cancelled jobs that no result has counted yet, and when that number is dropped. */
  uncounted: number;
  uncountedUntil: number;
  /** Not stored: whether jobs were being cancelled before the current operation. */
  readonly wasCancelling: boolean;
  /** Not stored: the lane's only claim, if the current operation has made that claim. */
  onlyClaim: Place | undefined;
}

/** More than the value of either record takes, except during a cancellation. */
export const LANE_RECORD_BYTES = 80;
const FOREVER = 2 ** 48;
const ORDERED = [undefined, false, true];
/** A record has fewer than 24 numbers, of at most eight bytes each. */
const NUMBERS_BYTES_MAX = 24 * 8;
const NO_VALUE = wholeOf(Buffer.alloc(0));

export function queueToBytes(queue: QueueRecord): ByteRange {
  const { eachLane, indexedUpTo, staleFrom } = queue;
  const writer = new Writer(indexedUpTo.length + (staleFrom?.length ?? 0));
  writer.gate(queue);
  writer.limits(eachLane);
  writer.text(indexedUpTo);
  writer.number(staleFrom === undefined ? 0 : 1);
  if (staleFrom !== undefined) writer.text(staleFrom);
  if (queue.keptSlots > 0) writer.number(queue.keptSlots);
  return writer.written;
}

/** Without a value, returns the record of a queue that has no settings. */
export function queueIn(value: ByteRange | undefined): QueueRecord {
  const reader = new Reader(value);
  return {
    name: undefined,
    limits: reader.limits(),
    pausedUntil: reader.time(),
    firstStart: reader.number(),
    nextStart: reader.number(),
    eachLane: reader.limits(),
    indexedUpTo: reader.text(),
    staleFrom: reader.number() === 0 ? undefined : reader.text(),
    keptSlots: reader.number(),
  };
}

export function laneToBytes(lane: LaneRecord): ByteRange {
  const { sizes, turn, cancelledUpTo, cancelledBefore } = lane;
  const writer = new Writer(cancelledUpTo.length + cancelledBefore.length);
  writer.gate(lane);
  writer.number(sizes.claimed);
  writer.number(sizes.delivered);
  writer.number(sizes.retried);
  writer.number(sizes.delayed);
  writer.number(sizes.new);
  writer.turn(turn);
  writer.number(lane.sweepAt);
  writer.text(cancelledUpTo);
  writer.text(cancelledBefore);
  if (lane.laterJobs + lane.uncounted === 0) return writer.written;
  writer.number(lane.laterJobs);
  writer.number(lane.uncounted);
  writer.number(lane.uncountedUntil);
  return writer.written;
}

/** Without a value, returns the record of a lane that has neither jobs nor settings. */
export function laneIn(name: ByteString, value: ByteRange | undefined): LaneRecord {
  const reader = new Reader(value);
  const lane = {
    name,
    limits: reader.limits(),
    pausedUntil: reader.time(),
    firstStart: reader.number(),
    nextStart: reader.number(),
    sizes: {
      claimed: reader.number(),
      delivered: reader.number(),
      retried: reader.number(),
      delayed: reader.number(),
      new: reader.number(),
    },
    turn: reader.turn(),
    sweepAt: reader.number(),
    cancelledUpTo: reader.text(),
    cancelledBefore: reader.text(),
    laterJobs: reader.number(),
    uncounted: reader.number(),
    uncountedUntil: reader.number(),
    onlyClaim: undefined,
    wasCancelling: false,
  };
  lane.wasCancelling = lane.cancelledUpTo !== "";
  return lane;
}

/** Whether a cancellation of the lane that is under way covers this job. */
export function isCancelledIn(lane: LaneRecord, job: EntryId): boolean {
  return job <= lane.cancelledUpTo;
}

export function slotToBytes({ lane, time, receipt }: KeptSlot): ByteRange {
  const writer = new Writer(lane.length);
  writer.text(lane);
  writer.number(time);
  writer.number(receipt);
  return writer.written;
}

export function slotIn(value: ByteRange): KeptSlot {
  const reader = new Reader(value);
  return { lane: reader.text(), time: reader.number(), receipt: reader.number() };
}

export function hasLimits({ concurrency, rate, ordered }: JobLimits): boolean {
  return concurrency !== undefined || rate !== undefined || ordered !== undefined;
}

export function areSameLimits(first: JobLimits, second: JobLimits): boolean {
  return (
    first.concurrency === second.concurrency &&
    first.rate?.count === second.rate?.count &&
    first.rate?.perMs === second.rate?.perMs &&
    first.ordered === second.ordered
  );
}

export function jobsIn({ sizes }: LaneRecord): number {
  return sizes.claimed + sizes.delivered + sizes.retried + sizes.delayed + sizes.new;
}

/** All numbers are varints. */
class Writer {
  readonly #room: ByteRange;
  #at: number;

  constructor(textBytes: number) {
    this.#room = newRange(NUMBERS_BYTES_MAX + textBytes);
    this.#at = this.#room.from;
  }

  gate({ limits, pausedUntil, firstStart, nextStart }: Gate): void {
    this.limits(limits);
    this.number(Math.min(pausedUntil, FOREVER));
    this.number(firstStart);
    this.number(nextStart);
  }

  get written(): ByteRange {
    return { bytes: this.#room.bytes, from: this.#room.from, to: this.#at };
  }

  number(value: number): void {
    this.#at = writeVarint(this.#room.bytes, this.#at, value);
  }

  text(text: ByteString): void {
    this.number(text.length);
    writeBytes(this.#room.bytes, text, this.#at);
    this.#at += text.length;
  }

  limits({ concurrency = 0, rate, ordered }: JobLimits): void {
    this.number(concurrency);
    this.number(rate?.count ?? 0);
    if (rate !== undefined) this.number(rate.perMs);
    this.number(ORDERED.indexOf(ordered));
  }

  turn(turn: Turn | undefined): void {
    this.number(turn?.number ?? 0);
    if (turn === undefined) return;
    this.number(turn.time);
    this.number(turn.revision);
  }
}

/** Reads zeros behind the end, so an absent record has no settings. */
class Reader {
  readonly #value: ByteRange;
  #at: number;

  constructor(value = NO_VALUE) {
    this.#value = value;
    this.#at = value.from;
  }

  number(): number {
    const at = this.#at;
    if (at >= this.#value.to) return 0;
    this.#at = varintEnd(this.#value.bytes, at);
    return varintAt(this.#value.bytes, at);
  }

  time(): number {
    const time = this.number();
    return time === FOREVER ? Infinity : time;
  }

  text(): ByteString {
    const length = this.number();
    this.#at += length;
    return latin1Of(this.#value.bytes, this.#at - length, this.#at);
  }

  limits(): JobLimits {
    const concurrency = this.number() || undefined;
    const count = this.number();
    const rate = count === 0 ? undefined : { count, perMs: this.number() };
    return { concurrency, rate, ordered: ORDERED[this.number()] };
  }

  turn(): Turn | undefined {
    const number = this.number();
    return number === 0 ? undefined : { time: this.number(), revision: this.number(), number };
  }
}
