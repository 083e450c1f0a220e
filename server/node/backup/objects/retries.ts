/**
 * Decides when a request to a bucket is repeated. Each request has its own deadline. The strategies
 * of the S3 client count attempts instead, and share a quota that an outage uses up.
 */
import type { S3ClientConfig } from "@aws-sdk/client-s3";
import { assert, type Clock } from "../../../../raft/index.ts";
import { wallTimeMs } from "../../../platform/clock.ts";

export type RetryClock = Pick<Clock, "now" | "after">;
type Strategy = Extract<S3ClientConfig["retryStrategy"], { recordSuccess: unknown }>;
type Failure = Parameters<Strategy["refreshRetryTokenForRetry"]>[1];

/** Counted from the first failure, because a large part may have been under way for minutes. */
const RETRY_FOR_MS = 10_000;
const FIRST_PAUSE_MS = { TRANSIENT: 100, THROTTLING: 1_000 } as const;
const DOUBLINGS_MAX = 4;

/** The failures of one request. The S3 client calls such an object a retry token. */
export class Retries {
  readonly #clock: RetryClock;
  readonly #triesMin: number;
  #failures = 0;
  #deadlineMs: number | undefined;

  /** `triesMin` matters for attempts that time out, of which a single one outlasts the deadline. */
  constructor(clock: RetryClock, triesMin: number) {
    this.#clock = clock;
    this.#triesMin = triesMin;
  }

  /** Resolves with true after a pause, or with false if the request has failed for good. */
  async mayRepeat({ error, errorType: given, retryAfterHint }: Failure): Promise<boolean> {
    const errorType = isTunnelOutage(error) ? "TRANSIENT" : given;
    if (errorType !== "TRANSIENT" && errorType !== "THROTTLING") return false;
    const nowMs = this.#clock.now();
    const longestMs = FIRST_PAUSE_MS[errorType] * 2 ** Math.min(this.#failures, DOUBLINGS_MAX);
    this.#deadlineMs ??= nowMs + RETRY_FOR_MS;
    this.#failures += 1;
    if (nowMs >= this.#deadlineMs && this.#failures >= this.#triesMin) return false;
    const askedMs = retryAfterHint === undefined ? 0 : retryAfterHint.getTime() - wallTimeMs();
    const pauseMs = Math.max(Math.random() * longestMs, Math.min(askedMs, RETRY_FOR_MS));
    await new Promise<void>((resolve) => this.#clock.after(pauseMs, resolve));
    return true;
  }

  getRetryCount(): number {
    return this.#failures;
  }

  /** `mayRepeat` has paused already. */
  getRetryDelay(): number {
    return 0;
  }
}

/** The S3 client does not know the error with which Node.js reports a proxy's failed tunnel. */
function isTunnelOutage(error: unknown): boolean {
  const { code, statusCode } = Object(error);
  return code === "ERR_PROXY_TUNNEL" && (statusCode === undefined || statusCode >= 500);
}

export function retryUntilDeadline(clock: RetryClock, triesMin: number): Strategy {
  return {
    acquireInitialRetryToken: async () => new Retries(clock, triesMin),
    refreshRetryTokenForRetry: async (retries, failure) => {
      assert(retries instanceof Retries, "the S3 client returns the token that it got");
      if (await retries.mayRepeat(failure)) return retries;
      // The client then rejects with the error of the last attempt.
      throw new Error("no further attempt");
    },
    recordSuccess: () => {},
  };
}
