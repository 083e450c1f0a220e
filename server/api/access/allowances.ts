/**
 * The use of each token's limits on this node, over HTTP and Redis together. For a token without
 * limits, a call costs a comparison, or a look-up in a map if other tokens have limits.
 *
 * Below its rate, a client never waits. Up to a second's worth may arrive at once; the excess of
 * one call counts for the following ones.
 */
import type { TokenLimits } from "../../../clients/contract.ts";
import type { SystemReader } from "../../kv/index.ts";
import type { Gateway } from "../gateway.ts";
import type { Caller } from "./keyring.ts";
import { LIMITS_OF_TOKENS, limitsIn } from "./limits.ts";

/**
 * The delay of the answer if a limit is exceeded. It slows down a program that retries at once, and
 * costs other clients almost nothing.
 */
export const LATE_MS = 100;
/** The clock has fractions of a millisecond, so sums are not exact. */
const ROUNDING_MS = 0.001;
/** How much may arrive at once, as the time in which it would be allowed. */
const BURST_MS = 1_000;

export class Allowances {
  readonly #gateway: Pick<Gateway, "reader">;
  #version = -1;
  #byNumber: ReadonlyMap<number, RateAllowance> = new Map();

  constructor(gateway: Pick<Gateway, "reader">) {
    this.#gateway = gateway;
  }

  /** Returns undefined for callers without limits. */
  of(caller: Caller): RateAllowance | undefined {
    if (typeof caller === "string") return undefined;
    const { system } = this.#gateway.reader;
    if (system.version !== this.#version) this.#refresh(system);
    return this.#byNumber.size === 0 ? undefined : this.#byNumber.get(caller.number);
  }

  /** A change of the limits does not reset their use. */
  #refresh(system: SystemReader): void {
    this.#version = system.version;
    this.#byNumber = new Map(
      system.list(LIMITS_OF_TOKENS).map((record) => {
        const number = Number(record.name.slice(LIMITS_OF_TOKENS.length));
        const allowance = this.#byNumber.get(number) ?? new RateAllowance();
        allowance.limits = limitsIn(record);
        return [number, allowance] as const;
      }),
    );
  }
}

/** The allowance of one token. Times are in milliseconds on a monotonic clock. */
export class RateAllowance {
  limits: TokenLimits = {};
  /** When all requests so far would have been allowed at the permitted rate. */
  #requestsMs = 0;
  #bytesMs = 0;
  #watches = 0;

  /** Counts a request, or returns how long the client should wait. */
  take(nowMs: number): number {
    const { requestsPerSecond, bytesPerSecond } = this.limits;
    let waitMs = 0;
    if (bytesPerSecond !== undefined) waitMs = this.#bytesMs - nowMs - BURST_MS;
    if (requestsPerSecond === undefined) return Math.max(0, waitMs);
    const nextMs = Math.max(this.#requestsMs, nowMs) + 1_000 / requestsPerSecond;
    waitMs = Math.max(waitMs, nextMs - nowMs - BURST_MS);
    if (waitMs > ROUNDING_MS) return waitMs;
    this.#requestsMs = nextMs;
    return 0;
  }

  get countsBytes(): boolean {
    return this.limits.bytesPerSecond !== undefined;
  }

  /** Counts the size of a request and its answer, once that is known. */
  spend(bytes: number, nowMs: number): void {
    const { bytesPerSecond } = this.limits;
    if (bytesPerSecond === undefined) return;
    this.#bytesMs = Math.max(this.#bytesMs, nowMs) + (1_000 * bytes) / bytesPerSecond;
  }

  /** Returns a function to call at the end of the watch, or undefined if the maximum is reached. */
  openWatch(): (() => void) | undefined {
    if (this.#watches >= (this.limits.watches ?? Number.POSITIVE_INFINITY)) return undefined;
    this.#watches += 1;
    let isOpen = true;
    return () => {
      if (isOpen) this.#watches -= 1;
      isOpen = false;
    };
  }
}
