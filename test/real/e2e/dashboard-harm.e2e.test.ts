/** Tests in a browser that a write does no more than its question has shown. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { Page } from "playwright-core";
import type { KvClient } from "../../../clients/index.ts";
import { assertAccessible, browse, skip } from "../support/browser.ts";
import { assertFits, button, type SharedNode, withSharedNode } from "../support/dashboard.ts";
import { precedeWrites, valueField } from "../support/dashboard-forms.ts";

let kv: KvClient;
let open: SharedNode["open"];

const fill = (prefix: string, count: number) =>
  kv.batch(Array.from({ length: count }, (_, at) => [`${prefix}${at}`, "x"] as const));
const quotaOf = async (prefix: string) =>
  (await kv.admin.quotas()).find((quota) => quota.prefix === prefix);

async function namesLostEnd(page: Page): Promise<void> {
  const lease = await kv.lease({ ttl: "1h" });
  await open(page, "keys/");
  for (const [key, options, end] of [
    ["timed", { ttl: "1h" }, /− \(expires /u],
    ["leased", { lease }, /− \(ends with lease /u],
  ] as const) {
    await button(page, "New key").click();
    await page.getByLabel("Key", { exact: true }).fill(key);
    await valueField(page).fill("same");
    const { revision } = await kv.put(key, "same", options);
    await button(page, "Write the new key").click();
    const change = page.getByRole("region", { name: "What your version would change now" });
    await change.getByText(end).waitFor();
    await change.getByText("+ (no expiry)").waitFor();
    await assertFits(page, "new-key-over");
    await button(page, `Write mine over ${revision}, never to expire`).click();
    await button(page, "Download").waitFor();
  }
}

async function asksBeforeEviction(page: Page): Promise<void> {
  await fill("c/", 20);
  await open(page, "quotas");
  await page.getByLabel("Prefix").fill("c/");
  await page.getByLabel("When full").selectOption("allkeys");
  await page.getByLabel("Max keys").fill("3");
  await page.keyboard.press("Enter");
  await page.getByText("evict 17 of 20 keys").waitFor();
  await page.getByLabel("Max keys").fill("2");
  await button(page, "Evict 17 keys").waitFor({ state: "detached" });
  await page.keyboard.press("Enter");
  await page.getByText("evict 18 of 20 keys").waitFor();
  await assertFits(page, "eviction");
  await assertAccessible(page);

  await fill("c/more", 10);
  await button(page, "Evict 18 keys").click();
  await page.getByText("evict 28 of 30 keys").waitFor();
  assert.equal(await quotaOf("c/"), undefined);
  await button(page, "Evict 28 keys").click();
  await page.getByRole("row", { name: /^c\/ .* 2 of 2 /u }).waitFor();
}

async function asksBeforeCreatingAgain(page: Page): Promise<void> {
  await kv.admin.setQuota("d/", { keysMax: 2, evict: "allkeys" });
  await open(page, "quotas");
  await button(page, "Change: d/").click();
  await page.getByLabel("Max keys").fill("5");
  await kv.admin.setQuota("d/", null);
  await fill("d/", 20);
  await page.keyboard.press("Enter");
  await button(page, "Create it again and evict").click();
  await page.getByText("evict 15 of 20 keys").waitFor();
  await button(page, "Leave it").click();
  assert.equal(await quotaOf("d/"), undefined);
  assert.equal(await page.getByLabel("Max keys").inputValue(), "5");
}

async function sparesOthersLimits(page: Page): Promise<void> {
  const queue = kv.queue("limited");
  await queue.add(1);
  await open(page, "queues/limited");
  await button(page, "Change limits: limited").click();
  await page.getByLabel("Jobs at once").first().fill("5");
  const theirs = { rate: 7, perMs: 1_000 };
  // The other operator writes after the page's last read, and the queue never rests.
  await precedeWrites(page, () => Promise.all([queue.setLimits(theirs), queue.add(2)]));
  await button(page, "Set the limits").click();
  await page.getByText("Someone else has changed the limits.").waitFor();
  assert.deepEqual(await queue.limits(), theirs);
  await button(page, "Apply my changes").click();
  await button(page, "Change limits: limited").waitFor();
  assert.deepEqual(await queue.limits(), { ...theirs, concurrency: 5 });
}

describe("a write of the dashboard", { skip }, () => {
  withSharedNode((node) => {
    ({ kv, open } = node);
  });
  test("shows that a new key would end an expiry or a lease", () => browse(namesLostEnd));
  test("says how many keys a quota evicts, and again if they are more", () =>
    browse(asksBeforeEviction));
  test("also asks before a removed quota evicts again", () => browse(asksBeforeCreatingAgain));
  test("replaces no limits that are set at the last moment", () => browse(sparesOthersLimits));
});
