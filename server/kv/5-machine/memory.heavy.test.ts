/** Measures memory in separate processes, which can trigger garbage collection. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

const OVERHEAD_BYTES_MAX = 300;

function output(script: URL, ...args: readonly string[]): string {
  const command = ["--expose-gc", "--import", "tsx", fileURLToPath(script), ...args];
  return execFileSync(process.execPath, command, { encoding: "utf8" });
}

function measure(script: URL, ...args: readonly string[]): object {
  const report: unknown = JSON.parse(output(script, ...args));
  assert(typeof report === "object" && report !== null);
  return report;
}

test("a small key costs at most 300 bytes of heap over its key and value", () => {
  const report = measure(new URL("../testing/measure-memory.ts", import.meta.url), "200000");
  assert("overheadBytes" in report && "overheadRestoredBytes" in report);
  const { overheadBytes, overheadRestoredBytes } = report;
  assert(typeof overheadBytes === "number" && typeof overheadRestoredBytes === "number");
  const message = JSON.stringify(report);
  assert.ok(overheadBytes > 50 && overheadBytes <= OVERHEAD_BYTES_MAX, message);
  assert.ok(overheadRestoredBytes > 50 && overheadRestoredBytes <= OVERHEAD_BYTES_MAX, message);
});

test("a write in a session retains no heap memory", () => {
  const report = measure(
    new URL("../testing/measure-sessions.ts", import.meta.url),
    "1000",
    "5000",
  );
  assert("retainedBytes" in report && typeof report.retainedBytes === "number");
  assert.ok(report.retainedBytes < 16, JSON.stringify(report));
});

test("the store benchmark can compare this checkout with another", () => {
  const other = fileURLToPath(new URL("../../..", import.meta.url));
  const table = output(
    new URL("../testing/measure-store.ts", import.meta.url),
    "2000",
    "16",
    other,
  );
  for (const figure of ["insert us", "overwrite longest tick ms", "get us", "RSS MB"]) {
    const row = table.split("\n").find((line) => line.includes(figure)) ?? "";
    assert.equal(row.match(/\d+(?:\.\d+)?/g)?.length, 1, table);
  }
});
