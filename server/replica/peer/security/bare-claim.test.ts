import assert from "node:assert/strict";
import { test } from "node:test";
import { formatClaim, parseClaim } from "./bare-claim.ts";

const CLAIM = { clusterId: "0123456789abcdef-f000000000001", from: 3, to: 1 };

test("a claim arrives as it was sent, and fits into the name of a key", () => {
  const text = formatClaim(CLAIM);
  assert.deepEqual(parseClaim(text), CLAIM);
  const longest = { clusterId: "x".repeat(64), from: 999_999_999_999_999, to: 999_999_999_999_999 };
  assert.deepEqual(parseClaim(formatClaim(longest)), longest);
  assert.ok(formatClaim(longest).length <= 128);
});

test("whatever else a stranger sends is no claim", () => {
  const strange = ["", "0123456789abcdef", "claim", "claim 0 1 a", "claim 1 2 ", "claim 1 2 a b"];
  const hostile = ["claim 1 2 a\n", "claim -1 2 a", "claim 1e3 2 a", "claim 1 2 \u00e4"];
  const long = [`claim 1 2 ${"x".repeat(65)}`, `claim ${"9".repeat(16)} 2 a`];
  for (const text of [...strange, ...hostile, ...long]) assert.equal(parseClaim(text), undefined);
});
