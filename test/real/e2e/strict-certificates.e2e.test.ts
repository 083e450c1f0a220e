/**
 * Python checks certificates strictly since version 3.13, so every certificate that the manual or
 * the tests make must pass that check. `npm run long -- helm` checks the chart's certificate.
 */
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT } from "../support/cluster-process.ts";
import { CERTIFICATES } from "../support/proxy/balancers.ts";

const { stdout: version } = spawnSync("openssl", ["version"], { encoding: "utf8" });
const skip = /^OpenSSL 3/u.test(version) ? false : "needs OpenSSL 3";

function assertStrict(cwd: string, authority: string, file: string, purpose = "sslserver"): void {
  const args = ["verify", "-x509_strict", "-purpose", purpose, "-CAfile", authority, file];
  const { status, stderr } = spawnSync("openssl", args, { cwd, encoding: "utf8" });
  assert.equal(status, 0, stderr);
}

for (const [page, authority, file] of [
  ["three-machines.md", "secrets/authority.pem", "secrets/node1.pem"],
  ["kubernetes.md", "node.pem", "node.pem"],
  ["deploy/compose.yaml", "secrets/node.pem", "secrets/node.pem"],
] as const) {
  test(`the certificate of docs/${page} passes a strict check`, { skip }, (context) => {
    const cwd = mkdtempSync(join(tmpdir(), "raft-kv-strict-"));
    context.after(() => rmSync(cwd, { recursive: true, force: true }));
    mkdirSync(join(cwd, "secrets"));
    const text = readFileSync(join(ROOT, "docs", page), "utf8").replaceAll(/\\\n#?/gu, "");
    for (const [command] of text.matchAll(/openssl req .*/gu)) {
      execFileSync("sh", ["-c", `ID=1; ${command}`], { cwd, stdio: "pipe" });
    }
    assertStrict(cwd, authority, file);
  });
}

test("the certificates of the tests pass a strict check", { skip }, () => {
  assertStrict(CERTIFICATES, "authority.pem", "first.pem");
  assertStrict(CERTIFICATES, "authority.pem", "second.pem");
  assertStrict(CERTIFICATES, "authority.pem", "client.pem", "sslclient");
  assertStrict(CERTIFICATES, "foreign.pem", "foreign.pem", "sslclient");
});
