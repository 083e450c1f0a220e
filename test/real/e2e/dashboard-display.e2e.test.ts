/** Tests in a browser that buttons fit on a phone, and that one change is named in the singular. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { Page } from "playwright-core";
import type { KvClient } from "../../../clients/index.ts";
import { assertAccessible, browse, skip } from "../support/browser.ts";
import {
  assertFits,
  button,
  PHONE,
  type SharedNode,
  withSharedNode,
} from "../support/dashboard.ts";

let kv: KvClient;
let open: SharedNode["open"];
let url: string;

async function fitsButtonsOnPhone(page: Page): Promise<void> {
  const body = JSON.stringify({ owner: "a-worker-with-a-long-name", ttl: "1h" });
  await fetch(`${url}/v1/locks/wide`, { method: "POST", body });
  await open(page, "locks");
  await button(page, "Take it away: wide").waitFor();
  await assertFits(page, "locks");
  await page.setViewportSize(PHONE);
  const box = await button(page, "Take it away: wide").boundingBox();
  assert.ok(box !== null && box.x + box.width <= PHONE.width);
  await assertAccessible(page);
}

async function countsOneChange(page: Page): Promise<void> {
  await open(page, "watch/single");
  await page.getByText(/^Watching/u).waitFor();
  await button(page, "Pause").click();
  await kv.put("single", "x");
  await page.getByText("1 change has come since.").waitFor();
}

describe("a form of the dashboard", { skip }, () => {
  withSharedNode((node) => {
    ({ kv, open } = node);
    url = node.cluster.urlOf(1);
  });
  test("has the buttons of a table in sight on a phone", () => browse(fitsButtonsOnPhone));
  test("counts one change in the singular", () => browse(countsOneChange));
});
