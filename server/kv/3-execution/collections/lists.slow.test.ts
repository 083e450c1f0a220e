/**
 * Compares lists with arrays. Replicas with different stores apply the same log, and must answer
 * the same and have equal hashes.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import { pick } from "../../../../raft/testing/dice.ts";
import { EngineStore } from "../../1-store/engine-store/engine-store.ts";
import { SkipListEngine } from "../../1-store/engines/index.ts";
import { openMemoryStore } from "../../1-store/memory/memory-store.ts";
import type { OpenStore } from "../../1-store/records/record-store.ts";
import type { ListOperation } from "../../2-commands/command/list-operation.ts";
import type { Operation } from "../../2-commands/command/operation.ts";
import { encodeRun } from "../../2-commands/command/wide-command.ts";
import type { OperationResult } from "../../2-commands/results/result.ts";
import { KvStateMachine } from "../../5-machine/kv-state-machine.ts";
import { captureChunks, LogWriter, restoreFrom } from "../../testing/entries.ts";

const LEVEL = 5;
const KEYS = ["a", "b", "c"];
const VALUES = ["x", "y", "z", ""];
const RANKS = [0, 1, 2, 5, -1, -2, -5];

const openEngineStore: OpenStore = (...parts) => new EngineStore(new SkipListEngine(), ...parts);

function newLog(store: OpenStore): LogWriter {
  const log = new LogWriter(new KvStateMachine({ featureLevelMax: LEVEL, openStore: store }));
  log.raiseLevel(LEVEL);
  return log;
}

function answerOf(log: LogWriter, operation: Operation<string>): unknown {
  const result = log.apply(encodeRun([{ kind: "operation", operation }], {}));
  assert(result.kind === "run");
  return result.results[0];
}

function draw(random: SeededRandom): ListOperation<string> {
  const key = pick(random, KEYS);
  const value = pick(random, VALUES);
  const end = pick(random, ["first", "last"] as const);
  const operations: readonly ListOperation<string>[] = [
    { kind: "push", key, end, values: [value], onlyExisting: false },
    { kind: "push", key, end, values: [value, pick(random, VALUES), "last"], onlyExisting: false },
    { kind: "push", key, end, values: [value], onlyExisting: true },
    {
      kind: "move-item",
      key,
      to: pick(random, KEYS),
      end,
      from: pick(random, ["first", "last"] as const),
    },
    { kind: "set-item", key, rank: pick(random, RANKS), value },
    {
      kind: "insert-item",
      key,
      pivot: pick(random, VALUES),
      value,
      isBefore: pick(random, [true, false]),
    },
    {
      kind: "insert-item",
      key,
      pivot: pick(random, VALUES),
      value,
      isBefore: pick(random, [true, false]),
    },
    { kind: "remove-items", key, value, count: pick(random, [0, 1, 2, -1, -2]) },
    { kind: "trim", key, first: pick(random, RANKS), last: pick(random, RANKS) },
  ];
  return pick(random, operations);
}

type Lists = Map<string, readonly string[]>;

function within(rank: number, length: number): number {
  return rank < 0 ? length + rank : rank;
}

/** Changes the lists, and returns what the answer has to contain. */
function model(lists: Lists, operation: ListOperation<string>): Partial<OperationResult> {
  const { key } = operation;
  const items = [...(lists.get(key) ?? [])];
  const before = items.length;
  const keep = (name: string, list: readonly string[]): void => {
    if (list.length === 0) lists.delete(name);
    else lists.set(name, list);
  };
  switch (operation.kind) {
    case "push": {
      const isLeft = before === 0 && operation.onlyExisting;
      for (const value of isLeft ? [] : operation.values) {
        if (operation.end === "last") items.push(value);
        else items.unshift(value);
      }
      keep(key, items);
      return { kind: "changed", length: items.length, created: items.length - before };
    }
    case "move-item": {
      const value = operation.from === "first" ? items.shift() : items.pop();
      if (value === undefined) return { kind: "elements", count: 0, items: [] };
      keep(key, items);
      const target = [...(lists.get(operation.to) ?? [])];
      if (operation.end === "first") target.unshift(value);
      else target.push(value);
      keep(operation.to, target);
      return { kind: "elements", count: 1, items: [{ name: "", value, score: 0 }] };
    }
    case "set-item": {
      const rank = within(operation.rank, before);
      if (before === 0) return { kind: "refused", reason: "no-such-key" };
      if (rank < 0 || rank >= before) return { kind: "refused", reason: "out-of-range" };
      items[rank] = operation.value;
      keep(key, items);
      return { kind: "changed", length: before, created: 0, changed: 1 };
    }
    case "insert-item": {
      const rank = items.indexOf(operation.pivot);
      if (rank >= 0) items.splice(operation.isBefore ? rank : rank + 1, 0, operation.value);
      keep(key, items);
      return { kind: "changed", length: items.length, created: items.length - before };
    }
    case "remove-items": {
      const ordered = operation.count < 0 ? [...items].reverse() : items;
      let left = operation.count === 0 ? before : Math.abs(operation.count);
      const kept = ordered.filter((item) => item !== operation.value || left-- <= 0);
      keep(key, operation.count < 0 ? kept.reverse() : kept);
      return { kind: "elements", length: kept.length, count: before - kept.length };
    }
    case "trim": {
      const first = within(operation.first, before);
      const last = within(operation.last, before);
      const kept = items.filter((_item, rank) => rank >= first && rank <= last);
      keep(key, kept);
      return { kind: "elements", length: kept.length, count: before - kept.length };
    }
  }
}

