/** What feature level 13 changes in claims and dead letters, and that level 12 stays as it was. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { QueueChange } from "../../2-commands/command/queue-operation.ts";
import { LEVEL_12, LEVEL_13 } from "../../testing/levels.ts";
import { CLAIM, RecordedLog, STORES } from "../../testing/recorded-log.ts";
import { packFields } from "../formats/stream-records.ts";
import { splitFailure } from "./failure.ts";

const [openStore = assert.fail("there is a store")] = Object.values(STORES);

function queueAt(level: number) {
  const log = new RecordedLog(openStore, level);
  const change = (what: QueueChange<string>, key = "q") => {
    const result = log.do({ kind: "change-queue", key, change: what });
    assert.equal(result.kind, "elements");
    return result.items;
  };
  change({ does: "add", value: packFields(["value", "a"]), delayMs: 0 });
  return { log, change };
}

for (const [level, isNew] of [
  [LEVEL_12, false],
  [LEVEL_13, true],
] as const) {
  test(`At level ${level}, the ${isNew ? "first" : "next"} claim decides how long a job is hidden`, () => {
    const { log, change } = queueAt(level);
    change({ ...CLAIM, hasReceipts: false, visibilityMs: 60_000 });
    log.wait(2_000);
    assert.equal(change(CLAIM).length, isNew ? 0 : 1);
  });

  test(`At level ${level}, a dead letter names ${isNew ? "its" : "no"} queue`, () => {
    const { log, change } = queueAt(level);
    change(CLAIM);
    log.wait(2_000);
    change({ ...CLAIM, deadLetter: { to: "dead", maxDeliveries: 1 } });
    const { job, failure } = splitFailure(change(CLAIM, "dead")[0]?.value ?? "");
    assert.deepEqual(
      [job, failure?.deliveries, failure?.queue],
      [packFields(["value", "a"]), 1, isNew ? "q" : undefined],
    );
  });
}
