/** Tests that old versions of elements are removed as fast as new ones are written. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Operation, Step } from "../../2-commands/command/operation.ts";
import { encodeCompaction, encodeRun } from "../../2-commands/command/wide-command.ts";
import { KvStateMachine } from "../../5-machine/kv-state-machine.ts";
import { LogWriter } from "../../testing/entries.ts";

const LEVEL = 5;

test("a busy list does not keep old versions of its popped items", () => {
  const log = new LogWriter(new KvStateMachine({ featureLevelMax: LEVEL }));
  log.raiseLevel(LEVEL);
  const first = { by: "rank", first: 0, last: 0, reverse: false } as const;
  const operations: readonly Operation<string>[] = [
    { kind: "push", key: "l", end: "last", values: ["v".repeat(2_000)], onlyExisting: false },
    { kind: "take", key: "l", of: "list", pick: first, shows: "count" },
  ];
  const steps = operations.map((operation): Step<string> => ({ kind: "operation", operation }));
  const command = encodeRun(steps, {});
  for (let entry = 0; entry < 20; entry += 1) {
    log.applyTogether(Array(1_000).fill(command));
    // The history of the head would grow, too.
    log.apply(encodeCompaction(log.machine.revision));
  }
  const { memoryBytes } = log.machine;
  assert.ok(memoryBytes < 1_000_000, `${memoryBytes} bytes are left of 40 MB`);
});
