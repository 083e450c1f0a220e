import assert from "node:assert/strict";
import { test } from "node:test";
import { featuresAt } from "../../platform/features.ts";
import { Dates } from "./dates.ts";

test("A command keeps its bytes at a level whose log does not name its origin", () => {
  for (const featureLevel of [8, 9]) {
    let nowMs = 0;
    const dates = new Dates({
      node: { clusterTime: (atMs) => atMs },
      clock: { now: () => nowMs },
      machine: { featureLevel },
      dateRules: { mayHaveDates: () => true, withTtls: (command) => command.slice() },
      requestTimeoutMs: 5_000,
    });
    const own = Uint8Array.of(1);
    const deferred = Uint8Array.of(2);
    dates.arrived(own, "client");
    dates.deferred(deferred, nowMs);
    nowMs += 2_000;
    for (const command of [own, deferred])
      assert.equal(dates.renewed(command) !== command, featuresAt(featureLevel).hasOrigins);
  }
});
