/** Tests that a retried pop in a session has the same answer, and pops nothing else. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Operation } from "../../2-commands/command/operation.ts";
import { encodeOperation } from "../../2-commands/command/wide-command.ts";
import { KvStateMachine } from "../../5-machine/kv-state-machine.ts";
import { captureChunks, LogWriter, restoreFrom } from "../../testing/entries.ts";

const LEVEL = 5;
const FIRST = { by: "rank", first: 0, last: 0, reverse: false } as const;
const POP = { kind: "take", key: "q", of: "list", pick: FIRST, shows: "all" } as const;

test("a repeated pop returns the same item, also after a restart", () => {
  const log = new LogWriter(new KvStateMachine({ featureLevelMax: LEVEL }));
  log.raiseLevel(LEVEL);
  const id = log.openSession();
  const write = (to: LogWriter, sequence: number, operation: Operation<string>) =>
    to.apply(encodeOperation(operation, { session: { id, sequence, lowestUnanswered: 1 } }));
  const long = "x".repeat(20_000);
  const values = ["a", "b", long, "c"];
  write(log, 1, { kind: "push", key: "q", end: "last", values, onlyExisting: false });
  const popped = [2, 3, 4].map((sequence) => write(log, sequence, POP));
  assert.deepEqual(
    popped.map((one) => one.kind === "elements" && one.items[0]?.value),
    ["a", "b", long],
  );
  const restored = new KvStateMachine({ featureLevelMax: LEVEL });
  restoreFrom(restored, captureChunks(log.machine));
  for (const again of [log, new LogWriter(restored, log.time, log.index)]) {
    assert.deepEqual(write(again, 2, POP), popped[0]);
    assert.deepEqual(write(again, 3, POP), popped[1]);
    // A long answer is not remembered.
    assert.deepEqual(write(again, 4, POP), { kind: "record", record: "omitted" });
    assert.equal(again.machine.reader.withCollections.get("q")?.collection?.length, 1);
  }
});
