/**
 * One call of the user over all its attempts: its time limit, its AbortSignal, and whether an
 * attempt may have been applied. It knows nothing of HTTP.
 *
 * Invariant: once the outcome is in doubt, it stays in doubt. Only a definite answer, which ends
 * the operation, determines what an earlier attempt did.
 */

import type { ClientClock } from "../clock.ts";
import type { Outcome } from "../contract.ts";
import { AbortedError, type KvClientError, TimeoutError } from "../errors.ts";
import { onAbort } from "./aborts.ts";
import type { OnTry } from "./tracing.ts";

const NOBODY: readonly string[] = [];
/** The client's time limit grows by about a second for each MiB that a transfer has beyond this. */
const USUAL_BYTES_MAX = 4 * 1024 * 1024;
const LARGE_BYTES_PER_MS = 1024;

export class Operation {
  readonly signal: AbortSignal | undefined;
  /** The number of delays so far, which determines the next one. */
  retries = 0;
  /** The error of the last attempt, for the message of a timeout. */
  lastFailure: KvClientError | undefined = undefined;
  /** Addresses where another server answered since the last answer of a node of the cluster. */
  strangers: readonly string[] = NOBODY;
  /** Set while the call is traced. */
  onTry: OnTry | undefined = undefined;
  readonly #clock: ClientClock;
  #timeoutMs: number;
  /** The size of the largest transfer that the time limit allows for. */
  #bytes: number;
  #deadline: number;
  #isInDoubt = false;
  #awaited: Operation | undefined = undefined;

  /** `mayGrow`: the time limit is the client's default, and grows with a large transfer. */
  constructor(clock: ClientClock, timeoutMs: number, signal?: AbortSignal, mayGrow = false) {
    this.#bytes = mayGrow ? USUAL_BYTES_MAX : Infinity;
    this.signal = signal;
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
    this.#deadline = clock.now() + timeoutMs;
  }

  get outcome(): Outcome {
    return this.#isInDoubt ? "unknown" : "not_applied";
  }

  get isInDoubt(): boolean {
    return this.#isInDoubt;
  }

  /** Marks that an attempt may have been applied. */
  doubt(): void {
    this.#isInDoubt = true;
  }

  /** Marks that no attempt was applied, or ever will be. */
  endDoubt(): void {
    this.#isInDoubt = false;
  }

  /** Restarts the time limit. */
  restart(): void {
    this.#deadline = this.#clock.now() + this.#timeoutMs;
  }

  /** Extends the time limit for a large request or answer, once for all attempts. */
  allowFor(bytes: number): void {
    if (!(bytes > this.#bytes)) return;
    const moreMs = (bytes - this.#bytes) / LARGE_BYTES_PER_MS;
    this.#bytes = bytes;
    this.#timeoutMs += moreMs;
    this.#deadline += moreMs;
  }

  get timeoutMs(): number {
    return this.#timeoutMs;
  }

  get deadlineMs(): number {
    return this.#deadline;
  }

  remainingMs(): number {
    return this.#deadline - this.#clock.now();
  }

  /** Throws if the caller has aborted or the time limit has passed. */
  check(): void {
    if (this.signal?.aborted) throw this.abortedError();
    if (this.remainingMs() <= 0) throw this.timeoutError();
  }

  timeoutError(): TimeoutError {
    const last = this.lastFailure ?? this.#awaited?.lastFailure;
    const why = last === undefined ? "" : `: ${last.message}`;
    return new TimeoutError(`no answer within ${Math.round(this.#timeoutMs)} ms${why}`, {
      outcome: this.outcome,
      status: last?.status,
      leader: last?.leader,
      cause: last,
    });
  }

  abortedError(): AbortedError {
    const cause: unknown = this.signal?.reason;
    return new AbortedError("aborted by the caller", { outcome: this.outcome, cause });
  }

  /** Waits before the next attempt. Does not wait if the delay would exceed the time limit. */
  async pause(delayMs: number): Promise<void> {
    this.check();
    if (delayMs >= this.remainingMs()) throw this.timeoutError();
    this.retries += 1;
    await new Promise<void>((resolve, reject) => {
      const stop = this.#onEnd((error) => {
        cancel();
        reject(error);
      });
      const cancel = this.#clock.after(delayMs, () => {
        stop();
        resolve();
      });
    });
  }

  /** Waits for the result of another operation, within the time limit of this one. */
  wait<Value>(shared: Promise<Value>, awaited?: Operation): Promise<Value> {
    this.#awaited = awaited;
    return new Promise((resolve, reject) => {
      const stop = this.#onEnd(reject);
      shared.then(
        (value) => {
          stop();
          resolve(value);
        },
        (error: unknown) => {
          stop();
          reject(error);
        },
      );
    });
  }

  /** Calls `run` at the present deadline. Returns a function that cancels this. */
  atDeadline(run: () => void): () => void {
    return this.#clock.after(this.remainingMs(), run);
  }

  /**
   * Calls `run` once when the time limit passes or the caller aborts. Returns a function that
   * cancels this.
   */
  #onEnd(run: (error: KvClientError) => void): () => void {
    const end = (error: KvClientError) => {
      stop();
      run(error);
    };
    const cancel = this.atDeadline(() => end(this.timeoutError()));
    const ignore = onAbort(this.signal, () => end(this.abortedError()));
    const stop = () => {
      cancel();
      ignore();
    };
    return stop;
  }
}
