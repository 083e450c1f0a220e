/**
 * The waits of one client for jobs and locks (docs/design/clients.md). A request that waits holds a
 * connection, so only a few waits get a request of their own, and the others share some.
 *
 * Invariant: no wait stands in line behind another one.
 */
import type { Wanted } from "../contract/queue-contract.ts";
import { RefusedError } from "../errors.ts";
import type { CallOptions } from "../options.ts";
import { nodeRuntime } from "./connections/runtime.ts";
import type { Heartbeats } from "./heartbeats.ts";
import { JoinedWaits, type WaitParts } from "./joined-waits.ts";

/** With these, and all other calls, a client stays below a node's connections per address. */
export const WAITS_MAX = 10_000;
export const OWN_REQUESTS_MAX = 16;
/** A browser opens six connections to a host, which joined waits, watches and calls need, too. */
const OWN_REQUESTS_MAX_OUTSIDE_NODE = 2;

export class Waits {
  readonly #joined: JoinedWaits;
  readonly #heartbeats: Heartbeats;
  readonly #ownRequestsMax =
    nodeRuntime() === undefined ? OWN_REQUESTS_MAX_OUTSIDE_NODE : OWN_REQUESTS_MAX;
  #count = 0;
  #ownRequests = 0;

  constructor(parts: WaitParts) {
    this.#joined = new JoinedWaits(parts);
    this.#heartbeats = parts.heartbeats;
  }

  /** Counts `work` as that many waits while it runs. Rejects at once beyond the limit. */
  async counted<Result>(count: number, work: () => Promise<Result>): Promise<Result> {
    if (this.#count + count > WAITS_MAX) {
      const message = `a client can have ${WAITS_MAX} workers and calls that wait for a job or a lock; end some, or use another client`;
      throw new RefusedError("LIMIT_REACHED", message, { outcome: "not_applied" });
    }
    this.#count += count;
    return this.#heartbeats.own(work, () => {
      this.#count -= count;
    });
  }

  /** Runs a request that waits. Returns undefined if the wait must be joined instead. */
  alone<Result>(request: () => Promise<Result>): Promise<Result> | undefined {
    if (this.#ownRequests === this.#ownRequestsMax) return undefined;
    this.#ownRequests += 1;
    return this.#heartbeats.own(request, () => {
      this.#ownRequests -= 1;
    });
  }

  /** Resolves with true as soon as one of the wanted may be had, or with false after `waitMs`. */
  joined(wanted: readonly Wanted[], waitMs: number, options: CallOptions): Promise<boolean> {
    return this.#joined.wait(wanted, waitMs, options.signal);
  }
}
