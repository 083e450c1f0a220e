/** Tries the manual's TypeScript examples in a project that has installed the packed package. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync, readdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { ROOT } from "../support/cluster-process.ts";
import { projectWithPackage } from "../support/installed-package.ts";
import { LIBRARIES, skipWithout } from "../support/redis/libraries.ts";
import { snippetsOf } from "../support/snippets.ts";

/** The names that short examples leave to the reader. Add those that a new example needs. */
const GIVEN = `
  declare const KvClient: typeof import("raft-kv/client").KvClient;
  declare const ClientClosedError: typeof import("raft-kv/client").ClientClosedError;
  declare const kv: import("raft-kv/client").KvClient;
  declare const z: typeof import("zod").z;
  type Entry = import("raft-kv/client").Entry;
  type Transaction = import("raft-kv/client").Transaction;
  declare const MyEngine: new () => import("raft-kv/engine").Engine;
  declare const test: typeof import("node:test").test;
  declare const person: import("zod").ZodObject<{ email: import("zod").ZodString }>;
  declare const withPlan: import("zod").ZodType<{ plan: string }, { plan?: string }>;
  declare const endpoints: string[];
  declare const cert: string, key: string, ca: string;
  declare const id: number, cents: number, address: string, token: string, user: string;
  declare function render(page: number, signal: AbortSignal): Promise<string>;
  declare function makeDump(signal: AbortSignal): Promise<void>;
  declare function sleep(ms: number): Promise<void>;
  declare function scheduleOnce(term: { signal: AbortSignal }): Promise<void>;`;

const { home, node, dispose } = projectWithPackage();
after(dispose);

/** Makes a folder for programs that have these packages besides raft-kv. */
function folderWith(name: string, packages: Readonly<Record<string, string>>): string {
  const folder = join(home, name);
  mkdirSync(join(folder, "node_modules"), { recursive: true });
  for (const [each, from] of Object.entries(packages)) {
    symlinkSync(join(from, "node_modules", each), join(folder, "node_modules", each));
  }
  return folder;
}

/** Compiles all files of a folder in one run, and expects no error. */
function assertCompiles(folder: string): void {
  const compilerOptions = {
    strict: true,
    noEmit: true,
    module: "nodenext",
    target: "es2022",
    typeRoots: [join(ROOT, "node_modules/@types")],
    types: ["node"],
  };
  writeFileSync(join(folder, "tsconfig.json"), JSON.stringify({ compilerOptions }));
  const compiler = join(ROOT, "node_modules/typescript/bin/tsc");
  const { status, stdout } = spawnSync(process.execPath, [compiler], {
    cwd: folder,
    encoding: "utf8",
  });
  assert.deepEqual([stdout, status], ["", 0]);
}

test("The types of raft-kv/node resolve in a project without Hono", () => {
  const folder = folderWith("plain", {});
  const program = `
    import { createNode } from "raft-kv/node";
    export const answer: Response = await createNode({ id: 1 }).fetch(new Request("http://kv/"));`;
  writeFileSync(join(folder, "program.ts"), program);
  assertCompiles(folder);
});

// The libraries have Hono 5, and this checkout has Hono 4.
const skip = skipWithout("hono");

test("Every TypeScript example of the manual compiles with --strict", () => {
  const withHono = skip === false ? LIBRARIES : ROOT;
  symlinkSync(join(withHono, "node_modules/hono"), join(home, "node_modules/hono"));
  const folder = folderWith("manual", {
    "@opentelemetry": ROOT,
    croner: ROOT,
    superjson: ROOT,
    zod: ROOT,
  });
  writeFileSync(join(folder, "given.d.ts"), GIVEN);
  const pages = readdirSync(join(ROOT, "docs")).filter((name) => name.endsWith(".md"));
  let count = 0;
  for (const page of ["README.md", ...pages.map((name) => `docs/${name}`)]) {
    const examples = snippetsOf(page).filter(({ language }) =>
      /^(?:ts|typescript)$/u.test(language),
    );
    for (const [at, { text }] of examples.entries()) {
      writeFileSync(join(folder, `${page.replace("/", "-")}-${at + 1}.ts`), `${text}export {};\n`);
    }
    count += examples.length;
  }
  assert.ok(count >= 15, `only ${count} examples were found`);
  assertCompiles(folder);
});

test("A node can be mounted in Hono 5 below any path, also behind middleware", { skip }, () => {
  const folder = folderWith("mounted", { hono: LIBRARIES });
  const program = `
    import { Hono } from "hono";
    import { createNode } from "raft-kv/node";
    const node = createNode({ id: 1, data: "data/mounted", settings: { peerListen: "127.0.0.1:0" } });
    await node.ready();
    await node.kv.put("v1/a b", "hello");
    for (const [pattern, path] of [["/kv", "/kv"], ["/", ""], ["/:tenant/v1", "/a%20b/v1"]]) {
      const plain = new Hono().route(pattern, node.app);
      const nested = new Hono().use((_c, next) => next()).route("/api", plain);
      const target = path + "/v1/kv/v1%2Fa%20b?raw";
      for (const answer of [await plain.request(target), await nested.request("/api" + target)]) {
        console.log(await answer.text());
      }
    }
    await node.close();`;
  writeFileSync(join(folder, "program.js"), program);
  assert.equal(node(join(folder, "program.js")), "hello\n".repeat(6));
});

test("The example service passes its unit tests", () => {
  const cwd = folderWith("service", { hono: ROOT, zod: ROOT });
  cpSync(join(ROOT, "examples/hono-service"), cwd, { recursive: true });
  // With this runner's environment, the inner runner would skip its files.
  const options = { cwd, encoding: "utf8", env: {} } as const;
  const { status, stdout } = spawnSync(
    process.execPath,
    ["--test", "--test-reporter=tap"],
    options,
  );
  assert.equal(status, 0, stdout);
  assert.match(stdout, /^# pass 4$/mu);
});
