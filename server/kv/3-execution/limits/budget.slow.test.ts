import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import { pick } from "../../../../raft/testing/dice.ts";
import { EngineStore } from "../../1-store/engine-store/engine-store.ts";
import { SkipListEngine } from "../../1-store/engines/index.ts";
import { openMemoryStore } from "../../1-store/memory/memory-store.ts";
import type { LoadedStore, OpenStore } from "../../1-store/records/record-store.ts";
import type { Operation, Step } from "../../2-commands/command/operation.ts";
import {
  encodeLease,
  encodeNested,
  encodeRun,
  encodeSystemWrite,
} from "../../2-commands/command/wide-command.ts";
import { NEEDS_LONG_ENTRY } from "../../2-commands/results/deferrals.ts";
import type { KvResult } from "../../2-commands/results/result.ts";
import { Overlay } from "../../4-read-only/dry-run/overlay.ts";
import { KvStateMachine } from "../../5-machine/kv-state-machine.ts";
import { inOnePart, partsOf } from "../../5-machine/staging.ts";
import { captureChunks, commandEntry, LogWriter, restoreFrom } from "../../testing/entries.ts";
import { LEVEL_6 } from "../../testing/levels.ts";
import { drawOnList } from "../collections/testing/list-draws.ts";
import { ModelledCollections } from "../collections/testing/model.ts";
import { drawOnStream } from "../collections/testing/stream-draws.ts";
import { BUDGET_RECORDS } from "./budget.ts";

const openEngineStore: OpenStore = (...parts) => new EngineStore(new SkipListEngine(), ...parts);

function open(elementsMax = 200_000, store: OpenStore = openMemoryStore): LogWriter {
  const log = new LogWriter(new KvStateMachine({ openStore: store }));
  log.raiseLevel(LEVEL_6);
  const changes = [{ name: BUDGET_RECORDS.elementsMax, value: `${elementsMax}`, ttlMs: 0 }];
  log.apply(encodeSystemWrite({ compares: [], changes }));
  return log;
}

/** Applies a command as a leader would: again in a long entry if it is deferred. */
function settle(log: LogWriter, command: Uint8Array): KvResult {
  const result = log.apply(command);
  return result.kind === "deferred" ? log.apply(inOnePart(command)) : result;
}

function push(key: string, count: number, value = "x"): Operation<string> {
  const values = Array<string>(count).fill(value);
  return { kind: "push", key, end: "last", values, onlyExisting: false };
}

function stepOf(operation: Operation<string>): Step<string> {
  return { kind: "operation", operation };
}

function blockOf(...operations: readonly Operation<string>[]): Buffer {
  return encodeRun([{ kind: "block", compares: [], steps: operations.map(stepOf) }], {});
}

function excessOf(result: KvResult): string | undefined {
  const last = result.kind === "run" ? result.results.at(-1) : result;
  return last?.kind === "refused" && last.excess !== undefined
    ? `${last.excess.limit} ${last.excess.most}`
    : undefined;
}

