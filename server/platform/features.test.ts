import assert from "node:assert/strict";
import { test } from "node:test";
import { featuresAt } from "./features.ts";

function addedAt(level: number): string {
  const before: Readonly<Record<string, boolean>> = featuresAt(level - 1);
  const added = Object.entries(featuresAt(level)).filter(([name, has]) => has && !before[name]);
  return added.map(([name]) => name.replace(/^has/u, "")).join(" ");
}

test("the released levels keep their features", () => {
  assert.ok(Object.values(featuresAt(0)).every((has) => !has));
  assert.deepEqual([1, 2, 3, 4, 5, 6, 7, 8].map(addedAt), [
    "Level",
    "BoundedSessions",
    "CommandLists History Coordination CompleteAnswers",
    "QuietLeases",
    "Collections StrictOperations",
    "Budget LongCommands WideFields Databases Rebuilds",
    "LeaseGrace PackedElements",
    "LargeValues EntryByteLimit LongKeys JobFailures RequestFingerprints",
  ]);
});

test("a level of a later build has every feature", () => {
  assert.ok(Object.values(featuresAt(99)).every((has) => has));
});
