import assert from "node:assert/strict";
import { test } from "node:test";
import { LEVEL_FLAGS } from "./command/operation-codec.ts";
import { isKnownWide } from "./command/wide-command.ts";
import { LEVEL_6 } from "./index.ts";

test("a command with the flag of level 6 is proposed only at that level", () => {
  const operation = 1;
  assert.equal(isKnownWide(operation, LEVEL_FLAGS[LEVEL_6], LEVEL_6 - 1), false);
  assert.equal(isKnownWide(operation, LEVEL_FLAGS[LEVEL_6], LEVEL_6), true);
});
