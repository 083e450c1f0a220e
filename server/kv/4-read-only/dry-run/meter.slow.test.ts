/**
 * What the meter counts decides whether a command in a log of feature level 6 or higher was
 * executed, deferred or refused. So no digest here may ever change, not even because an operation
 * has become cheaper.
 */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { featuresAt } from "../../../platform/features.ts";
import { EngineStore } from "../../1-store/engine-store/engine-store.ts";
import { SkipListEngine } from "../../1-store/engines/index.ts";
import { HashSum } from "../../1-store/hashes/hash-sum.ts";
import { openMemoryStore } from "../../1-store/memory/memory-store.ts";
import type { OpenStore } from "../../1-store/records/record-store.ts";
import { decodeCommand } from "../../2-commands/command/command-decoder.ts";
import type { Operation } from "../../2-commands/command/operation.ts";
import { ENCODINGS } from "../../2-commands/command/operation-encodings.ts";
import { SAMPLE_COMMANDS, sampleWith } from "../../2-commands/command/testing/sample-commands.ts";
import { sampleOperation } from "../../2-commands/command/testing/sample-operations.ts";
import { encodeOperation, encodeRun } from "../../2-commands/command/wide-command.ts";
import type { KvResult } from "../../2-commands/results/result.ts";
import { drawOnList } from "../../3-execution/collections/testing/list-draws.ts";
import { ModelledCollections } from "../../3-execution/collections/testing/model.ts";
import { drawOnStream } from "../../3-execution/collections/testing/stream-draws.ts";
import { budgetAt, DEFAULT_BUDGET } from "../../3-execution/limits/budget.ts";
import { limitsOf } from "../../3-execution/limits/limits.ts";
import { QueueDraws } from "../../3-execution/queues/testing/queue-draws.ts";
import { RecordExecutor } from "../../3-execution/transaction/executor.ts";
import { emptyRecords } from "../../3-execution/transaction/record-state.ts";
import { BudgetedCommands } from "../../5-machine/budgeted-commands.ts";
import { DueRemovals } from "../../5-machine/due-removals.ts";
import { LEVEL_6, LEVEL_8, LEVEL_12 } from "../../testing/levels.ts";
import { digestOf, outcomeOf, Samples } from "../../testing/samples.ts";
import { boundOf, namedIn } from "./bounds.ts";
import { Meter, shortWorkOf } from "./meter.ts";

const KIB = 1024;
const MIB = 1024 * KIB;
const STORES: Readonly<Record<string, OpenStore>> = {
  memory: openMemoryStore,
  engine: (...parts) => new EngineStore(new SkipListEngine(), ...parts),
};

/** Executes commands, and keeps their metered calls, work and results under the given name. */
class Recorder {
  readonly #texts = new Map<string, string[]>();
  readonly #executor: RecordExecutor;
  readonly #calls: unknown[] = [];
  #index = 0;

  constructor(t: TestContext, open: OpenStore, level = LEVEL_6) {
    this.#executor = new RecordExecutor(emptyRecords(new HashSum(), open), () => {});
    this.#executor.atLevel(level);
    const calls = this.#calls;
    for (const name of ["spend", "expect", "keyChanged"] as const) {
      const original: Meter["keyChanged"] = Meter.prototype[name];
      Meter.prototype[name] = function (amount: number, surplusBytes?: number) {
        calls.push(name, amount);
        original.call(this, amount, surplusBytes);
      };
      t.after(() => Object.assign(Meter.prototype, { [name]: original }));
    }
  }

