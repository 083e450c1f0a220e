/**
 * Compares the leader's disk with those of its followers, by timing one entry after another. A
 * leader should step down for a slow disk only if another voter has a faster one: otherwise the
 * election costs several flushes, and the next leader is no better.
 */
import { CEILING_TIMEOUTS, Patience } from "./patience.ts";
import type { LogIndex, MonotonicMs } from "./types.ts";

/** Any flush may take this time, plus the time that a slow disk needs for the data. */
const FLUSH_ELECTION_TIMEOUTS = 4;
const SLOW_DISK_BYTES_PER_MS = 1024;
/** Equal disks can differ by this factor, since an entry may wait behind another flush. */
const TIMES_FOLLOWER = 4;
const JITTER_MAX = 16;

export class FlushWatch {
  readonly #electionTimeoutMs: number;
  readonly #patience: Patience;
  /** The entry that was timed last, and since when; undefined once a follower has it. */
  #sampleIndex: LogIndex = 0;
  #sampleSinceMs: MonotonicMs | undefined;
  #followerMs = 0;
  #isFollowerAhead = false;
  #hasSample = false;

  constructor(electionTimeoutMs: number) {
    this.#electionTimeoutMs = electionTimeoutMs;
    this.#patience = new Patience(electionTimeoutMs);
  }

  /** How long the fastest follower took for the last sample, or has taken for the current one. */
  get followerMs(): number {
    return this.#followerMs;
  }

  /** How long a follower may need to acknowledge an entry, by recent samples. */
  get acknowledgementMs(): number {
    return this.#patience.ms;
  }

  /**
   * `followerIndex` is the last entry that is durable on any other voter, and `voteMs` the duration
   * of the leader's election.
   */
  tick(
    nowMs: MonotonicMs,
    { lastIndex, stableIndex }: { readonly lastIndex: LogIndex; readonly stableIndex: LogIndex },
    followerIndex: LogIndex,
    voteMs: number,
  ): void {
    this.#patience.forget(nowMs);
    this.#isFollowerAhead = followerIndex > stableIndex;
    if (this.#sampleSinceMs === undefined) {
      if (this.#sampleIndex === lastIndex) return;
      this.#sampleIndex = lastIndex;
      this.#sampleSinceMs = nowMs;
    }
    const tookMs = nowMs - this.#sampleSinceMs;
    if (followerIndex < this.#sampleIndex) {
      this.#followerMs = Math.max(this.#followerMs, tookMs);
      return;
    }
    this.#followerMs = tookMs;
    this.#sampleSinceMs = undefined;
    // A first sample may be lucky. If it is far quicker than the votes, these met an outage.
    if (!this.#hasSample) this.#patience.expect(Math.min(voteMs, JITTER_MAX * tookMs), nowMs);
    this.#hasSample = true;
    this.#patience.waited(tookMs, nowMs);
  }

  /**
   * Returns how long the leader's current flush may take. The ceiling holds even if no follower is
   * ahead, because the followers may be waiting for data that only the hanging disk has.
   */
  allowedMs(waitingBytes: number): number {
    const timeoutMs = this.#electionTimeoutMs;
    const ownMs = FLUSH_ELECTION_TIMEOUTS * timeoutMs + waitingBytes / SLOW_DISK_BYTES_PER_MS;
    const followerMs = this.#isFollowerAhead ? this.#followerMs : Number.POSITIVE_INFINITY;
    const neededMs = Math.max(ownMs, TIMES_FOLLOWER * followerMs, this.#patience.ms);
    return Math.min(neededMs, CEILING_TIMEOUTS * timeoutMs);
  }
}
