/** Ends the streams of clients that ask for a leader when this node has not known one for long. */
import type { Clock, Timer } from "../../../raft/index.ts";
import type { Gateway } from "../gateway.ts";

const LOOK_MS = 500;
/** An election is over sooner, and clients need not notice it. */
const LOOKS_WITHOUT_LEADER = 6;

export class LeaderWatch {
  readonly #gateway: Pick<Gateway, "leader">;
  readonly #clock: Pick<Clock, "every">;
  readonly #followers = new Set<() => void>();
  #timer: Timer | undefined;
  #misses = 0;

  constructor(gateway: Pick<Gateway, "leader">, clock: Pick<Clock, "every">) {
    this.#gateway = gateway;
    this.#clock = clock;
  }

  get exists(): boolean {
    return this.#gateway.leader() !== undefined;
  }

  /** Calls `lost` when there is no leader for long. Returns how to stop that. */
  follow(lost: () => void): () => void {
    this.#followers.add(lost);
    this.#timer ??= this.#clock.every(LOOK_MS, () => this.#look());
    return () => {
      this.#followers.delete(lost);
      if (this.#followers.size > 0) return;
      this.#timer?.cancel();
      this.#timer = undefined;
      this.#misses = 0;
    };
  }

  #look(): void {
    this.#misses = this.exists ? 0 : this.#misses + 1;
    if (this.#misses < LOOKS_WITHOUT_LEADER) return;
    for (const lost of [...this.#followers]) lost();
  }
}
