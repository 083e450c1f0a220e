import assert from "node:assert/strict";
import { test } from "node:test";
import { CommitWatch } from "./commit-watch.ts";

test("a commit index that stands still for two seconds with entries behind it is noticed", () => {
  const watch = new CommitWatch();
  watch.tick(1_000, 7, 7);
  watch.tick(9_000, 7, 7);
  assert.equal(watch.isStandingStill, false, "nothing waits for its commit");
  watch.tick(9_010, 7, 8);
  watch.tick(10_990, 7, 9);
  assert.equal(watch.isStandingStill, false);
  watch.tick(11_000, 7, 9);
  assert.equal(watch.isStandingStill, true);
  watch.tick(11_010, 8, 9);
  assert.equal(watch.isStandingStill, false, "it moves again");
});
