import assert from "node:assert/strict";
import { test } from "node:test";
import type { Entry } from "../../../../raft/index.ts";
import { EarlyExpiry } from "./early-expiry.ts";

function entryAt(time: number): Entry {
  return { type: "noop", group: 0, term: 1, index: 1, time };
}

test("a restart during long work excuses the rest of that work, and only for earlier requests", () => {
  const check = new EarlyExpiry({ nowMs: 200 });
  check.sent(1);
  check.stamped(1, entryAt(0));
  check.restarted(100);
  assert.throws(() => check.applied(entryAt(800)), /800 ms early/u);
  check.restarted(1_000);
  check.applied(entryAt(800));
  assert.throws(() => check.applied(entryAt(900)), /100 ms early/u);
  check.sent(2);
  check.stamped(2, entryAt(0));
  assert.throws(() => check.applied(entryAt(800)), /800 ms early/u);
});
