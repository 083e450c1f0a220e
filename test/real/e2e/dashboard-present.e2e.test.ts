/** Tests in a browser that each view follows a second client, and says only what has happened. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { Page } from "playwright-core";
import type { KvClient } from "../../../clients/index.ts";
import { assertAccessible, browse, skip, withPage } from "../support/browser.ts";
import {
  ask,
  type Cluster,
  clientOf,
  PATIENCE_MS,
  STEADY_LEADER,
  until,
  untilLogged,
} from "../support/cluster-process.ts";
import { assertFits, button, hide, type SharedNode, withSharedNode } from "../support/dashboard.ts";

let cluster: Cluster;
let kv: KvClient;
let open: SharedNode["open"];

async function fill(prefix: string, count: number): Promise<void> {
  for (let at = 0; at < count; at += 100) {
    const length = Math.min(100, count - at);
    await kv.batch(Array.from({ length }, (_, step) => [`${prefix}${at + step}`, "x"] as const));
  }
}

async function followsKeys(page: Page): Promise<void> {
  await fill("few/", 65);
  await open(page, "keys/few%2F/few%2F0");
  await button(page, "Count").click();
  await page.getByText("65 keys in all").waitFor();
  await kv.put("few/0", "changed");
  await kv.put("few/00", "new");
  await page.locator("pre", { hasText: "changed" }).waitFor();
  await page.getByRole("option", { name: /^00 /u }).waitFor();
  await page.getByText("66 keys in all").waitFor();
  await kv.delete("few/0");
  await kv.changeElements("few/0", { type: "set", add: [{ name: "member" }] });
  await page.getByRole("cell", { name: "member", exact: true }).waitFor();
  await assertFits(page, "keys");
  await button(page, "Delete all…").click();
  await page.getByLabel("Type few/ to delete them").fill("few/");
  await kv.put("few/late", "x");
  await page.getByText("67 keys have this prefix.").waitFor();
  await button(page, "Delete them all").click();
  await page.getByText("No keys here.").waitFor();
  await page.getByText(/^0 keys in all/u).waitFor();
  await page.getByText("There is no such key.").waitFor();
}

async function countsDown(page: Page): Promise<void> {
  const reads: string[] = [];
  page.on("request", (request) => /v1\/collections/u.test(request.url()) && reads.push("read"));
  const add = [{ name: "code", value: "1", ttlMs: 115_000 }];
  await kv.changeElements("ticking", { type: "hash", add });
  await open(page, "keys//ticking");
  const left = page.getByRole("cell", { name: /^\d+ s$/u });
  const first = Number.parseInt(await left.innerText(), 10);
  await until({ what: "the time left falls", limitMs: PATIENCE_MS }, async () =>
    Number.parseInt(await left.innerText(), 10) < first - 4 ? true : undefined,
  );
  // Each read would count as a hit of a cache, and would keep the key from eviction.
  assert.equal(reads.length, 1);
}

async function keepsLoadedPages(page: Page): Promise<void> {
  const add = Array.from({ length: 150 }, (_, at) => ({ name: `f${1_000 + at}`, value: "old" }));
  await kv.changeElements("paged", { type: "hash", add });
  await open(page, "keys//paged");
  await button(page, "Show more").click();
  await button(page, "Edit: f1149").waitFor();
  await kv.changeElements("paged", { type: "hash", add: [{ name: "f1149", value: "theirs" }] });
  await page.getByRole("cell", { name: "theirs" }).waitFor();
}

async function countsLeftOut(page: Page): Promise<void> {
  await fill("mass/", 1_500);
  await open(page, "watch/mass%2F");
  await page.getByText("Watching.").waitFor();
  await button(page, "Pause").click();
  await page.getByText("Paused.").waitFor();
  assert.equal(await page.getByText("Watching.").count(), 0);
  await kv.deleteRange({ prefix: "mass/" });
  await page.getByText("1,500 changes have come since.").waitFor();
  await button(page, "Pause").click();
  await page.getByText("1,000 changes are missing here").waitFor();
  assert.equal(await page.locator(".tail li").count(), 501);
}

async function watchesPatterns(page: Page): Promise<void> {
  await open(page, "watch/");
  await page.getByRole("searchbox").fill("users:*:name");
  await Promise.all([page.waitForResponse(/watch\?prefix=users/u), button(page, "Watch").click()]);
  await page.getByText("Watching.").waitFor();
  await kv.put("users:1:cart", "x");
  await kv.put("users:1:name", "ann");
  await page.getByRole("link", { name: "users:1:name" }).waitFor();
  assert.equal(await page.locator(".tail li").count(), 1);
}

async function resumesAfterCompaction(page: Page): Promise<void> {
  await open(page, "watch/seen%2F");
  await page.getByText("Watching.").waitFor();
  await kv.put("seen/before", "x");
  await page.getByRole("link", { name: "seen/before" }).waitFor();
  const closed = page.waitForEvent("requestfailed", {
    predicate: (request) => request.url().includes("v1/watch"),
    timeout: 2 * PATIENCE_MS,
  });
  await hide(page, true);
  await closed;
  await ask(cluster, 1, "/v1/cluster/settings", { method: "PATCH", body: '{"historyMs":1000}' });
  const { revision: later } = await kv.put("other", "first");
  await until({ what: "the history is compacted", limitMs: 2 * PATIENCE_MS }, async () => {
    await kv.put("other", "x");
    return (await ask(cluster, 1, `/v1/kv/other?revision=${later}`)).status === 410 || undefined;
  });
  await hide(page, false);
  await page.getByRole("log").getByText("Changes are missing here").waitFor();
  await page.getByText("Watching.").waitFor();
  await kv.put("seen/after", "x");
  await page.getByRole("link", { name: "seen/after" }).waitFor();
  await assertFits(page, "watch-gap");
  await assertAccessible(page);
}

async function focusesSearch(page: Page): Promise<void> {
  await open(page, "quotas");
  await page.getByRole("heading", { level: 1 }).click();
  await page.keyboard.type("/abc");
  assert.equal(await page.getByLabel("Keys that begin with").inputValue(), "abc");
}

describe("a view of the dashboard", { skip }, () => {
  withSharedNode((node) => {
    ({ cluster, kv, open } = node);
  });
  test("follows the list, the count and the value of keys", () => browse(followsKeys));
  test("counts a field's time down without reading the hash again", () => browse(countsDown));
  test("follows changes on all pages that the user has loaded", () => browse(keepsLoadedPages));
  test("says that a watch is paused, and counts what it leaves out", () => browse(countsLeftOut));
  test("watches the keys that match a pattern", () => browse(watchesPatterns));
  test("resumes a watch after the history has gone, and marks the gap", () =>
    browse(resumesAfterCompaction));
  test("gives way to the search at a slash", () => browse(focusesSearch));
});

test("The timeline shows a restart that happened while its tab was hidden", { skip }, async () => {
  await withPage({ nodes: 1 }, async (page, cluster) => {
    const uptimeMs = async (): Promise<number> =>
      JSON.parse((await ask(cluster, 1, "/v1/cluster")).body).members[0].report.uptimeMs;
    await page.goto(`${cluster.urlOf(1)}/#/timeline`);
    const events = page.getByRole("region", { name: "Events" });
    await events.getByText("Node 1 leads in term 1").waitFor();
    await hide(page, true);
    const before = await uptimeMs();
    await cluster.end(1, "SIGKILL");
    cluster.start(1);
    await cluster.settled(PATIENCE_MS);
    await until({ what: "the new process is older", limitMs: before + PATIENCE_MS }, async () =>
      (await uptimeMs()) > before ? true : undefined,
    );
    await hide(page, false);
    await events.getByText("Node 1 leads in term 2").waitFor();
    assert.equal(await events.getByText("Node 1 leads in term 1").count(), 0);
  });
});

test("The page names only known causes, marks dry runs, and tells once of a stopped node", {
  skip,
}, async (context) => {
  await withPage({ nodes: 3, flags: STEADY_LEADER }, async (page, cluster) => {
    const client = clientOf(cluster);
    const { nodeId: old } = await cluster.leader();
    const [here = 0, next = 0] = [1, 2, 3].filter((id) => id !== old);
    await context.test("a transfer", async () => {
      await page.goto(`${cluster.urlOf(here)}/#/timeline`);
      await client.members.transfer(next);
      await page.locator(".events").getByText(`Node ${next} leads in term`).first().waitFor();
      const titles = await page.locator(".events :is(.leader, .election) b").allInnerTexts();
      assert.deepEqual(
        titles.filter((title) => /(term \d+|nobody|election):/u.test(title)),
        [],
      );
      await page.goto(`${cluster.urlOf(old)}/#/timeline`);
      await page.getByText("this node transferred leadership on request").waitFor();
    });
    await context.test("a preview", async () => {
      await page.goto(`${cluster.urlOf(here)}/#/members`);
      await button(page, `Remove… Node ${old}`).click();
      await button(page, `Remove node ${old}`).waitFor();
      await page.getByRole("link", { name: "Timeline" }).click();
      const removal = page.getByRole("listitem").filter({ hasText: `/v1/members/${old}` });
      await removal.getByText("A dry run of an admin call.").waitFor();
      await untilLogged(cluster, here, '"dryRun":true');
      await assertFits(page, "timeline");
    });
    await context.test("a stopped node", async () => {
      await page.goto(`${cluster.urlOf(here)}/#/`);
      await cluster.end(old, "SIGKILL");
      await untilLogged(cluster, here, '"dial-failed"');
      const findings = page.getByRole("region", { name: "Worth a look" }).getByRole("listitem");
      const stopped = findings.filter({ hasText: `Node ${old} does not answer` });
      await stopped.getByText("Start it again").waitFor();
      assert.equal(await findings.filter({ hasText: "cannot connect" }).count(), 0);
      assert.equal(await stopped.getByRole("button").count(), 0);
      await assertFits(page, "findings");
    });
    await client.close();
  });
});
