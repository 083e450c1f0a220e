/** Tests in a browser that the page does not move under the user while others work. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { Locator, Page } from "playwright-core";
import type { KvClient, Queue } from "../../../clients/index.ts";
import { assertAccessible, browse, skip } from "../support/browser.ts";
import { PATIENCE_MS, until } from "../support/cluster-process.ts";
import {
  assertFits,
  button,
  PHONE,
  type SharedNode,
  withSharedNode,
} from "../support/dashboard.ts";

let kv: KvClient;
let open: SharedNode["open"];

const ON_PHONE = { viewport: PHONE, hasTouch: true, isMobile: true } as const;
const group = (page: Page, name: string) => page.getByRole("listitem", { name, exact: true });
const pausedIn = async (queue: Queue) =>
  (await queue.groups()).filter(({ paused }) => paused).map((each) => each.group);

/** A worker has claimed the job of each group, and `finish` ends one. */
async function openGroups(page: Page, name: string) {
  const queue = kv.queue(name, { visibility: "1h" });
  for (const each of "abcde") await queue.add(each, { group: each });
  const jobs = await queue.receive({ limit: 5 });
  await open(page, `queues/${name}`);
  await button(page, `Pause: ${name}`).waitFor();
  await group(page, "e").waitFor();
  return {
    queue,
    finish: (each: string) => jobs.find(({ value }) => value === each)?.acknowledge(),
  };
}

async function centreOf(control: Locator): Promise<readonly [number, number]> {
  await control.scrollIntoViewIfNeeded();
  return placeOf(control);
}

async function placeOf(control: Locator): Promise<readonly [number, number]> {
  const { x, y, width, height } = (await control.boundingBox()) ?? assert.fail("not shown");
  return [x + width / 2, y + height / 2];
}

async function clickInPlace(page: Page): Promise<void> {
  await page.mouse.down();
  await page.mouse.up();
}

async function resumesPointedGroup(page: Page): Promise<void> {
  const { queue, finish } = await openGroups(page, "pointed");
  await queue.pause({ group: "c" });
  await page.mouse.move(...(await centreOf(button(page, "Resume: c"))));
  await finish("a");
  await group(page, "a").waitFor({ state: "detached" });
  await clickInPlace(page);
  await button(page, "Pause: c").or(button(page, "Resume: d")).waitFor();
  assert.deepEqual(await pausedIn(queue), []);

  // The button that has replaced it keeps that place, also if rows are added.
  for (const each of ["0", "1", "2"]) await queue.add(each, { group: each });
  await group(page, "2").waitFor();
  await clickInPlace(page);
  await button(page, /^Resume: /u).waitFor();
  assert.deepEqual(await pausedIn(queue), ["c"]);
}

async function sparesNeighbour(page: Page): Promise<void> {
  const { queue, finish } = await openGroups(page, "gone");
  await page.mouse.move(...(await centreOf(button(page, "Pause: b"))));
  await finish("b");
  await group(page, "b").waitFor({ state: "detached" });
  await clickInPlace(page);
  await page.getByText("your click did nothing").waitFor();
  assert.deepEqual(await pausedIn(queue), []);
  await clickInPlace(page);
  await button(page, "Resume: c").waitFor();
}

async function aimsDespiteKey(page: Page): Promise<void> {
  const { queue, finish } = await openGroups(page, "shifted");
  await page.mouse.move(...(await centreOf(button(page, "Pause: c"))));
  await page.keyboard.press("Shift");
  await finish("a");
  await group(page, "a").waitFor({ state: "detached" });
  await clickInPlace(page);
  await button(page, /^Resume: /u).waitFor();
  assert.deepEqual(await pausedIn(queue), ["c"]);
}

async function aimsAtSuccessor(page: Page): Promise<void> {
  const { queue, finish } = await openGroups(page, "second");
  for (const each of "bc") await queue.pause({ group: each });
  await finish("b");
  await group(page, "b").getByText("0 claimed").waitFor();
  await button(page, "Resume: c").waitFor();
  await page.mouse.move(...(await centreOf(button(page, "Resume: b"))));
  await clickInPlace(page);
  await group(page, "b").waitFor({ state: "detached" });
  await finish("a");
  await group(page, "a").waitFor({ state: "detached" });
  await clickInPlace(page);
  await button(page, "Pause: c").or(button(page, "Resume: d")).waitFor();
  assert.deepEqual(await pausedIn(queue), []);
}