function readAll(log: LogWriter, key: string): readonly string[] {
  const rank = { by: "rank", first: 0, last: -1, reverse: false } as const;
  const answer = answerOf(log, { kind: "elements", of: "list", key, pick: rank, shows: "all" });
  const { items } = answer as Extract<OperationResult, { kind: "elements" }>;
  return items.map((item) => item?.value ?? "");
}

test("lists behave like arrays, on replicas with any store", () => {
  for (let seed = 1; seed <= 10; seed += 1) {
    const random = new SeededRandom(seed);
    const logs = [newLog(openMemoryStore), newLog(openEngineStore)];
    const lists: Lists = new Map();
    for (let step = 0; step < 300; step += 1) {
      const operation = draw(random);
      const what = `seed ${seed}, step ${step}: ${JSON.stringify(operation)}`;
      const [answer, other] = logs.map((log) => answerOf(log, operation));
      const expected = model(lists, operation);
      assert.deepEqual({ ...(answer as object), ...expected }, answer, what);
      assert.deepEqual(other, answer, what);
      const [first, second] = logs.map(({ machine }) => machine);
      assert.deepEqual(second?.hash, first?.hash, what);
      assert.equal(second?.recordBytes, first?.recordBytes, what);
    }
    for (const log of logs) {
      for (const key of KEYS) assert.deepEqual(readAll(log, key), lists.get(key) ?? []);
    }
  }
});

test("a long list is trimmed at once, and later entries remove the trimmed items", () => {
  const log = newLog(openMemoryStore);
  const values = Array.from({ length: 4_000 }, (_, at) => String(at));
  for (let round = 0; round < 3; round += 1) {
    answerOf(log, { kind: "push", key: "a", end: "last", values, onlyExisting: false });
  }
  const bytes = log.machine.recordBytes;
  assert.deepEqual(answerOf(log, { kind: "trim", key: "a", first: 1, last: 3 }), {
    kind: "elements",
    length: 3,
    count: 11_997,
    items: [],
    isMore: false,
  });
  assert.deepEqual(readAll(log, "a"), ["1", "2", "3"]);
  for (let entries = 0; entries < 30; entries += 1) log.tick();
  assert(log.machine.recordBytes < bytes / 100);
});

test("a list that is emptied and refilled gets an unused id, also on a restarted replica", () => {
  const log = newLog(openMemoryStore);
  const push = (key: string, count: number) => {
    const values = Array.from({ length: count }, (_, at) => String(at));
    answerOf(log, { kind: "push", key, end: "last", values, onlyExisting: false });
  };
  push("one", 1);
  for (const part of [4_000, 4_000, 4_000]) push("many", part);
  push("other", 1);
  const restarted = new KvStateMachine({ featureLevelMax: LEVEL });
  restoreFrom(restarted, captureChunks(log.machine));
  const again = new LogWriter(restarted, log.time, log.index);
  const first: Operation<string> = { kind: "trim", key: "many", first: 1, last: 3 };
  const ends = { from: "first", end: "last" } as const;
  const second: Operation<string> = { kind: "move-item", key: "one", to: "one", ...ends };
  for (const replica of [log, again]) {
    for (const operation of [first, second]) answerOf(replica, operation);
    for (let entries = 0; entries < 30; entries += 1) replica.tick();
    assert.deepEqual(readAll(replica, "many"), ["1", "2", "3"], "the rest went alone");
    assert.deepEqual(readAll(replica, "one"), ["0"]);
  }
  assert.deepEqual(again.machine.hash, log.machine.hash);
});

test("500 items can be inserted next to the same pivot", () => {
  for (const isBefore of [true, false]) {
    const log = newLog(openMemoryStore);
    answerOf(log, { kind: "push", key: "a", end: "last", values: ["x", "y"], onlyExisting: false });
    const pivot = isBefore ? "y" : "x";
    for (let at = 0; at < 500; at += 1) {
      const value = String(at);
      const answer = answerOf(log, { kind: "insert-item", key: "a", pivot, value, isBefore });
      assert.equal((answer as { created: number }).created, 1);
    }
    const inserted = readAll(log, "a").slice(1, -1);
    assert.deepEqual(isBefore ? inserted : [...inserted].reverse(), [
      ...Array.from({ length: 500 }, (_, at) => String(at)),
    ]);
  }
});
