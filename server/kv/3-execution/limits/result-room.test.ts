import assert from "node:assert/strict";
import { test } from "node:test";
import type { NestedOperation } from "../../2-commands/command/nested-transaction.ts";
import type { Operation } from "../../2-commands/command/operation.ts";
import { encodeNested, encodeRun } from "../../2-commands/command/wide-command.ts";
import type { KvResult } from "../../2-commands/results/result.ts";
import { KvStateMachine } from "../../5-machine/kv-state-machine.ts";
import { inOnePart } from "../../5-machine/staging.ts";
import { commandEntry, LogWriter } from "../../testing/entries.ts";
import { LEVEL_6 } from "../../testing/levels.ts";
import { hasBlanks } from "./result-room.ts";

const VALUE = "v".repeat(1_000);
const PLAIN = { condition: { kind: "none" }, wantPrevious: true } as const;
const ALL = { by: "rank", first: 0, last: -1, reverse: false } as const;
const KEYS = { start: "k", end: "l" };

function blockOf(...operations: readonly Operation<string>[]): Buffer {
  const steps = operations.map((operation) => ({ kind: "operation", operation }) as const);
  return encodeRun([{ kind: "block", compares: [], steps }], {});
}

function nested(operation: NestedOperation<string>): Buffer {
  return encodeNested({ compares: [], whenMet: [operation], otherwise: [] });
}

function put(key: string): Operation<string> {
  return { kind: "put", key, value: VALUE, type: "text", expiry: { kind: "none" }, ...PLAIN };
}

function filled(): LogWriter {
  const log = new LogWriter(new KvStateMachine());
  log.raiseLevel(LEVEL_6);
  const elements = ["a", "b", "c"].map((name) => ({ name, value: VALUE, score: 0 }));
  const entry = { does: "add", id: { kind: "exact", id: `${"\0".repeat(15)}\x01` } } as const;
  log.apply(
    blockOf(
      put("k"),
      { kind: "push", key: "list", end: "last", values: [VALUE, VALUE], onlyExisting: false },
      { kind: "set-elements", key: "hash", of: "hash", elements, when: "always", than: "any" },
      {
        kind: "change-stream",
        key: "stream",
        change: { ...entry, value: VALUE, onlyExisting: false, trim: undefined },
      },
      {
        kind: "change-stream",
        key: "stream",
        change: {
          does: "create-group",
          group: "g",
          after: "\0".repeat(16),
          read: 0,
          makesStream: false,
        },
      },
    ),
  );
  return log;
}

function applyLong({ machine, time }: LogWriter, command: Buffer, roomBytes: number): KvResult {
  const results: KvResult[] = [];
  const entry = commandEntry(100, time, inOnePart(command));
  machine.apply([entry], (_entry, _ordinal, result) => results.push(result), roomBytes);
  return results[0] ?? assert.fail("the entry has a result");
}

const COMMANDS = {
  "a value": blockOf({ kind: "get", key: "k" }),
  "a previous value": blockOf(put("k")),
  elements: blockOf({ kind: "elements", key: "hash", of: "hash", pick: ALL, shows: "all" }),
  "removed elements": blockOf({
    kind: "take",
    key: "hash",
    of: "hash",
    pick: { ...ALL, last: 1 },
    shows: "all",
  }),
  "removed items": blockOf({ kind: "take", key: "list", of: "list", pick: ALL, shows: "all" }),
  "delivered entries": blockOf({
    kind: "change-stream",
    key: "stream",
    change: { does: "deliver", group: "g", consumer: "c", limit: 9, isForgotten: false },
  }),
  "a range": nested({ kind: "read", keys: KEYS, revision: 0, limit: 0, wants: "records" }),
  "deleted records": nested({ kind: "delete", keys: KEYS, wantPrevious: true }),
};

for (const [what, command] of Object.entries(COMMANDS)) {
  test(`A replica without room keeps nothing of ${what}, and reaches the same state`, () => {
    const full = filled();
    const blank = filled();
    const whole = applyLong(full, command, 5_000);
    const cut = applyLong(blank, command, 0);
    const shown = (result: KvResult) => [JSON.stringify(result).includes(VALUE), hasBlanks(result)];
    assert.deepEqual(
      [shown(whole), shown(cut)],
      [
        [true, false],
        [false, true],
      ],
    );
    assert.deepEqual(blank.machine.hash, full.machine.hash);
  });

  test(`A leader learns without a change whether there is room for ${what}`, () => {
    const { machine } = filled();
    const { hash } = machine;
    assert.equal(machine.reader.refusalByMemory(command, 5_000), undefined);
    const refusal = JSON.stringify(machine.reader.refusalByMemory(command, 999));
    assert.match(refusal, /"over-budget".*"limit":"reply","most":999/u);
    assert.deepEqual(machine.hash, hash);
  });
}
