/** Tests in a browser that a form writes once, although the answer to a write is lost. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { Page, Route } from "playwright-core";
import type { KvClient } from "../../../clients/index.ts";
import { browse, skip } from "../support/browser.ts";
import { PATIENCE_MS, until } from "../support/cluster-process.ts";
import { button, type SharedNode, withSharedNode } from "../support/dashboard.ts";
import { loseNextAnswer, valueField } from "../support/dashboard-forms.ts";

let kv: KvClient;
let open: SharedNode["open"];

const elementsOf = async (key: string) => (await kv.elements(key))?.elements;

async function repeatsOnce(page: Page): Promise<void> {
  const waiting = async () => (await kv.queue("mails").counts()).waiting;
  const unknown = page.getByText("It is not known whether it was written.");
  await open(page, "queues/mails");
  await loseNextAnswer(page);
  await page.getByLabel("Body").fill("1");
  await button(page, "Add job").click();
  await unknown.waitFor();
  // A refused repetition does not settle the first try.
  const error = { message: "No leader.", outcome: "not_applied", retryable: true };
  const isAdd = (route: Route): boolean => route.request().method() === "POST";
  const refuse = (route: Route) =>
    isAdd(route) ? route.fulfill({ status: 503, json: { error } }) : route.fallback();
  await page.route(/\/v1\//u, refuse);
  await button(page, "Add job").click();
  await page.getByText("No leader. It is not known whether it was written.").waitFor();
  await page.unroute(/\/v1\//u, refuse);
  await button(page, "Add job").click();
  await until({ what: "the form is empty", limitMs: PATIENCE_MS }, async () =>
    (await page.getByLabel("Body").inputValue()) === "" ? true : undefined,
  );
  assert.equal(await waiting(), 1);
  // After an answer, an equal job is another job.
  await page.getByLabel("Body").fill("1");
  await button(page, "Add job").click();
  await page.locator(".jobs li").nth(1).waitFor();

  await kv.changeElements("items", { type: "list", add: [{ value: "x" }, { value: "x" }] });
  await open(page, "keys//items");
  await loseNextAnswer(page);
  const remove = async (): Promise<void> => {
    await button(page, "Remove: x").first().click();
    await button(page, "Yes, do it: x").click();
  };
  await remove();
  await unknown.waitFor();
  await remove();
  await unknown.waitFor({ state: "detached" });
  await page.getByText("1 element", { exact: true }).waitFor();
  assert.equal((await elementsOf("items"))?.length, 1);

  await kv.put("note", "old");
  await open(page, "keys//note");
  await loseNextAnswer(page);
  await button(page, "Edit").click();
  await valueField(page).fill("mine");
  await button(page, /^Write if still at/u).click();
  await unknown.waitFor();
  await button(page, /^Write if still at/u).click();
  await page.locator("pre.value:not(.diff)", { hasText: "mine" }).waitFor();
}

async function forgetsLostAnswers(page: Page): Promise<void> {
  const unknown = page.getByText("It is not known whether it was written.");
  const add = async (body: string): Promise<void> => {
    await page.getByLabel("Body").fill(body);
    await button(page, "Add job").click();
  };
  await open(page, "queues/again");
  await loseNextAnswer(page);
  await add("1");
  await unknown.waitFor();
  await page.getByLabel("Body").fill("");
  await open(page, "locks");
  await page.getByRole("heading", { name: "Leases and locks" }).waitFor();
  await open(page, "queues/again");
  await add("1");
  await page.locator(".jobs li").nth(1).waitFor();

  // Another write ends the warning, too.
  await loseNextAnswer(page);
  await add("2");
  await unknown.waitFor();
  await add("3");
  await page.locator(".jobs li").nth(3).waitFor();
  await add("2");
  await page.locator(".jobs li").nth(4).waitFor();
}

async function endsNewSchedule(page: Page): Promise<void> {
  const create = () => kv.queue("nights").schedule("sweep", 1, { next: () => null });
  const end = async (): Promise<void> => {
    await button(page, "End: sweep").click();
    await button(page, "Yes, do it: sweep").click();
    await page.getByRole("region", { name: "Schedules" }).waitFor({ state: "detached" });
  };
  await create();
  await open(page, "queues/nights");
  await loseNextAnswer(page);
  await end();
  await page.getByText("It is not known whether it was written.").waitFor();
  await create();
  await end();
}

async function knowsOwnQuota(page: Page): Promise<void> {
  const saveUnanswered = async (limit: string): Promise<void> => {
    await button(page, "Change: own/").click();
    await page.getByLabel("Max keys").fill(limit);
    await loseNextAnswer(page);
    await button(page, "Set the quota").click();
    await page.getByText("It is not known whether it was written.").waitFor();
    await page.getByRole("cell", { name: `0 of ${limit}`, exact: true }).waitFor();
  };
  await kv.admin.setQuota("own/", { keysMax: 5 });
  await open(page, "quotas");
  await saveUnanswered("61");
  await button(page, "Set the quota").click();
  await page.getByRole("heading", { name: "Set a quota" }).waitFor();
  await saveUnanswered("71");
  await page.getByLabel("Max keys").fill("81");
  await button(page, "Set the quota").click();
  await page.getByText("perhaps by your own write").waitFor();
}

describe("a form of the dashboard", { skip }, () => {
  withSharedNode((node) => {
    ({ kv, open } = node);
  });
  test("writes once if an answer is lost and the user repeats", () => browse(repeatsOnce));
  test("adds an equal job once the warning of a lost answer is gone", () =>
    browse(forgetsLostAnswers));
  test("ends a schedule that came back after a lost answer", () => browse(endsNewSchedule));
  test("blames nobody for its own write of a quota", () => browse(knowsOwnQuota));
});
