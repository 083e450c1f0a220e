/**
 * Compares collections with a reference model. Replicas with different stores apply the same log,
 * and one of them restarts from snapshots. All replicas must give the same answers, have equal
 * hashes, and end with equal snapshots.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import { sized } from "../../../../raft/testing/sized.ts";
import { EngineStore } from "../../1-store/engine-store/engine-store.ts";
import { SkipListEngine } from "../../1-store/engines/index.ts";
import { openMemoryStore } from "../../1-store/memory/memory-store.ts";
import type { OpenStore } from "../../1-store/records/record-store.ts";
import { encodeRun } from "../../2-commands/command/wide-command.ts";
import type { KvResult } from "../../2-commands/results/result.ts";
import type { HeldState } from "../../4-read-only/reader/reader.ts";
import { KvStateMachine } from "../../5-machine/kv-state-machine.ts";
import { captureChunks, LogWriter, restoreFrom } from "../../testing/entries.ts";
import { ModelledCollections } from "./testing/model.ts";

const openEngineStore: OpenStore = (...parts) => new EngineStore(new SkipListEngine(), ...parts);

function open(store: OpenStore): KvStateMachine {
  return new KvStateMachine({ featureLevelMax: 5, openStore: store });
}

function resultOf(result: KvResult): unknown {
  assert(result.kind === "run", result.kind);
  return result.results[0];
}

/** Compares only the fields that the model predicts. */
function assertAnswer(found: unknown, expected: object | undefined): void {
  if (expected === undefined) return;
  assert(typeof found === "object" && found !== null);
  const same = Object.fromEntries(Object.entries(found).filter(([name]) => name in expected));
  assert.deepEqual(same, expected);
}

/** A snapshot that is written while the state changes, and its expected chunks. */
interface Held {
  readonly capture: HeldState;
  readonly expected: readonly Uint8Array[];
}

function hold(machine: KvStateMachine): Held {
  return { capture: machine.capture(), expected: captureChunks(machine) };
}

function release({ capture, expected }: Held): void {
  assert.deepEqual(
    [...capture.chunks()].filter(({ length }) => length > 0),
    expected,
  );
  capture.release();
}

function run(seed: number, entries: number): void {
  const random = new SeededRandom(seed);
  const model = new ModelledCollections(random);
  const steady = new LogWriter(open(openMemoryStore));
  const onDisk = new LogWriter(open(openEngineStore));
  let restless = new LogWriter(open(openEngineStore));
  for (const log of [steady, onDisk, restless]) log.raiseLevel(5);
  let held = [steady, onDisk].map(({ machine }) => hold(machine));
  for (let entry = 0; entry < entries; entry += 1) {
    const waitMs = random.below(10) === 0 ? random.below(100) : 0;
    model.wait(steady.time + waitMs);
    const drawn = Array.from({ length: 1 + random.below(5) }, () => {
      const operation = model.draw();
      return { operation, expected: model.do(operation) };
    });
    const commands = drawn.map(({ operation }) =>
      encodeRun([{ kind: "operation", operation }], {}),
    );
    const answers = [steady, onDisk, restless].map((log) => {
      log.wait(waitMs);
      return log.applyTogether(commands).map(resultOf);
    });
    try {
      for (const [at, { expected }] of drawn.entries()) assertAnswer(answers[0]?.[at], expected);
      assert.deepEqual(answers[1], answers[0]);
      assert.deepEqual(answers[2], answers[0]);
      assert.deepEqual(onDisk.machine.hash, steady.machine.hash);
      assert.deepEqual(restless.machine.hash, steady.machine.hash);
      assert.equal(onDisk.machine.recordBytes, steady.machine.recordBytes);
    } catch (cause) {
      const what = JSON.stringify(drawn, plain);
      throw new Error(`seed ${seed}, entry ${entry}: ${what}`, { cause });
    }
    if (random.below(5) === 0) steady.machine.tidy();
    if (random.below(20) > 0) continue;
    for (const one of held) release(one);
    held = [steady, onDisk].map(({ machine }) => hold(machine));
    const restored = open(random.below(2) === 0 ? openMemoryStore : openEngineStore);
    restoreFrom(restored, captureChunks(restless.machine));
    restless = new LogWriter(restored, restless.time, restless.index);
  }
  for (const one of held) release(one);
  const chunks = captureChunks(steady.machine);
  assert.deepEqual(captureChunks(onDisk.machine), chunks, `seed ${seed}`);
  assert.deepEqual(captureChunks(restless.machine), chunks, `seed ${seed}`);
}

function plain(_name: string, value: unknown): unknown {
  return typeof value === "bigint" ? String(value) : value;
}

test("collections behave like the model, on replicas with any store", () => {
  for (let seed = 1; seed <= sized(4, 12); seed += 1) run(seed, 120);
});
