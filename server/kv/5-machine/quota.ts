/**
 * Enforces the size limit of the state: the leader appends no command that would exceed it. Writes
 * that add nothing, such as deletes, are always accepted, so that clients can free space.
 *
 * With a cache, a write is refused only if it would not fit after the evictions that are due. Until
 * then it may have to wait (docs/design/kv.md#eviction).
 *
 * Reclaimable are the excess of caches, the elements of evicted Redis types, and the parts of a
 * long command. For a write that does not fit, the first true line decides:
 *
 * - It would not fit even without the reclaimable bytes: it is refused.
 * - It adds to a cache, and fits only without them: it waits for evictions.
 * - It fits, but not beside the writes in flight: it waits with the calls until the log is applied,
 *   and is decided again.
 * - Otherwise it is proposed, although the state may exceed the limit until the evictions are done.
 */
import type { KvStateMachine } from "./kv-state-machine.ts";

/** More than the overhead of a record, whose key and value are in the command. */
const RECORD_BYTES_MARGIN = 256;
/**
 * Consumers of a stream help to free space, so their pending entries may exceed the limit, but only
 * by this fraction of it: with many groups, they could be much larger than the stream.
 */
const WORK_PART_MAX = 1 / 4;
/** With this fraction free, the state does not count as full, however large a refused write was. */
const ALARM_PART_MAX = 1 / 10;
/** By this fraction, other writes may exceed the limit while the excess of a cache is removed. */
const OVERDRAFT_PART = 1 / 4;
/** The same for a write into a full cache that is larger than the room beside the cache. */
const CACHE_OVERDRAFT_PART = 1 / 8;

type Limited = Pick<
  KvStateMachine,
  "stateBytes" | "growthOf" | "growthFactorOf" | "mayGrowConsumerGroup" | "evictor"
>;

export class StateQuota {
  readonly #machine: Limited;
  readonly #bytesMax: number;
  /** The room that the last refused command needed; undefined once that much is free. */
  #lackedBytes: number | undefined;

  constructor(machine: Limited, bytesMax: number) {
    this.#machine = machine;
    this.#bytesMax = bytesMax;
  }

  /** Whether there is no room, or still too little for a command that was refused. */
  get isFull(): boolean {
    const room = this.#freeBytes + this.#machine.evictor.reclaimableBytes;
    if (room >= (this.#lackedBytes ?? 0)) this.#lackedBytes = undefined;
    return room <= 0 || this.#lackedBytes !== undefined;
  }

  /** Whether the state is at its limit, and evictions will make room. */
  get isCrowded(): boolean {
    return this.#freeBytes <= 0 && this.#machine.evictor.reclaimableBytes > 0;
  }

  /** Whether the state is so far beyond its limit that every script with effects must wait. */
  get isOverdrawn(): boolean {
    return this.#freeBytes <= -OVERDRAFT_PART * this.#bytesMax && this.isCrowded;
  }

  hasRoomFor(bytes: number): boolean {
    return bytes <= this.#freeBytes;
  }

  get #freeBytes(): number {
    return this.#bytesMax - this.#machine.stateBytes;
  }

  /** Uncommitted commands count with their full size, because all of their data may be new. */
  admits(command: Uint8Array, bytesUnderWay: number): boolean {
    const room = this.#freeBytes - bytesUnderWay;
    if (this.#surelyFits(command, room)) return true;
    const growth = this.#machine.growthOf(command);
    if (growth > Math.max(0, room) && this.#roomBesideCache(command, growth) === undefined) {
      this.#lackedBytes = Math.min(growth, ALARM_PART_MAX * this.#bytesMax);
      return false;
    }
    const { reclaimableBytes } = this.#machine.evictor;
    const isFarBeyond = room + reclaimableBytes < -WORK_PART_MAX * this.#bytesMax;
    return !isFarBeyond || !this.#machine.mayGrowConsumerGroup(command);
  }

  /** In most cases the command need not even be decoded. */
  #surelyFits(command: Uint8Array, room: number): boolean {
    return (command.length + RECORD_BYTES_MARGIN) * this.#machine.growthFactorOf(command) <= room;
  }

  /** See `Quota` in server/replica/options.ts. */
  waitOf(command: Uint8Array, bytesUnderWay: number): "log" | "evictions" | undefined {
    const free = this.#freeBytes - bytesUnderWay;
    if (this.#surelyFits(command, free)) return undefined;
    const growth = this.#machine.growthOf(command);
    const room = growth > Math.max(0, free) ? this.#roomBesideCache(command, growth) : undefined;
    if (room === undefined || growth <= room - bytesUnderWay) return undefined;
    return growth <= room ? "log" : "evictions";
  }

  /** Returns the room that a command may use now. Undefined if no eviction can make it fit. */
  #roomBesideCache(command: Uint8Array, growth: number): number | undefined {
    const { evictor } = this.#machine;
    if (!evictor.isOn) return undefined;
    const free = this.#freeBytes;
    const later = free + evictor.reclaimableBytes;
    const displaced = evictor.displacedBy(command);
    if (growth <= later) {
      if (displaced !== undefined) return free;
      return Math.min(later, free + OVERDRAFT_PART * this.#bytesMax);
    }
    // Victims are evicted only after the write that displaces them.
    const overdraft = CACHE_OVERDRAFT_PART * this.#bytesMax;
    const fits = later >= 0 && growth <= later + Math.min(displaced ?? 0, overdraft);
    return fits ? free + overdraft : undefined;
  }
}
