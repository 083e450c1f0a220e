/** Checks what the compiler cannot: that the fields of a row agree with each other. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { inRanges } from "../../../api/resp/execution/ranges-of-texts.ts";
import type { Operation } from "../../2-commands/command/operation.ts";
import { KvStateMachine } from "../../5-machine/kv-state-machine.ts";
import { keysWrittenBy, namedBy, rightsOf } from "./table.ts";
import { key, OPERATIONS } from "./testing/examples.ts";

const LIMITS = { pageBytes: 1024, cursorPageBytes: 1024, heldBytesMax: 1024 };

function keysWithRight(operation: Operation<string>, isWanted: (right: string) => boolean) {
  const wanted = rightsOf(operation).filter(({ right }) => isWanted(right));
  return new Set(wanted.flatMap(({ keys }) => ("key" in keys ? [keys.key] : [])));
}

test("An operation writes exactly the keys for which it needs more than the right to read", () => {
  for (const operation of OPERATIONS) {
    const writable = keysWithRight(operation, (right) => right !== "read");
    assert.deepEqual(new Set(keysWrittenBy(operation)), writable, operation.kind);
  }
});

test("An operation reads no key besides its own, its sources and those that it writes", () => {
  // A draft knows only those keys, and executes their postponed writes first
  // (draft/postponed-steps.ts).
  for (const operation of OPERATIONS) {
    const sources = "sources" in operation ? operation.sources : [];
    const known = [key, ...sources, ...keysWrittenBy(operation)];
    const others = [...keysWithRight(operation, () => true)].filter((one) => !known.includes(one));
    assert.deepEqual(others, [], operation.kind);
  }
});

test("A write names every item of its list", () => {
  for (const operation of OPERATIONS.filter((one) => keysWrittenBy(one).length > 0)) {
    const text = JSON.stringify(operation, (_, v) => (typeof v === "bigint" ? 0 : v));
    assert.equal(namedBy(operation), text.includes("[") ? 3 : 1, operation.kind);
  }
});

test("Every read of one key can be answered outside the log", () => {
  const { reader } = new KvStateMachine({});
  for (const operation of OPERATIONS) {
    if (!("key" in operation) || keysWrittenBy(operation).length > 0) continue;
    const paused = reader.withCollections.pausable(LIMITS);
    const steps = paused.evaluate([inRanges(operation)]);
    let step = steps.next();
    while (step.done !== true) step = steps.next();
    assert.ok(Array.isArray(step.value), operation.kind);
  }
});
