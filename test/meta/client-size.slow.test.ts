/** The client stays small enough for a web page. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { build } from "esbuild";
import { ROOT } from "./planted/source-tree.ts";

/** What a page may load at first, compressed: under 0.4 s on a mobile link of 1.6 Mbit/s. */
const CLIENT_BYTES_MAX = 75_000;

test("A page loads at most 75,000 bytes for the client, before any import on demand", async (t) => {
  const { outputFiles, metafile } = await build({
    stdin: { contents: 'export { KvClient } from "./clients/index.ts";', resolveDir: ROOT },
    bundle: true,
    minify: true,
    write: false,
    metafile: true,
    platform: "browser",
    format: "esm",
    splitting: true,
    outdir: "out",
  });
  const { outputs } = metafile;
  const loaded = new Set(
    Object.keys(outputs).filter((name) => outputs[name]?.entryPoint === "<stdin>"),
  );
  for (const name of loaded) {
    for (const { path, kind } of outputs[name]?.imports ?? []) {
      if (kind === "import-statement") loaded.add(path);
    }
  }
  const files = outputFiles.filter(({ path }) => [...loaded].some((name) => path.endsWith(name)));
  assert.ok(files.length > 0);
  const bytes = gzipSync(files.map(({ text }) => text).join("")).length;
  t.diagnostic(`${bytes} bytes, compressed`);
  assert.ok(bytes <= CLIENT_BYTES_MAX, `${bytes} bytes, compressed`);
});
