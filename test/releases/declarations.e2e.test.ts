/**
 * Compares the declarations that the package publishes with those of the last release, which may be
 * a prerelease. test/meta/declarations/compare.ts says what counts as a change.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { changesBetween } from "../meta/declarations/compare.ts";
import { readPackage } from "../meta/declarations/read-package.ts";
import { DECLARATIONS_FILE, loadDeclarations } from "../meta/declarations/shapes.ts";
import { ROOT, serverScript } from "../real/support/cluster-process.ts";
import { RELEASE_LIST } from "./release-list.ts";
import { RELEASES_FOLDER } from "./stored-node.ts";

/**
 * The intended changes since the last release, as the test prints them. CHANGELOG.md has the step
 * for each one that can break a program. A new release empties the list.
 */
const ACCEPTED: readonly string[] = [];

test("The published declarations have not changed since the last release", () => {
  const [{ version }] = RELEASE_LIST;
  // This builds the package if it is older than the sources.
  serverScript();
  const released = loadDeclarations(join(RELEASES_FOLDER, version, DECLARATIONS_FILE));
  const changes = changesBetween(released, readPackage(ROOT));
  const unlisted = changes.filter((change) => !ACCEPTED.includes(change));
  const outdated = ACCEPTED.filter((change) => !changes.includes(change));
  assert.deepEqual({ unlisted, outdated }, { unlisted: [], outdated: [] });
});
