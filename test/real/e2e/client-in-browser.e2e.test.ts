/** Tests the client library in a page of another site, bundled as users do it. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { build } from "esbuild";
import { openBrowser, skip } from "../support/browser.ts";
import { PATIENCE_MS, ROOT, withCluster } from "../support/cluster-process.ts";

/** Writes a value, and then shows the latest value of a key in the page's title. */
const PROGRAM = `
  import { KvClient } from "./clients/index.ts";
  const kv = new KvClient({ endpoints: location.hash.slice(1).split(",") });
  await kv.put("from the page", "hello");
  for await (const event of kv.watch({ prefix: "title", snapshot: true })) {
    if (event.kind === "snapshot") document.title = event.entries[0].value;
    if (event.kind === "change") document.title = event.changes[0].entry.value;
  }`;

async function pageOf(program: string): Promise<string> {
  const { outputFiles } = await build({
    stdin: { contents: program, resolveDir: ROOT },
    bundle: true,
    format: "esm",
    platform: "browser",
    write: false,
  });
  return `<!doctype html><script type="module">${outputFiles?.[0]?.text}</script>`;
}

test("a page writes, reads and watches with the client", { skip }, async (context) => {
  const page = await pageOf(PROGRAM);
  const site = createServer((_request, response) => {
    response.setHeader("content-type", "text/html").end(page);
  });
  site.listen(0, "127.0.0.1");
  await once(site, "listening");
  context.after(() => site.close());
  const origin = `http://127.0.0.1:${(site.address() as AddressInfo).port}`;
  const browser = await openBrowser();
  context.after(() => browser.close());
  await withCluster({ nodes: 3, flags: ["--allowed-origins", origin] }, async (cluster) => {
    const at = `http://${cluster.node(1).client}/v1/kv`;
    const write = (value: string) => fetch(`${at}/title`, { method: "PUT", body: value });
    await write("first");
    const tab = await browser.newPage();
    tab.setDefaultTimeout(PATIENCE_MS);
    const shows = (title: string) => tab.waitForFunction(`document.title === "${title}"`);
    await tab.goto(`${origin}/#${cluster.endpoints.join()}`);
    await shows("first");
    await write("second");
    await shows("second");
    assert.equal(await (await fetch(`${at}/from%20the%20page?raw`)).text(), "hello");
  });
});
