import assert from "node:assert/strict";
import { test } from "node:test";
import { SureChanges } from "./sure-changes.ts";

test("a key that two scripts write in one revision is the sure change of neither", () => {
  const changes = new SureChanges();
  const first = {};
  const second = {};
  const add = (writer: object, key: string): void =>
    changes.add(
      writer,
      { kind: "operation", operation: { kind: "add", key, by: 1n } },
      { kind: "put", revision: 1, createRevision: 1, version: 1 },
    );
  for (const key of ["shared", "own"]) add(first, key);
  add(second, "shared");
  add(first, "shared");
  assert.deepEqual(changes.keysOf(first), ["own"]);
  assert.deepEqual(changes.keysOf(second), []);
});