async function sparesNeighbourOfDrift(page: Page): Promise<void> {
  const { queue, finish } = await openGroups(page, "drifted");
  const [x, y] = await centreOf(button(page, "Pause: b"));
  await page.mouse.move(x, y);
  await finish("b");
  await group(page, "b").waitFor({ state: "detached" });
  await page.mouse.move(x - 15, y);
  await clickInPlace(page);
  await page.getByText("your click did nothing").or(button(page, "Resume: c")).waitFor();
  assert.deepEqual(await pausedIn(queue), []);
}

async function keepsCancelForm(page: Page): Promise<void> {
  const { finish } = await openGroups(page, "cancelled");
  await group(page, "b").getByRole("button", { name: "Cancel its jobs…" }).click();
  await finish("b");
  await group(page, "b").getByText("0 claimed").waitFor();
  await group(page, "b").getByRole("button", { name: "Cancel", exact: true }).click();
  await group(page, "b").waitFor({ state: "detached" });
}

async function holdsPointedWatch(page: Page): Promise<void> {
  await open(page, "watch/held%2F");
  await page.getByText("Watching.").waitFor();
  await kv.put("held/first", "x");
  await page.mouse.move(...(await centreOf(page.getByRole("link", { name: "held/first" }))));
  for (let at = 0; at < 60; at += 1) await kv.put(`held/${at}`, "x");
  await page.getByText("Paused while you point at a key. 60 changes").waitFor();
  await page.mouse.move(1, 1);
  const [, y] = await placeOf(page.getByRole("link", { name: "held/59" }));
  assert.ok(y > 0 && y < 500, `the newest change is at ${y}`);
}

async function endsQuestionOfClaimedJob(page: Page): Promise<void> {
  const queue = kv.queue("claimed");
  const id = (await queue.add(1)) ?? assert.fail("the job has no id");
  await open(page, "queues/claimed");
  await page.getByLabel("Job id").fill(id);
  const jobs = page.getByRole("region", { name: "Jobs" });
  await jobs.getByText("waiting", { exact: true }).waitFor();
  await button(page, `Delete: ${id}`).click();
  await queue.receive();
  await jobs.getByText("claimed", { exact: true }).waitFor();
  assert.equal(await button(page, `Yes, do it: ${id}`).count(), 0);
}

async function dropsLateTap(page: Page): Promise<void> {
  // The page's clock stands still, so the tap follows the move at once on any machine.
  await page.addInitScript("performance.now = () => globalThis.nowMs ?? 0");
  const { queue, finish } = await openGroups(page, "tapped");
  await group(page, "a").scrollIntoViewIfNeeded();
  await page.evaluate("globalThis.nowMs = 1000");
  await finish("a");
  await group(page, "a").waitFor({ state: "detached" });
  await page.touchscreen.tap(...(await centreOf(button(page, "Pause: c"))));
  await page.getByText("your click did nothing").waitFor();
  assert.deepEqual(await pausedIn(queue), []);
  await page.evaluate("globalThis.nowMs = 2000");
  await button(page, "Pause: d").tap();
  await button(page, "Resume: d").waitFor();
}

async function keepsPointedKey(page: Page): Promise<void> {
  await kv.batch([..."mnop"].map((name) => [`rows/${name}`, name] as const));
  await open(page, "keys/rows%2F");
  await page.mouse.move(...(await centreOf(page.getByRole("option", { name: /^o /u }))));
  await kv.put("rows/a", "new");
  await page.getByRole("option", { name: /^a /u }).waitFor();
  await clickInPlace(page);
  assert.equal(await page.locator("#record").textContent(), "rows/o");
}

async function keepsLimitsForm(page: Page): Promise<void> {
  const { queue, finish } = await openGroups(page, "idle");
  await button(page, "Change limits: b").click();
  const field = group(page, "b").getByLabel("Jobs at once");
  await field.pressSequentially("1");
  const before = await field.boundingBox();
  await finish("b");
  await finish("a");
  await group(page, "a").waitFor({ state: "detached" });
  await group(page, "b").getByText("0 claimed").waitFor();
  assert.deepEqual(await field.boundingBox(), before);
  await page.keyboard.type("2");
  await page.getByRole("link", { name: "All queues" }).click();
  await page.getByRole("link", { name: "idle" }).click();
  await button(page, "Set the limits").click();
  await group(page, "b").getByText("12 at once").waitFor();

  await page.getByLabel("From the name").fill("a");
  await button(page, "Change limits: a").click();
  await group(page, "a").getByLabel("Jobs at once").fill("3");
  await assertFits(page, "idle-group");
  await assertAccessible(page);
  await button(page, "Set the limits").click();
  await group(page, "a").getByText("3 at once").waitFor();
  assert.deepEqual(await queue.limits({ group: "a" }), { concurrency: 3 });
}

