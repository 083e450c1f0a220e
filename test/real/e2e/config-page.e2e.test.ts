/**
 * Tests examples/config-page.js in a browser: an open page must show a change that another user
 * makes.
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { freePorts } from "../../../loadtest/processes/free-ports.ts";
import { openBrowser, skip } from "../support/browser.ts";
import { PATIENCE_MS, ROOT, until } from "../support/cluster-process.ts";

test("a page shows a setting that changes while it is open", { skip }, async (context) => {
  const home = mkdtempSync(join(tmpdir(), "raft-kv-page-"));
  const [port = 0] = await freePorts(1);
  const site = `http://127.0.0.1:${port}`;
  const script = join(ROOT, "examples", "config-page.js");
  const program = spawn(process.execPath, [script, String(port)], { cwd: home, stdio: "inherit" });
  const exited = new Promise((resolve) => program.once("exit", resolve));
  context.after(async () => {
    program.kill("SIGKILL");
    await exited;
    rmSync(home, { recursive: true, force: true });
  });
  const isServed = () =>
    fetch(site).then(
      ({ ok }) => ok || undefined,
      () => undefined,
    );
  await until({ what: "the page is served", limitMs: PATIENCE_MS }, isServed);
  const browser = await openBrowser();
  context.after(() => browser.close());
  const page = await browser.newPage();
  page.setDefaultTimeout(PATIENCE_MS);
  await page.goto(site);
  await page.getByText("config/color = blue").waitFor();
  const written = await fetch(`${site}/kv/v1/kv/config/color`, { method: "PUT", body: "green" });
  assert.equal(written.status, 200);
  await page.getByText("config/color = green").waitFor();
});