test("a block has the same result as with a larger budget, or does nothing, on both stores", () => {
  const digest = createHash("sha256");
  const seen = new Map<string, number>();
  for (let seed = 1; seed <= 4; seed += 1) {
    const random = new SeededRandom(seed);
    const model = new ModelledCollections(random);
    const memory = open(4);
    const engine = open(4, openEngineStore);
    const roomy = open();
    const draws = [() => drawOnList(random), () => drawOnStream(random), () => model.draw()];
    for (let step = 0; step < 150; step += 1) {
      const what = `seed ${seed}, step ${step}`;
      const operations = Array.from({ length: 1 + random.below(5) }, () => pick(random, draws)());
      // A delivery takes what the budget allows, so its result depends on the budget.
      if (operations.some((one) => "change" in one && "limit" in one.change)) continue;
      const command = blockOf(...operations);
      const { revision } = memory.machine;
      const first = memory.apply(command);
      assert.deepEqual(engine.apply(command), first, what);
      const isLong = first.kind === "deferred";
      if (isLong) assert.equal(memory.machine.revision, revision, what);
      const result = isLong ? memory.apply(inOnePart(command)) : first;
      if (isLong) assert.deepEqual(engine.apply(inOnePart(command)), result, what);
      assert.equal(engine.machine.hash.value, memory.machine.hash.value, what);
      const isRefused = excessOf(result) !== undefined;
      if (isRefused) assert.equal(memory.machine.revision, revision, what);
      else assert.deepEqual(result, settle(roomy, command), what);
      assert.ok(memory.machine.revision <= revision + 1, what);
      const kind = isRefused ? "refused" : isLong ? "long" : "short";
      seen.set(kind, (seen.get(kind) ?? 0) + 1);
      digest.update(kind);
    }
  }
  for (const kind of ["short", "long", "refused"]) assert.ok((seen.get(kind) ?? 0) > 20, kind);
  // What the meter counts is the meaning of the log.
  assert.equal(digest.digest("hex").slice(0, 16), "ffa0fb1c309917ba");
});

test("the budget counts what earlier steps of a block have added", () => {
  const log = open(10_000);
  const copy = { kind: "copy", key: "a", to: "b", isReplacing: false } as const;
  const { revision } = log.machine;
  assert.equal(excessOf(settle(log, blockOf(push("a", 5_001), copy))), "elements 10000");
  assert.equal(log.machine.revision, revision);
  assert.equal(excessOf(settle(log, blockOf(push("a", 5_000), copy))), undefined);
  assert.equal(log.machine.revision, revision + 1);
});

test("a command on too many stored elements is refused at once, with their number", () => {
  const log = open(10_000);
  for (const _ of [1, 2, 3]) settle(log, blockOf(push("a", 10_000)));
  const first = { by: "rank", first: 0, last: 10_999, reverse: false } as const;
  for (const [amount, operation] of [
    [30_000, { kind: "copy", key: "a", to: "b", isReplacing: false }],
    [11_000, { kind: "take", of: "list", key: "a", pick: first, shows: "all" }],
    [12_000, { kind: "trim", key: "a", first: 12_000, last: -1 }],
  ] as const) {
    const excess = { limit: "elements", most: 10_000, amount };
    const refused = { kind: "refused", reason: "over-budget", at: 0, excess };
    assert.deepEqual(log.apply(blockOf(operation)), { kind: "run", results: [refused] });
  }
});

test("a pop that is too large for a reply is refused for that reason, and takes nothing", () => {
  const log = open();
  for (const _ of [1, 2, 3, 4, 5]) settle(log, blockOf(push("a", 8, "x".repeat(4_000_000))));
  const all = { by: "rank", first: 0, last: -1, reverse: false } as const;
  const pop = { kind: "take", of: "list", key: "a", pick: all, shows: "all" } as const;
  const transaction = { compares: [], whenMet: [pop], otherwise: [] };
  const { revision } = log.machine;
  const result = settle(log, encodeRun([{ kind: "transaction", transaction }], {}));
  assert.equal(excessOf(result), `reply ${128 * 1024 * 1024}`);
  assert.equal(log.machine.revision, revision);
});

test("a command that writes more bytes than the budget is refused", () => {
  const log = open();
  const grow = (key: number): Operation<string> => ({
    kind: "set-range",
    key: `${key}`,
    offset: 4_000_000,
    value: "x",
  });
  const result = settle(log, blockOf(...Array.from({ length: 9 }, (_, key) => grow(key))));
  assert.equal(excessOf(result), `bytes ${32 * 1024 * 1024}`);
  assert.equal(log.machine.reader.keyCount, 0);
});

