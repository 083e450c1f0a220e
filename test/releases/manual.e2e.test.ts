/**
 * Compiles and runs the programs of the last release's manual with the current sources. Only the
 * addresses of the nodes are replaced. Each program has an empty store and a process of its own.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { promisify } from "node:util";
import { KvClient } from "../../clients/index.ts";
import {
  everybodyReady,
  PATIENCE_MS,
  ROOT,
  startCluster,
} from "../real/support/cluster-process.ts";
import { snippetsOf, withoutTypes } from "../real/support/snippets.ts";
import { GIVEN_TYPES, GIVEN_VALUES, RUNS } from "./interface/manual-runs.ts";
import { Values } from "./pattern.ts";
import { compilerErrors, homeOfPrograms, MANUAL } from "./programs.ts";
import { withRedis } from "./protocols.ts";

/** An embedded node logs this if a busy machine has not scheduled its process. */
const STALL = /^\{"level":"warn",.*"event":"stall",.*\n/gmu;

const programs = snippetsOf(MANUAL);

const cluster = await startCluster({ nodes: 1 });
await everybodyReady(cluster);
const home = homeOfPrograms();
const kv = new KvClient({ endpoints: cluster.node(1).client });
after(async () => {
  await kv.close();
  await cluster.endAll("SIGKILL");
  cluster.dispose();
  rmSync(home, { recursive: true, force: true });
});

for (const name of ["@opentelemetry", "@types", "croner", "hono", "superjson", "zod"]) {
  symlinkSync(join(ROOT, "node_modules", name), join(home, "node_modules", name));
}

const moved = (text: string): string =>
  text.replaceAll(/127\.0\.0\.1:800\d/gu, cluster.node(1).client);
writeFileSync(join(home, "given.mjs"), moved(GIVEN_VALUES));

test("The TypeScript programs of the manual compile with --strict", async () => {
  writeFileSync(join(home, "given.d.ts"), GIVEN_TYPES);
  for (const [at, { language, text }] of programs.entries()) {
    if (language !== "ts") continue;
    writeFileSync(join(home, `program-${at + 1}.mts`), text);
  }
  const compilerOptions = { strict: true, module: "nodenext", target: "es2022", types: ["node"] };
  writeFileSync(join(home, "tsconfig.json"), JSON.stringify({ compilerOptions }));
  assert.equal(await compilerErrors("-p", home, "--noEmit"), "");
});

test("Each run belongs to exactly one program of the manual", () => {
  const countOf = (words: string): number =>
    programs.filter(({ text }) => text.includes(words)).length;
  assert.deepEqual(
    Object.keys(RUNS).filter((words) => countOf(words) !== 1),
    [],
  );
});

for (const [at, { text, answer }] of programs.entries()) {
  const [, run = {}] = Object.entries(RUNS).find(([words]) => text.includes(words)) ?? [];
  test(`Program ${at + 1} of the manual runs, and ends`, async () => {
    assert.equal(await withRedis(cluster.node(1).redis, (ask) => ask("FLUSHALL")), "+OK");
    for (const { name } of await kv.admin.indexes()) await kv.admin.dropIndex(name);
    const whole = [run.before ?? "", moved(text), run.after ?? "", "await kv.close();"];
    writeFileSync(join(home, "program.mjs"), withoutTypes(whole.join("\n")));
    const { stdout, stderr } = await promisify(execFile)(
      process.execPath,
      ["--import", "./given.mjs", "program.mjs"],
      { cwd: home, timeout: PATIENCE_MS, killSignal: "SIGKILL" },
    );
    const expected = run.prints ?? answer ?? "";
    const printed = (stdout + stderr).replaceAll(STALL, "");
    assert.ok(new Values().match(expected, printed), `${text}\nprints\n${printed}`);
  });
}
