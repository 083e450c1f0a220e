/** Tests the view Indexes in a browser, and a write that an index refuses. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { Page } from "playwright-core";
import type { KvClient } from "../../../clients/index.ts";
import { assertAccessible, browse, skip } from "../support/browser.ts";
import { ask, type Cluster } from "../support/cluster-process.ts";
import { assertFits, button, type SharedNode, withSharedNode } from "../support/dashboard.ts";
import { valueField } from "../support/dashboard-forms.ts";

let cluster: Cluster;
let kv: KvClient;
let open: SharedNode["open"];

async function declare(path: string, definition: object): Promise<void> {
  const init = { method: "PUT", body: JSON.stringify(definition) };
  const { status, body } = await ask(cluster, 1, `/v1/indexes/${path}`, init);
  assert.equal(status, 200, body);
}

const put = (key: string, item: object) => kv.put(key, JSON.stringify(item), { type: "json" });

async function listsIndexes(page: Page): Promise<void> {
  await open(page, "");
  await page.getByRole("link", { name: "Indexes" }).click();
  await page.getByText("No indexes here.").waitFor();
  for (const id of [1, 2]) await put(`twins/${id}`, { mail: "same" });
  await declare("twins", { prefix: "twins/", on: ["mail"], unique: true });
  await declare("by-mail", { prefix: "twins/", on: ["mail"] });
  await page.getByRole("row", { name: /^by-mail twins\/ mail Ready 2 /u }).waitFor();
  await put("twins/3", { mail: "other" });
  await page.getByRole("row", { name: /^by-mail .* Ready 3 /u }).waitFor();
  const failed = page.getByRole("row", {
    name: /^twins .*\(unique\) Failed The build has failed/u,
  });
  await failed.getByRole("link", { name: "twins/2" }).waitFor();
  await assertFits(page, "indexes");
  await assertAccessible(page);

  await declare("elsewhere?db=1", { prefix: "a/", on: ["b"] });
  await page.getByLabel("Database").selectOption("1");
  await page.getByRole("link", { name: "Find keys: elsewhere" }).click();
  await button(page, "Find").click();
  await page.getByText("0 keys found").waitFor();
  assert.equal(await page.getByRole("row", { name: /twins/u }).count(), 0);
}

async function findsKeys(page: Page): Promise<void> {
  await declare("orders%2F%C3%A4", { prefix: "orders/", on: ["shop", "total"] });
  for (let total = 0; total < 60; total += 1) await put(`orders/${total}`, { shop: "a", total });
  await put("orders/text", { shop: "7", total: 1 });
  await put("orders/number", { shop: 7, total: 1 });
  await open(page, "indexes");
  await page.getByRole("link", { name: "Find keys: orders/ä" }).click();
  const finder = page.getByRole("region", { name: "Find keys by" });
  const link = (name: string) => finder.getByRole("link", { name, exact: true });
  const find = async (label: string, text: string): Promise<void> => {
    await finder.getByLabel(label, { exact: true }).fill(text);
    await page.keyboard.press("Enter");
  };
  await find("shop", "7");
  await link("orders/number").waitFor();
  await find("shop", '"7"');
  await link("orders/text").waitFor();
  await finder.getByText("1 key found").waitFor();
  await find("shop", "a");
  await finder.getByText("60 keys found").waitFor();
  await button(page, "Next page").click();
  await link("orders/59").waitFor();

  await find("From (total)", "9");
  await find("Before (total)", "x");
  await finder.getByText("Give “From” and “Before” the same type.").waitFor();
  await find("Before (total)", "11");
  await finder.getByText("2 keys found").waitFor();
  await put("orders/late", { shop: "a", total: 9.5 });
  await button(page, "Find").click();
  await link("orders/late").waitFor();
  await assertFits(page, "finder");
  await assertAccessible(page);
  await link("orders/late").click();
  await valueField(page).getByText("9.5").waitFor();
  await page.goBack();
  await link("orders/10").waitFor();
  assert.deepEqual(await finder.getByRole("link").allTextContents(), [
    "orders/9",
    "orders/late",
    "orders/10",
  ]);
}

async function keepsRefusedDraft(page: Page): Promise<void> {
  await declare("one-mail", { prefix: "users/", on: ["mail"], unique: true });
  await put("users/ann", { mail: "ann" });
  await open(page, "keys/users%2F/users%2Fann");
  await button(page, "Edit").click();
  await valueField(page).fill('{"mail":"wanted"}');
  await put("users/bob", { mail: "wanted" });
  await button(page, /^Write if still at/u).click();
  await page.getByRole("alert").getByText('the index "one-mail" is unique').waitFor();
  assert.equal(await valueField(page).inputValue(), '{"mail":"wanted"}');
  await assertFits(page, "not-unique");
  await valueField(page).fill("{}");
  await button(page, /^Write if still at/u).click();
  await page.getByRole("alert").getByText('the index "one-mail" needs the field').waitFor();
  await valueField(page).fill('{"mail":"free"}');
  await button(page, /^Write if still at/u).click();
  await button(page, "Download").waitFor();
  assert.deepEqual((await kv.get("users/ann"))?.value, { mail: "free" });
}

describe("the dashboard", { skip }, () => {
  withSharedNode((node) => {
    ({ cluster, kv, open } = node);
  });
  test("follows the state and the size of indexes", () => browse(listsIndexes));
  test("finds keys by values and by a range", () => browse(findsKeys));
  test("names the index that refuses a write, and keeps the draft", () =>
    browse(keepsRefusedDraft));
});
