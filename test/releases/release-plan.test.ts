/** Plans releases of a checkout in memory. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { parseReleases } from "./release-list.ts";
import { type Checkout, type Plan, planOf } from "./release-plan.ts";

type Files = Readonly<Record<string, string>>;

const LIST = "test/releases/releases.json";
const CHART = "docs/deploy/helm/Chart.yaml";
const MEANINGS = "storage/encoding/provisional-level.ts";
const ACCEPTED = "test/releases/declarations.e2e.test.ts";
const PINNED = "server/kv/5-machine/level-8-meaning.slow.test.ts";
const LAST = { version: "1.9.0", level: 7, commit: "11111111" };

const FILES: Files = {
  "package.json": '{\n  "name": "raft-kv",\n  "version": "1.10.0-dev"\n}\n',
  "package-lock.json": `{ "name": "raft-kv", "version": "1.10.0-dev", "packages": {
    "": { "name": "raft-kv", "version": "1.10.0-dev" }, "other": { "version": "1.10.0-dev" } } }`,
  "CHANGELOG.md": "# Changelog\n\n## Unreleased\n\n### Added\n\nNew.\n\n## 1.9.0\n\nOld.\n",
  [CHART]: 'apiVersion: v2\nversion: 1.10.0-dev\nappVersion: "1.10.0-dev"\n',
  [MEANINGS]: "  // Final: release 1.9.0.\n  [7, 705],\n  // Provisional.\n  [8, 803],\n",
  [ACCEPTED]: 'const ACCEPTED: readonly string[] = [\n  "a: b[];",\n];\nconst other = [1];\n',
  [PINNED]: "",
  [LIST]: JSON.stringify([LAST]),
  "test/releases/1.9.0/declarations.json.gz": "",
  "test/releases/1.9.0/stored/write.sh": "",
  "test/releases/1.10.0/stored/write.sh": "",
};

function checkoutOf(files: Files, changes: Partial<Checkout> = {}): Checkout {
  return {
    files: Object.keys(files),
    isClean: true,
    level: 7,
    read: (path) => files[path] ?? assert.fail(`there is no ${path}`),
    commitOf: (name) => (name === "HEAD" ? "22222222" : undefined),
    hasProgram: () => true,
    ...changes,
  };
}

function plan(version: string, files: Files = FILES, changes: Partial<Checkout> = {}): Plan {
  return planOf(checkoutOf(files, changes), version, false);
}

function without(path: string, files: Files = FILES): Files {
  return Object.fromEntries(Object.entries(files).filter(([each]) => each !== path));
}

/** Returns the files as they are once this version is recorded and committed. */
function after(version: string): Files {
  const files = {
    ...without("test/releases/1.10.0/stored/write.sh"),
    [`test/releases/${version}/stored/write.sh`]: "",
  };
  return { ...files, ...plan(version, files).texts };
}

const linesOf = ({ commands }: Plan): string => commands.map((each) => each.join(" ")).join("\n");
const releasesOf = ({ texts }: Plan): unknown => parseReleases(texts[LIST] ?? "");
const tagged = (tag: string): Partial<Checkout> => ({
  commitOf: (name) => ({ [tag]: "33333333", HEAD: "22222222" })[name],
});

test("A release sets each version and the heading, and leaves all other text alone", () => {
  const { texts, removed } = plan("1.10.0");
  assert.deepEqual(texts, {
    "package.json": '{\n  "name": "raft-kv",\n  "version": "1.10.0"\n}\n',
    "package-lock.json": FILES["package-lock.json"]?.replace("-dev", "").replace("-dev", ""),
    "CHANGELOG.md": "# Changelog\n\n## 1.10.0\n\n### Added\n\nNew.\n\n## 1.9.0\n\nOld.\n",
    [CHART]: 'apiVersion: v2\nversion: 1.10.0\nappVersion: "1.10.0"\n',
    [ACCEPTED]: "const ACCEPTED: readonly string[] = [];\nconst other = [1];\n",
    [LIST]: `[
  { "version": "1.10.0", "level": 7 },
  { "version": "1.9.0", "level": 7, "commit": "11111111" }
]
`,
  });
  assert.deepEqual(removed, ["test/releases/1.9.0/declarations.json.gz"]);
});

test("The edits fit the real files, so that a change of those does not surprise a release", () => {
  const real = ["package.json", "package-lock.json", CHART, MEANINGS, ACCEPTED].map((path) => {
    return [path, readFileSync(new URL(`../../${path}`, import.meta.url), "utf8")] as const;
  });
  const files = {
    ...FILES,
    ...Object.fromEntries(real),
    "test/releases/99.0.0/stored/write.sh": "",
  };
  const { texts } = plan("99.0.0", files, { level: 8 });
  const { version, packages } = JSON.parse(texts["package-lock.json"] ?? "");
  assert.deepEqual([version, packages[""].version], ["99.0.0", "99.0.0"]);
  assert.match(texts[CHART] ?? "", /^version: 99\.0\.0\nappVersion: "99\.0\.0"$/mu);
});

test("A release runs each write.sh of its own, and takes the hashes after all data", () => {
  const files = { ...FILES, "test/releases/1.10.0/image/write.sh": "" };
  const lines = linesOf(plan("1.10.0", files, { level: 8 }));
  assert.match(lines, /build.*stored\/write.*image\/write.*-retries.*-data.*-hashes/su);
  assert.doesNotMatch(lines, /1\.9\.0/u);
});

