/** Tests that one command looks up a limited number of names, whether they exist or not. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Operation, Step } from "../../2-commands/command/operation.ts";
import { encodeOperation, encodeRun } from "../../2-commands/command/wide-command.ts";
import { KvStateMachine } from "../../5-machine/kv-state-machine.ts";
import { LogWriter } from "../../testing/entries.ts";

const LEVEL = 5;
const TOO_MANY = { kind: "refused", reason: "too-many-keys", at: 0 };

test("names that do not exist count against the limit on elements", () => {
  const log = new LogWriter(new KvStateMachine({ featureLevelMax: LEVEL }));
  log.raiseLevel(LEVEL);
  const elements = [{ name: "a", value: "", score: 0 }];
  const always = { when: "always", than: "any" } as const;
  log.apply(
    encodeOperation({ kind: "set-elements", key: "s", of: "set", ...always, elements }, {}),
  );
  const take = (count: number): Operation<string> => {
    const names = Array.from({ length: count }, (_, at) => `no-${at}`);
    return { kind: "take", key: "s", of: "set", pick: { by: "name", names }, shows: "count" };
  };
  assert.deepEqual(log.apply(encodeOperation(take(5_001), {})), TOO_MANY);
  assert.equal(log.apply(encodeOperation(take(5_000), {})).kind, "elements");
  const steps = Array.from({ length: 3 }, (): Step<string> => {
    return { kind: "operation", operation: take(4_000) };
  });
  const block = log.apply(encodeRun([{ kind: "block", compares: [], steps }], {}));
  assert.deepEqual(block, { kind: "run", results: [{ ...TOO_MANY, reason: "too-large" }] });
});
