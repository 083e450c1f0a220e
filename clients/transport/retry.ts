/**
 * Computes the delay before a retry. Time and random numbers are arguments.
 *
 * Exponential backoff with full jitter: a delay is a random time between zero and a limit that
 * doubles up to a maximum. The limit starts low, because the usual reason for a retry is an
 * election that takes some hundred milliseconds. The jitter prevents clients that lost the same
 * leader from returning at the same time.
 */
export interface RetryPolicy {
  /**
   * After this time without an answer or a successful health check, the client tries another node,
   * so that a single one cannot use up the time limit.
   */
  readonly tryTimeoutMs: number;
  /** The upper limit of the first delay. */
  readonly delayMsMin: number;
  /** The upper limit of every delay. */
  readonly delayMsMax: number;
}

/** Omitted and undefined options have the values of the default policy. */
export type RetryOptions = {
  readonly [Name in keyof RetryPolicy]?: RetryPolicy[Name] | undefined;
};

export const defaultRetryPolicy: RetryPolicy = {
  tryTimeoutMs: 1_000,
  delayMsMin: 25,
  delayMsMax: 250,
};

export function retryPolicy(options: RetryOptions = {}): RetryPolicy {
  const { tryTimeoutMs, delayMsMin, delayMsMax } = options;
  return {
    tryTimeoutMs: tryTimeoutMs ?? defaultRetryPolicy.tryTimeoutMs,
    delayMsMin: delayMsMin ?? defaultRetryPolicy.delayMsMin,
    delayMsMax: delayMsMax ?? defaultRetryPolicy.delayMsMax,
  };
}

/** `retries` counts from 0; `random` returns a fraction from 0 up to, not including, 1. */
export function backoffMs(policy: RetryPolicy, retries: number, random: () => number): number {
  const boundMs = Math.min(policy.delayMsMax, policy.delayMsMin * 2 ** Math.min(retries, 30));
  return random() * boundMs;
}

/**
 * Returns the delay in `Retry-After` in milliseconds, or 0. The form with a date is ignored: the
 * clocks of the client and the server may differ.
 */
export function retryAfterMs(header: string | null): number {
  if (header === null || !/^\d{1,6}$/.test(header.trim())) return 0;
  return Number(header) * 1_000;
}
