/**
 * Runs queues in virtual time, and gives Prometheus's own tool the series that a node reports of
 * them: to a token that may read them, and to the documented one, which may read none.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeCommands } from "../../raft/index.ts";
import type { ReplicaStatus } from "../../server/api/gateway.ts";
import { QUEUE_FIGURES, QueueCensus } from "../../server/api/insight/queue-figures.ts";
import type { Sources } from "../../server/api/insight/sources.ts";
import {
  encodeOperation,
  FEATURE_LEVEL_MAX,
  KvStateMachine,
  type QueueChange,
  withLane,
} from "../../server/kv/index.ts";
import { commandEntry, LogWriter } from "../../server/kv/testing/entries.ts";
import { ManualClock } from "../../storage/testing/manual-clock.ts";
import { hasPromtool, problemWithRules } from "../real/support/troubles/alerts.ts";

const skip = hasPromtool ? false : "needs promtool, of Debian's package prometheus";
const MINUTES = 30;
const CLAIM = { does: "claim", bytesMax: 1e6, visibilityMs: 1, onlyPending: false } as const;

class Queues {
  readonly #machine = new KvStateMachine({});
  readonly clocks = { clusterTime: 0, wallTimeMs: 0 };
  readonly #clock = Object.assign(new ManualClock(), { soon: setImmediate });
  readonly census: QueueCensus;
  #index = 1;

  constructor() {
    new LogWriter(this.#machine).raiseLevel(FEATURE_LEVEL_MAX);
    const { reader } = this.#machine;
    this.census = new QueueCensus({ reader, clocks: this.clocks }, this.#clock);
  }

  change(key: string, change: QueueChange<string>): void {
    this.#index += 1;
    this.clocks.clusterTime += 10;
    this.clocks.wallTimeMs += 10;
    const { clusterTime, wallTimeMs } = this.clocks;
    const command = encodeOperation({ kind: "change-queue", key, change }, {});
    const entry = commandEntry(this.#index, clusterTime, encodeCommands([command], wallTimeMs));
    this.#machine.apply([entry], () => {});
  }

  add(key: string, jobs: number, lane = ""): void {
    for (let job = 0; job < jobs; job += 1)
      this.change(key, { does: "add", value: withLane(lane, "j"), delayMs: 0 });
  }

  /** By default, the worker takes the jobs for longer than the test runs. */
  work(key: string, limit: number, visibilityMs = 3_600_000): void {
    const claim = { ...CLAIM, limit, hasReceipts: true, deadLetter: undefined };
    this.change(key, { ...claim, visibilityMs });
  }

  /** A job's only delivery expires, so the next claim moves the job to `to`. */
  fail(key: string, to: string): void {
    this.add(key, 1);
    const claim = { ...CLAIM, limit: 1, hasReceipts: true, deadLetter: { to, maxDeliveries: 1 } };
    this.change(key, claim);
    this.change(key, claim);
  }
}

type Story = (queues: Queues, minute: number) => void;

/** Returns the values of each series, minute by minute. */
async function scrapesOf(story: Story, mayRead: boolean): Promise<ReadonlyMap<string, string[]>> {
  const queues = new Queues();
  const scrapes = new Map<string, string[]>();
  for (let minute = 0; minute <= MINUTES; minute += 1) {
    Object.assign(queues.clocks, {
      clusterTime: 60_000 * minute + 1e3,
      wallTimeMs: 60_000 * minute,
    });
    story(queues, minute);
    const sources = { queues: await queues.census.series(() => mayRead) } as Sources;
    for (const { name, read } of QUEUE_FIGURES) {
      const samples = read(sources, {} as ReplicaStatus) ?? [];
      for (const [labels, value] of typeof samples === "number"
        ? [[{}, samples] as const]
        : samples) {
        const pairs = Object.entries({ ...labels, job: "raft-kv" }).map(
          ([key, text]) => `${key}="${text}"`,
        );
        const values = scrapes.get(`${name}{${pairs}}`) ?? new Array(minute).fill("_");
        scrapes.set(`${name}{${pairs}}`, [...values, String(value)]);
      }
    }
  }
  return scrapes;
}

