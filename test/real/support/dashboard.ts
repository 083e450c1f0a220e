/** Steps that the tests of the dashboard share. */
import assert from "node:assert/strict";
import { after, before } from "node:test";
import type { Locator, Page } from "playwright-core";
import type { KvClient } from "../../../clients/index.ts";
import { type Cluster, clientOf, everybodyReady, startCluster } from "./cluster-process.ts";

export const PHONE = { width: 390, height: 844 } as const;

export interface SharedNode {
  readonly cluster: Cluster;
  /** The second client, which writes while the page is open. */
  readonly kv: KvClient;
  readonly open: (page: Page, hash: string) => Promise<unknown>;
}

/** Runs one node for all tests of the calling suite. */
export function withSharedNode(use: (node: SharedNode) => void): void {
  let cluster: Cluster;
  let kv: KvClient;
  before(async () => {
    cluster = await startCluster({ nodes: 1 });
    await everybodyReady(cluster);
    kv = clientOf(cluster);
    use({ cluster, kv, open: (page, hash) => page.goto(`${cluster.urlOf(1)}/#/${hash}`) });
  });
  after(async () => {
    await kv.close();
    await cluster.endAll("SIGKILL");
    cluster.dispose();
  });
}

export function button(page: Page, name: string | RegExp): Locator {
  return page.getByRole("button", { name, exact: true });
}

/** With SHOTS, it also saves screenshots in that folder. */
export async function assertFits(page: Page, name: string): Promise<void> {
  for (const size of [PHONE, { width: 1_280, height: 844 }]) {
    await page.setViewportSize(size);
    assert.equal(await page.evaluate("document.documentElement.scrollWidth"), size.width, name);
    const folder = process.env["SHOTS"];
    if (folder === undefined) continue;
    await page.screenshot({ path: `${folder}/${name}-${size.width}.png`, fullPage: true });
  }
}

/** Simulates a tab in the background, which a headless browser does not have. */
export async function hide(page: Page, isHidden: boolean): Promise<void> {
  await page.evaluate(
    `Object.defineProperty(document, "hidden", { configurable: true, value: ${isHidden} });
     document.dispatchEvent(new Event("visibilitychange"));`,
  );
}
