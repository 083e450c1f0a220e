/** Fills the memory of rounded numbers, which belongs to the process. So this file has its own. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { parseAnswer, refuseRounded } from "./rounded-numbers.ts";

test("A rounded number is still refused after the process has forgotten it", () => {
  const ids = Array.from({ length: 30_000 }, (_, at) => 1234567890123456789n + 1_024n * BigInt(at));
  const [first] = Object(parseAnswer(`[${ids.join()}]`));
  assert.throws(() => refuseRounded(JSON.stringify({ first })), /json: "text"/u);
  // Computed numbers with few digits, such as nanoseconds from `Date.now()`, stay allowed.
  refuseRounded(JSON.stringify([1e18, 1_799_150_000_123 * 1e6, 0.12345678901234566]));
});
