/** The tests of stored data follow releases.json, so a mistake in it would leave data untested. */
import assert from "node:assert/strict";
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { RELEASE_LIST } from "./release-list.ts";
import { hashesOf } from "./reported.ts";
import { RELEASES, RELEASES_FOLDER } from "./stored-node.ts";

test("Each folder with recorded data belongs to a listed release", () => {
  const recorded = readdirSync(RELEASES_FOLDER).filter((name) => {
    return existsSync(join(RELEASES_FOLDER, name, "hashes.json"));
  });
  assert.deepEqual(RELEASES, recorded);
});

test("Each release has data of its level, unless it was only a prerelease", () => {
  for (const { version, level, commit } of RELEASE_LIST) {
    const folder = RELEASES.find((name) => name === version || name === commit);
    if (folder === undefined && version.includes("-")) continue;
    const hashes = Object.values(hashesOf(folder ?? assert.fail(`${version} has no folder`)));
    assert.equal(Math.max(...hashes.map(({ featureLevel }) => featureLevel)), level, version);
  }
});
