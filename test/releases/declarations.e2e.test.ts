/**
 * Compares the declarations that the package publishes with those of the last two releases. At the
 * commit of a release, the last one is that commit itself, and only the one before can differ.
 * A prerelease counts. test/meta/declarations/compare.ts says what counts as a change.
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
 * The intended changes since a release, by its version, as the test prints them. Only what
 * docs/stability.md permits belongs here, such as a new error code.
 */
const ACCEPTED: Readonly<Record<string, readonly string[]>> = {};

test("The published declarations have not changed since the last two releases", async (context) => {
  const changelog = readFileSync(join(ROOT, "CHANGELOG.md"), "utf8");
  const releases = changelog.match(/(?<=^## )\d+\.\d+\.\d+(?:-.+)?$/gmu)?.slice(0, 2) ?? [];
  assert.equal(releases.length, 2, "the changelog names two releases");
  // This builds the package if it is older than the sources.
  serverScript();
  const published = readPackage(ROOT);
  for (const release of releases) {
    await context.test(release, () => {
      const released = loadDeclarations(join(RELEASES_FOLDER, release, DECLARATIONS_FILE));
      assert.deepEqual(changesBetween(released, published), ACCEPTED[release] ?? []);
    });
  }
});
