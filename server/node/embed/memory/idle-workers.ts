/**
 * Lets idle workers wait without timers. A wait over HTTP looks at its queue four times a second,
 * and is renewed three times a minute, so `advance` over a week would run millions of timers.
 *
 * Invariant: a worker wakes whenever a claim may get a job. Waking it in vain only costs time.
 */
import type { Timer } from "../../../../raft/index.ts";
import type { NodeGateway } from "../../../api/gateway.ts";
import { queueAt } from "../../../api/http/queues/counts.ts";
import { isAnswer } from "../../../api/http/response/answer.ts";
import { type ByteString, DATABASES, keyIn } from "../../../kv/index.ts";
import { bytesOf } from "../../../kv/utf8.ts";
import type { MovedClock } from "./moved-clock.ts";

export class IdleWorkers {
  readonly #gateway: NodeGateway;
  readonly #clock: MovedClock;
  /** Each function looks at the queues or the running jobs of one worker. */
  readonly #looks = new Set<() => void>();

  constructor(gateway: NodeGateway, clock: MovedClock) {
    this.#gateway = gateway;
    this.#clock = clock;
    gateway.onAdvance(() => {
      for (const look of this.#looks) look();
    });
  }

  /** See `ClientClock.untilJob`. The clients of all databases share their clock. */
  untilJob(queues: readonly string[], signal: AbortSignal): Promise<void> {
    const keys = queues.flatMap((name) => DATABASES.map((db) => keyIn(db, bytesOf(name))));
    return new Promise((resolve) => {
      let timer: Timer | undefined;
      const look = (): void => {
        timer?.cancel();
        const waitMs = signal.aborted ? 0 : Math.min(...keys.map((key) => this.#msUntilJob(key)));
        if (waitMs > 0) {
          if (waitMs !== Infinity) timer = this.#clock.after(waitMs, look);
          return;
        }
        this.#looks.delete(look);
        signal.removeEventListener("abort", look);
        resolve();
      };
      this.#looks.add(look);
      signal.addEventListener("abort", look);
      look();
    });
  }

  /** See `ClientClock.onWrite`. */
  onWrite(run: () => void): () => void {
    this.#looks.add(run);
    return () => this.#looks.delete(run);
  }

  #msUntilJob(key: ByteString): number {
    const queue = queueAt(this.#gateway, key);
    if (queue === undefined) return Infinity;
    // The worker must learn of a key of another type. A job from `claim` has no deadline.
    return isAnswer(queue) ? 0 : queue.nextStart(0) - this.#gateway.clocks.clusterTime;
  }
}