test("Formats are recorded for a new level, on request, or if the release has them", () => {
  const has = (planned: Plan): boolean => linesOf(planned).includes("record-data");
  const recorded = { ...after("1.10.0"), "test/releases/1.10.0/formats/reported.json": "" };
  assert.equal(has(plan("1.10.0")), false);
  assert.equal(has(plan("1.10.0", FILES, { level: 8 })), true);
  assert.equal(has(planOf(checkoutOf(FILES), "1.10.0", true)), true);
  assert.equal(has(plan("1.10.0", recorded)), true);
});

test("The number of a new level becomes final, with or without a comment before it", () => {
  const final =
    "  // Final: release 1.9.0.\n  [7, 705],\n  // Final: release 1.10.0.\n  [8, 803],\n";
  for (const text of [FILES[MEANINGS] ?? "", final.replace(/.*1\.10\.0.*\n/u, ""), final]) {
    const planned = plan("1.10.0", { ...FILES, [MEANINGS]: text }, { level: 8 });
    assert.equal(planned.texts[MEANINGS], final);
    assert.deepEqual(releasesOf(planned), [{ version: "1.10.0", level: 8 }, LAST]);
  }
});

test("An open release can be recorded again, which changes no text", () => {
  assert.deepEqual(plan("1.10.0", after("1.10.0")), plan("1.10.0"));
});

test("A prerelease passes its heading, its folder and its place in the list on", () => {
  for (const version of ["1.10.0-rc.10", "1.10.0"]) {
    const planned = plan(version, after("1.10.0-rc.9"), tagged("v1.10.0-rc.9"));
    const to = `test/releases/${version}`;
    assert.deepEqual(planned.renamed, { from: "test/releases/1.10.0-rc.9", to });
    assert.deepEqual(releasesOf(planned), [{ version, level: 7 }, LAST]);
    assert.ok(planned.texts["CHANGELOG.md"]?.startsWith(`# Changelog\n\n## ${version}\n`));
    assert.doesNotMatch(linesOf(planned), /rc\.9/u);
  }
});

test("The next version notes the release's tag, or else the current commit", () => {
  const files = after("1.10.0");
  const planned = plan("2.0.0-dev", files);
  const release = { version: "1.10.0", level: 7 };
  assert.deepEqual(releasesOf(planned), [{ ...release, commit: "22222222" }, LAST]);
  assert.match(planned.texts["CHANGELOG.md"] ?? "", /^# Changelog\n\n## Unreleased\n\n## 1\.10/u);
  assert.match(planned.texts["package.json"] ?? "", /"2\.0\.0-dev"/u);
  assert.equal(linesOf(planned), "npm run build");
  const withTag = plan("2.0.0-dev", files, tagged("v1.10.0"));
  assert.deepEqual(releasesOf(withTag), [{ ...release, commit: "33333333" }, LAST]);
});

test("A version with -dev can be changed, which adds no second heading", () => {
  const planned = plan("2.0.0-dev");
  assert.equal(planned.texts["CHANGELOG.md"], undefined);
  assert.deepEqual(releasesOf(planned), [LAST]);
});

const OPEN = after("1.10.0");
const CANDIDATE = after("1.10.0-rc.2");
const logged = (files: Files, text: string): Files => ({ ...files, "CHANGELOG.md": text });
const BEGUN = logged(OPEN, "## Unreleased\nMore.\n## 1.10.0\nNew.\n");

const REFUSALS: readonly (readonly [string, RegExp, ...Parameters<typeof plan>])[] = [
  ["a tag's name", /is not like/u, "v1.10.0"],
  ["two numbers", /is not like/u, "1.10"],
  ["a leading zero", /is not like/u, "1.010.0"],
  ["a prerelease without a number", /is not like/u, "1.10.0-rc"],
  ["the last release", /not higher/u, "1.9.0"],
  ["a version below the one in work", /lower than 1\.10\.0-dev/u, "1.9.1"],
  ["an earlier release", /not higher/u, "1.8.11"],
  ["a prerelease of the last release", /not higher/u, "1.9.0-rc.1"],
  ["an earlier prerelease", /not higher/u, "1.10.0-beta.3", CANDIDATE],
  ["the open release with -dev", /not higher/u, "1.10.0-dev", OPEN],
  ["uncommitted changes", /commit them/u, "1.10.0", FILES, { isClean: false }],
  ["a tagged release", /already tagged/u, "1.10.0", OPEN, tagged("v1.10.0")],
  ["a release after an open one", /still open/u, "1.10.1", OPEN],
  ["a missing program", /needs jq$/u, "1.10.0", FILES, { hasProgram: (name) => name !== "jq" }],
  ["a missing write.sh", /no test\/releases\/1\.11\.0\/stored\/write\.sh/u, "1.11.0"],
  ["a missing heading", /"## Unreleased"/u, "1.10.0", logged(FILES, "## 1.9.0\nOld.\n")],
  ["an empty section", /is empty/u, "1.10.0", logged(FILES, "## Unreleased\n\n## 1.9.0\nOld.")],
  ["two sections for one release", /join the sections/u, "1.10.0", BEGUN],
  ["a level without a pinned meaning", /pins/u, "1.10.0", without(PINNED), { level: 8 }],
  ["a file of another shape", /nothing in docs/u, "1.10.0", { ...FILES, [CHART]: "" }],
  ["a folder beside a prerelease's", /move the files/u, "1.10.0", { ...FILES, ...CANDIDATE }],
  ["the next version after a prerelease", /must become a release/u, "2.0.0-dev", CANDIDATE],
  ["a guess at the commit after new changes", /write its commit/u, "2.0.0-dev", BEGUN],
  ["a guess at the commit after a new level", /write its commit/u, "2.0.0-dev", OPEN, { level: 8 }],
];

for (const [what, message, ...args] of REFUSALS) {
  test(`The plan refuses ${what}`, () => {
    assert.throws(() => plan(...args), { name: "UsageError", message });
  });
}
