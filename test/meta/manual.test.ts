/** The users' pages are a short manual of today's product. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT } from "./planted/source-tree.ts";

const ABOUT_UPGRADES = /\b0\.[1-9]\.0\b|(?:un)?finished upgrade|upgrade[^.|]* is (?:un)?finished/u;
const UPGRADE_PAGES = ["docs/upgrading.md", "docs/old-releases.md"];

const PAGES = ["README.md", ...readdirSync(join(ROOT, "docs")).map((name) => `docs/${name}`)]
  .filter((path) => path.endsWith(".md"))
  .map((path) => ({ path, text: readFileSync(join(ROOT, path), "utf8") }));

test("Only the pages on upgrading speak of old releases and of unfinished upgrades", () => {
  const found = PAGES.filter(({ path }) => !UPGRADE_PAGES.includes(path)).flatMap(
    ({ path, text }) => ABOUT_UPGRADES.exec(text)?.map((words) => `${path}: ${words}`) ?? [],
  );
  assert.deepEqual(found, []);
});
