/**
 * The metrics of queues. The first queues have series of their own, and all others share series
 * without a name. Many queues are counted less often, so counting takes a fixed share of the CPU.
 */

import { JOB_STATES, type QueueCounts } from "../../../clients/contract/queue-contract.ts";
import type { Clock } from "../../../raft/index.ts";
import { type ByteString, databaseOf, nameOf, textOfId, utf8Of } from "../../kv/index.ts";
import { SlicedWork } from "../../platform/sliced-work.ts";
import { type ListedQueue, type QueueSource, queueViewOf, visitQueues } from "../queue-list.ts";
import type { Figure, Labels, QueueSeries } from "./sources.ts";

const NAMED_MAX = 100;
const NAME_BYTES_MAX = 200;
/** Up to this many queues are counted for each scrape. */
const FRESH_MAX = 500;
/** How long each further queue prolongs the use of a count: a minute for 10,000 queues. */
const KEPT_MS_PER_QUEUE = 6;
/** A count that takes longer is left to the next scrape. The first count gets more time. */
const PATIENCE_MS = { first: 2_000, later: 250 } as const;

const ALL = { start: "", isBeyond: () => false, includes: () => true } as const;
const NONE = { ...ALL, isBeyond: () => true } as const;
const NO_JOBS: QueueCounts = { waiting: 0, delayed: 0, claimed: 0, dead: 0, oldestMs: 0 };

type Total = Omit<QueueSeries, "labels">;
type Counted = Total & ListedQueue;

interface Census {
  readonly named: readonly Counted[];
  readonly others: Total;
  readonly queues: number;
  readonly keptUntilMs: number;
}

export class QueueCensus {
  readonly #source: QueueSource;
  readonly #clock: Clock;
  readonly #work: SlicedWork;
  #last: Census | undefined;
  #counting: Promise<void> | undefined;
  #searching: Promise<void> | undefined;

  constructor(source: QueueSource, clock: Clock) {
    this.#source = source;
    this.#clock = clock;
    this.#work = new SlicedWork(clock);
  }

  /** A queue that the caller may not read is among the others, so its name stays secret. */
  async series(mayRead: (key: ByteString) => boolean): Promise<readonly QueueSeries[]> {
    if (this.#clock.now() >= (this.#last?.keptUntilMs ?? 0)) await this.#refresh();
    if (this.#last === undefined) return [];
    const series: QueueSeries[] = [];
    let { others } = this.#last;
    for (const queue of this.#last.named) {
      const labels = mayRead(queue.key) ? labelsOf(queue.key) : undefined;
      if (labels === undefined) others = sumOf(others, queue);
      else series.push({ ...queue, labels });
    }
    return series.length < this.#last.queues ? [...series, { ...others, labels: {} }] : series;
  }

  /** Completes the index of a loaded state. A long search continues after the promise resolves. */
  async search(): Promise<void> {
    if (this.#source.reader.withCollections.queueIndex.isComplete) return;
    this.#searching ??= visitQueues(this.#source, this.#work, NONE, () => false).finally(() => {
      this.#searching = undefined;
    });
    await this.#waitFor(this.#searching, PATIENCE_MS.later);
  }

  async #refresh(): Promise<void> {
    const { queueIndex } = this.#source.reader.withCollections;
    if (queueIndex.isComplete && queueIndex.first("") === undefined) {
      this.#last = undefined;
      return;
    }
    this.#counting ??= this.#count().finally(() => {
      this.#counting = undefined;
    });
    await this.#waitFor(this.#counting, PATIENCE_MS[this.#last === undefined ? "first" : "later"]);
  }

  #waitFor(work: Promise<void>, patienceMs: number): Promise<void> {
    return new Promise((resolve, reject) => {
      const timer = this.#clock.after(patienceMs, resolve);
      void work.then(resolve, reject).finally(() => timer.cancel());
    });
  }

  async #count(): Promise<void> {
    const named: Counted[] = [];
    let others: Total = { counts: NO_JOBS, lastDeathMs: 0, oldestBacklog: 0 };
    let queues = 0;
    await visitQueues(this.#source, this.#work, ALL, (listed) => {
      const queue = countedOf(this.#source, listed);
      queues += 1;
      if (named.length < NAMED_MAX) named.push(queue);
      else others = sumOf(others, queue);
      return true;
    });
    const keptUntilMs = this.#clock.now() + (queues - FRESH_MAX) * KEPT_MS_PER_QUEUE;
    this.#last = { named, others, queues, keptUntilMs };
  }
}

/**
 * Nothing records which queue takes the dead letters of another one, so its jobs must tell. They
 * count as deaths, and not as jobs that wait for a worker. Nor does a job wait for a worker while
 * a pause or a rate holds it.
 */
function countedOf(source: QueueSource, { key, counts, lastDeathMs }: ListedQueue): Counted {
  const queue = { key, counts, lastDeathMs, oldestBacklog: counts.waiting };
  const view = counts.waiting + counts.claimed > 0 ? queueViewOf(source, key) : undefined;
  if (view === undefined) return queue;
  const newest = source.reader.withCollections.view().stream(key)?.last;
  const hasDied = newest !== undefined && view.isDeadLetter(newest);
  return {
    ...queue,
    counts: { ...counts, oldestMs: view.startsWithDeadLetter ? 0 : view.readyMs },
    lastDeathMs: Math.max(lastDeathMs, hasDied ? Number.parseInt(textOfId(newest), 10) : 0),
  };
}

/** Returns undefined for a name that is long or not text. */
function labelsOf(key: ByteString): Labels | undefined {
  const name = nameOf(key);
  const queue = name.length > NAME_BYTES_MAX ? undefined : utf8Of(name);
  return queue ? { db: String(databaseOf(key)), queue } : undefined;
}

function sumOf(one: Total, other: Total): Total {
  const older = other.counts.oldestMs > one.counts.oldestMs ? other : one;
  const counts = { ...older.counts };
  for (const state of JOB_STATES) counts[state] = one.counts[state] + other.counts[state];
  const lastDeathMs = Math.max(one.lastDeathMs, other.lastDeathMs);
  return { counts, lastDeathMs, oldestBacklog: older.oldestBacklog };
}

export const QUEUE_FIGURES: readonly Figure[] = [
  {
    name: "raft_kv_queue_jobs",
    type: "gauge",
    help: "Jobs by queue and state: waiting, delayed, claimed or dead.",
    read: ({ queues }) =>
      queues.flatMap(({ labels, counts }) =>
        JOB_STATES.map((state) => [{ ...labels, state }, counts[state]] as const),
      ),
  },
  {
    name: "raft_kv_queue_longest_wait_seconds",
    type: "gauge",
    help: "How long a job of each queue has waited for a worker; pauses and rates do not count.",
    read: ({ queues }) =>
      queues.map(({ labels, counts }) => [labels, counts.oldestMs / 1_000] as const),
  },
  {
    name: "raft_kv_queue_longest_wait_jobs",
    type: "gauge",
    help: "Waiting jobs of the unnamed queue with the longest wait.",
    read: ({ queues }) => queues.find(({ labels }) => labels["queue"] === undefined)?.oldestBacklog,
  },
  {
    name: "raft_kv_queue_last_dead_letter_timestamp_seconds",
    type: "gauge",
    help: "When each queue last got a dead letter, in seconds since 1970; 0 while it has none.",
    read: ({ queues }) =>
      queues.map(({ labels, lastDeathMs }) => [labels, lastDeathMs / 1_000] as const),
  },
];
