/** The records of a queue's lanes, limits and pauses. stream-key.ts has their keys. */
import { type ByteRange, pooledRangeOf, textOf } from "../../1-store/bytes/byte-range.ts";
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
}

export interface LaneRecord extends Gate {
  readonly name: ByteString;
  /** The number of records in the index. A claim whose deadline has passed is still `claimed`. */
  readonly sizes: Record<LaneState, number>;
  /** The time and the sequence in the key of its turn; "" without one. */
  turn: ByteString;
  /** The time in the key that has an empty lane examined again; 0 without one. */
  sweepAt: number;
  /** The jobs up to this id are being cancelled; "" if none are. */
  cancelledUpTo: EntryId;
  /** The position in the index before which no such job is left. */
  cancelledBefore: ByteString;
}

/** More than the value of either record takes, except during a cancellation. */
export const LANE_RECORD_BYTES = 80;
const FOREVER = 2 ** 48;
const ORDERED = [undefined, false, true];

export function queueToBytes(queue: QueueRecord): ByteRange {
  const { eachLane, indexedUpTo, staleFrom } = queue;
  const stale = staleFrom === undefined ? number(0) : number(1) + text(staleFrom);
  return pooledRangeOf(gate(queue) + limits(eachLane) + text(indexedUpTo) + stale);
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
  };
}

export function laneToBytes(lane: LaneRecord): ByteRange {
  let bytes = gate(lane);
  for (const state of LANE_STATES) bytes += number(lane.sizes[state]);
  bytes += text(lane.turn) + number(lane.sweepAt);
  return pooledRangeOf(bytes + text(lane.cancelledUpTo) + text(lane.cancelledBefore));
}

/** Without a value, returns the record of a lane that has neither jobs nor settings. */
export function laneIn(name: ByteString, value: ByteRange | undefined): LaneRecord {
  const reader = new Reader(value);
  return {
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
    turn: reader.text(),
    sweepAt: reader.number(),
    cancelledUpTo: reader.text(),
    cancelledBefore: reader.text(),
  };
}

export function hasLimits({ concurrency, rate, ordered }: JobLimits): boolean {
  return concurrency !== undefined || rate !== undefined || ordered !== undefined;
}

export function areSameLimits(first: JobLimits, second: JobLimits): boolean {
  return limits(first) === limits(second);
}

export function jobsIn({ sizes }: LaneRecord): number {
  return sizes.claimed + sizes.delivered + sizes.retried + sizes.delayed + sizes.new;
}

function gate(of: Gate): ByteString {
  const pause = number(Math.min(of.pausedUntil, FOREVER));
  return limits(of.limits) + pause + number(of.firstStart) + number(of.nextStart);
}

function limits({ concurrency = 0, rate, ordered }: JobLimits): ByteString {
  const ofRate = rate === undefined ? number(0) : number(rate.count) + number(rate.perMs);
  return number(concurrency) + ofRate + number(ORDERED.indexOf(ordered));
}

function text(bytes: ByteString): ByteString {
  return number(bytes.length) + bytes;
}

/** Seven bits per byte, lowest first, with the high bit set if another byte follows. */
function number(value: number): ByteString {
  if (value < 128) return String.fromCharCode(value);
  return String.fromCharCode(128 + (value % 128)) + number(Math.floor(value / 128));
}

/** Reads zeros behind the end, so an absent record has no settings. */
class Reader {
  readonly #bytes: ByteString;
  #at = 0;

  constructor(value: ByteRange | undefined) {
    this.#bytes = value === undefined ? "" : textOf(value);
  }

  number(): number {
    let value = 0;
    for (let weight = 1; this.#at < this.#bytes.length; weight *= 128) {
      const byte = this.#bytes.charCodeAt(this.#at);
      this.#at += 1;
      value += (byte % 128) * weight;
      if (byte < 128) break;
    }
    return value;
  }

  time(): number {
    const time = this.number();
    return time === FOREVER ? Infinity : time;
  }

  text(): ByteString {
    const length = this.number();
    this.#at += length;
    return this.#bytes.slice(this.#at - length, this.#at);
  }

  limits(): JobLimits {
    const concurrency = this.number() || undefined;
    const count = this.number();
    const rate = count === 0 ? undefined : { count, perMs: this.number() };
    return { concurrency, rate, ordered: ORDERED[this.number()] };
  }
}
