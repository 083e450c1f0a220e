/** Queues in the log: what a claim costs, and that replicas agree. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import { EngineStore } from "../../1-store/engine-store/engine-store.ts";
import { SkipListEngine } from "../../1-store/engines/index.ts";
import { openMemoryStore } from "../../1-store/memory/memory-store.ts";
import type { LoadedStore, OpenStore } from "../../1-store/records/record-store.ts";
import type { QueueChange } from "../../2-commands/command/queue-operation.ts";
import type { StreamChange } from "../../2-commands/command/stream-operation.ts";
import {
  encodeOperation,
  encodeTransaction,
  isKnownWide,
} from "../../2-commands/command/wide-command.ts";
import { KvStateMachine } from "../../5-machine/kv-state-machine.ts";
import { captureChunks, LogWriter, restoreFrom } from "../../testing/entries.ts";
import { LEVEL_6, LEVEL_7, LEVEL_8 } from "../../testing/levels.ts";
import { ZERO_ID } from "../formats/stream-id.ts";
import { QueueDraws } from "./testing/queue-draws.ts";

const CLAIM = {
  does: "claim",
  limit: 1,
  bytesMax: 1_000_000,
  visibilityMs: 1_000,
  hasReceipts: true,
  onlyPending: false,
  deadLetter: undefined,
} as const;
const ADD = {
  does: "add",
  id: { kind: "now" },
  value: "job",
  onlyExisting: false,
  trim: undefined,
} as const;
const LATER = { does: "add", value: "later", delayMs: 5_000 } as const;
const onEngine: OpenStore = (...parts) => new EngineStore(new SkipListEngine(), ...parts);

function opened(open: OpenStore = openMemoryStore, level = LEVEL_7) {
  const log = new LogWriter(new KvStateMachine({ featureLevelMax: LEVEL_8, openStore: open }));
  log.raiseLevel(level);
  const stream = (change: StreamChange<string>) =>
    log.apply(encodeOperation({ kind: "change-stream", key: "q", change }, {}));
  const queue = (change: QueueChange<string>) => {
    const result = log.apply(encodeOperation({ kind: "change-queue", key: "q", change }, {}));
    assert(result.kind === "elements", result.kind);
    return result;
  };
  return { log, stream, queue };
}

test("a claim visits as many records with 600 claimed and delayed jobs as with 6", () => {
  const visitsBeside = (jobs: number): number => {
    let visits = 0;
    const beside: LoadedStore["beside"] = (_place, sum, ends) => {
      const store = openMemoryStore(sum, ends);
      const scan = store.scan.bind(store);
      store.scan = (range, visit) => scan(range, (record) => ++visits > 0 && visit(record));
      return store;
    };
    const { stream, queue } = opened((...parts) =>
      Object.assign(openMemoryStore(...parts), { beside }),
    );
    for (let job = 0; job < 2 * jobs; job += 1) stream(ADD);
    for (const hasReceipts of [true, false]) queue({ ...CLAIM, limit: jobs, hasReceipts });
    // Behind a waiting job, the group cannot pass the delayed jobs when they are added.
    stream(ADD);
    for (let job = 0; job < jobs; job += 1) queue(LATER);
    queue(CLAIM);
    stream(ADD);
    visits = 0;
    assert.equal(queue(CLAIM).items[0]?.value, "job");
    assert.ok(visits > 0);
    return visits;
  };
  assert.equal(visitsBeside(200), visitsBeside(2));
});

test("a claim finds each job between series of delayed jobs, also on an engine", () => {
  for (const open of [openMemoryStore, onEngine]) {
    const { stream, queue } = opened(open);
    const series = [0, 1, 2, 3, 4, 5, 7, 8, 9, 0, 600, 1];
    for (const length of series) {
      stream({ ...ADD, value: `${length}` });
      for (let job = 0; job < length; job += 1) queue(LATER);
    }
    assert.deepEqual(
      queue({ ...CLAIM, limit: 99 }).items.map((job) => Number(job?.value)),
      series,
    );
  }
});

test("jobs claimed below level 7 are indexed in steps, and all are delivered again", () => {
  const { log, stream, queue } = opened(openMemoryStore, LEVEL_6);
  for (let job = 0; job < 600; job += 1) stream(ADD);
  stream({ does: "create-group", group: "workers", after: ZERO_ID, read: 0, makesStream: false });
  stream({ does: "deliver", group: "workers", consumer: "http", limit: 600, isForgotten: false });
  assert.throws(() => queue(CLAIM), /malformed/u);
  log.raiseLevel(LEVEL_7);
  log.wait(1_000);
  const claims = [1, 2, 3].map(() => queue({ ...CLAIM, limit: 600 }));
  assert.deepEqual(
    claims.map(({ items, isMore }) => `${items.length} ${isMore}`),
    ["0 true", "500 true", "100 false"],
  );
});

test("a leader knows from the header that the operation needs level 7", () => {
  const [, kind = 0, flags = 0] = encodeOperation(
    { kind: "change-queue", key: "q", change: LATER },
    {},
  );
  assert.deepEqual(
    [LEVEL_6, LEVEL_7].map((level) => isKnownWide(kind, flags, level)),
    [false, true],
  );
});

test("a replica on an engine that restarts from snapshots equals one in memory (seed 1)", () => {
  const draws = new QueueDraws(new SeededRandom(1));
  const { log } = opened();
  let other = opened(onEngine).log;
  for (let step = 0; step < 600; step += 1) {
    const operation = draws.draw();
    const command = encodeOperation(operation, {});
    const result = log.apply(command);
    assert.deepEqual(other.apply(command), result, `step ${step}`);
    assert.equal(other.machine.hash.value, log.machine.hash.value, `step ${step}`);
    draws.learn(operation, result);
    for (const each of [log, other]) each.wait(30);
    if (step > 20 && step % 25 > 0) continue;
    const { machine } = opened(onEngine).log;
    restoreFrom(machine, captureChunks(other.machine));
    other = new LogWriter(machine, log.time, log.index);
  }
});

test("transactions with jobs do the same in memory and on an engine that restarts (seed 2)", () => {
  const draws = new QueueDraws(new SeededRandom(2));
  const { log } = opened(openMemoryStore, LEVEL_8);
  let other = opened(onEngine, LEVEL_8).log;
  for (let step = 0; step < 400; step += 1) {
    const operation = step % 2 === 0 ? undefined : draws.draw();
    const command = operation
      ? encodeOperation(operation, {})
      : encodeTransaction(draws.drawTransaction(), {});
    const result = log.apply(command);
    assert.deepEqual(other.apply(command), result, `step ${step}`);
    assert.equal(other.machine.hash.value, log.machine.hash.value, `step ${step}`);
    if (operation) draws.learn(operation, result);
    for (const each of [log, other]) each.wait(30);
    if (step > 20 && step % 25 > 0) continue;
    const { machine } = opened(onEngine, LEVEL_8).log;
    restoreFrom(machine, captureChunks(other.machine));
    other = new LogWriter(machine, log.time, log.index);
  }
});

test("a transaction with a job is not executed below level 8", () => {
  const job = { kind: "add-job", key: "q", value: "job", delayMs: 0, atMs: 0 } as const;
  const command = encodeTransaction({ compares: [], whenMet: [], otherwise: [job] }, {});
  assert.equal(opened().log.apply(command).kind, "malformed");
});
