/**
 * Compares what the build says of its packages with what the sources import. The test follows the
 * imports itself, so that it notices a bundle which the build leaves out of its lists.
 */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { build } from "esbuild";
import { LUA } from "../../../scripts/build-command.mjs";
import { ENTRIES } from "../../meta/tidy/layout.ts";
import { ROOT, serverScript } from "../support/cluster-process.ts";

interface Component {
  readonly purl: string;
}

const { metafile } = await build({
  absWorkingDir: ROOT,
  entryPoints: ENTRIES.filter((path) => /^(?:server|clients|ui)\//u.test(path)),
  outdir: "unwritten",
  write: false,
  bundle: true,
  splitting: true,
  format: "esm",
  platform: "node",
  metafile: true,
});
const folders = new Set(
  [LUA, ...Object.keys(metafile.inputs)].flatMap(
    (path) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/u.exec(path) ?? [],
  ),
);
const bin = dirname(serverScript());

function read(...path: readonly string[]): string {
  return readFileSync(join(...path), "utf8");
}

function nameAndVersion(folder: string): string {
  const { name, version } = JSON.parse(read(ROOT, folder, "package.json"));
  return `${name}@${version}`;
}

test("Each package in a bundle is passed on with its notices", () => {
  const notices = read(bin, "LICENSES.txt").split(/^-{80}$/mu);
  for (const folder of folders) {
    const notice = notices.find((text) => text.split("\n").includes(nameAndVersion(folder)));
    assert.ok(notice !== undefined, `${folder} has no notice`);
    for (const file of readdirSync(join(ROOT, folder))) {
      if (!/^(?:licen[cs]e|notice)/iu.test(file)) continue;
      assert.ok(notice.includes(read(ROOT, folder, file).trim()), `${folder}/${file} is missing`);
    }
  }
});

test("A scanner finds exactly the packages in the bundles, with their versions, and Lua", () => {
  const listed: readonly Component[] = JSON.parse(read(bin, "raft-kv.cdx.json")).components;
  const imported = [...folders].map((folder) => `pkg:npm/${nameAndVersion(folder)}`);
  assert.deepEqual(
    new Set(listed.map(({ purl }) => decodeURIComponent(purl))),
    new Set([...imported, "pkg:generic/lua@5.1"]),
  );
});
