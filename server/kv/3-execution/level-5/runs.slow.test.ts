/** The limits of runs in logs below feature level 6, which no request writes any more. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { encodePut, encodeRun, KvStateMachine } from "../../index.ts";
import { LogWriter } from "../../testing/entries.ts";
import { COLLECTIONS_LEVEL } from "../../testing/levels.ts";

const MIB = 1024 * 1024;

function withLargeValues(keys: readonly string[]): LogWriter {
  const log = new LogWriter(new KvStateMachine());
  log.raiseLevel(COLLECTIONS_LEVEL);
  for (const key of keys) log.apply(encodePut({ key, value: "x".repeat(MIB), type: "text" }));
  return log;
}

test("a run stops once its steps have written too much", () => {
  const log = withLargeValues(["large"]);
  const copies = Array.from({ length: 10 }, (_, at) => {
    const operation = { kind: "copy", key: "large", to: `copy ${at}`, isReplacing: false } as const;
    return { kind: "operation", operation } as const;
  });
  const done = log.apply(encodeRun(copies, {}));
  assert.ok(done.kind === "run");
  assert.equal(done.results.length, 4);
  assert.equal(log.machine.reader.keyCount, 5);
});

test("a block that could not show all that it deletes is not done", () => {
  const keys = ["a", "b", "c", "d", "e", "f"];
  const log = withLargeValues(keys);
  const steps = keys.map((key) => {
    const condition = { kind: "none" } as const;
    const operation = { kind: "delete", key, condition, wantPrevious: true } as const;
    return { kind: "operation", operation } as const;
  });
  assert.deepEqual(log.apply(encodeRun([{ kind: "block", compares: [], steps }], {})), {
    kind: "run",
    results: [{ kind: "refused", reason: "too-large", at: 0 }],
  });
  assert.equal(log.machine.reader.keyCount, keys.length);
});
