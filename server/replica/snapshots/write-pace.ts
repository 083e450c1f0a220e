/**
 * Holds writes to the log back while a snapshot is behind, so that the snapshot gets the event loop
 * and the disk. To the rest of the cluster this is a slow disk: a leader applies and answers later,
 * and a follower acknowledges later, which also limits what it is sent.
 *
 * Invariants: writes start in their order. Some of them start after each pause, so that no leader
 * takes its disk for hanging, and cluster time goes on. A term or a vote never waits.
 */
import type { Entry, MonotonicMs } from "../../../raft/index.ts";

/** Applying is what puts a snapshot behind, so the next portion waits for the next tick. */
const PORTION_BYTES = 4 * 1024 * 1024;
const PAUSE_MS_MAX = 250;

interface Deps {
  readonly isBehind: () => boolean;
  readonly now: () => MonotonicMs;
  readonly electionTimeoutMs: number;
}

interface LogWrite {
  readonly entries: readonly Entry[];
  readonly mustSyncHardState: boolean;
}

export class WritePace {
  readonly #deps: Deps;
  readonly #held: { readonly bytes: number; readonly start: () => void }[] = [];
  #pausedAtMs: MonotonicMs = 0;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** Calls `start` at once, or at a later tick. */
  admit({ entries, mustSyncHardState }: LogWrite, start: () => void): void {
    if (mustSyncHardState) this.startAll();
    const isFirst = this.#held.length === 0;
    if (isFirst && (mustSyncHardState || entries.length === 0 || !this.#deps.isBehind())) {
      start();
      return;
    }
    if (isFirst) this.#pausedAtMs = this.#deps.now();
    const bytes = entries.reduce((sum, { encoded }) => sum + (encoded?.length ?? 0), 0);
    this.#held.push({ bytes, start });
  }

  tick(): void {
    if (this.#held.length === 0) return;
    const { isBehind, now, electionTimeoutMs } = this.#deps;
    if (isBehind() && now() - this.#pausedAtMs < Math.min(electionTimeoutMs, PAUSE_MS_MAX)) return;
    this.#pausedAtMs = now();
    this.#start(PORTION_BYTES);
  }

  startAll(): void {
    this.#start(Number.POSITIVE_INFINITY);
  }

  #start(bytesMax: number): void {
    for (let bytes = 0; bytes < bytesMax; ) {
      const write = this.#held.shift();
      if (write === undefined) return;
      bytes += write.bytes;
      write.start();
    }
  }
}
