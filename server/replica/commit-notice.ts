/**
 * Tells followers what is committed, if no append does it soon. Watches at a follower get their
 * events only then. But a message for each write of a client that sends one after another would
 * double the work of the followers, and delay that client's next write.
 */
import type { Clock, LogIndex, RaftNode, Timer } from "../../raft/index.ts";

/** How long the commit index waits for an append, which would carry it to the followers. */
const WAIT_MS = 1;
/** The wait after such an append has come, since its client will probably send another write. */
const SERIES_WAIT_MS = 3;

export interface CommitNoticeDeps {
  readonly node: Pick<RaftNode, "lastIndex" | "isCommitUntold" | "tellCommit" | "hasReady">;
  readonly clock: Pick<Clock, "after">;
  readonly tickMs: number;
  /** Runs a turn of the loop, which sends the notice. */
  readonly turn: () => void;
}

export class CommitNotice {
  readonly #deps: CommitNoticeDeps;
  #timer: Timer | undefined;
  #waitMs = WAIT_MS;
  /** The end of the log when the timer was set. */
  #lastIndex: LogIndex = 0;

  constructor(deps: CommitNoticeDeps) {
    this.#deps = deps;
  }

  /** Called at the end of a turn, unless the notice is left to the tick. */
  update(): void {
    const { node, tickMs } = this.#deps;
    if (node.isCommitUntold) this.#tellAfter(Math.min(this.#waitMs, tickMs));
    else if (this.#timer !== undefined) {
      this.cancel();
      this.#waitMs = node.lastIndex > this.#lastIndex ? SERIES_WAIT_MS : WAIT_MS;
    }
  }

  cancel(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** If an append is still on its way to a follower, this is tried again until the tick does it. */
  #tellAfter(delayMs: number): void {
    const { node, clock, tickMs, turn } = this.#deps;
    if (this.#timer !== undefined || delayMs > tickMs) return;
    this.#lastIndex = node.lastIndex;
    this.#timer = clock.after(delayMs, () => {
      this.#timer = undefined;
      this.#waitMs = WAIT_MS;
      node.tellCommit();
      if (node.hasReady()) turn();
      if (node.isCommitUntold) this.#tellAfter(2 * delayMs);
    });
  }
}
