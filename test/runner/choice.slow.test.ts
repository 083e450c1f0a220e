import assert from "node:assert/strict";
import { test } from "node:test";
import { IN_GATE, ONLY_AT_NIGHT } from "./gate.mjs";
import { chosenShard } from "./shards.mjs";

function filesOf(...args: readonly string[]): readonly string[] {
  const { heavy, endToEnd, others } = chosenShard(args);
  return [...heavy, ...endToEnd, ...others].flat();
}

const GATE = filesOf("--gate");
const EXTENDED = filesOf("--extended");
const NIGHTLY = filesOf("--nightly");

test("Each test file is run by exactly one of npm test, --gate, --extended and --nightly", () => {
  const run = [...filesOf(), ...GATE, ...EXTENDED, ...NIGHTLY];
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

test("Each file that is left to the night exists, and none checks an earlier release", () => {
  assert.deepEqual(new Set(NIGHTLY), new Set(ONLY_AT_NIGHT));
  assert.doesNotMatch(NIGHTLY.join(), /test\/releases\/|upgrade/u);
});

test("The gate runs all tests of raft/ and storage/", () => {
  assert.deepEqual(
    [...EXTENDED, ...NIGHTLY].filter((file) => /^(?:raft|storage)\//u.test(file)),
    [],
  );
});

test("Each extended test is in exactly one shard, and no shard is empty", () => {
  const shards = [1, 2, 3].map((number) => filesOf("--extended", `--shard=${number}/3`));
  assert.deepEqual(new Set(shards.flat()), new Set(EXTENDED));
  assert.equal(shards.flat().length, EXTENDED.length);
  assert.ok(shards.every((files) => files.length > 0));
});

test("A shard that does not exist is refused, so that no run passes without tests", () => {
  for (const shard of ["0/3", "4/3", "2", ""]) {
    assert.throws(() => filesOf("--extended", `--shard=${shard}`), /is no shard/u);
  }
});
