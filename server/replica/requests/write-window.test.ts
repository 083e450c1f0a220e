import assert from "node:assert/strict";
import { test } from "node:test";
import { KIB, MIB } from "../../platform/limits.ts";
import { WriteWindow } from "./write-window.ts";

/** Returns how many writes of this size enter. */
function fill(window: WriteWindow, bytes: number): number {
  let count = 0;
  for (; window.hasRoom; count += 1) window.enter(bytes);
  return count;
}

test("The window takes one bulk write at a time only while the node is short of memory", () => {
  const machine = { isShortOfMemory: true };
  const window = new WriteWindow(machine);
  assert.equal(fill(window, MIB), 1);
  machine.isShortOfMemory = false;
  assert.equal(fill(window, MIB), 7);
});

test("A node that is short of memory still takes a thousand small writes at once", () => {
  assert.ok(fill(new WriteWindow({ isShortOfMemory: true }), 100) > 1_000);
});

test("A small write overtakes the bulk writes of a node that is short of memory", () => {
  const window = new WriteWindow({ isShortOfMemory: true });
  fill(window, MIB);
  assert.equal(window.isFilledWithLarger(KIB), true);
  assert.equal(window.isFilledWithLarger(MIB), false);
});
