/**
 * Tests the API page in a browser. It must show every call, and its content security policy must
 * not block any part of it.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { CALLS } from "../../../server/api/http/openapi/document.ts";
import { BROWSER, headline, skip, withPage } from "../support/browser.ts";
import { ROOT, withCluster } from "../support/cluster-process.ts";

const BYTES_MAX = 150 * 1024;

/** Resolves with the page after its scripts have run, and the browser's complaints. */
function browse(url: string, profile: string): Promise<readonly [string, string]> {
  const flags = ["--headless", "--no-sandbox", "--disable-gpu", `--user-data-dir=${profile}`];
  const wait = ["--virtual-time-budget=5000", "--enable-logging=stderr", "--dump-dom", url];
  return new Promise((resolve, reject) => {
    const limits = { timeout: 60_000, maxBuffer: 64 * 1024 * 1024 };
    execFile(BROWSER, [...flags, ...wait], limits, (error, output, complaints) => {
      if (error === null) resolve([output, complaints]);
      else reject(error);
    });
  });
}

test("the API page shows every call, and loads nothing else", { skip }, async (context) => {
  const profile = mkdtempSync(join(tmpdir(), "raft-kv-browser-"));
  context.after(() => rmSync(profile, { recursive: true, force: true }));
  await withCluster({ nodes: 1, flags: [] }, async ({ endpoints: [endpoint] }) => {
    const [page, complaints] = await browse(`http://${endpoint}/docs`, profile);
    for (const { id, summary } of CALLS) {
      assert.ok(page.includes(`<article id="${id}">`), id);
      assert.ok(page.includes(summary), summary);
    }
    assert.doesNotMatch(complaints, /CONSOLE/u);
  });
});

test("a call is found by what it takes, and the dashboard by a link", { skip }, async () => {
  await withPage({ nodes: 1 }, async (page, cluster) => {
    await page.goto(`http://${cluster.node(1).client}/docs`);
    const found = async (words: string): Promise<readonly string[]> => {
      await page.getByRole("searchbox").fill(words);
      return page.locator("article:visible").evaluateAll((all) => all.map(({ id }) => id));
    };
    assert.ok((await found("minRevision")).includes("getKey"));
    assert.deepEqual(await found("waitMs watch"), ["watch"]);
    assert.ok((await found("LOCK_HELD")).includes("acquireLock"));
    assert.ok((await found("keyEncoding")).includes("transact"), "a field of a body");
    await page.getByRole("link", { name: "Playground" }).click();
    await page.getByRole("link", { name: "Dashboard" }).click();
    await headline(page, /leads/u);
  });
});

test("the API page is small", () => {
  const files = ["index.html", "page.css", "page.js", "openapi.json"];
  const bytes = files.map((name) => readFileSync(join(ROOT, "dist/bin/pages", name)));
  assert.ok(gzipSync(Buffer.concat(bytes)).length < BYTES_MAX);
});
