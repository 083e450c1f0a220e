/**
 * The workers that wait for a job at this node, in the order in which they came. Only the first one
 * of a queue looks for jobs, so many idle workers cost as much as one. The log decides who gets a
 * job, so nodes need not agree on an order.
 */

import type { Clock, Timer } from "../../../../raft/index.ts";
import { type ByteString, databaseOf } from "../../../kv/index.ts";
import { TextMap, TextSet } from "../../../platform/text-map.ts";
import { ChangeFeed, type FeedParts } from "../../watch/index.ts";

/** Tries to get jobs, and resolves with whether the worker is answered. */
type Attempt = () => Promise<boolean>;

interface Waiter {
  readonly attempt: Attempt;
  /** Called if the time has ended without a job. */
  readonly giveUp: () => void;
  /** False if the worker is only told of a job, and claims it by another request. */
  readonly takesJobs: boolean;
}

interface Worker extends Waiter {
  /** Its time ended while it tried. */
  isOver: boolean;
}

interface Line {
  readonly workers: Set<Worker>;
  timer: Timer;
  trying: Worker | undefined;
  /** Whether the first worker should look (again). */
  shouldLook: boolean;
}

/** A line looks at least this often, since cluster time can jump, as at an election. */
const LOOK_MS = 250;

export class QueueWaits {
  readonly #clock: Pick<Clock, "after">;
  readonly #lines = new TextMap<Line>();
  readonly #feed: ChangeFeed<ByteString>;

  constructor(parts: FeedParts, clock: Pick<Clock, "after">) {
    this.#clock = clock;
    this.#feed = new ChangeFeed(parts, {
      isIdle: () => this.#lines.size === 0,
      pick: (key) => (this.#lines.has(key) ? key : undefined),
      changed: (keys) => this.#wakeAll(keys),
      gap: () => this.#wakeAll(this.#lines.keys()),
    });
  }

  /** Returns a function that ends the wait sooner. */
  add(key: ByteString, waitMs: number, waiter: Waiter): () => void {
    const { attempt, giveUp } = waiter;
    this.#feed.follow([databaseOf(key)]);
    const line = this.#lines.get(key) ?? this.#open(key);
    const end = (): void => {
      worker.isOver = true;
      // Jobs that the log is giving to the worker must reach it.
      if (line.trying !== worker && this.#leave(key, line, worker)) giveUp();
    };
    const timer = this.#clock.after(waitMs, end);
    const timed: Attempt = async () => {
      const isAnswered = await attempt();
      if (isAnswered) timer.cancel();
      return isAnswered;
    };
    const worker: Worker = { ...waiter, attempt: timed, isOver: false };
    line.workers.add(worker);
    // A job may have come since the worker looked.
    this.#wake(key, line);
    return () => {
      timer.cancel();
      end();
    };
  }

  /** Says when a job of this queue can start without any write. */
  lookAfter(key: ByteString, delayMs: number): void {
    const line = delayMs < LOOK_MS ? this.#lines.get(key) : undefined;
    if (line === undefined) return;
    line.timer.cancel();
    line.timer = this.#tick(key, Math.ceil(delayMs));
  }

  #open(key: ByteString): Line {
    const timer = this.#tick(key, LOOK_MS);
    const line: Line = { workers: new Set(), timer, trying: undefined, shouldLook: false };
    this.#lines.set(key, line);
    return line;
  }

  #tick(key: ByteString, delayMs: number): Timer {
    return this.#clock.after(delayMs, () => {
      const line = this.#lines.get(key);
      if (line === undefined) return;
      line.timer = this.#tick(key, LOOK_MS);
      this.#wake(key, line);
    });
  }

  #leave(key: ByteString, line: Line, worker: Worker): boolean {
    if (!line.workers.delete(worker)) return false;
    if (line.workers.size === 0) {
      line.timer.cancel();
      this.#lines.delete(key);
    }
    return true;
  }

  #wakeAll(keys: Iterable<ByteString>): void {
    for (const key of new TextSet(keys)) {
      const line = this.#lines.get(key);
      if (line !== undefined) this.#wake(key, line);
    }
  }

  #wake(key: ByteString, line: Line): void {
    line.shouldLook = true;
    if (line.trying === undefined) void this.#serve(key, line);
  }

  async #serve(key: ByteString, line: Line): Promise<void> {
    for (
      let [worker] = line.workers;
      worker !== undefined && line.shouldLook;
      [worker] = line.workers
    ) {
      line.shouldLook = false;
      line.trying = worker;
      const isAnswered = await worker.attempt();
      line.trying = undefined;
      // There may be jobs for the next worker, too. If this worker has yet to claim its job, that
      // claim or the timer wakes the next one, so that one job does not wake all workers.
      if (isAnswered && worker.takesJobs) line.shouldLook = true;
      if (isAnswered || worker.isOver) this.#leave(key, line, worker);
      if (!isAnswered && worker.isOver) worker.giveUp();
    }
  }
}
