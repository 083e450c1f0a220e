/**
 * Limits the writes that one node has under way: proposed or forwarded, and not answered yet.
 * Nothing can overtake or withdraw these writes, so there should be just enough of them to keep the
 * disks and links busy.
 *
 * The window shrinks while writes take much longer than a lone write. A slow disk or link delays a
 * lone write as well, and so leaves the window open.
 *
 * The window is narrow while the node is short of memory (docs/design/memory.md).
 *
 * A much smaller write than the others gets in although the window is full. Each one lowers the
 * mean size, so together they add at most a third to the window.
 */
import { KIB, MIB } from "../../platform/limits.ts";
import type { ReplicatedMachine } from "../options.ts";

/** As much as a leader sends to a follower in one round trip. */
const BYTES_MIN = 4 * MIB;
/** A forwarded write takes two round trips. */
const BYTES_MAX = 8 * MIB;
/** While the node is short of memory. So much passes in each pause of the log (write-pace.ts). */
const NARROW_BYTES = 512 * KIB;
/** A small write costs more than its bytes. */
const WRITE_BYTES = 256;
/** A write is small if the writes under way are, on average, so many times as large. */
const SMALL_TIMES = 4;
/** The delay that writes may add to each other without shrinking the window. */
const QUEUEING_MS = 500;
/** A longer wait for an answer is a stall, as in an election, and says nothing of the load. */
const STALL_MS = 250;
/** The cluster is saturated while so many writes are under way, and delay each other so long. */
const SATURATED_BYTES = 256 * KIB;
const SATURATED_MS = 200;

type Machine = Pick<ReplicatedMachine<unknown>, "isShortOfMemory">;

export function weightOf(commandBytes: number): number {
  return commandBytes + WRITE_BYTES;
}

export class WriteWindow {
  readonly #machine: Machine;
  #bytesMax = BYTES_MAX;
  #bytes = 0;
  #count = 0;
  #loneMs = Number.POSITIVE_INFINITY;
  #latencyMs = 0;
  #saturatedMs = 0;
  #answeredMs = 0;
  #hasShed = false;

  constructor(machine: Machine) {
    this.#machine = machine;
  }

  get isEmpty(): boolean {
    return this.#bytes === 0;
  }

  get hasRoom(): boolean {
    return this.#bytes < this.#bytesMax && !this.#fillsNarrow(1);
  }

  #fillsNarrow(part: number): boolean {
    return this.#bytes >= part * NARROW_BYTES && this.#machine.isShortOfMemory === true;
  }

  /**
   * Whether much larger writes than this one fill the window. The window counts as filled from half
   * its minimum on, since answers free room that is not refilled before the next turn.
   */
  isFilledWithLarger(commandBytes: number): boolean {
    const isFilled = this.#bytes >= BYTES_MIN / 2 || this.#fillsNarrow(1 / 2);
    return isFilled && SMALL_TIMES * weightOf(commandBytes) * this.#count <= this.#bytes;
  }

  /** How long the slower ones of the recent writes were under way. */
  get latencyMs(): number {
    return this.#latencyMs;
  }

  /** How long the window was full, or its writes delayed each other, while writes were answered. */
  get saturatedMs(): number {
    return this.#saturatedMs;
  }

  /** The cluster is also saturated if its writes never reach the window. */
  shed(): void {
    this.#hasShed = true;
  }

  enter(commandBytes: number): void {
    this.#bytes += weightOf(commandBytes);
    this.#count += 1;
  }

  leave(commandBytes: number): void {
    this.#bytes -= weightOf(commandBytes);
    this.#count -= 1;
  }

  /** Learns from a write that was not refused. `wasLone`: the write entered an empty window. */
  measured(commandBytes: number, fromMs: number, nowMs: number, wasLone: boolean): void {
    const tookMs = nowMs - fromMs;
    const stepMs = Math.min(nowMs - this.#answeredMs, STALL_MS);
    this.#answeredMs = nowMs;
    const bytes = weightOf(commandBytes);
    this.#loneMs = wasLone ? tookMs : Math.min(this.#loneMs, tookMs);
    if (wasLone) this.#latencyMs = 0;
    this.#latencyMs = Math.max(tookMs, this.#latencyMs * (1 - bytes / (2 * BYTES_MAX)));
    // A write may have to wait for the flush before its own.
    const queuedMs = tookMs - 2 * this.#loneMs;
    const isDelayed = this.#bytes >= SATURATED_BYTES && queuedMs >= SATURATED_MS;
    if (isDelayed || this.#hasShed || this.#bytes >= BYTES_MIN) this.#saturatedMs += stepMs;
    this.#hasShed = false;
    const change = queuedMs > QUEUEING_MS ? -bytes / 2 : bytes;
    this.#bytesMax = Math.max(BYTES_MIN, Math.min(this.#bytesMax + change, BYTES_MAX));
  }
}
