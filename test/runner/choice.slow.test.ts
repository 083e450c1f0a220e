import assert from "node:assert/strict";
import { test } from "node:test";
import { chosenTests } from "./choice.mjs";
import { IN_GATE } from "./gate.mjs";

function filesOf(...args: readonly string[]): readonly string[] {
  const { heavy, endToEnd, others } = chosenTests(args);
  return [...heavy, ...endToEnd, ...others].flat();
}

const GATE = filesOf("--gate");
const EXTENDED = filesOf("--extended");

test("Each test file is run by exactly one of npm test, --gate and --extended", () => {
  const run = [...filesOf(), ...GATE, ...EXTENDED];
  const all = filesOf("--all");
  assert.deepEqual(new Set(run), new Set(all));
  assert.equal(run.length, all.length);
});

test("Each file that the gate lists exists, so that a renamed test does not leave the gate", () => {
  assert.deepEqual(
    IN_GATE.filter((file) => !GATE.includes(file)),
    [],
  );
});

test("The gate runs all tests of raft/ and storage/", () => {
  assert.deepEqual(
    EXTENDED.filter((file) => /^(?:raft|storage)\//u.test(file)),
    [],
  );
});
