/**
 * Compares the state machine with a model that is obviously correct: a Map that is sorted on
 * demand. Two replicas apply the same log, one of them in batches and with restarts from snapshots.
 * At the end all three must agree, and the replicas' snapshots must be equal byte for byte.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type CommandEntry, SeededRandom } from "../../../raft/index.ts";
import { sized } from "../../../raft/testing/sized.ts";
import type { KvRecord } from "../1-store/records/record.ts";
import { encodeDelete, encodePut, type PlainCondition } from "../2-commands/command/command.ts";
import type { KvResult } from "../2-commands/results/result.ts";
import { byteString, captureChunks, commandEntry, restoreFrom } from "../testing/entries.ts";
import { KvStateMachine } from "./kv-state-machine.ts";

const KEYS = ["a", "a/b", "B", "__proto__", "constructor", "é", "\uff5e", "😀", "\x00", "1", "10"]
  .map(byteString)
  .concat("\xff", "\xfe\xff");
const TYPES = ["json", "text", "binary"] as const;

type Model = { revision: number; readonly records: Map<string, KvRecord> };

interface Write {
  readonly kind: "put" | "delete";
  readonly key: string;
  readonly value: string;
  readonly type: (typeof TYPES)[number];
  readonly condition: PlainCondition;
  readonly wantPrevious: boolean;
}

function holds(condition: PlainCondition, current: KvRecord | undefined): boolean {
  if (condition.kind === "exists") return current !== undefined;
  if (condition.kind === "absent") return current === undefined;
  if (condition.kind === "revision") return current?.revision === condition.revision;
  return true;
}

function applyToModel(model: Model, write: Write): KvResult {
  const current = model.records.get(write.key);
  if (!holds(write.condition, current)) {
    const { revision } = model;
    return { kind: "condition-failed", revision, currentRevision: current?.revision ?? 0, current };
  }
  const previous = write.wantPrevious ? { previous: current } : {};
  if (write.kind === "delete") {
    if (current === undefined) return { kind: "deleted", deleted: 0, revision: model.revision };
    model.revision += 1;
    model.records.delete(write.key);
    return { kind: "deleted", deleted: 1, revision: model.revision, ...previous };
  }
  model.revision += 1;
  const revision = model.revision;
  const createRevision = current?.createRevision ?? revision;
  const version = (current?.version ?? 0) + 1;
  const { value, type } = write;
  const numbers = { revision, createRevision, version };
  model.records.set(write.key, {
    value,
    type,
    ...numbers,
    lease: 0,
    expiresAt: 0,
    time: 0,
    principal: 0,
  });
  return { kind: "put", ...numbers, ...previous };
}

function pick<T>(random: SeededRandom, values: readonly T[]): T {
  const value = values[random.below(values.length)];
  assert(value !== undefined);
  return value;
}

function randomWrite(random: SeededRandom, revision: number): Write {
  const conditions: readonly PlainCondition[] = [
    { kind: "none" },
    { kind: "none" },
    { kind: "exists" },
    { kind: "absent" },
    { kind: "revision", revision: Math.max(0, revision - random.below(5)) },
  ];
  const length = random.below(10) === 0 ? 3_000 : random.below(20);
  return {
    kind: random.below(3) === 0 ? "delete" : "put",
    key: pick(random, KEYS),
    value: String.fromCharCode(...Array.from({ length }, () => random.below(256))),
    type: pick(random, TYPES),
    condition: pick(random, conditions),
    wantPrevious: random.below(2) === 0,
  };
}

function encode(write: Write): Uint8Array {
  const { key, type, condition, wantPrevious } = write;
  if (write.kind === "delete") return encodeDelete({ key, condition, wantPrevious });
  const value = Buffer.from(write.value, "latin1");
  return encodePut({ key, value, type, condition, wantPrevious });
}

function plain(value: unknown): unknown {
  return JSON.parse(JSON.stringify(value));
}

function run(seed: number): void {
  const random = new SeededRandom(seed);
  const model: Model = { revision: 0, records: new Map() };
  const steady = new KvStateMachine();
  let restless = new KvStateMachine();
  let batch: CommandEntry[] = [];
  const answers: KvResult[] = [];
  for (let index = 1; index <= 300; index += 1) {
    const write = randomWrite(random, model.revision);
    const entry = commandEntry(index, index * 3, encode(write));
    const expected = applyToModel(model, write);
    steady.apply([entry], (_entry, _ordinal, result) => answers.push(result));
    assert.deepEqual(plain(answers.at(-1)), plain(expected), `seed ${seed}, index ${index}`);
    batch.push(entry);
    if (random.below(8) === 0) {
      restless.apply(batch, () => {});
      batch = [];
      const restored = new KvStateMachine();
      restoreFrom(restored, captureChunks(restless));
      restless = restored;
    }
  }
  restless.apply(batch, () => {});
  assert.equal(answers.length, 300);

  const everything = { start: "", end: undefined, limit: 1e6, bytesMax: 1e9 };
  const expected = [...model.records]
    .sort(([a], [b]) => Buffer.compare(Buffer.from(a, "latin1"), Buffer.from(b, "latin1")))
    .map(([key, record]) => ({ key, record }));
  for (const machine of [steady, restless]) {
    assert.equal(machine.revision, model.revision, `seed ${seed}`);
    assert.equal(machine.reader.keyCount, model.records.size, `seed ${seed}`);
    assert.deepEqual(plain(machine.reader.list(everything).items), plain(expected), `seed ${seed}`);
  }
  assert.deepEqual(captureChunks(steady), captureChunks(restless), `seed ${seed}`);
}

test("replicas agree with the model, and end with identical snapshots", () => {
  for (let seed = 1; seed <= sized(12, 40); seed += 1) run(seed);
});
