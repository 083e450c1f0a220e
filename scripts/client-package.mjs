/**
 * Assembles the package `raft-kv-client` in dist/client-package, from the client of the last build.
 * Its modules are bundled, because hundreds of small files would take twice their size on a disk.
 */
import { copyFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, posix } from "node:path";
import { fileURLToPath } from "node:url";
import { build, transformSync } from "esbuild";

const root = fileURLToPath(new URL("..", import.meta.url));
const built = join(root, "dist/clients");
const home = join(root, "dist/client-package");
const ENTRIES = ["index", "tls"];

const README = `# raft-kv-client

The TypeScript client of raft-kv, a replicated key-value store, without the server and without dependencies.

\`\`\`js
import { KvClient } from "raft-kv-client";

const kv = new KvClient({ endpoints: "127.0.0.1:8001" });
await kv.put("greeting", "hello");
console.log((await kv.get("greeting"))?.value);
await kv.close();
\`\`\`

The manual is in \`docs/\` of raft-kv, and begins at \`client.md\`. Where it imports \`raft-kv/client\` or
\`raft-kv/tls\`, import \`raft-kv-client\` or \`raft-kv-client/tls\`.
`;

rmSync(home, { recursive: true, force: true });
await build({
  absWorkingDir: built,
  entryPoints: ENTRIES.map((name) => `./${name}.js`),
  outdir: join(home, "dist"),
  bundle: true,
  splitting: true,
  // Names and lines stay, so that stack traces remain readable.
  minifySyntax: true,
  format: "esm",
  platform: "neutral",
  external: ["node:*"],
  logLevel: "warning",
});
for (const name of ENTRIES) {
  for (const path of [`${name}.sync.cjs`, `${name}.d.cts`])
    write(path, readFileSync(join(built, path)));
  write(`${name}.cjs`, compacted(`${name}.cjs`));
}
copyDeclarations();
copyFileSync(join(root, "LICENSE"), join(home, "LICENSE"));
writeFileSync(join(home, "README.md"), README);
writeFileSync(join(home, "package.json"), `${JSON.stringify(manifest(), undefined, 2)}\n`);

/** This second copy of the client keeps its names, and lines that are short enough to be shown. */
function compacted(path) {
  // Node.js finds the exports' names in the last statement, which is dead code to the minifier.
  // publint recognises CommonJS by `module.exports` only after white space.
  const [body, names] = readFileSync(join(built, path), "utf8").split("\n0 && (");
  const options = { minifyWhitespace: true, minifySyntax: true, lineLimit: 100 };
  return `${transformSync(body, options).code}0 && (\n${names}`;
}

function write(path, text) {
  mkdirSync(dirname(join(home, "dist", path)), { recursive: true });
  writeFileSync(join(home, "dist", path), text);
}

/** Copies only the declarations that the entries reach. */
function copyDeclarations() {
  const paths = new Set(ENTRIES.map((name) => `${name}.d.ts`));
  for (const path of paths) {
    const text = readFileSync(join(built, path), "utf8");
    // The compiler indents by four spaces, which are a large part of the inferred types.
    write(
      path,
      text.replaceAll(/^(?: {4})+/gmu, (indent) => "\t".repeat(indent.length / 4)),
    );
    for (const [, name] of text.matchAll(/(?:from |import\()"(\.[^"]+)\.ts"/gu)) {
      paths.add(posix.join(posix.dirname(path), `${name}.d.ts`));
    }
  }
}

/** The entries are those of the main package, so both packages resolve in the same ways. */
function manifest() {
  const text = readFileSync(join(root, "package.json"), "utf8");
  const whole = JSON.parse(text.replaceAll("./dist/clients/", "./dist/"));
  const { version, license, type, engines, repository, main, types } = whole;
  return {
    name: "raft-kv-client",
    version,
    description: "The typed client of raft-kv, a replicated key-value store.",
    license,
    repository,
    type,
    engines,
    main,
    types,
    typesVersions: { "*": { tls: whole.typesVersions["*"].tls } },
    exports: { ".": whole.exports["./client"], "./tls": whole.exports["./tls"] },
    sideEffects: false,
  };
}
