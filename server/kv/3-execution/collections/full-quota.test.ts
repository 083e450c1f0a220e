/** Tests that a full quota refuses only the writes to a collection that need more space. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type {
  AddToElementOperation,
  Amount,
} from "../../2-commands/command/collection-operation.ts";
import type { Operation } from "../../2-commands/command/operation.ts";
import { encodeOperation, encodeSystemWrite } from "../../2-commands/command/wide-command.ts";
import { KvStateMachine } from "../../5-machine/kv-state-machine.ts";
import { LogWriter } from "../../testing/entries.ts";
import { QUOTAS, quotaToValue } from "../system/quota-record.ts";

const LEVEL = 5;

function add(name: string, by: Amount<string>): AddToElementOperation<string> {
  return { kind: "add-to-element", key: "a", of: "hash", when: "always", than: "any", name, by };
}

test("under a full quota, a number in a hash can change, but not become longer", () => {
  const log = new LogWriter(new KvStateMachine({ featureLevelMax: LEVEL }));
  log.raiseLevel(LEVEL);
  const write = (operation: Operation<string>) => log.apply(encodeOperation(operation, {}));
  write(add("n", { kind: "integer", amount: 5n }));
  const bytesMax = log.machine.recordBytes;
  const changes = [{ name: `${QUOTAS}a`, value: quotaToValue({ bytesMax }), ttlMs: 0 }];
  log.apply(encodeSystemWrite({ compares: [], changes }));
  assert.equal(write(add("n", { kind: "integer", amount: 1n })).kind, "elements");
  const refused = { kind: "refused", reason: "over-quota", at: 0 };
  assert.deepEqual(write(add("n", { kind: "integer", amount: 10n })), refused);
  assert.deepEqual(write(add("n", { kind: "decimal", amount: "1e900" })), refused);
  const nothing = { of: "set", when: "always", than: "any", replaces: true, elements: [] } as const;
  assert.equal(write({ kind: "set-elements", key: "ab", ...nothing }).kind, "changed");
  assert.equal(log.machine.recordBytes, bytesMax);
});
