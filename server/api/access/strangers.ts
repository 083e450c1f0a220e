/**
 * Limits unknown tokens by the address they come from. Nobody can guess 32 random bytes, but since
 * a token may be new, each unknown one is also looked up at the leader, and many of them would slow
 * down other clients. Only unknown tokens are counted and refused, so clients with a valid token at
 * the same address are not affected.
 */
import { RateAllowance } from "./allowances.ts";
import { networkOf } from "./network.ts";

/** The limit on wrong tokens from one address, and also the size of a burst. */
export const WRONG_PER_SECOND = 100;
/** All counts are cleared at this size. */
const REMEMBERED_MAX = 10_000;

export class Strangers {
  readonly #byNetwork = new Map<string, RateAllowance>();

  /** Counts an unknown token, or returns how long the client should wait. */
  take(address: string, nowMs: number): number {
    const network = networkOf(address);
    let allowance = this.#byNetwork.get(network);
    if (allowance === undefined) {
      if (this.#byNetwork.size >= REMEMBERED_MAX) this.#byNetwork.clear();
      allowance = new RateAllowance();
      allowance.limits = { requestsPerSecond: WRONG_PER_SECOND };
      this.#byNetwork.set(network, allowance);
    }
    return allowance.take(nowMs);
  }
}
