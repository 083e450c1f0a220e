/** Tests that refused commands cannot keep a node busy. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { openMemoryStore } from "../../1-store/memory/memory-store.ts";
import type { OpenStore } from "../../1-store/records/record-store.ts";
import type { Operation, Step } from "../../2-commands/command/operation.ts";
import { encodeRun } from "../../2-commands/command/wide-command.ts";
import { KvStateMachine } from "../../5-machine/kv-state-machine.ts";
import { LogWriter } from "../../testing/entries.ts";

const LEVEL = 5;
const TOO_LARGE = { kind: "refused", reason: "too-large", at: 0 };

function newLog(open?: OpenStore): LogWriter {
  const log = new LogWriter(new KvStateMachine({ featureLevelMax: LEVEL, openStore: open }));
  log.raiseLevel(LEVEL);
  return log;
}

function run(log: LogWriter, isBlock: boolean, ...operations: readonly Operation<string>[]) {
  const steps = operations.map((operation): Step<string> => ({ kind: "operation", operation }));
  const result = log.apply(
    encodeRun(isBlock ? [{ kind: "block", compares: [], steps }] : steps, {}),
  );
  assert(result.kind === "run");
  return result.results;
}

test("a command measures a limited number of items that a trimmed list would keep", () => {
  const log = newLog();
  const values = Array<string>(1_000).fill("v".repeat(1_000));
  const push = { kind: "push", key: "l", end: "last", values, onlyExisting: false } as const;
  for (let part = 0; part < 11; part += 1) run(log, false, push);
  const trim = { kind: "trim", key: "l", first: 0, last: 4_999 } as const;
  const trims = Array<Operation<string>>(60).fill(trim);
  assert.equal(run(log, false, ...trims).length, 40);
  assert.deepEqual(run(log, true, ...trims), [TOO_LARGE]);
});

test("measuring a block stops once the block is known to be too large", () => {
  let looked = 0;
  const log = newLog((...parts) => {
    const store = openMemoryStore(...parts);
    const beside = store.beside.bind(store);
    store.beside = (...place) => {
      const other = beside(...place);
      const nth = other.nth.bind(other);
      other.nth = (...which) => {
        looked += 1;
        return nth(...which);
      };
      return other;
    };
    return store;
  });
  const elements = Array.from({ length: 5_000 }, (_, at) => {
    return { name: String(at), value: "", score: 0 };
  });
  const always = { when: "always", than: "any" } as const;
  run(log, false, { kind: "set-elements", key: "s", of: "set", ...always, elements });
  looked = 0;
  const pick = { by: "random", seed: 1, count: 900, isDistinct: true } as const;
  const pop = { kind: "take", key: "s", of: "set", pick, shows: "names" } as const;
  assert.deepEqual(run(log, true, ...Array<Operation<string>>(50).fill(pop)), [TOO_LARGE]);
  assert.ok(looked < 10_000, `${looked} elements`);
});