  /** In a long entry, even the smallest step is metered. */
  execute(name: string, bytes: Buffer, isLong: boolean): KvResult | undefined {
    const command = decodeCommand(bytes);
    if (command.kind !== "run" && command.kind !== "nested") return undefined;
    const executor = this.#executor;
    const index = ++this.#index;
    const due = new DueRemovals({ executor });
    const commands = Object.assign(new BudgetedCommands({ executor }, due), { isLong });
    executor.begin({ time: index, wallMs: index, index, author: 0 });
    const result =
      command.kind === "run" ? commands.run(command) : commands.nested(command.transaction, 0);
    executor.end(isLong);
    const bounds = command.kind === "run" && [
      command.run.map((part) => boundOf(part)),
      command.run.map(namedIn),
    ];
    const texts = this.#texts.get(name) ?? [];
    texts.push(outcomeOf(() => [this.#calls.splice(0), commands.work, bounds, result]));
    this.#texts.set(name, texts);
    return result;
  }

  /** No run has an operation on a queue, so the meter sees only what the operation leaves. */
  executeUnmetered(bytes: Buffer): KvResult {
    const command = decodeCommand(bytes);
    assert(command.kind === "operation");
    const index = ++this.#index;
    this.#executor.begin({ time: index, wallMs: index, index, author: 0 });
    const result = this.#executor.executeAlone(command, 0, limitsOf(DEFAULT_BUDGET, true));
    this.#executor.end(false);
    assert(result.kind !== "block");
    return result;
  }

  digests(): Readonly<Record<string, string>> {
    return Object.fromEntries([...this.#texts].map(([name, texts]) => [name, digestOf(texts)]));
  }
}

function digestsOf(recorder: Recorder, seed: number): Readonly<Record<string, string>> {
  const samples = new Samples(seed);
  const model = new ModelledCollections(samples);
  const draw = (): Operation<string> =>
    samples.either<Operation<string>>(
      () => sampleOperation(samples),
      () => sampleOperation(samples),
      () => drawOnList(samples),
      () => drawOnStream(samples),
      () => model.draw(),
    );
  for (let step = 0; step < 6_000; step += 1) {
    const operation = draw();
    const alone = encodeRun([{ kind: "operation", operation }], {});
    recorder.execute(operation.kind, alone, samples.below(4) > 0);
    if (step % 4 > 0) continue;
    recorder.execute("runs", sampleWith(samples, draw, {}), samples.flag());
    recorder.execute("nested", SAMPLE_COMMANDS[4](samples), samples.flag());
  }
  return recorder.digests();
}

const DIGESTS = {
  add: "ed5374f721257fb8",
  "add-decimal": "5bf57151f872c239",
  "add-to-element": "09ae65ed1b102c08",
  append: "b574ef31163efecb",
  "change-stream": "ab37d0a134d232b8",
  copy: "741ca046988e6118",
  delete: "0099285367654f0e",
  "delete-range": "3c0f16a5d94def8d",
  describe: "a88c0bf8018a2196",
  elements: "6063f77ce5a01d84",
  get: "8999beff3918bfe3",
  "insert-item": "55762ec1f37511f9",
  "move-item": "37cdf2b294cfe388",
  nested: "c0dd05c0fc92d412",
  push: "20448706618e2464",
  put: "dd862690414926ce",
  range: "5067271d29b25543",
  rank: "c0a0f1006aa478d8",
  "read-stream": "0f0b0460f847ae41",
  "remove-items": "26d2954f44dd6dc3",
  rename: "1c327d70644b456c",
  runs: "16e0dfcf07a6efbe",
  "set-bit": "4b51e6301fc5f07f",
  "set-elements": "53014443fa4c3db8",
  "set-expiry": "4bfb1b8d824236f8",
  "set-item": "231105579e71dce0",
  "set-range": "3fb9d2fa9a84e76c",
  take: "7c0adccd43ef8bc2",
  trim: "286b0ed2c1359764",
};

for (const [store, open] of Object.entries(STORES)) {
  test(`every operation keeps its metered calls, work and result (${store}, seed 1)`, (t) => {
    const digests = digestsOf(new Recorder(t, open), 1);
    assert.deepEqual(digests, DIGESTS);
    const released = Object.entries(ENCODINGS).filter(([, { level }]) => level <= LEVEL_6);
    for (const [kind] of released) assert.ok(kind in digests, kind);
  });
}

const STREAM_STEPS = 10_000;
/** Release 1.1.0 computed these. */
const DIGESTS_OF_STREAMS = {
  "change-stream": "ece5f14b44a427b8",
  delete: "918fa7a5f6097c31",
  copy: "4c058df9f3c3d1b5",
  "read-stream": "aa7d451a9fc54cfa",
  elements: "87dda350eb7da68b",
};

test("searches that pass over young pending entries keep their work at level 12 (seed 2)", (t) => {
  const recorder = new Recorder(t, openMemoryStore, LEVEL_12);
  const samples = new Samples(2);
  for (let step = 0; step < STREAM_STEPS; step += 1) {
    let operation = drawOnStream(samples);
    if (operation.kind === "read-stream" && operation.part.part === "pending") {
      const until = Math.max(0, step - samples.below(200));
      operation = { ...operation, part: { ...operation.part, until } };
    }
    recorder.execute(operation.kind, encodeRun([{ kind: "operation", operation }], {}), true);
  }
  assert.deepEqual(recorder.digests(), DIGESTS_OF_STREAMS);
});

const QUEUE_STEPS = 6_000;
/** Release 1.1.0 computed these. */
const DIGESTS_OF_QUEUES = {
  "change-stream": "7d18b0e4c187a455",
  "read-stream": "a56e4eb373a0b477",
  delete: "ad8e8c0c9bcdc9b6",
  jobs: "f7fc0f7d98454abb",
};

test("stream commands on a queue with workers keep their work at level 12 (seed 3)", (t) => {
  const recorder = new Recorder(t, openMemoryStore, LEVEL_12);
  const draws = new QueueDraws(new Samples(3));
  for (let step = 0; step < QUEUE_STEPS; step += 1) {
    const operation = draws.draw(LEVEL_12);
    if (operation.kind === "change-queue") {
      draws.learn(operation, recorder.executeUnmetered(encodeOperation(operation, {})));
    } else {
      recorder.execute(operation.kind, encodeRun([{ kind: "operation", operation }], {}), true);
    }
    if (step % 10 > 0) continue;
    const transaction = draws.drawTransaction();
    recorder.execute("jobs", encodeRun([{ kind: "transaction", transaction }], {}), true);
  }
  assert.deepEqual(recorder.digests(), DIGESTS_OF_QUEUES);
});

/** Executes the operation in an ordinary entry and in a long one. Returns the kinds of results. */
function inBothEntries(recorder: Recorder, name: string, operation: Operation<string>): string {
  const command = encodeRun([{ kind: "operation", operation }], {});
  const kinds = [false, true].map((isLong) => {
    const result = recorder.execute(name, command, isLong);
    return result?.kind === "run" ? result.results[0]?.kind : result?.kind;
  });
  return kinds.join(" ");
}

const DIGESTS_OF_LEVEL_8 = {
  edit: "75184690fe789be8",
  "large write": "bc200d5e763c564c",
  "long key": "5ccc0d5c7e67d473",
};

for (const [store, open] of Object.entries(STORES)) {
  test(`long keys, edits and large writes keep their work at level 8 (${store})`, (t) => {
    const recorder = new Recorder(t, open, LEVEL_8);
    const writing = { kind: "set-range", value: "v", onlyLength: true } as const;
    for (const length of [1_024, 1_025, 1_087, 1_088, 16_384]) {
      const key = "k".repeat(length);
      const written = inBothEntries(recorder, "long key", { ...writing, key, offset: 0 });
      assert.equal(written, "number number");
      assert.equal(inBothEntries(recorder, "long key", { kind: "get", key }), "record record");
    }
    for (const offset of [64 * KIB - 1, 64 * KIB, 0, 70_000]) {
      const edits: readonly Operation<string>[] = [
        { ...writing, key: "edited", offset },
        { kind: "set-bit", key: "edited", offset, bit: 1 },
        { kind: "append", key: "edited", value: "", onlyLength: true },
      ];
      for (const edit of edits)
        assert.equal(inBothEntries(recorder, "edit", edit), "number number");
    }
    const gap = { ...writing, key: "large", offset: 4 * MIB + 1 };
    assert.equal(inBothEntries(recorder, "large write", gap), "deferred number");
    assert.deepEqual(recorder.digests(), DIGESTS_OF_LEVEL_8);
  });
}

test("from level 8 on, a write above 4 MiB counts 64 KiB less against the budget", () => {
  const budget = budgetAt(featuresAt(LEVEL_8), { setting: () => undefined });
  for (const [written, counted] of [
    [4 * MIB, 4 * MIB],
    [4 * MIB + 1, 4 * MIB + 1 - 64 * KIB],
  ] as const) {
    const meter = new Meter(budget, "long");
    meter.keyChanged(written);
    assert.equal(meter.hasRoomFor(0, 32 * MIB - counted, 0), true);
    assert.equal(meter.hasRoomFor(0, 32 * MIB - counted + 1, 0), false);
  }
});

test("the meter keeps the amounts of work at which it defers and refuses", () => {
  assert.deepEqual(DEFAULT_BUDGET, { elementsMax: 200_000, bytesMax: 33_554_432 });
  assert.equal(shortWorkOf(DEFAULT_BUDGET), 24_000);
  const examined = { limit: "examined", most: 40_000_000 };
  for (const [extent, most, stop] of [
    ["short", 24_000, "long"],
    ["long", 44_718_592, examined],
  ] as const) {
    const meter = new Meter(DEFAULT_BUDGET, extent);
    meter.spend(most);
    assert.equal(meter.stop, undefined);
    meter.spend(1);
    assert.deepEqual(meter.stop, stop);
  }
});
