/**
 * Compares the answers to random calls, and the events of watches, with those of a real etcd.
 * `npm run long -- etcd` makes many more.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { compare, describe, type Sides } from "../support/etcd/compare.ts";
import { startEtcds, startOurs, whyNotCompared } from "../support/etcd/nodes.ts";
import { Side } from "../support/etcd/side.ts";

const SEEDS = [1, 2, 3, 4, 5];
const CALLS = 300;

test("random calls are answered as an etcd answers them", {
  skip: whyNotCompared() ?? false,
}, async () => {
  const both = [await startEtcds(1), await startOurs(1)] as const;
  const [etcd, ours] = both;
  const sides: Sides = [
    new Side("etcd", etcd.endpoints[0] ?? ""),
    new Side("ours", ours.endpoints[0] ?? ""),
  ];
  try {
    for (const seed of SEEDS) {
      const difference = await compare(sides, seed, CALLS);
      assert.ok(
        difference === undefined,
        `seed ${seed}:\n${difference && describe(difference, sides)}`,
      );
    }
  } finally {
    for (const side of sides) side.close();
    for (const nodes of both) nodes.stop();
  }
});
