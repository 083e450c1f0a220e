/**
 * Calls of different kinds wait in different lanes, so that a burst of one kind delays no other. In
 * each lane, short calls share requests, and the others have a request each.
 */
import { type Candidate, isShort } from "./batch-call.ts";
import { Batches, type BatchesParts, type Sender } from "./batches.ts";
import { CallSlots, LISTS_MAX, PLACES_MAX } from "./call-slots.ts";
import { CongestionWindow } from "./congestion-window.ts";
import type { Heartbeats } from "./heartbeats.ts";

export interface Lane {
  readonly slots: CallSlots;
  readonly batches: Sender | undefined;
}

/**
 * - `any-node`: reads that any node can answer, which continue while there is no leader.
 * - `ack`: the calls that end the delivery of a job.
 * - `renewal`: renewals, and the releases when the client closes.
 * - `take-place`, `renew-place`: joining a lock's wait queue, and staying in it. A client may wait
 *   for thousands of locks.
 */
export type LaneName =
  | "read"
  | "write"
  | "any-node"
  | "ack"
  | "renewal"
  | "take-place"
  | "renew-place";

/**
 * The most short calls in flight per lane. Together with the long writes, they fit into the
 * session's window of sequence numbers, so a burst leaves some for acknowledgements and renewals.
 */
const SHORT_CALLS_MAX = { read: 1_024, write: 768, ack: 96, renewal: 48 } as const;

const SHORT_WRITES_MIN = 128;

const ACKS_MAX = 24;

export class Lanes {
  readonly list: Lane;
  readonly #alone: Readonly<Record<LaneName, Lane>>;
  readonly #short: Readonly<Record<LaneName, Lane>>;

  /** Without `parts`, every call travels alone. */
  constructor(heartbeats: Heartbeats, parts: BatchesParts | undefined) {
    const alone = (callsMax?: number): Lane => ({
      slots: new CallSlots(heartbeats, callsMax),
      batches: undefined,
    });
    const usual = alone();
    this.list = alone(LISTS_MAX);
    const ofAlone = {
      read: usual,
      write: usual,
      "any-node": alone(),
      ack: alone(ACKS_MAX),
      renewal: alone(),
      "take-place": alone(PLACES_MAX),
      "renew-place": alone(PLACES_MAX),
    };
    if (parts === undefined) {
      this.#alone = ofAlone;
      this.#short = ofAlone;
      return;
    }
    // A call that waits for its session keeps its slot, so batches must not need the same slots.
    const short = (limit: number | CongestionWindow, requestsMax: number) => ({
      slots: new CallSlots(heartbeats, limit),
      batches: new Batches(parts, new CallSlots(heartbeats, requestsMax)),
    });
    const { read, write, ack, renewal } = SHORT_CALLS_MAX;
    const window = () => new CongestionWindow(parts.clock, SHORT_WRITES_MIN, write);
    const writes = short(window(), 32);
    this.#short = {
      read: short(read, 32),
      write: writes,
      "any-node": short(read, 16),
      ack: short(ack, 16),
      renewal: short(renewal, 16),
      "take-place": short(window(), 8),
      "renew-place": short(write, 8),
    };
    // Short and long writes leave in the order in which they began.
    const afterShort: Sender = { send: (attempt) => writes.batches.sendAlone(attempt) };
    const slots = new CallSlots(heartbeats, undefined, writes.slots);
    this.#alone = { ...ofAlone, write: { slots, batches: afterShort } };
  }

  of(name: LaneName, call: Candidate): Lane {
    return isShort(call) ? this.#short[name] : this.#alone[name];
  }

  alone(name: LaneName): Lane {
    return this.#alone[name];
  }
}
