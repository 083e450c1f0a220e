/**
 * Repeats updates of a key that met a write of somebody else.
 *
 * - Updates of one client that lost are repeated one after the other, in order of arrival.
 * - Between clients, a random pause decides. Two attempts at the same time cannot both succeed, so
 *   the pause is measured in attempts. It is longer the more clients take part, which the number of
 *   losses shows, and shorter the less time is left. So the update that has waited longest is
 *   usually the next one, and none is overtaken until its time has passed.
 */

import type { ClientClock } from "../clock.ts";
import { TimeoutError } from "../errors.ts";
import type { CallOptions } from "../options.ts";
import { CallSlots } from "../transport/call-slots.ts";
import type { Heartbeats } from "../transport/heartbeats.ts";
import type { Operation } from "../transport/operation.ts";

type Attempt<Result> = (rest: CallOptions) => Promise<Result | undefined>;

/** The longest pause, in attempts. */
const ATTEMPTS_MAX = 32;
/** The duration of an attempt over a fast network. */
const PAUSE_MS_MIN = 5;

export class Contention {
  readonly #clock: ClientClock;
  readonly #random: () => number;
  readonly #heartbeats: Heartbeats;
  /** By key: the updates that wait for their turn, and the one whose turn it is. */
  readonly #lines = new Map<string, CallSlots>();

  constructor(clock: ClientClock, random: () => number, heartbeats: Heartbeats) {
    this.#heartbeats = heartbeats;
    this.#clock = clock;
    this.#random = random;
  }

  /** Repeats `attempt` until it returns a result, within the time limit of the operation. */
  async repeat<Result>(
    key: string,
    operation: Operation,
    attempt: Attempt<Result>,
  ): Promise<Result> {
    const { signal } = operation;
    const limitMs = operation.remainingMs();
    let losses = 0;
    let attemptMs = 0;
    const tryOnce = async (): Promise<Result | undefined> => {
      const beganMs = this.#clock.now();
      const result = await attempt({ signal, timeoutMs: Math.max(0, operation.remainingMs()) });
      attemptMs = this.#clock.now() - beganMs;
      if (result === undefined) losses += 1;
      return result;
    };
    try {
      const first = await tryOnce();
      if (first !== undefined) return first;
      return await this.#inTurn(key, operation, async () => {
        for (;;) {
          const next = await tryOnce();
          if (next !== undefined) return next;
          const leftMs = operation.remainingMs();
          const boundMs = pauseMsMax({ attemptMs, repeats: losses - 1, leftMs, limitMs });
          await operation.pause(this.#clock.isManual ? 0 : this.#random() * boundMs);
        }
      });
    } catch (cause) {
      if (!(cause instanceof TimeoutError) || losses === 0) throw cause;
      // The last attempt had a moment left, and would name that.
      const { outcome } = cause;
      const what = outcome === "unknown" ? "no answer" : `others were faster ${losses} times`;
      throw new TimeoutError(`${what} within ${Math.round(limitMs)} ms`, { outcome, cause });
    }
  }

  /** Runs `run` after those of the earlier calls for this key. */
  async #inTurn<Result>(
    key: string,
    operation: Operation,
    run: () => Promise<Result>,
  ): Promise<Result> {
    const line = this.#lines.get(key) ?? new CallSlots(this.#heartbeats, 1);
    this.#lines.set(key, line);
    let running: Promise<Result> | undefined;
    try {
      // The turn ends with the time limit, since the caller's function may never settle.
      return await line.run(operation, () => {
        running = run();
        return operation.wait(running);
      });
    } catch (error) {
      // Only the attempt itself knows its outcome.
      if (running !== undefined) return running;
      throw error;
    } finally {
      if (line.isIdle && this.#lines.get(key) === line) this.#lines.delete(key);
    }
  }
}

interface Loss {
  readonly attemptMs: number;
  /** How often the attempt was repeated. */
  readonly repeats: number;
  readonly leftMs: number;
  readonly limitMs: number;
}

/** Returns the upper limit of the pause after a loss. */
export function pauseMsMax({ attemptMs, repeats, leftMs, limitMs }: Loss): number {
  const attempts = Math.min(ATTEMPTS_MAX, 2 ** repeats);
  const share = limitMs === Number.POSITIVE_INFINITY ? 1 : Math.max(0, leftMs / limitMs);
  // The pauses after slow attempts must not use up the time.
  return Math.max(PAUSE_MS_MIN, Math.min(attemptMs * attempts * share ** 2, leftMs / 4));
}