async function keepsWatch(page: Page): Promise<void> {
  await open(page, "watch/back%2F");
  await page.getByText("Watching.").waitFor();
  await kv.put("back/before", "x");
  await page.getByRole("link", { name: "back/before" }).click();
  await button(page, "Edit").waitFor();
  await kv.put("back/meanwhile", "x");
  await page.goBack();
  const links = page.getByRole("log").getByRole("link");
  await links.nth(1).waitFor();
  assert.deepEqual(await links.allTextContents(), ["back/meanwhile", "back/before"]);
}

async function showsNewKey(page: Page): Promise<void> {
  await page.setViewportSize({ width: PHONE.width, height: 660 });
  await kv.batch(Array.from({ length: 30 }, (_, at) => [`many/${at}`, "x"] as const));
  await open(page, "keys/many%2F");
  await page.getByText("30 rows").waitFor();
  await button(page, "New key").click();
  await until({ what: "the name's field is in sight", limitMs: PATIENCE_MS }, async () => {
    const [, y] = await placeOf(page.getByLabel("Key", { exact: true }));
    return y < 660 / 2 || undefined;
  });
  await assertFits(page, "new-key");
}

async function dismissesQuestions(page: Page): Promise<void> {
  const id = await kv.queue("asked").add(1);
  await kv.put("asked-key", "x");
  const lease = await kv.lease({ ttl: "1h" });
  for (const [hash, first, second] of [
    ["queues/asked", `Delete: ${id}`, `Yes, do it: ${id}`],
    ["keys//asked-key", "Delete…", /^Delete it at/u],
    ["locks", `End it with its keys: ${lease.id}`, `Yes, do it: ${lease.id}`],
  ] as const) {
    await open(page, hash);
    const ways = [() => page.keyboard.press("Escape"), () => page.locator("h1").click()];
    for (const dismiss of ways) {
      await button(page, first).click();
      await button(page, second).waitFor();
      await dismiss();
      await button(page, second).waitFor({ state: "detached" });
    }
  }
  await open(page, "queues/asked");
  await button(page, "Empty the queue…").click();
  await page.getByLabel("to delete them").fill("asked");
  await page.locator("h1").click();
  assert.equal(await button(page, "Delete them all").isDisabled(), true);
  await page.keyboard.press("Escape");
  await button(page, "Empty the queue…").waitFor();
  assert.equal((await kv.queue("asked").counts()).waiting, 1);
}

describe("the dashboard", { skip }, () => {
  withSharedNode((node) => {
    ({ kv, open } = node);
  });
  test("keeps a button under the pointer while rows go and come", () =>
    browse(resumesPointedGroup));
  test("drops a click at the place of a button that has gone", () => browse(sparesNeighbour));
  test("keeps a button under the pointer after a key press", () => browse(aimsDespiteKey));
  test("keeps the button that has followed a pressed one", () => browse(aimsAtSuccessor));
  test("drops a click that has drifted within the button of the next row", () =>
    browse(sparesNeighbourOfDrift));
  test("keeps the form that cancels a group without jobs", () => browse(keepsCancelForm));
  test("holds a watch while the pointer is on a key", () => browse(holdsPointedWatch));
  test("ends the question about a job that a worker claims", () =>
    browse(endsQuestionOfClaimedJob));
  test("drops a tap on a button that has just moved", () => browse(dropsLateTap, ON_PHONE));
  test("keeps a key under the pointer", () => browse(keepsPointedKey));
  test("keeps the form of a group without jobs, and opens one", () => browse(keepsLimitsForm));
  test("keeps the list of a watch during a look at a key", () => browse(keepsWatch));
  test("brings the form for a new key into sight on a phone", () => browse(showsNewKey));
  test("ends a question at Escape and at a click elsewhere", () => browse(dismissesQuestions));
});
