/**
 * Tests the playground in a browser, as a node serves it. With UPDATE_SHOTS=1, the test also
 * updates the screenshot in the documents.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import type { Page } from "playwright-core";
import { assertAccessible, skip, withPage } from "../support/browser.ts";
import { PATIENCE_MS, ROOT } from "../support/cluster-process.ts";

/** Waits until the heading of the page matches, and resolves with it. */
async function headline(page: Page, expected: RegExp): Promise<string> {
  const heading = page.getByRole("heading", { level: 1 }).filter({ hasText: expected });
  return (await heading.textContent({ timeout: PATIENCE_MS })) ?? "";
}

async function withPlayground(use: (page: Page) => Promise<void>): Promise<void> {
  await withPage({ nodes: 1 }, async (page, cluster) => {
    await page.goto(`http://${cluster.node(1).client}/playground`);
    await use(page);
  });
}

test("in a browser a leader is elected, lost and elected again, by keys alone", {
  skip,
}, async () => {
  await withPlayground(async (page) => {
    await headline(page, /Nobody leads/u);
    await page.getByLabel("Speed").selectOption("1");
    await page.getByRole("heading", { level: 1 }).click();
    await page.keyboard.press("Space");
    const first = await headline(page, /leads in term \d+/u);
    const [, leader = "", term = ""] = /^Node (\d) leads in term (\d+)/u.exec(first) ?? [];
    await page.keyboard.press("w");
    await page.keyboard.press("Enter");
    await page.getByText("takes the write x = 1").waitFor();
    await page.getByRole("heading", { level: 1 }).click();
    await page.keyboard.press(leader);
    // Playback is stopped meanwhile, because the next election takes less than a second.
    await page.keyboard.press("Space");
    await page.keyboard.press("k");
    await headline(page, /Nobody leads/u);
    await page.keyboard.press("Space");
    const second = await headline(page, /leads in term \d+/u);
    const [, other = "", later = ""] = /^Node (\d) leads in term (\d+)/u.exec(second) ?? [];
    assert.notEqual(other, leader);
    assert.ok(Number(later) > Number(term), second);
    await page.keyboard.press("Space");
    if (process.env["UPDATE_SHOTS"] !== undefined) {
      await page.screenshot({ path: join(ROOT, "docs", "playground.png") });
    }
    await page.keyboard.press("Home");
    await headline(page, /Nobody leads/u);
  });
});

test("links can be cut, and golden scripts replayed", { skip }, async () => {
  await withPlayground(async (page) => {
    await page.getByLabel("Cut the link of nodes 1 and 2").press("Enter");
    await page.getByText("You cut 1>2, 2>1.").waitFor();
    await page.getByRole("button", { name: "Copy link" }).click();
    await page.waitForURL(/#seed=7&/u);
    await page.reload();
    await page.getByText("You cut 1>2, 2>1.").waitFor();
    await page.getByLabel("Script").selectOption("figure-8");
    await page.getByRole("button", { name: "Step" }).click();
    await page.getByText("step 2 of").waitFor();
    await page.getByRole("button", { name: /^Node 1: leads, term 4/u }).waitFor();
  });
});

test("a link is cut, slowed and mended by its dot, and messages crawl over a slow one", {
  skip,
}, async () => {
  await withPlayground(async (page) => {
    const link = page.locator('[data-link="1-2"]');
    await page.getByLabel("Cut the link of nodes 1 and 2").press("Enter");
    await page.getByLabel("Slow the link, which is cut, of nodes 1 and 2").press("Enter");
    await page.getByText("You slowed 1>2, 2>1.").waitFor();
    await assertAccessible(page);
    await page.getByLabel("Mend the link, which is slow, of nodes 1 and 2").press("Enter");
    await page.getByText("You mended 1>2, 2>1.").waitFor();
    assert.equal(await link.getAttribute("data-state"), "well");
    await page.getByRole("button", { name: "Slow all links" }).click();
    await page.getByText("You slowed all links.").waitFor();
    assert.equal(await page.locator('[data-state="slow"]').count(), 10);
    await page.getByRole("button", { name: "Mend all links" }).click();
    await page.getByText("You mended all links.").waitFor();
    await page.getByRole("button", { name: "Mend all links" }).click();
    await page.getByText("All links work.").waitFor();
    await page.getByRole("button", { name: "Slow links" }).click();
    await page.getByText("so the votes are split").waitFor();
    await page.getByLabel("Speed").selectOption("1");
    await headline(page, /^Node 1 leads in term 2/u);
    await assertAccessible(page);
  });
});

test("episodes play by themselves to their end, and every state can be read by all", {
  skip,
}, async () => {
  await withPlayground(async (page) => {
    await assertAccessible(page);
    const split = page.getByRole("button", { name: "A split vote" });
    await split.focus();
    await page.keyboard.press("Enter");
    await page.getByText("Four nodes are candidates in one term").waitFor();
    await page.getByText(/^Nodes 1, 3, 4 and 5 ask for votes/u).waitFor();
    await page.getByRole("button", { name: "Stop" }).press("Enter");
    await assertAccessible(page);
    await page.getByRole("button", { name: "Play" }).press("Enter");
    await headline(page, /^Node 2 leads in term 2/u);
    await page.getByRole("button", { name: "Play" }).waitFor();
    await page.getByText("0.960 s").waitFor();
    await page.getByRole("button", { name: "A leader cut off" }).click();
    await page.getByLabel("Speed").selectOption("1");
    await headline(page, /^Node 1 leads in term 2/u);
    await page.getByText("2.400 s").waitFor();
    await page.locator("#band text").filter({ hasText: "term 1, node 4" }).waitFor();
    await assertAccessible(page);
    await page.getByLabel("Script").selectOption("figure-7");
    await page.getByText("step 1 of").waitFor();
    await assertAccessible(page);
  });
});
