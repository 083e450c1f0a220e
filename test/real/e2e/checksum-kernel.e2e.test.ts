import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { BUNDLING } from "../../../scripts/build-command.mjs";
import { serverScript } from "../support/compiled.mjs";

const SOURCE = fileURLToPath(new URL("../support/print-checksums.ts", import.meta.url));
/** The code of release 0.6.0 gives this digest. */
const DIGEST = "65716d6e135e96bb34b9ace84fc8f6b08ee5f2e1cd6759cc50dddf63f734562e";
const IS_X64 = process.arch === "x64";

function assertUses(used: readonly string[], command: string, args: readonly string[]): void {
  const output = execFileSync(command, args, { encoding: "utf8", stdio: "pipe" });
  assert.deepEqual(JSON.parse(output), { digest: DIGEST, usedEarly: [], used });
}

describe("checksums and sectors are the same", () => {
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-kernel-"));
  const program = join(directory, "program.cjs");
  before(() => build({ ...BUNDLING, entryPoints: [SOURCE], outfile: program }));
  after(() => rmSync(directory, { recursive: true }));

  test("with the kernel, which only many long inputs load", () => {
    assertUses([...(IS_X64 ? ["crc32"] : []), "toSectors", "toUtf8"], process.execPath, [program]);
  });

  test("without WebAssembly", () => {
    assertUses([], process.execPath, ["--jitless", program]);
  });

  test("on a processor without SIMD", { skip: !IS_X64 && "only x64 can turn SIMD off" }, () => {
    assertUses([], process.execPath, ["--no-enable-sse4-1", program]);
  });

  test("when the runtime refuses the kernel's memory", () => {
    assertUses([], process.execPath, ["--wasm-max-mem-pages=1", program]);
  });

  test("when the address space has room for one memory", {
    skip: process.platform !== "linux" && "needs the ulimit -v of Linux",
  }, () => {
    assertUses([], "sh", ["-c", 'ulimit -v 16000000 && exec "$0" "$1"', process.execPath, program]);
  });

  test("when the sources run unbundled", () => {
    assertUses([], process.execPath, ["--import", "tsx", SOURCE]);
  });
});

test("every built file that can load the kernel contains its code", () => {
  const dist = join(serverScript(), "..", "..");
  const textOf = (path: string): string => readFileSync(join(dist, path), "utf8");
  const loaders = readdirSync(dist, { recursive: true, encoding: "utf8" }).filter(
    (path) => /\.c?js$/u.test(path) && textOf(path).includes("crcByFolding"),
  );
  assert.ok(loaders.includes(join("bin", "server-process.cjs")));
  assert.deepEqual(
    loaders.filter((path) => textOf(path).includes("CHECKSUM_KERNEL_BASE64")),
    [],
  );
});
