import assert from "node:assert/strict";
import { test } from "node:test";
import type { Step } from "../../2-commands/command/operation.ts";
import { encodeRun } from "../../2-commands/command/wide-command.ts";
import { FEATURE_LEVEL_MAX, KvStateMachine } from "../../5-machine/kv-state-machine.ts";
import { encodePut } from "../../index.ts";
import { LogWriter } from "../../testing/entries.ts";
import { DraftStore } from "../draft/draft-store.ts";
import type { KvReader } from "../reader/reader.ts";

const MIB = 1024 * 1024;
/** The limits on a result for nodes with 512 MiB and with 1 GiB of memory. */
const SMALL = 32 * MIB;
const MEDIUM = 64 * MIB;

function newReader(): KvReader {
  const log = new LogWriter(new KvStateMachine());
  log.raiseLevel(FEATURE_LEVEL_MAX);
  return log.machine.reader;
}

function pushing(megabytes: number): Step<string> {
  const values = Array<string>(megabytes).fill("v".repeat(MIB));
  const operation = { kind: "push", key: "k", end: "last", values, onlyExisting: false } as const;
  return { kind: "operation", operation };
}

function limitOf(step: Step<string>, roomBytes: number): string | undefined {
  const result = newReader().refusalByMemory(encodeRun([step], {}), roomBytes);
  const refusal = result?.kind === "run" ? result.results[0] : result;
  return refusal?.kind === "refused" ? refusal.excess?.limit : refusal?.kind;
}

test("A command with too many bytes for the smallest member is refused", () => {
  assert.equal(limitOf(pushing(8), SMALL), undefined);
  assert.equal(limitOf(pushing(13), SMALL), "memory");
  assert.equal(limitOf(pushing(13), MEDIUM), undefined);
});

test("A command with too many changes for the smallest member is refused", () => {
  const elements = Array.from({ length: 200_000 }, (_, score) => {
    return { name: `${score}`, value: "", score };
  });
  const adding = { kind: "set-elements", of: "sorted-set", when: "always", than: "any" } as const;
  const operation = { ...adding, key: "k", elements };
  assert.equal(limitOf({ kind: "operation", operation }, SMALL), "memory");
});

test("A script is stopped when its effects are too large for the smallest member", () => {
  const draft = newReader().draft(0, 0, 0, true, SMALL);
  draft.do(pushing(8));
  assert.equal(draft.isFull, false);
  draft.do(pushing(5));
  assert.deepEqual(draft.meter?.stop, { limit: "memory", most: 12 * MIB });
});

test("A range delete stops collecting keys at the memory of the smallest member", (context) => {
  const log = new LogWriter(new KvStateMachine());
  log.raiseLevel(FEATURE_LEVEL_MAX);
  const value = Buffer.of(1);
  const plain = { condition: { kind: "none" }, session: undefined, wantPrevious: false } as const;
  for (let at = 0; at < 300; at += 1) {
    log.apply(encodePut({ key: `${at}`.padEnd(1_000), value, type: "binary", ...plain }));
  }
  const draft = log.machine.reader.draft(0, 0, 0, true, SMALL);
  assert.ok(draft.meter !== undefined);
  draft.meter.heldBytesMax = 200_000;
  const collected = context.mock.method(DraftStore.prototype, "expectRemoved");
  const operation = { kind: "delete-range", start: "", end: undefined, limit: 300 } as const;
  draft.do({ kind: "operation", operation });
  assert.deepEqual(draft.meter.stop, { limit: "memory", most: 200_000 });
  assert.deepEqual([draft.isFull, collected.mock.callCount()], [true, 101]);
});

test("A removal by rank stops collecting names at the memory of the smallest member", (context) => {
  const log = new LogWriter(new KvStateMachine());
  log.raiseLevel(FEATURE_LEVEL_MAX);
  const elements = Array.from({ length: 300 }, (_, score) => {
    return { name: `${score}`.padEnd(1_000), value: "", score };
  });
  const set = { key: "k", of: "sorted-set" } as const;
  const adding = { kind: "set-elements", ...set, when: "always", than: "any", elements } as const;
  log.apply(encodeRun([{ kind: "operation", operation: adding }], {}));
  const draft = log.machine.reader.draft(0, 0, 0, true, SMALL);
  assert.ok(draft.meter !== undefined);
  draft.meter.heldBytesMax = 200_000;
  const collected = context.mock.method(DraftStore.prototype, "expectRemoved");
  const pick = { by: "rank", first: 1, last: -1, reverse: false } as const;
  draft.do({ kind: "operation", operation: { kind: "take", ...set, pick, shows: "count" } });
  assert.deepEqual(draft.meter.stop, { limit: "memory", most: 200_000 });
  // The limit is passed at the 101st name. A scan of long names has then read one further record.
  assert.equal(collected.mock.callCount(), 102);
});
