/** What the list of queues and their metrics cost, and which names they show. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { ManualClock } from "../../../storage/testing/manual-clock.ts";
import { EngineStore } from "../../kv/1-store/engine-store/engine-store.ts";
import { SkipListEngine } from "../../kv/1-store/engines/index.ts";
import type { OpenStore } from "../../kv/1-store/records/record-store.ts";
import type { Operation } from "../../kv/2-commands/command/operation.ts";
import { encodeOperation, FEATURE_LEVEL_MAX, KvStateMachine, keyIn } from "../../kv/index.ts";
import { captureChunks, LogWriter, restoreFrom } from "../../kv/testing/entries.ts";
import { QueueCensus } from "./queue-figures.ts";

const clocks = { clusterTime: 0, wallTimeMs: 0 };
const onEngine: OpenStore = (...parts) => new EngineStore(new SkipListEngine(), ...parts);

function opened(machine = new KvStateMachine({})) {
  const log = new LogWriter(machine);
  log.raiseLevel(FEATURE_LEVEL_MAX);
  const apply = (operation: Operation<string>) => log.apply(encodeOperation(operation, {}));
  const add = (key: string) =>
    apply({ kind: "change-queue", key, change: { does: "add", value: "job", delayMs: 5_000_000 } });
  const push = (key: string) =>
    apply({ kind: "push", key, end: "last", onlyExisting: false, values: ["item"] });
  return { machine, apply, add, push };
}

/** The clock's `soon` runs by itself, and its time stands still. */
function scraper({ reader }: KvStateMachine) {
  const clock = Object.assign(new ManualClock(), { soon: setImmediate });
  const census = new QueueCensus({ reader, clocks }, clock);
  const scrape = async (mayRead = (_key: string) => true) =>
    (await census.series(mayRead)).map(
      ({ labels, counts }) => `${Object.values(labels).join("/")}=${counts.delayed}`,
    );
  return { clock, scrape };
}

test("queues from a snapshot are found by one search, also while keys are renamed", async () => {
  const source = opened();
  for (let list = 0; list < 450; list += 1) source.push(`list ${list}`);
  for (const key of ["b", "z", keyIn(15, "c")]) source.add(key);
  for (const options of [{}, { openStore: onEngine }]) {
    const machine = new KvStateMachine(options);
    restoreFrom(machine, captureChunks(source.machine));
    const keys = machine.reader.withCollections;
    keys.searchQueues(200);
    assert.equal(keys.queueIndex.isComplete, false);
    const rename = { kind: "rename", key: "z", to: "a", isReplacing: true } as const;
    new LogWriter(machine, 1_000_000, 1_000).apply(encodeOperation(rename, {}));
    assert.deepEqual(await scraper(machine).scrape(), ["0/a=1", "0/b=1", "15/c=1"]);
    assert.equal(keys.queueIndex.isComplete, true);
  }
});

test("a scrape looks at no other key", async (context) => {
  const { machine, add, push } = opened();
  add("q");
  for (let list = 0; list < 50; list += 1) push(`list ${list}`);
  const search = context.mock.method(machine.reader.withCollections, "searchQueues");
  const queue = context.mock.method(machine.reader.withCollections, "queue");
  assert.deepEqual(await scraper(machine).scrape(), ["0/q=1"]);
  assert.equal(search.mock.callCount(), 0);
  assert.deepEqual(new Set(queue.mock.calls.map((call) => call.arguments[0])), new Set(["q"]));
});

test("names that are secret, long or not text are among the others", async () => {
  const { machine, add } = opened();
  for (const key of ["open", "secret", "\xff", "x".repeat(201)]) add(key);
  assert.deepEqual(await scraper(machine).scrape((key) => key !== "secret"), ["0/open=1", "=3"]);
});

test("of many queues, 100 are named, and their count is used again for a while", async (context) => {
  const { machine, add } = opened();
  for (let queue = 0; queue < 600; queue += 1) add(`q${queue}`);
  const { clock, scrape } = scraper(machine);
  const first = await scrape();
  assert.deepEqual([first.length, first.at(-1)], [101, "=500"]);
  add("q599");
  const queue = context.mock.method(machine.reader.withCollections, "queue");
  assert.deepEqual([await scrape(), queue.mock.callCount()], [first, 0]);
  clock.advance(600);
  assert.equal((await scrape()).at(-1), "=501");
});
