/**
 * Creates one bundle for each process of tests, because loading the modules takes longer than most
 * tests.
 */
import { readFileSync } from "node:fs";
import { join, relative, sep } from "node:path";
import { pathToFileURL } from "node:url";
import { build } from "esbuild";
import { withChecksumKernel } from "../../scripts/checksum-kernel.mjs";
import { nameOf, ROOT } from "./choice.mjs";

/** The module that each process of tests loads first. */
const SURROUNDINGS = join(ROOT, "test", "runner", "surroundings.ts");

const OPTIONS = {
  logLevel: "warning",
  bundle: true,
  format: "esm",
  platform: "node",
  target: "node20",
  packages: "external",
  define: { "import.meta.url": "moduleUrl" },
};

/** The comments and imports at the beginning of a file. */
const HEAD = /^(?:\s+|\/\*[\s\S]*?\*\/|\/\/.*|import [^;]*;)*/u;
const SUITE_IMPORT = 'import { describe as fileSuite } from "node:test";';

/** Tests are named with forward slashes on Windows, too. */
function inProject(path) {
  return relative(ROOT, path).replaceAll(sep, "/");
}

/** Preserves the source URL of a module, because tests look for files beside themselves. */
function withOwnUrl(text, path) {
  const url = JSON.stringify(pathToFileURL(path).href);
  return text.includes("import.meta.url") ? `const moduleUrl = ${url}; ${text}` : text;
}

/**
 * Makes a suite of a test file, so that its hooks do not apply to the other files of its process.
 * All lines keep their numbers.
 */
function asSuite(text, path) {
  const [head] = HEAD.exec(text);
  const name = JSON.stringify(inProject(path));
  const opening = `${SUITE_IMPORT} fileSuite(${name}, async () => {`;
  return `${head}${opening} ${text.slice(head.length)}\n});`;
}

/** `sharing` has the test files that share a process with others. */
function sources(sharing) {
  return {
    name: "sources",
    setup({ onLoad }) {
      onLoad({ filter: /\.(ts|mjs)$/ }, ({ path }) => {
        const text = readFileSync(path, "utf8");
        const code = sharing.has(inProject(path)) ? asSuite(text, path) : text;
        return { contents: withOwnUrl(code, path), loader: "ts" };
      });
    },
  };
}

function importsOf(files) {
  return [SURROUNDINGS, ...files].map((file) => `import ${JSON.stringify(file)};`).join("\n");
}

/** Bundles one program or test file, which may belong to a copy of the sources. */
export async function bundleOne(file, outfile) {
  const stdin = { contents: importsOf([file]), resolveDir: ROOT };
  await build({ ...OPTIONS, stdin, outfile, plugins: [sources(new Set()), withChecksumKernel] });
}

/** Creates a bundle in `directory` for each group of test files, and returns the paths. */
export async function bundle(groups, directory) {
  const entries = {
    name: "entries",
    setup({ onResolve, onLoad }) {
      onResolve({ filter: /^group:/ }, ({ path }) => ({ path, namespace: "group" }));
      onLoad({ filter: /./, namespace: "group" }, ({ path }) => {
        const tests = groups[Number(path.slice("group:".length))];
        return { contents: importsOf(tests.map((test) => join(ROOT, test))), resolveDir: ROOT };
      });
    },
  };
  const sharing = new Set(groups.filter((tests) => tests.length > 1).flat());
  const names = groups.map((tests) => {
    return nameOf(tests)
      .replaceAll(/[\\/ ]/gu, "-")
      .replace(/(\.test)?\.ts$/u, "");
  });
  await build({
    ...OPTIONS,
    entryPoints: names.map((out, index) => ({ in: `group:${index}`, out: `${out}.test` })),
    outdir: directory,
    outExtension: { ".js": ".mjs" },
    // Shared modules are bundled only once, which leaves a tenth of the work.
    splitting: true,
    sourcemap: "linked",
    sourcesContent: false,
    plugins: [entries, sources(sharing), withChecksumKernel],
  });
  return names.map((name) => join(directory, `${name}.test.mjs`));
}
