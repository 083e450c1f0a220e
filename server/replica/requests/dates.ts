/**
 * Keeps the date of an expiry while its write waits (docs/design/load.md). The log gets a date as a
 * TTL, so each node shortens that TTL when it forwards or proposes the write.
 *
 * Invariant: no key expires before its date. The deadline beside the TTL may come from an old
 * reading of the cluster time, so a TTL loses only time that the write is known to have waited.
 */
import type { Clock, ClusterTime, MonotonicMs, RaftNode } from "../../../raft/index.ts";
import type { WallClockRules } from "../wall-clock/wall-clock-rules.ts";

/** What a state machine says about the dates in its commands. */
export interface DateRules {
  /** A quick test, which may also hold for a command without dates. */
  mayHaveDates(command: Uint8Array): boolean;
  /** Returns the same bytes if no TTL changes. */
  withTtls(command: Uint8Array, ttlOf: (ttlMs: number, deadline: number) => number): Uint8Array;
}

interface Deps {
  readonly node: Pick<RaftNode, "clusterTime">;
  readonly clock: Pick<Clock, "now">;
  readonly dateRules?: DateRules | undefined;
  readonly wallClockRules?: Pick<WallClockRules, "offsetMs"> | undefined;
  readonly requestTimeoutMs: number;
}

/** The state machine itself makes up for five times this delay. */
const IGNORED_MS = 100;

export class Dates {
  readonly #deps: Deps;
  /** Since when the TTLs of a command are unchanged on this node. */
  readonly #sinceMs = new WeakMap<Uint8Array, MonotonicMs>();

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** A client may submit the same bytes again after a refusal. Their wait then goes on. */
  arrived(command: Uint8Array): void {
    if (this.#deps.dateRules?.mayHaveDates(command) !== true || this.#sinceMs.has(command)) return;
    this.#sinceMs.set(command, this.#deps.clock.now());
  }

  /** The log has returned a command that this leader proposed at `proposedAt`. */
  deferred(command: Uint8Array, proposedAt: ClusterTime): void {
    const { dateRules, node, clock } = this.#deps;
    if (dateRules?.mayHaveDates(command) !== true) return;
    const nowMs = clock.now();
    this.#sinceMs.set(command, nowMs - (node.clusterTime(nowMs) - proposedAt));
  }

  /** Returns the command with the TTLs that its dates have now. */
  renewed(command: Uint8Array): Uint8Array {
    const { dateRules, node, clock } = this.#deps;
    const sinceMs = this.#sinceMs.get(command);
    if (sinceMs === undefined || dateRules === undefined) return command;
    const nowMs = clock.now();
    const waitedMs = Math.max(0, Math.floor(nowMs - sinceMs));
    const plausibleMs = waitedMs + this.#unmeasuredMsMax;
    if (plausibleMs <= IGNORED_MS) return command;
    const time = node.clusterTime(nowMs);
    const renewed = dateRules.withTtls(command, (ttlMs, deadline) => {
      const lateMs = time + ttlMs - deadline;
      if (lateMs <= IGNORED_MS) return ttlMs;
      return Math.max(1, ttlMs - (lateMs <= plausibleMs ? lateMs : waitedMs));
    });
    if (renewed !== command) this.#sinceMs.set(renewed, nowMs);
    return renewed;
  }

  /**
   * With `clock=wall`, a deadline follows from the stored offset, and from no reading. It then also
   * shows a wait that this node has not seen, as on the link from a follower.
   */
  get #unmeasuredMsMax(): number {
    const { wallClockRules, requestTimeoutMs } = this.#deps;
    return Number.isFinite(wallClockRules?.offsetMs) ? requestTimeoutMs : 0;
  }
}
