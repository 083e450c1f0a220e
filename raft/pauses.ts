/**
 * Measures the pauses of a leader whose cluster time keeps running (cluster-time.ts), so that each
 * entry can name its share of them. The cluster time without its pauses is the uptime, which runs
 * as the cluster time of any other leader does.
 */
import { pauseOf } from "./command-list.ts";
import type { ClusterTime, Entry, LogIndex } from "./types.ts";

export class Pauses {
  /** The entries up to here are not of this measure. */
  readonly #after: LogIndex;
  /** What no entry names yet, without the present pause since `#since`. */
  #unnamedMs = 0;
  #since: ClusterTime | undefined;
  /** What the uncommitted entries name. */
  #uncommittedMs = 0;

  constructor(lastIndex: LogIndex) {
    this.#after = lastIndex;
  }

  /** The ended pauses that no committed entry names. */
  get uncommittedMs(): number {
    return this.#uncommittedMs + this.#unnamedMs;
  }

  begin(now: ClusterTime): void {
    this.#since ??= now;
  }

  end(now: ClusterTime): void {
    this.#unnamedMs += now - (this.#since ?? now);
    this.#since = undefined;
  }

  /** A pause that goes on includes the jump by itself. */
  jumped(ms: number): void {
    if (this.#since === undefined) this.#unnamedMs += ms;
  }

  /** Returns the share of an entry that is appended `gapMs` after the last one. */
  take(gapMs: number, now: ClusterTime): number {
    if (this.#since !== undefined) {
      this.end(now);
      this.begin(now);
    }
    const ms = Math.min(gapMs, Math.floor(this.#unnamedMs));
    this.#unnamedMs -= ms;
    return ms;
  }

  appended(entry: Entry): void {
    this.#uncommittedMs += pauseOf(entry);
  }

  committed(entry: Entry): void {
    if (entry.index > this.#after) this.#uncommittedMs -= pauseOf(entry);
  }

  /** Returns the pauses that have ended since the first uncommitted entry was appended. */
  after(first: Entry): number {
    return this.uncommittedMs - (first.index > this.#after ? pauseOf(first) : 0);
  }
}
