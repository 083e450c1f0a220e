/**
 * The site of all releases, in docs/site: the newest at the top, each older one below its version.
 * A prerelease is at the top only while there is no other release.
 *
 *   npm run site [-- --base /raft-kv/]
 *
 * All are built anew each time, from the tags v1.2.3 of this repository, so that nothing has to be
 * kept and each page names all versions there are. Before the first release there is one site, of
 * what is committed. `npm run dev` and `npm run build` have what lies here, as ever.
 */
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";

const root = fileURLToPath(new URL("..", import.meta.url));
const site = join(root, "docs/site");
const { values } = parseArgs({ options: { base: { type: "string", default: "/" } } });
if (!/^\/(?:.*\/)?$/u.test(values.base)) throw new Error("--base begins and ends with a /");

const all = git("tag", "--list", "v[0-9]*", "--sort=-version:refname").split("\n").filter(hasSite);
const isPrerelease = (tag) => tag.includes("-");
const tags = [...all.filter((tag) => !isPrerelease(tag)), ...all.filter(isPrerelease)];
const versions = tags.map((tag) => tag.slice(1));

rmSync(site, { recursive: true, force: true });
if (tags.length === 0) build("HEAD", "unreleased", "");
for (const [at, tag] of tags.entries())
  build(tag, versions[at], at === 0 ? "" : `${versions[at]}/`);

/** Releases before the first site have none. */
function hasSite(tag) {
  return tag !== "" && git("ls-tree", tag, "docs/playground.mjs") !== "";
}

function build(commit, version, folder) {
  const copy = mkdtempSync(join(tmpdir(), "raft-kv-docs-"));
  try {
    // The playground is made of the core and its tests' cluster. Older releases have its build
    // script at the top level.
    const sources = ["docs", "raft", "ui", "*build-playground.mjs"];
    const archive = execFileSync("git", ["archive", commit, ...sources], {
      cwd: root,
      maxBuffer: 2 ** 30,
    });
    execFileSync("tar", ["-x", "-C", copy], { input: archive });
    const env = { ...process.env, DOCS_VERSION: version, DOCS_VERSIONS: versions.join() };
    const run = (command, ...args) =>
      execFileSync(command, args, { cwd: join(copy, "docs"), env, stdio: "inherit" });
    run("npm", "ci", "--no-audit", "--no-fund");
    const place = ["--base", `${values.base}${folder}`, "--outDir", join(site, folder)];
    run("npm", "run", "build", "--", ...place);
    // A page that does not say which version it speaks of is worse than none.
    const page = readFileSync(join(site, folder, "index.html"), "utf8");
    if (!page.includes(version)) throw new Error(`the pages of ${commit} do not name ${version}`);
  } finally {
    rmSync(copy, { recursive: true, force: true });
  }
}

function git(...args) {
  return execFileSync("git", args, { cwd: root, encoding: "utf8" }).trim();
}
