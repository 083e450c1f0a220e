/**
 * Lists the packages inside the bundles, which no package manager can see: their notices, without
 * which they may not be passed on, and a CycloneDX file for scanners. Neither has a time or a path,
 * so the same sources give the same bytes.
 */
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const root = fileURLToPath(new URL("..", import.meta.url));

/** The package with lua.wasm has only the notice of its own authors, and names no patch level. */
const LUA = {
  name: "lua",
  version: "5.1",
  license: "MIT",
  purl: "pkg:generic/lua@5.1",
  notice: read("scripts/lua-license.txt"),
};

/** `inputs` are the files that went into the bundles, relative to the project. */
export function writeComponents(outdir, inputs) {
  // The last node_modules counts, because a package may bring its own version of another one.
  const folders = inputs.flatMap((file) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/u.exec(file) ?? []);
  // The build goes on without lua.wasm.
  const present = [...new Set(folders)].filter((folder) => existsSync(join(root, folder)));
  const packages = [LUA, ...present.sort().map(packageIn)];
  const distinct = [...new Map(packages.map((each) => [each.purl, each])).values()];
  writeFileSync(join(outdir, "LICENSES.txt"), noticesOf(distinct));
  writeFileSync(join(outdir, "raft-kv.cdx.json"), `${JSON.stringify(billOf(distinct), null, 2)}\n`);
}

function packageIn(folder) {
  const { name, version, license } = JSON.parse(read(folder, "package.json"));
  const purl = `pkg:npm/${name.replace("@", "%40")}@${encodeURIComponent(version)}`;
  return { name, version, license, purl, notice: noticeIn(folder) };
}

function noticeIn(folder) {
  const files = readdirSync(join(root, folder)).filter((name) =>
    /^(?:licen[cs]e|notice)/iu.test(name),
  );
  if (files.length > 0) return files.map((name) => read(folder, name)).join("\n\n");
  // Amazon leaves it out of some packages, and has the same one for all.
  if (folder.includes("/@aws-sdk/")) return read("node_modules/@aws-sdk/client-s3/LICENSE");
  throw new Error(`${folder} comes without its license`);
}

function noticesOf(packages) {
  const names = new Map();
  for (const { name, version, notice } of packages) {
    names.set(notice, `${names.get(notice) ?? ""}${name}@${version}\n`);
  }
  return [...names]
    .map(([notice, lines]) => `${lines}\n${notice}\n`)
    .join(`\n${"-".repeat(80)}\n\n`);
}

function billOf(packages) {
  const own = packageIn(".");
  return {
    bomFormat: "CycloneDX",
    specVersion: "1.5",
    version: 1,
    metadata: { component: componentOf("application", own) },
    components: packages.map((each) => componentOf("library", each)),
    dependencies: [{ ref: own.purl, dependsOn: packages.map(({ purl }) => purl) }],
  };
}

function componentOf(type, { name, version, license, purl }) {
  if (typeof license !== "string") throw new Error(`${name} does not name its license`);
  return { type, "bom-ref": purl, name, version, purl, licenses: [{ expression: license }] };
}

function read(...path) {
  return readFileSync(join(root, ...path), "utf8").trim();
}
