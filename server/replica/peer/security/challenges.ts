/**
 * A caller proves its identity by answering a challenge, so a recorded call is useless. A challenge
 * is valid once, and for a few seconds. It is not stored when it is issued, because strangers could
 * request many and fill the memory. Instead, it contains a MAC of this process. Only used
 * challenges are stored, and only callers with the cluster's secret can use one.
 */
import { createHmac, randomBytes, randomInt, timingSafeEqual } from "node:crypto";
import type { Clock } from "../../../../raft/index.ts";

/** A caller may keep a challenge for its next call, for half of this time. */
export const CHALLENGE_LIFETIME_MS = 10_000;

export class Challenges {
  readonly #clock: Pick<Clock, "now">;
  readonly #key = randomBytes(32);
  /**
   * Added to each time, since the plain time would reveal how long this process has been running.
   */
  readonly #offsetMs = randomInt(2 ** 40);
  /** The used challenges, oldest first, each with the time at which it can be forgotten. */
  readonly #used = new Map<string, number>();

  constructor(clock: Pick<Clock, "now">) {
    this.#clock = clock;
  }

  issue(): string {
    const issuedAtMs = Math.floor(this.#clock.now()) + this.#offsetMs;
    const stamp = `${issuedAtMs}.${randomBytes(9).toString("base64url")}`;
    return `${stamp}.${this.#sealOf(stamp)}`;
  }

  /** Whether this process issued the challenge recently, and nobody has used it. */
  isOpen(challenge: string): boolean {
    const end = challenge.lastIndexOf(".");
    const stamp = challenge.slice(0, end);
    const seal = Buffer.from(challenge.slice(end + 1), "latin1");
    const expected = Buffer.from(this.#sealOf(stamp), "latin1");
    if (seal.length !== expected.length || !timingSafeEqual(seal, expected)) return false;
    const ageMs = this.#clock.now() + this.#offsetMs - Number.parseInt(stamp, 10);
    return ageMs <= CHALLENGE_LIFETIME_MS && !this.#used.has(challenge);
  }

  use(challenge: string): void {
    const nowMs = this.#clock.now();
    for (const [old, forgetAtMs] of this.#used) {
      if (forgetAtMs > nowMs) break;
      this.#used.delete(old);
    }
    this.#used.set(challenge, nowMs + CHALLENGE_LIFETIME_MS);
  }

  #sealOf(stamp: string): string {
    return createHmac("sha256", this.#key).update(stamp).digest("base64url").slice(0, 22);
  }
}
