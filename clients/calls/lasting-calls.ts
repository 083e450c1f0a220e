/**
 * The calls of a worker that outlast an outage: its claims, and the calls that end a delivery. An
 * outage ends no claim, so a call that gave up would repeat a finished job, or use up a delivery.
 *
 * Invariant: a write keeps its sequence number for as long as its session exists, so its answer is
 * the true one after any time.
 */
import {
  AbortedError,
  KvClientError,
  OutcomeUnknownError,
  refusalIn,
  TimeoutError,
} from "../errors.ts";
import type { CallOptions } from "../options.ts";
import { onAbort } from "../transport/aborts.ts";
import type { ClusterCaller, Write } from "../transport/caller.ts";
import type { Operation } from "../transport/operation.ts";

type Send = ClusterCaller["write"];

/** The worker has stopped, and no node has answered in time. A further call would be in vain. */
export class GivenUpError extends TimeoutError {}

/** These refusals are retryable, but a healthy cluster may send them for ever. */
const REFUSALS: ReadonlySet<string> = new Set([
  "LIMIT_REACHED",
  "NO_ROOM",
  "REQUEST_TIMEOUT",
  "SESSIONS_FULL",
  "UPGRADING",
]);

const RESEND_MS = 250;

class LastingCall {
  /** For a read that belongs to the call. */
  readonly options: CallOptions;
  readonly #caller: ClusterCaller;
  readonly #ending = new AbortController();
  #operation: Operation | undefined;
  /** The error of the previous write, which was then repeated. */
  #earlier: KvClientError | undefined;
  #isInDoubt = false;

  constructor(caller: ClusterCaller) {
    this.#caller = caller;
    this.options = { signal: this.#ending.signal, timeoutMs: Number.POSITIVE_INFINITY };
  }

  get lastFailure(): KvClientError | undefined {
    return this.#operation?.lastFailure ?? this.#earlier;
  }

  get isRefused(): boolean {
    return REFUSALS.has(refusalIn(this.lastFailure) ?? "");
  }

  write(send: Send, write: Write): ReturnType<Send> {
    const { signal } = this.options;
    // Without a session, only the timeout ends an attempt that gets no answer.
    this.#operation = this.#caller.begin(this.#caller.hasSession ? this.options : { signal });
    return send({ ...write, operation: this.#operation }, {});
  }

  /**
   * Also repeats the write where no session remembers it. That is safe if the write uses up a
   * receipt, but a refusal then leaves open whether an earlier attempt was applied.
   */
  async writeAgainInDoubt(send: Send, write: Write): ReturnType<Send> {
    for (;;) {
      try {
        return await this.write(send, write);
      } catch (error) {
        if (!(error instanceof KvClientError) || error instanceof AbortedError) throw error;
        if (!this.#isUnanswered(error)) {
          if (!this.#isInDoubt) throw error;
          const message = `an earlier try may have been applied: ${error.message}`;
          throw new OutcomeUnknownError(message, { cause: this.#earlier });
        }
        this.#earlier = error;
        this.#isInDoubt ||= error.outcome === "unknown";
        await this.#caller.pause(RESEND_MS, this.options);
      }
    }
  }

  #isUnanswered(error: KvClientError): boolean {
    if (this.#caller.hasSession) return refusalIn(error) === "SESSION_EXPIRED";
    return (
      error instanceof OutcomeUnknownError || (error instanceof TimeoutError && !this.isRefused)
    );
  }

  timeoutError(message: string, Type = TimeoutError): TimeoutError {
    const cause = this.lastFailure;
    const outcome = this.#isInDoubt ? "unknown" : (this.#operation?.outcome ?? "not_applied");
    const details = { outcome, status: cause?.status, leader: cause?.leader, cause } as const;
    return new Type(cause === undefined ? message : `${message}: ${cause.message}`, details);
  }

  /**
   * Takes a factory, since the error's outcome depends on whether an attempt is aborted in flight.
   */
  end(errorOf: () => TimeoutError): void {
    this.#ending.abort(errorOf);
  }

  errorFor(error: unknown): unknown {
    const { aborted, reason } = this.#ending.signal;
    return aborted && error instanceof AbortedError ? reason() : error;
  }
}

export class LastingCalls {
  readonly #caller: ClusterCaller;
  readonly #onDelay: (error: TimeoutError) => void;
  readonly #open = new Set<LastingCall>();
  readonly #limited = new AbortController();
  #reportedMs = Number.NEGATIVE_INFINITY;
  #failedMs = Number.NEGATIVE_INFINITY;

  /** During an outage, `onDelay` is called once per timeout of the client. */
  constructor(caller: ClusterCaller, onDelay: (error: TimeoutError) => void) {
    this.#caller = caller;
    this.#onDelay = onDelay;
  }

  /** From now on, each call has the client's timeout. The client's close has the same effect. */
  limit(): void {
    this.#limited.abort();
  }

  /** Aborts the calls in flight, and gives later ones a timeout. */
  giveUp(): void {
    this.limit();
    for (const call of this.#open) giveUp(call);
  }

  /** Returns whether a call has had to repeat an attempt since that time. */
  hasFailedSince(sinceMs: number): boolean {
    return this.#failedMs >= sinceMs || [...this.#open].some(({ lastFailure }) => lastFailure);
  }

  async run<Result>(work: (call: LastingCall) => Promise<Result>): Promise<Result> {
    const call = new LastingCall(this.#caller);
    const { timeoutMs } = this.#caller.begin({});
    const cleanUps = [this.#watch(call, timeoutMs), this.#limitAtStop(call, timeoutMs)];
    this.#open.add(call);
    try {
      return await work(call);
    } catch (error) {
      throw call.errorFor(error);
    } finally {
      if (call.lastFailure !== undefined) this.#failedMs = this.#caller.clock.now();
      this.#open.delete(call);
      for (const cleanUp of cleanUps) cleanUp();
    }
  }

  /** Ends a call that is refused for a whole timeout. Returns a function that cancels this. */
  #watch(call: LastingCall, timeoutMs: number): () => void {
    const { clock } = this.#caller;
    const message = `no answer within ${Math.round(timeoutMs)} ms`;
    const look = (wasRefused: boolean): void => {
      const { isRefused } = call;
      if (isRefused && wasRefused) {
        call.end(() => call.timeoutError(message));
        return;
      }
      cancel = clock.after(timeoutMs, () => look(isRefused));
      if (clock.now() - this.#reportedMs < timeoutMs) return;
      this.#reportedMs = clock.now();
      this.#onDelay(call.timeoutError(`${message}, and the worker keeps trying`));
    };
    let cancel = clock.after(timeoutMs, () => look(true));
    return () => cancel();
  }

  #limitAtStop(call: LastingCall, timeoutMs: number): () => void {
    const { clock, shutdown } = this.#caller;
    const signals = [this.#limited.signal, shutdown.workersStopped];
    let cancel: (() => void) | undefined;
    const start = (): void => {
      cancel ??= clock.after(timeoutMs, () => giveUp(call));
    };
    if (signals.some(({ aborted }) => aborted)) start();
    const ignore = signals.map((signal) => onAbort(signal, start));
    return () => {
      cancel?.();
      for (const each of ignore) each();
    };
  }
}

function giveUp(call: LastingCall): void {
  call.end(() => call.timeoutError("no answer before the worker stopped", GivenUpError));
}
