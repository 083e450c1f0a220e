/**
 * Counts what a script costs, in steps of Lua, so that a script that runs too long ends at the same
 * place wherever it runs. Work that is done in one step, such as copying a long text, counts as
 * many. The time is checked as well, for work whose cost cannot be known before.
 */
import { BASE_BYTES, MEMORY_BYTES } from "../../../../platform/memory.ts";

/** About a tenth of a second. Meanwhile the node does nothing else. */
export const STEPS_MAX = 5_000_000;
/** The fixed cost of calling a command. */
export const STEPS_PER_CALL = 600;
const BYTES_PER_STEP = 32;
/** A function that counts its work checks the time after so many steps. */
const STEPS_UNTIMED_MAX = 20_000;
const MIB = 1024 * 1024;
/** Room for the largest reply of a command, and for the garbage that Lua has not collected yet. */
export const MEMORY_BYTES_MAX = Math.min(512 * MIB, Math.floor((MEMORY_BYTES - BASE_BYTES) / 3));
/** A state of Lua keeps up to so much memory between scripts. A script that needs more asks. */
export const KEPT_BYTES_MAX = 24 * MIB;
/** V8 collects its own garbage whenever the memory grows, so the memory grows in large steps. */
const GROWTH = 1.5;
/** The bytes that one function, or the script's result, may copy out of Lua's memory. */
const COPIED_BYTES_MAX = MEMORY_BYTES_MAX / 2;

export const TOO_LONG = "ERR the script runs too long; nothing was done";
export const TOO_LARGE = "ERR the script needs too much memory; nothing was done";
const NO_ROOM = "TRYAGAIN other clients fill the memory of this node; nothing was done";

export class StepCounter {
  #most = STEPS_MAX;
  #left = STEPS_MAX;
  #untimed = 0;
  #isLate: () => boolean = () => false;
  /** The error with which the script must end. It stays set even if the script catches it. */
  excess: string | undefined;

  /** Whether the account of memory has room for a large script. */
  hasRoom: () => boolean = () => true;

  /** `isLate` says whether the script has taken too long, whatever its steps were. */
  restart(steps: number, isLate: () => boolean): void {
    this.#isLate = isLate;
    this.#untimed = 0;
    this.#most = steps;
    this.#left = steps;
    this.excess = undefined;
  }

  /** The number of steps since the start. */
  get used(): number {
    return this.#most - this.#left;
  }

  /** Ends the script, even if it has steps left. */
  end(reason: string): void {
    this.excess ??= reason;
  }

  /** Returns false if the script must end. */
  spend(steps: number): boolean {
    this.#left -= steps;
    // Written so that NaN also ends the script.
    if (!(this.#left >= 0)) this.excess ??= TOO_LONG;
    this.#untimed += steps;
    if (this.#untimed > STEPS_UNTIMED_MAX) this.#checkTime();
    return this.excess === undefined;
  }

  #checkTime(): void {
    this.#untimed = 0;
    if (this.#isLate()) this.end(TOO_LONG);
  }

  /** Must be called now and then, since some steps take long. */
  look(steps: number): boolean {
    this.#checkTime();
    return this.spend(steps);
  }

  spendBytes(bytes: number): boolean {
    return this.spend(bytes / BYTES_PER_STEP);
  }

  /** Returns the size for a memory that needs this many bytes, or 0 if the script must end. */
  memoryFor(bytes: number): number {
    if (bytes > MEMORY_BYTES_MAX) this.end(TOO_LARGE);
    if (bytes > KEPT_BYTES_MAX && !this.hasRoom()) this.end(NO_ROOM);
    return this.excess === undefined ? Math.min(GROWTH * bytes, MEMORY_BYTES_MAX) : 0;
  }

  /** Ends the script if one function holds this many bytes outside Lua's memory. */
  hold(bytes: number): void {
    if (bytes > COPIED_BYTES_MAX) this.end(TOO_LARGE);
  }
}
