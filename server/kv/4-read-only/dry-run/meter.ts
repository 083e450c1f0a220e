/**
 * Counts what a command does to the stores of an overlay, and stops the command at its budget. It
 * counts calls and never time, so every replica stops at the same place, on either engine. The
 * numbers of this file are part of the meaning of the log.
 */
import {
  ENTRY_VALUE_BYTES_MAX,
  NAMES_BYTES_MAX,
  REPLY_BYTES_MAX,
} from "../../../platform/limits.ts";
import { progressed } from "../../../platform/progress.ts";
import { type ByteRange, lengthOf } from "../../1-store/bytes/byte-range.ts";
import type { Visit } from "../../1-store/records/record-store.ts";
import type { Excess } from "../../2-commands/results/result.ts";
import { isSecondaryKey, nameInKey } from "../../3-execution/formats/element-key.ts";
import type { CommandBudget } from "../../3-execution/limits/budget.ts";
import { BYTES_PER_WORK, WORK } from "../../3-execution/limits/work.ts";

/**
 * A step with more work needs a long entry. This is 3,000 changes: 10 ms in memory, 100 on disk.
 */
const SHORT_WORK_MAX = 24_000;
/** Lowers the limit for a tiny budget, so that tests with such a budget have long entries, too. */
const SHORT_WORK_PER_ELEMENT = 8;
/** A command may examine many records for each one that it may change. */
const WORK_PER_ELEMENT = 200;

export function shortWorkOf({ elementsMax }: CommandBudget): number {
  return Math.min(SHORT_WORK_MAX, SHORT_WORK_PER_ELEMENT * elementsMax);
}

/** `long`: the command is within the budget so far, but needs a long entry. */
export type Stop = Excess | "long";

/** `script`: a long script, which is limited by its time instead of its work. */
export type Extent = "short" | "long" | "script";

const STOPPED = new Error("the meter has stopped a command");

export class Meter {
  /** Why the command was stopped. Its changes must then be undone. */
  stop: Stop | undefined;
  /** The work since `restart`. */
  work = 0;
  /** The memory limit for a command's changes. Only the leader's dry runs set it, never the log. */
  heldBytesMax = Number.POSITIVE_INFINITY;
  /** Only its limit on a value may change, between two commands. */
  budget: CommandBudget;
  readonly extent: Extent;
  readonly #workMax: number;
  readonly #isOneStep: boolean;
  #keys = 0;
  #elements = 0;
  #bytes = 0;
  #heldBytes = 0;
  #isGuarded = false;

  /**
   * With `isOneStep`, a refusal also reports how many elements the command needed. For several
   * steps that number is unknown, because the later steps are never executed.
   */
  constructor(budget: CommandBudget, extent: Extent, isOneStep = false) {
    this.#isOneStep = isOneStep;
    this.budget = budget;
    this.extent = extent;
    const ofBytes = (budget.bytesMax + 2 * REPLY_BYTES_MAX) / BYTES_PER_WORK;
    const longMax = extent === "long" ? WORK_PER_ELEMENT * budget.elementsMax + ofBytes : Infinity;
    this.#workMax = extent === "short" ? shortWorkOf(budget) : longMax;
  }

  /** Begins the next command on the same overlay. */
  restart(): void {
    this.stop = undefined;
    this.work = 0;
    this.#keys = 0;
    this.#elements = 0;
    this.#bytes = 0;
    this.#heldBytes = 0;
  }

  /** Returns undefined if `execute` was stopped. Outside `guard`, the meter never throws. */
  guard<Result>(execute: () => Result): Result | undefined {
    this.#isGuarded = true;
    try {
      return execute();
    } catch (error) {
      if (error !== STOPPED) throw error;
      return undefined;
    } finally {
      this.#isGuarded = false;
    }
  }

  /** Runs changes that were counted in advance, without counting. Not for use within `guard`. */
  without(execute: () => void): void {
    const { stop, work } = this;
    const keys = this.#keys;
    const elements = this.#elements;
    const bytes = this.#bytes;
    const heldBytes = this.#heldBytes;
    execute();
    this.stop = stop;
    this.work = work;
    this.#keys = keys;
    this.#elements = elements;
    this.#bytes = bytes;
    this.#heldBytes = heldBytes;
  }

