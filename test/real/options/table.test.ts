/** Compares the table with the schemas from which a node takes its options and settings. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { settingsWanted } from "../../../server/api/http/access/bodies.ts";
import { serverSchema } from "../../../server/node/settings/config.ts";
import { TABLE } from "./table.ts";

const ROWS = TABLE.flatMap(({ rows }) => rows);

function assertCovered(names: readonly string[], covered: readonly string[]): void {
  const missing = names.filter((name) => !covered.includes(name));
  assert.deepEqual(missing, [], `test/real/options/rows/ needs a row for ${missing.join(", ")}`);
}

test("Each option of the server has a row that observes its effect", () => {
  const covered = ROWS.flatMap((row) => ("option" in row ? [row.option] : []));
  assertCovered(Object.keys(serverSchema.shape), covered);
});

test("Each setting of the cluster has a row that observes its effect", () => {
  const covered = ROWS.flatMap((row) => ("setting" in row ? [row.setting] : []));
  assertCovered(Object.keys(settingsWanted.shape), covered);
});
