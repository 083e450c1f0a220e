import assert from "node:assert/strict";
import { test } from "node:test";
import { ManualClock } from "../../storage/testing/manual-clock.ts";
import { collectNearLimit } from "./garbage.ts";

const MIB = 1024 * 1024;

test("Garbage is collected near the limit, and again only after the process has grown", () => {
  const clock = new ManualClock();
  const collected: number[] = [];
  let resident = 0;
  const stop = collectNearLimit({
    clock,
    memoryBytes: 512 * MIB,
    residentBytes: () => resident * MIB,
    collect: () => collected.push(resident),
  });
  for (resident of [100, 280, 300, 310, 330, 330, 290, 320]) clock.advance(100);
  stop();
  resident = 500;
  clock.advance(1_000);
  assert.deepEqual(collected, [300, 330, 320]);
});
