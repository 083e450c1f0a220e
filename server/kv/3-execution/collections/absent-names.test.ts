/** Tests reads by name from a collection that does not exist. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeOperation } from "../../2-commands/command/wide-command.ts";
import { KvStateMachine } from "../../5-machine/kv-state-machine.ts";
import { LogWriter } from "../../testing/entries.ts";

const LEVEL = 5;

test("a read of 500,000 absent names is refused, and one of 5,000 is answered", () => {
  const log = new LogWriter(new KvStateMachine({ featureLevelMax: LEVEL }));
  log.raiseLevel(LEVEL);
  const read = (count: number) => {
    const pick = { by: "name", names: Array<string>(count).fill("") } as const;
    const command = { kind: "elements", key: "a", of: "hash", pick, shows: "all" } as const;
    return log.apply(encodeOperation(command, {}));
  };
  assert.deepEqual(read(500_000), { kind: "refused", reason: "too-many-keys", at: 0 });
  for (const count of [2, 5_000]) {
    const items = Array<undefined>(count).fill(undefined);
    const nothing = { kind: "elements", length: 0, count: 0, isMore: false };
    assert.deepEqual(read(count), { ...nothing, items });
  }
});
