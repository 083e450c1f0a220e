/**
 * Decides when the next piece of a backup is created.
 *
 * - While others write, a backup takes a twentieth of a leader's time, and a tenth of a follower's.
 * - A backup that is behind the writes would fail at that pace, so it does not pause.
 * - A busy event loop has few passes, so all pieces that are due are created in one slice of time.
 * - A piece is only asked for when the client has read the one before. So a slow client costs no
 *   more time than what it reads, however far behind it is.
 */
import type { Clock } from "../../raft/index.ts";
import { SHARES_MS } from "../platform/loop-shares.ts";
import type { SlicedWork } from "../platform/sliced-work.ts";

/** The pause after a piece depends on the time to create it. Sending takes about half as long. */
const PAUSES_OF_LEADER = 30;
const PAUSES = 15;
/** A backup may fall behind during a long pause. */
const CHECK_EVERY_MS = 20;
/** A pause that a long pass has prolonged shortens the next ones, by up to this much. */
const LATE_MS_MAX = 200;

export interface PaceParts {
  readonly clock: Pick<Clock, "after" | "now">;
  readonly isBehind: () => boolean;
  readonly isLeader: () => boolean;
  readonly revision: () => number;
}

export type Work = Pick<SlicedWork, "add">;

export class BackupPace {
  readonly #parts: PaceParts;
  #revision: number;
  /** Whether nobody wrote between the last two slices. */
  #wasQuiet = true;
  #pauseEndMs: number;
  #sliceEndMs = 0;

  constructor(parts: PaceParts) {
    this.#parts = parts;
    this.#revision = parts.revision();
    this.#pauseEndMs = parts.clock.now();
  }

  /** Calls `create` once, and never before this call has returned. */
  schedule(work: Work, create: () => void): void {
    queueMicrotask(() => this.#decide(work, create));
  }

  #decide(work: Work, create: () => void): void {
    const { clock, isBehind, revision } = this.#parts;
    const nowMs = clock.now();
    const pauseMs = isBehind() ? 0 : this.#pauseEndMs - nowMs;
    if (pauseMs <= 0 && nowMs < this.#sliceEndMs) {
      this.#run(create);
    } else if (pauseMs <= 0 || (this.#wasQuiet && revision() === this.#revision)) {
      work.add(() => {
        this.#beginSlice();
        this.#run(create);
        return true;
      });
    } else {
      this.#sliceEndMs = nowMs;
      clock.after(Math.min(pauseMs, CHECK_EVERY_MS), () => this.#decide(work, create));
    }
  }

  #beginSlice(): void {
    const { clock, revision } = this.#parts;
    this.#sliceEndMs = clock.now() + SHARES_MS.backup;
    this.#wasQuiet = revision() === this.#revision;
    this.#revision = revision();
  }

  #run(create: () => void): void {
    const { clock, isLeader } = this.#parts;
    const startMs = clock.now();
    create();
    const endMs = clock.now();
    const lateMs = Math.min(Math.max(0, startMs - this.#pauseEndMs), LATE_MS_MAX);
    const pauses = isLeader() ? PAUSES_OF_LEADER : PAUSES;
    this.#pauseEndMs = endMs + pauses * (endMs - startMs) - lateMs;
  }
}
