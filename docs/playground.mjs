/**
 * Puts the playground into the site, in docs/public/play: the same page that a node serves, for
 * those who have none.
 */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { playgroundOptions } from "../scripts/build-playground.mjs";

const root = fileURLToPath(new URL("..", import.meta.url));
const folder = join(root, "docs/public/play");

rmSync(folder, { recursive: true, force: true });
mkdirSync(folder, { recursive: true });
const page = readFileSync(join(root, "ui/playground/index.html"), "utf8");
// There is no node behind it, and the way back leads to the documents.
const home = '<a href="./">Dashboard</a>';
const documents = '<a href="../">Documents</a>';
if (!page.includes(home)) throw new Error(`ui/playground/index.html has no ${home}`);
writeFileSync(join(folder, "index.html"), page.replace(home, documents));
await build({
  ...playgroundOptions(root),
  entryPoints: [join(root, "ui/playground/page.ts"), join(root, "ui/playground/page.css")],
  outdir: join(folder, "playground"),
});
