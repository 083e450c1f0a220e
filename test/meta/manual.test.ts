/** The users' pages are a short manual of today's product. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT } from "./planted/source-tree.ts";

const ABOUT_UPGRADES = /\b0\.[1-9]\.0\b|(?:un)?finished upgrade|upgrade[^.|]* is (?:un)?finished/u;
const UPGRADE_PAGES = ["docs/upgrading.md", "docs/stability.md"];

const PAGES = ["README.md", ...readdirSync(join(ROOT, "docs")).map((name) => `docs/${name}`)]
  .filter((path) => path.endsWith(".md"))
  .map((path) => ({ path, text: readFileSync(join(ROOT, path), "utf8") }));

test("Only the pages on upgrading speak of old releases and of unfinished upgrades", () => {
  const found = PAGES.filter(({ path }) => !UPGRADE_PAGES.includes(path)).flatMap(
    ({ path, text }) => ABOUT_UPGRADES.exec(text)?.map((words) => `${path}: ${words}`) ?? [],
  );
  assert.deepEqual(found, []);
});

test("No page speaks of the client's editions", () => {
  const found = PAGES.filter(({ text }) => /\bedition|2027b/iu.test(text));
  assert.deepEqual(
    found.map(({ path }) => path),
    [],
  );
});

/** The operating system words these errors. */
const OF_THE_SYSTEM = ["EADDRINUSE", "EADDRNOTAVAIL"];

test("Each message that docs/troubleshooting.md quotes for a start or a client is in the source", () => {
  const page = readFileSync(join(ROOT, "docs/troubleshooting.md"), "utf8");
  const sections = page.slice(page.indexOf("## A node does not start"));
  const heads = sections.match(/^(?:- )?(?:`[^`]+`(?:[;,] (?:or )?)?)+(?=:)/gmu) ?? [];
  const quoted = heads.flatMap((head) => head.split("`").filter((_, at) => at % 2 === 1));
  assert.ok(quoted.length > 40);
  const listing = ["ls-files", "server", "storage", "clients", ":!*.test.ts", ":!*/testing/*"];
  const files = execFileSync("git", listing, { cwd: ROOT, encoding: "utf8" }).trim().split("\n");
  const source = files.map((file) => readFileSync(join(ROOT, file), "utf8")).join();
  const isReal = (message: string): boolean =>
    OF_THE_SYSTEM.includes(message) || message.split(" … ").every((part) => source.includes(part));
  assert.deepEqual(
    quoted.filter((message) => !isReal(message)),
    [],
  );
});

test("README.md links to every page of the manual", () => {
  const readme = readFileSync(join(ROOT, "README.md"), "utf8");
  const unlisted = PAGES.filter(
    ({ path }) => path !== "README.md" && !readme.includes(`(${path})`),
  );
  assert.deepEqual(
    unlisted.map(({ path }) => path),
    [],
  );
});