test("a step that only the limits of an ordinary entry would refuse is deferred", () => {
  const log = open();
  for (const _ of [1, 2]) settle(log, blockOf(push("list", 1, "x".repeat(3_000_000))));
  const elements = [{ name: "a", value: "", score: 0 }];
  const always = { when: "always", than: "any" } as const;
  log.apply(blockOf({ kind: "set-elements", of: "set", key: "set", elements, ...always }));
  const all = { by: "rank", first: 0, last: -1, reverse: false } as const;
  const pop = { kind: "take", of: "list", key: "list", pick: all, shows: "all" } as const;
  const transaction = { compares: [], whenMet: [pop], otherwise: [] };
  const drawn = { by: "random", count: 5_000, seed: 1, isDistinct: false } as const;
  const draw = { kind: "elements", of: "set", key: "set", pick: drawn, shows: "names" } as const;
  for (const command of [
    encodeRun([{ kind: "transaction", transaction }], {}),
    blockOf(push("other", 1), draw),
  ]) {
    const { revision } = log.machine;
    assert.deepEqual(log.apply(command), { kind: "deferred", isLong: true });
    log.apply(inOnePart(command));
    assert.equal(log.machine.revision, revision + 1);
  }
});

test("a command that names thousands of elements is deferred without a dry run", (context) => {
  const log = open();
  const tries = context.mock.method(Overlay.prototype, "try");
  assert.deepEqual(log.apply(blockOf(push("a", 2_000), push("b", 2_000))), NEEDS_LONG_ENTRY);
  assert.equal(tries.mock.callCount(), 0);
});

test("a long entry removes the old versions of its elements, and leaves none to the next", () => {
  let elements: Pick<LoadedStore, "historyBytes"> | undefined;
  const log = open(200_000, (...parts) => {
    const store = openMemoryStore(...parts);
    const beside = store.beside.bind(store);
    store.beside = (place, ...rest) => {
      const opened = beside(place, ...rest);
      if (place === 1) elements = opened;
      return opened;
    };
    return store;
  });
  const setAll = (value: string): Buffer => {
    const all = Array.from({ length: 10_000 }, (_, n) => ({ name: `${n}`, value, score: 0 }));
    const always = { when: "always", than: "any" } as const;
    return blockOf({ kind: "set-elements", of: "hash", key: "h", elements: all, ...always });
  };
  for (const value of ["a", "b"]) settle(log, setAll(value));
  assert.ok(elements?.historyBytes === 0, `${elements?.historyBytes} bytes`);
});

test("a block with thousands of watched keys is long work", () => {
  const log = open();
  const watching = (count: number): Buffer => {
    const { revision } = log.machine;
    const compares = Array.from(
      { length: count },
      (_, n) => ({ kind: "unchanged-since", start: `${n}`, end: `${n}\0`, revision }) as const,
    );
    return encodeRun([{ kind: "block", compares, steps: [stepOf(push("list", 1))] }], {});
  };
  assert.equal(log.apply(watching(1_000)).kind, "run");
  for (const count of [2_000, 50_000]) {
    assert.deepEqual(log.apply(watching(count)), { kind: "deferred", isLong: true });
  }
  assert.equal(excessOf(settle(log, watching(50_000))), undefined);
});

test("the values that an etcd transaction copies or shows count as work and as bytes", () => {
  const log = open();
  const changes = [{ name: BUDGET_RECORDS.bytesMax, value: "7000000", ttlMs: 0 }];
  const putAll = (keys: string, value: string | undefined, wantPrevious = false): Buffer => {
    const put = { kind: "put", value, type: "text", lease: 0, wantPrevious } as const;
    const whenMet = [...keys].map((key) => ({ ...put, key }));
    return encodeNested({ compares: [], whenMet, otherwise: [] });
  };
  for (const key of "abcd") log.apply(putAll(key, "x".repeat(2_000_000)));
  assert.deepEqual(log.apply(putAll("abc", undefined)), { kind: "deferred", isLong: true });
  assert.equal(settle(log, putAll("abcd", undefined)).kind, "nested");
  log.apply(encodeSystemWrite({ compares: [], changes }));
  assert.equal(excessOf(settle(log, putAll("abcd", undefined))), "bytes 7000000");
  const results = log.applyTogether([..."abc"].map((key) => putAll(key, "", true)));
  assert.deepEqual(
    results.map(({ kind }) => kind),
    ["nested", "nested", "deferred"],
  );
});

