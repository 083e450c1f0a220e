/**
 * How the playground is bundled: for nodes by scripts/build.mjs, and for the site of the documents
 * by docs/playground.mjs. It runs the core as it is, with the scripts that the core is tested with.
 */
import { readdirSync, readFileSync } from "node:fs";
import { basename, extname, join } from "node:path";

/** For esbuild. */
export function playgroundOptions(root) {
  return {
    absWorkingDir: root,
    define: { SCRIPTS: JSON.stringify(goldenScripts(join(root, "raft/testdata"))) },
    bundle: true,
    minify: true,
    format: "esm",
    // Whose `light-dark()` and modules all browsers of 2024 have.
    target: "es2022",
    logLevel: "warning",
  };
}

/** What the playground can replay, by name. */
function goldenScripts(folder) {
  return Object.fromEntries(
    readdirSync(folder).map((name) => [
      basename(name, extname(name)),
      readFileSync(join(folder, name), "utf8"),
    ]),
  );
}