const HOUR_MS = 3_600_000;
const ONE_PER_MINUTE = { rate: { count: 1, perMs: 60_000 } } as const;
/** Each of them lets the backlog of the lane "a" grow, although a worker asks for jobs. */
const HOLDS: Readonly<Record<string, QueueChange<string>>> = {
  "a pause": { does: "pause", lane: undefined, forMs: undefined },
  "a paused group": { does: "pause", lane: "a", forMs: HOUR_MS },
  "a rate": { does: "set-limits", limits: ONE_PER_MINUTE, eachLane: {} },
  "a rate of each group": { does: "set-limits", limits: {}, eachLane: ONE_PER_MINUTE },
};
/** Each of them lets one handler that hangs stop the lane "a". */
const SLOTS: Readonly<Record<string, QueueChange<string>>> = {
  "a concurrency": { does: "set-limits", limits: { concurrency: 1 }, eachLane: {} },
  "a concurrency of each group": { does: "set-limits", limits: {}, eachLane: { concurrency: 1 } },
  "an ordered group": { does: "set-lane-limits", lane: "a", limits: { ordered: true } },
};

/** The worker is there until the minute `workedUntil`, and each limit is free again after it. */
function heldStory(hold: QueueChange<string>, workedUntil: number): Story {
  return (queues, minute) => {
    if (minute === 0) queues.change("q", hold);
    queues.add("q", 2, "a");
    if (minute < workedUntil) queues.work("q", 100, workedUntil > MINUTES ? HOUR_MS : 60_000);
    if (minute !== workedUntil) return;
    for (const lane of [undefined, "a"]) queues.change("q", { does: "resume", lane });
  };
}

/** What happens, and the only alert that fires at the end. */
const STORIES: Readonly<Record<string, readonly [Story, string | undefined]>> = {
  "a queue without workers beside a busy one": [
    (queues, minute) => {
      if (minute === 0) queues.add("forgotten", 5);
      queues.work("busy", 100);
      queues.add("busy", MINUTES - minute);
    },
    "RaftKvQueueStuck",
  ],
  ...Object.fromEntries(
    Object.entries(HOLDS).flatMap(([name, hold]) => [
      [`a backlog behind ${name}`, [heldStory(hold, Infinity), undefined]],
      [`a backlog that ${name} held until lately`, [heldStory(hold, MINUTES - 5), undefined]],
      [`a backlog without workers after ${name}`, [heldStory(hold, 5), "RaftKvQueueStuck"]],
    ]),
  ),
  ...Object.fromEntries(
    Object.entries(SLOTS).flatMap(([name, limit]) => [
      [`a handler that hangs in ${name}`, [heldStory(limit, Infinity), "RaftKvQueueStuck"]],
      [`a backlog without workers in ${name}`, [heldStory(limit, 5), "RaftKvQueueStuck"]],
    ]),
  ),
  "a group without workers beside a paused one": [
    (queues, minute) => {
      if (minute === 0) queues.change("q", { does: "pause", lane: "a", forMs: undefined });
      for (const lane of ["a", "b"]) queues.add("q", 1, lane);
    },
    "RaftKvQueueStuck",
  ],
  "a backlog that shrinks beside a queue that gets busier": [
    (queues, minute) => {
      if (minute === 0) queues.add("batch", 2 * MINUTES);
      queues.work("batch", 1);
      queues.work("busy", 100);
      queues.add("busy", 2 * minute);
    },
    undefined,
  ],
  "an old and a new dead letter in a queue with a custom name": [
    (queues, minute) => [1, MINUTES - 1].includes(minute) && queues.fail("mails", "failed"),
    "RaftKvDeadLetters",
  ],
  "an old dead letter in a queue with a custom name": [
    (queues, minute) => minute === 1 && queues.fail("mails", "failed"),
    undefined,
  ],
  "a dead letter that was moved back to a queue without workers": [
    (queues, minute) => {
      if (minute === 1) queues.fail("mails", "failed");
      if (minute === 2) queues.change("failed", { does: "move", to: "mails", limit: 1 });
    },
    "RaftKvQueueStuck",
  ],
};

test("Queues raise the right alert, whether the token may read them or not", { skip }, async () => {
  const tests = [];
  for (const [name, [story, alertname]] of Object.entries(STORIES)) {
    for (const mayRead of [true, false]) {
      const scrapes = await scrapesOf(story, mayRead);
      assert.equal([...scrapes.keys()].join().includes("queue="), mayRead, name);
      const expr = `group by (alertname) (ALERTS{alertstate="firing"}) # ${name}, ${mayRead}`;
      const fired =
        alertname === undefined ? [] : [{ labels: `{alertname="${alertname}"}`, value: 1 }];
      tests.push({
        interval: "1m",
        input_series: Array.from(scrapes, ([series, values]) => ({
          series,
          values: values.join(" "),
        })),
        promql_expr_test: [{ expr, eval_time: `${MINUTES}m`, exp_samples: fired }],
      });
    }
  }
  assert.equal(problemWithRules(tests), undefined);
});