  spend(work: number): void {
    progressed();
    this.work += work;
    if (this.work <= this.#workMax) return;
    this.#end(
      this.extent === "short"
        ? "long"
        : { limit: "examined", most: WORK_PER_ELEMENT * this.budget.elementsMax },
    );
  }

  spendBytes(bytes: number): void {
    this.spend(Math.floor(bytes / BYTES_PER_WORK));
  }

  /** Counts a scan. At a limit, the scan ends normally, and only then is the command stopped. */
  scan(scan: (visit: Visit) => void, visit: Visit): void {
    const wasGuarded = this.#isGuarded;
    this.#isGuarded = false;
    scan((record) => {
      this.spend(1);
      return (this.stop === undefined || !wasGuarded) && visit(record);
    });
    this.#isGuarded = wasGuarded;
    this.spend(WORK.find);
  }

  /** Counts a write or removal of a key's value or head. `bytes` is 0 except for a new value. */
  keyChanged(bytes: number, surplusBytes = 0): void {
    if (surplusBytes > 0) this.spendBytes(surplusBytes);
    this.#keys += 1;
    this.#changed(this.#keys, bytes);
  }

  /** A member of a sorted set, or a field with a deadline, counts once for all its records. */
  elementChanged(key: ByteRange, value: ByteRange | undefined): void {
    if (isSecondaryKey(key)) this.spend(WORK.change);
    else {
      this.#elements += 1;
      const name = Math.max(0, lengthOf(nameInKey(key)));
      this.#changed(this.#elements, value === undefined ? 0 : name + lengthOf(value));
    }
  }

  /** Counts the elements that indexes keep for a removed key. An overlay does not change them. */
  indexChanged(count: number): void {
    for (let left = count; left > 0; left -= 1) {
      this.#elements += 1;
      this.#changed(this.#elements, 0);
    }
  }

  /** Adds to the memory that the changes need. */
  hold(bytes: number): void {
    this.#heldBytes += bytes;
    const most = this.heldBytesMax;
    if (this.#heldBytes > most) this.#end({ limit: "memory", most });
  }

  /**
   * If changes of this size cannot fit, ends the current scan at once, and stops the command at its
   * next change.
   */
  expectHeld(bytes: number): void {
    if (this.#heldBytes + bytes > this.heldBytesMax) this.hold(Number.POSITIVE_INFINITY);
  }

  /** Whether so many more keys and elements, written bytes and held bytes would be allowed. */
  hasRoomFor(count: number, bytes: number, heldBytes: number): boolean {
    const { elementsMax, bytesMax } = this.budget;
    return (
      Math.max(this.#keys, this.#elements) + count <= elementsMax &&
      this.#bytes + bytes <= bytesMax &&
      this.#heldBytes + heldBytes <= this.heldBytesMax
    );
  }

  /** Stops a command before it collects more elements than it may change. */
  expect(count: number): void {
    const amount = this.#elements + count;
    const most = this.budget.elementsMax;
    if (amount > most) this.#end({ limit: "elements", most, ...(this.#isOneStep && { amount }) });
    if (this.extent === "short" && this.work + count * WORK.change > this.#workMax)
      this.#end("long");
  }

  #changed(count: number, bytes: number): void {
    const { elementsMax, bytesMax, hasLargeValues } = this.budget;
    // So a value may have the size of the whole budget, whatever its key.
    const isLarge = bytes > ENTRY_VALUE_BYTES_MAX && hasLargeValues === true;
    this.#bytes += isLarge ? bytes - NAMES_BYTES_MAX : bytes;
    if (count > elementsMax) this.#end({ limit: "elements", most: elementsMax });
    if (this.#bytes > bytesMax) this.#end({ limit: "bytes", most: bytesMax });
    this.spend(WORK.change + Math.floor(bytes / BYTES_PER_WORK));
  }

  #end(stop: Stop): void {
    this.stop ??= stop;
    if (this.#isGuarded) throw STOPPED;
  }
}
