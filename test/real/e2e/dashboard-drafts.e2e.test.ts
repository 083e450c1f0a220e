/** Tests in a browser that a form keeps what its user has typed, and the rest of a value. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { Locator, Page } from "playwright-core";
import type { KvClient } from "../../../clients/index.ts";
import { browse, skip } from "../support/browser.ts";
import { assertFits, button, type SharedNode, withSharedNode } from "../support/dashboard.ts";
import { precedeWrites, theirChange, valueField } from "../support/dashboard-forms.ts";

let kv: KvClient;
let open: SharedNode["open"];

const setField = (key: string, name: string, value: string, ttlMs?: number) =>
  kv.changeElements(key, { type: "hash", add: [{ name, value, ttlMs }] });

async function keepsLineEnds(page: Page): Promise<void> {
  await kv.put("mixed", "one\r\ntwo\nthree\rfour\r\n");
  await open(page, "keys//mixed");
  await button(page, "Edit").click();
  await valueField(page).fill("one\n2\nthree\nfour\n");
  await button(page, /^Write if still at/u).click();
  await button(page, "Download").waitFor();
  assert.equal((await kv.get("mixed"))?.value, "one\r\n2\nthree\rfour\r\n");
}

async function keepsDrafts(page: Page): Promise<void> {
  await kv.put("draft", "old");
  await open(page, "keys//draft");
  await button(page, "Edit").click();
  await valueField(page).fill("mine");
  await button(page, "History").click();
  await kv.put("draft", "theirs");
  await button(page, "Edit").click();
  assert.equal(await valueField(page).inputValue(), "mine");
  await open(page, "queues/drafts");
  await page.getByLabel("Body").fill("a job");
  await open(page, "keys//draft");
  assert.equal(await valueField(page).inputValue(), "mine");
  await button(page, /^Write if still at/u).click();
  await theirChange(page).getByText("+ theirs").waitFor();
  await assertFits(page, "edit-conflict");
  await button(page, "Take theirs").click();
  await open(page, "queues/drafts");
  assert.equal(await page.getByLabel("Body").inputValue(), "a job");

  const holdsBack = () =>
    page.evaluate('!dispatchEvent(new Event("beforeunload", { cancelable: true }))');
  assert.equal(await holdsBack(), true);
  await page.getByLabel("Body").fill("");
  assert.equal(await holdsBack(), false);
}

async function sparesBinaryValue(page: Page): Promise<void> {
  const { revision } = await kv.put("binary", new Uint8Array([0, 255]));
  await open(page, "keys//binary");
  await button(page, "Edit").click();
  assert.equal(await button(page, /^Write if still at/u).isDisabled(), true);
  await valueField(page).press("Control+Enter");
  await valueField(page).fill("text");
  await button(page, `Write if still at ${revision}`).click();
  await page.locator("pre.value:not(.diff)", { hasText: "text" }).waitFor();
}

/** Lets the user type into `field` while the write of the first text is on its way. */
async function typeOn(page: Page, field: Locator, submit: Locator): Promise<void> {
  await field.fill("11");
  let isFirst = true;
  await precedeWrites(page, async () => {
    if (isFirst) await field.fill("112");
    isFirst = false;
  });
  await submit.click();
  await page.getByText("What you have typed since is not written yet.").waitFor();
  assert.equal(await field.inputValue(), "112");
  await button(page, /^(?:Write if still at|Write the field|Set the quota)/u).click();
}

async function keepsLaterText(page: Page): Promise<void> {
  await kv.put("flight", "old");
  await open(page, "keys//flight");
  await button(page, "Edit").click();
  await typeOn(page, valueField(page), button(page, /^Write if still at/u));
  await page.locator("pre.value:not(.diff)", { hasText: "112" }).waitFor();

  await setField("flights", "a", "old");
  await open(page, "keys//flights");
  await button(page, "Edit: a").click();
  await typeOn(page, page.getByLabel("Value of the field"), button(page, "Write the field"));
  await page.getByRole("cell", { name: "112" }).waitFor();

  await open(page, "quotas");
  await page.getByLabel("Prefix").fill("flight/");
  await typeOn(page, page.getByLabel("Max keys"), button(page, "Set the quota"));
  await page.getByRole("row", { name: /^flight\/ .* 0 of 112 /u }).waitFor();
}

async function keepsLaterTextOfNewKey(page: Page): Promise<void> {
  await open(page, "keys/");
  await button(page, "New key").click();
  await page.getByLabel("Key", { exact: true }).fill("fledgling");
  await valueField(page).fill("one");
  await precedeWrites(page, () => valueField(page).fill("one two"));
  await button(page, "Write the new key").click();
  await button(page, /^Write if still at/u).waitFor();
  await page.unrouteAll();
  assert.equal(await valueField(page).inputValue(), "one two");
  await button(page, /^Write if still at/u).click();
  await page.locator("pre.value:not(.diff)", { hasText: "one two" }).waitFor();
}

async function asksAboutQuotaDraft(page: Page): Promise<void> {
  await kv.admin.setQuota("row/", { keysMax: 5 });
  await open(page, "quotas");
  await page.getByLabel("Prefix").fill("typed/");
  await button(page, "Change: row/").click();
  await button(page, "Keep my draft").waitFor();
  await assertFits(page, "quota-draft");
  await button(page, "Keep my draft").click();
  assert.equal(await page.getByLabel("Prefix").inputValue(), "typed/");
  await button(page, "Change: row/").click();
  await button(page, "Discard my draft").click();
  await page.getByRole("heading", { name: "Change a quota" }).waitFor();
  assert.equal(await page.getByLabel("Prefix").inputValue(), "row/");
}

describe("a form of the dashboard", { skip }, () => {
  withSharedNode((node) => {
    ({ kv, open } = node);
  });
  test("keeps the ends of all lines", () => browse(keepsLineEnds));
  test("keeps a draft, with the revision at which the draft began", () => browse(keepsDrafts));
  test("replaces a binary value only with a text or a file", () => browse(sparesBinaryValue));
  test("keeps what is typed while a write is on its way", () => browse(keepsLaterText));
  test("keeps what is typed while a key is created", () => browse(keepsLaterTextOfNewKey));
  test("asks before another quota replaces a draft", () => browse(asksAboutQuotaDraft));
});
