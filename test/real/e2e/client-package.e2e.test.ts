/** Tests `raft-kv-client` as a user finds it after the installation in an empty folder. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { build } from "esbuild";
import { publint } from "publint";
import { formatMessage } from "publint/utils";
import * as client from "../../../clients/index.ts";
import { ROOT, withCluster } from "../support/cluster-process.ts";
import { projectWithPackage } from "../support/installed-package.ts";
import { pageOf } from "../support/snippets.ts";

const BYTES_MAX = 1_500_000;
const BLOCK_BYTES = 4_096;
const COMPILING = [
  join(ROOT, "node_modules", "typescript", "bin", "tsc"),
  ..."--noEmit --strict --module node16 --target es2022 --lib es2022,dom --types".split(" "),
  "",
];

const [, packing = ""] =
  /^npm (.*) --pack-destination/u.exec(pageOf("docs/install.md").block("pack-client")) ?? [];
const { home, node, dispose } = projectWithPackage(packing.split(" "));
const installed = join(home, "node_modules", "raft-kv-client");
after(dispose);

const manifestIn = (folder: string) =>
  JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));

test("The client's package has the version of the checkout, no other package, and little size", () => {
  const packages = readdirSync(join(home, "node_modules")).filter((name) => !/^\./u.test(name));
  assert.deepEqual(packages, ["raft-kv-client"]);
  const manifest = manifestIn(installed);
  assert.equal(manifest.version, manifestIn(ROOT).version);
  assert.deepEqual(
    Object.keys(manifest).filter((name) => /dependencies|scripts/iu.test(name)),
    [],
  );
  const bytes = readdirSync(installed, { recursive: true, encoding: "utf8" })
    .map((name) => Math.ceil(statSync(join(installed, name)).size / BLOCK_BYTES) * BLOCK_BYTES)
    .reduce((sum, size) => sum + size);
  assert.ok(bytes < BYTES_MAX, `${bytes} bytes on a disk`);
});

test("A program with a worker runs by import and by require", async () => {
  const program = `(async () => {
    const client = await load("raft-kv-client");
    const { tlsFetch } = await load("raft-kv-client/tls");
    const [endpoints, name] = process.argv.slice(2);
    const kv = new client.KvClient({ endpoints });
    const queue = kv.queue(name);
    await queue.add("job");
    const worker = await queue.work(() => Promise.reject(new client.UnrecoverableError("gone")));
    await worker.stop();
    await kv.rateLimit(name + "/rate", { limit: 1, window: "1h" });
    const reader = new client.KvClient({ endpoints, fetch: tlsFetch({}) });
    const [entry] = await reader.getMany([name + "/rate"]);
    console.log((await queue.list("dead"))[0].failure.error, entry.value);
    console.log(Object.keys(client).sort().join());
    await kv.close();
  })();`;
  writeFileSync(join(home, "program.mjs"), program.replaceAll("load(", "import("));
  writeFileSync(join(home, "program.cjs"), program.replaceAll("load(", "require("));
  const requiresModules = node("-p", "process.features.require_module").includes("true");
  const runs = [["program.mjs"], ["program.cjs"]];
  if (requiresModules) runs.push(["--no-experimental-require-module", "program.cjs"]);
  await withCluster({ nodes: 1 }, async ({ endpoints }) => {
    for (const [at, args] of runs.entries()) {
      const printed = node(...args, endpoints.join(), `queue${at}`);
      assert.equal(printed, `gone 1\n${Object.keys(client).join()}\n`, args.join(" "));
    }
  });
});

test("The client's package has all its types in both formats", () => {
  const required = `
    import { KvClient } from "raft-kv-client";
    import { tlsFetch } from "raft-kv-client/tls";
    export const kv = new KvClient({ endpoints: "127.0.0.1:8001", fetch: tlsFetch({}) });
    // @ts-expect-error
    kv.missing();`;
  const imported = `
    import type { CallTrace, KvClient, RateLimitResult } from "raft-kv-client";
    import { kv } from "./required.cjs";
    export const client: KvClient = kv;
    export const result: RateLimitResult = await kv.rateLimit("r", { limit: 1, window: "1s" });
    export const tries = (trace: CallTrace): number => trace.tries;`;
  writeFileSync(join(home, "required.cts"), required);
  writeFileSync(join(home, "imported.mts"), imported);
  assert.equal(node(...COMPILING, "imported.mts"), "");
});

test("A store of the whole package fits the types of the client's package", () => {
  const whole = projectWithPackage();
  after(whole.dispose);
  cpSync(installed, join(whole.home, "node_modules", "raft-kv-client"), { recursive: true });
  const program = `
    import { openKv } from "raft-kv/memory";
    import { type Collection, type KvClient, type Queue, SKIP } from "raft-kv-client";
    const store = openKv(":memory:");
    export const kv: KvClient = store;
    export const users: Collection<string> = store.collection<string>("users");
    const mails: Queue<string> = store.queue<string>("mails");
    await mails.schedule("never", () => SKIP, { every: "1h" });
    // @ts-expect-error
    export const other: KvClient = users;`;
  writeFileSync(join(whole.home, "program.mts"), program);
  assert.equal(whole.node(...COMPILING, "program.mts"), "");
});

test("The page's pattern for the whole package does not match the client's file", () => {
  const pattern = pageOf("docs/install.md").block("--ignore-scripts").trim().split(" ").at(-1);
  const { version } = manifestIn(ROOT);
  writeFileSync(join(home, `raft-kv-${version}.tgz`), "");
  const matches = execFileSync("sh", ["-c", `ls ${pattern}`], { cwd: home, encoding: "utf8" });
  assert.equal(matches, `./raft-kv-${version}.tgz\n`);
});

test("A bundle of the client's package builds for a browser", async () => {
  const stdin = { contents: 'export * from "raft-kv-client";', resolveDir: home };
  const options = { bundle: true, write: false, platform: "browser", format: "esm" } as const;
  const { warnings, outputFiles } = await build({ ...options, stdin });
  assert.deepEqual(warnings, []);
  assert.match(outputFiles[0]?.text ?? "", /raft-kv:call/u);
});

test("The client's package keeps what publint asks of packages", async () => {
  const { messages, pkg } = await publint({ pkgDir: installed, strict: true, pack: false });
  assert.deepEqual(
    messages.map((message) => formatMessage(message, pkg)),
    [],
  );
});
