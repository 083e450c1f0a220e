import assert from "node:assert/strict";
import { test } from "node:test";
import { LEVEL_6 } from "../../testing/levels.ts";
import { decodeCommand } from "./command-decoder.ts";
import { LEVEL_FLAGS } from "./operation-encodings.ts";
import { encodeRun } from "./wide-command.ts";

const STEP = { kind: "operation", operation: { kind: "get", key: "k" } } as const;
/** After the header, the run's count, the block's code, and the block's count of conditions. */
const STEPS_AT = 8;

function blockOf(count: number): Buffer {
  return encodeRun([{ kind: "block", compares: [], steps: Array(count).fill(STEP) }], {});
}

function stepsIn(command: Buffer): readonly [level: number, steps: number] {
  const decoded = decodeCommand(command);
  assert(decoded.kind === "run" && decoded.run[0]?.kind === "block");
  return [decoded.level, decoded.run[0].steps.length];
}

test("a block of more steps than two bytes can count is a command of level 6", () => {
  assert.deepEqual(stepsIn(blockOf(65_534)), [0, 65_534]);
  const command = blockOf(70_000);
  assert.equal(command.toString("hex", STEPS_AT, STEPS_AT + 6), "ffff70110100");
  assert.deepEqual(stepsIn(command), [LEVEL_6, 70_000]);
});

test("below level 6, a count of 0xffff is an ordinary count", () => {
  const command = blockOf(65_535);
  assert.deepEqual(stepsIn(command), [LEVEL_6, 65_535]);
  const old = Buffer.concat([command.subarray(0, STEPS_AT + 2), command.subarray(STEPS_AT + 6)]);
  old[2] = (old[2] ?? 0) & ~LEVEL_FLAGS[LEVEL_6];
  assert.deepEqual(stepsIn(old), [0, 65_535]);
});
