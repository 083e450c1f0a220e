/**
 * Compares the declarations that the package publishes with those of the last release.
 * test/meta/declarations/compare.ts says what counts as a change.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { changesBetween } from "../meta/declarations/compare.ts";
import { readPackage } from "../meta/declarations/read-package.ts";
import { DECLARATIONS_FILE, loadDeclarations } from "../meta/declarations/shapes.ts";
import { ROOT, serverScript } from "../real/support/cluster-process.ts";
import { RELEASES_FOLDER } from "./stored-node.ts";

/**
 * The changes since the last release that are intended, as the test prints them. Only what
 * docs/upgrading.md permits belongs here, such as a new error code.
 */
const ACCEPTED: readonly string[] = [];

test("The published declarations have not changed since the last release", () => {
  const changelog = readFileSync(join(ROOT, "CHANGELOG.md"), "utf8");
  const [, release] = /^## (\d+\.\d+\.\d+)$/mu.exec(changelog) ?? [];
  assert(release !== undefined, "the changelog names a release");
  const released = loadDeclarations(join(RELEASES_FOLDER, release, DECLARATIONS_FILE));
  // This builds the package if it is older than the sources.
  serverScript();
  assert.deepEqual(changesBetween(released, readPackage(ROOT)), ACCEPTED);
});