test("a run ends before a long step, and a full entry defers its remaining commands", () => {
  const log = open();
  const steps = [push("a", 1), push("a", 5_000), push("a", 1)].map(stepOf);
  const result = log.apply(encodeRun(steps, {}));
  assert.equal(result.kind === "run" && result.results.length, 1);
  const results = log.applyTogether(Array<Buffer>(6).fill(blockOf(push("b", 1_500))));
  assert.deepEqual(
    results.map((one) => (one.kind === "deferred" ? one.isLong : one.kind)),
    ["run", "run", "run", false, false, false],
  );
});

for (const [name, store] of [
  ["memory", openMemoryStore],
  ["an engine", openEngineStore],
] as const) {
  test(`staged parts survive a snapshot and use no revision, in ${name}`, () => {
    const log = open(200_000, store);
    const parts = [...partsOf(blockOf(push("a", 100)), 100)];
    const last = parts.pop();
    const { revision } = log.machine;
    assert(last !== undefined && parts.length > 3);
    for (const part of parts) log.apply(part);
    assert.equal(log.machine.revision, revision);
    const restored = new KvStateMachine({ openStore: store });
    restoreFrom(restored, captureChunks(log.machine));
    const again = new LogWriter(restored, log.time, log.index);
    assert.deepEqual(again.apply(last), log.apply(last));
    assert.equal(restored.reader.withCollections.get("a")?.collection?.length, 100);
    assert.equal(restored.hash.value, log.machine.hash.value);
    assert.equal(restored.revision, revision + 1);
  });
}

test("the first entry of a later leader drops an incomplete command", () => {
  const log = open();
  const [first, last] = partsOf(blockOf(push("a", 30)), 100);
  assert(first !== undefined && last !== undefined);
  const { recordBytes } = log.machine;
  log.apply(first);
  assert.ok(log.machine.recordBytes > recordBytes);
  const noop = { type: "noop", group: 0, term: 2, index: log.index + 1, time: log.time } as const;
  log.machine.apply([noop], () => {});
  assert.equal(log.machine.recordBytes, recordBytes);
  assert.equal(new LogWriter(log.machine, log.time, noop.index).apply(last).kind, "malformed");
});

test("a lease has as many keys as the budget allows, and its end is long work", () => {
  const log = open(6_000);
  const putKeys = (lease: number, count: number): KvResult => {
    const whenMet = Array.from({ length: count }, (_, at) => {
      const key = `${lease}/${at}`;
      return { kind: "put", key, value: "", type: "text", lease, wantPrevious: false } as const;
    });
    return settle(log, encodeNested({ compares: [], whenMet, otherwise: [] }));
  };
  for (const lease of [1, 2, 3]) log.apply(encodeLease({ kind: "grant", lease, ttlMs: lease }));
  assert.deepEqual(putKeys(2, 6_001), { kind: "refused", reason: "lease-full", at: 0 });
  for (const lease of [2, 3]) assert.equal(putKeys(lease, 6_000).kind, "nested");
  const revoke = encodeLease({ kind: "revoke", lease: 3 });
  assert.deepEqual(log.apply(revoke), { kind: "deferred", isLong: true });
  assert.equal(log.apply(inOnePart(revoke)).kind, "deleted");
  log.wait(10);
  const isNextLong = (): boolean => log.machine.isLong(commandEntry(0, log.time, revoke));
  assert.equal(isNextLong(), false);
  log.tick();
  assert.deepEqual([log.machine.leaseCount, isNextLong()], [1, true]);
  log.tick();
  assert.equal(log.machine.reader.keyCount, 0);
});
