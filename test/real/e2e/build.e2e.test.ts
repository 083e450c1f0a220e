/** Tests a build beside a running cluster, whose people need the command meanwhile. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { ROOT } from "../support/cluster-process.ts";

const checkout = mkdtempSync(join(tmpdir(), "raft-kv-build-"));
after(() => rmSync(checkout, { recursive: true }));

test("a build that does not come to its end leaves the previous one in place", () => {
  cpSync(join(ROOT, "scripts"), join(checkout, "scripts"), { recursive: true });
  symlinkSync(join(ROOT, "node_modules"), join(checkout, "node_modules"));
  const previous = ["dist/bin/raft-kv.cjs", "dist/clients/index.js", "dist/server/kv.js"];
  for (const path of previous) {
    mkdirSync(join(checkout, path, ".."), { recursive: true });
    writeFileSync(join(checkout, path), "previous");
  }
  const options = { files: ["wrong.ts"], compilerOptions: { rootDir: "." } };
  writeFileSync(join(checkout, "tsconfig.build.json"), JSON.stringify(options));
  writeFileSync(join(checkout, "wrong.ts"), 'export const count: number = "one";\n');
  const { status } = spawnSync(process.execPath, ["scripts/build.mjs"], { cwd: checkout });
  assert.notEqual(status, 0);
  for (const path of previous) assert.equal(readFileSync(join(checkout, path), "utf8"), "previous");
});
