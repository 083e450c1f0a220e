/**
 * Simulates the process of a client, which can be suspended while time passes for everybody else.
 * Afterwards, due timers run before received answers, as in Node.js.
 */
import type { ClientClock } from "../../../../clients/index.ts";
import type { Timer } from "../../../../raft/index.ts";
import type { IdleWorkers } from "./idle-workers.ts";
import type { MovedClock } from "./moved-clock.ts";

export class ClientProcess {
  readonly clock: ClientClock;
  /** Work that waits for the end of the suspension; undefined while the process runs. */
  #waiting: (() => void)[] | undefined;

  constructor(clock: MovedClock, idle: IdleWorkers) {
    this.clock = {
      isManual: true,
      untilJob: (queues, signal) => this.receive(idle.untilJob(queues, signal)),
      onWrite: (run) => idle.onWrite(() => this.#whenRunning(run)),
      now: () => clock.now(),
      after: (delayMs, run) => this.#timer((ring) => clock.after(delayMs, ring), run),
      afterWork: (delayMs, run) => this.#timer((ring) => clock.afterWork(delayMs, ring), run),
    };
  }

  #timer(set: (ring: () => void) => Timer, run: () => void): () => void {
    let isCancelled = false;
    const timer = set(() => {
      this.#whenRunning(() => {
        if (!isCancelled) run();
      });
    });
    return () => {
      isCancelled = true;
      timer.cancel();
    };
  }

  /** `pass` advances the time. */
  async stall(pass: () => Promise<void>): Promise<void> {
    const waiting: (() => void)[] = [];
    this.#waiting = waiting;
    try {
      await pass();
    } finally {
      this.#waiting = undefined;
      for (const run of waiting) run();
    }
  }

  /** Resolves with the answer once the process runs. */
  async receive<Answer>(answer: Promise<Answer>): Promise<Answer> {
    const response = await answer;
    await new Promise<void>((resolve) => this.#whenRunning(resolve));
    return response;
  }

  #whenRunning(run: () => void): void {
    if (this.#waiting === undefined) run();
    else this.#waiting.push(run);
  }
}
