/** Tests in a browser that the dashboard shows what is stored, and changes only what is meant. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { Page } from "playwright-core";
import type { KvClient } from "../../../clients/index.ts";
import { assertAccessible, browse, skip } from "../support/browser.ts";
import type { Cluster } from "../support/cluster-process.ts";
import {
  assertFits,
  button,
  PHONE,
  type SharedNode,
  withSharedNode,
} from "../support/dashboard.ts";

const ORDER = '{"order": 1234567890123456789,  "total":1.10}';

let cluster: Cluster;
let kv: KvClient;
let open: SharedNode["open"];

async function keepsExpiries(page: Page): Promise<void> {
  const lease = await kv.lease({ ttl: "1h" });
  await kv.put("session", "old", { ttl: "3h" });
  await kv.put("service", "old", { lease });
  for (const [key, expiry] of [
    ["service", `ends with lease ${lease.id}`],
    ["session", "expires in 3 h"],
  ] as const) {
    await open(page, `keys//${key}`);
    await page.getByText(expiry).waitFor();
    await button(page, "Edit").click();
    await page.getByLabel("Value", { exact: true }).fill("new");
    await page.getByRole("button", { name: /^Write if/u }).click();
    await page.locator("pre", { hasText: "new" }).waitFor();
    await page.getByText(expiry).waitFor();
  }
  await lease.revoke();
  assert.equal(await kv.get("service"), undefined);
  await button(page, "Expiry").click();
  await page.getByLabel("Expire in").fill("soon");
  await button(page, "Set the expiry").click();
  await page.getByRole("alert").getByText("Nothing was written.").waitFor();
  await assertFits(page, "expiry");
  await page.getByLabel("Expire in").fill("5d");
  await button(page, "Set the expiry").click();
  await page.getByText("expires in 5 days").waitFor();
  await button(page, "Expiry").click();
  await button(page, "Never expire").click();
  await page.getByText("expires in").waitFor({ state: "detached" });
  const { value, ttlMs } = (await kv.get("session")) ?? assert.fail();
  assert.deepEqual([value, ttlMs], ["new", undefined]);
}

async function editsHashes(page: Page): Promise<void> {
  const set = (key: string, name: string, value: string) =>
    kv.changeElements(key, { type: "hash", add: [{ name, value }] });
  await set("users:1:profile", "name", "ann  lee\n");
  for (const key of ["users:1:cart", "users:2:profile", "users:profile"]) await kv.put(key, "x");
  await open(page, "keys/");
  await page.getByLabel("Keys that begin with").fill("users:*:profile");
  await button(page, "List").click();
  await page.getByText("2 of 4 keys match").waitFor();
  assert.equal(await button(page, "Delete all…").count(), 0);
  await page.getByRole("option", { name: "1:profile" }).click();
  assert.equal(await page.getByRole("cell", { name: /^ann/u }).innerText(), "ann  lee\\x0A");
  await button(page, "Expiry").click();
  await page.getByLabel("Expire in").fill("3h");
  await button(page, "Set the expiry").click();
  await page.getByText("expires in 3 h").waitFor();

  await button(page, "Add a field").click();
  await page.getByLabel("Field", { exact: true }).fill("id");
  await page.getByLabel("Value of the field").fill("é\\xFF");
  await button(page, "Write the field").click();
  await button(page, "Edit: id").waitFor();
  await button(page, "Edit: name").click();
  const field = page.getByLabel("Value of the field");
  await field.fill((await field.inputValue()).replace("ann", "ben"));
  await set("users:1:profile", "name", "theirs");
  await button(page, "Write the field").click();
  await page.getByRole("cell", { name: "theirs" }).waitFor();
  await assertFits(page, "hash");
  await assertAccessible(page);
  await button(page, "Write it anyway").click();
  await page.getByRole("cell", { name: /^ben/u }).waitFor();
  const { elements, ttlMs } = (await kv.elements("users:1:profile")) ?? assert.fail();
  assert.ok(ttlMs !== undefined);
  assert.deepEqual(elements, [
    { name: "id", value: Uint8Array.of(0xc3, 0xa9, 0xff) },
    { name: "name", value: "ben  lee\n" },
  ]);
}

async function keepsDeadlines(page: Page): Promise<void> {
  const hourMs = 3_600_000;
  const set = (name: string, ttlMs?: number) =>
    kv.changeElements("devices", { type: "hash", add: [{ name, value: "old", ttlMs }] });
  const edit = async (value: string): Promise<void> => {
    await button(page, "Edit: phone").click();
    await page.getByLabel("Value of the field").fill(value);
  };
  await set("phone", 3 * hourMs);
  await set("desk");
  await open(page, "keys//devices");
  await page.getByRole("row", { name: /^phone old 3 h/u }).waitFor();
  await page.getByRole("row", { name: /^desk old Edit/u }).waitFor();
  await assertFits(page, "deadlines");
  await assertAccessible(page);
  await edit("new");
  await button(page, "Write the field").click();
  await page.getByRole("row", { name: /^phone new 3 h/u }).waitFor();

  await edit("mine");
  await set("phone", 5 * hourMs);
  await button(page, "Write the field").click();
  await button(page, "Write it anyway").click();
  await page.getByRole("row", { name: /^phone mine 5 h/u }).waitFor();
}

async function mendsQueues(page: Page): Promise<void> {
  const name = "..";
  const queue = kv.queue(name, { maxDeliveries: 1, visibility: "3h" });
  await queue.addMany(Array.from({ length: 32 }, (_, at) => `job ${at}`));
  const [failed] = await queue.receive({ limit: 2 });
  await failed?.release();
  const id = await queue.add("later", { delay: "5h" });
  const empty = async (text: string, typed: string): Promise<void> => {
    await button(page, text).click();
    await page.getByLabel(`Type ${typed} to delete them`).fill(typed);
    await assertFits(page, `empty-${typed.length}`);
    await button(page, "Delete them all").click();
    await button(page, text).waitFor();
  };
  await open(page, "queues/%2E%2E");
  await page.locator(".scale", { hasText: "30" }).waitFor();
  await button(page, "Next page").click();
  await page.getByText("job 31").waitFor();
  assert.equal(await page.locator(".jobs li").count(), 5);
  await button(page, "Claimed").click();
  await page.getByText("claim ends in 3 h").waitFor();
  await button(page, "Delayed").click();
  await page.getByText("due in 5 h").waitFor();
  await assertFits(page, "delayed");
  await button(page, `Run now: ${id}`).click();
  await page.getByText("No delayed jobs.").waitFor();
  await button(page, "Dead").click();
  await empty("Delete all dead letters…", "..:dead");
  const counts = async () => Object.values(await queue.counts()).slice(0, 4);
  assert.deepEqual(await counts(), [31, 0, 1, 0]);
  // One call cannot delete so many.
  for (let round = 0; round < 6; round += 1) await queue.addMany(Array(1_000).fill(round));
  await button(page, "Waiting").click();
  await empty("Empty the queue…", name);
  assert.deepEqual(await counts(), [0, 0, 0, 0]);
}

async function outrunsProducers(page: Page): Promise<void> {
  const queue = kv.queue("flooded");
  await queue.addMany(["old", "old"]);
  await page.route(/v1\/collections/u, async (route) => {
    if (route.request().postData()?.includes("maxLength"))
      for (const _ of Array(5)) await queue.addMany(Array(1_000).fill("new"));
    await route.continue();
  });
  await open(page, "queues/flooded");
  await button(page, "Empty the queue…").click();
  await page.getByLabel("Type flooded to delete them").fill("flooded");
  await button(page, "Delete them all").click();
  await button(page, "Empty the queue…").waitFor();
  assert.equal((await queue.counts()).waiting, 5_000);
}

async function endsSchedules(page: Page): Promise<void> {
  const queue = kv.database(2).queue("reports");
  const dateMs = Date.now() + 5 * 3_600_000;
  const name = "<b>sales</b> of Köln";
  await queue.schedule(name, 1, { next: () => dateMs });
  await queue.schedule("over", 1, { next: () => null });
  const missed = JSON.stringify({ after: 0, next: Date.now() - 3 * 3_600_000 });
  await kv.database(2).batch([
    ["reports:schedule/forgotten", missed],
    ["reports:schedule/other", "null"],
  ]);
  await open(page, "queues");
  await page.getByLabel("Database").selectOption("2");
  await page.getByRole("link", { name: "reports" }).click();
  await page.getByRole("row", { name: /^<b>sales<\/b> of Köln in 5 h/u }).waitFor();
  await page.getByRole("row", { name: /^forgotten due 3 h ago/u }).waitFor();
  await page.getByRole("row", { name: /^over no further date/u }).waitFor();
  assert.equal(await page.locator(".schedules tbody tr").count(), 3);
  await assertFits(page, "schedules");
  await assertAccessible(page);
  await button(page, `End: ${name}`).click();
  await button(page, `Yes, do it: ${name}`).click();
  await page.getByRole("rowheader", { name }).waitFor({ state: "detached" });
  assert.deepEqual(
    (await queue.schedules()).map((each) => each.name),
    ["forgotten", "over"],
  );
}

async function showsExactly(page: Page): Promise<void> {
  const headers = { "Content-Type": "application/json" };
  await fetch(`${cluster.urlOf(1)}/v1/queues/billing`, { method: "POST", headers, body: ORDER });
  await open(page, "queues/billing");
  assert.equal(await page.locator(".jobs pre").innerText(), ORDER);

  await open(page, "watch/order");
  await page.getByText("Watching.").waitFor();
  await kv.put("order/1", ORDER, { type: "json" });
  await kv.put("order/2", Uint8Array.of(0xff, 0x41));
  await page.getByRole("link", { name: "order/2" }).waitFor();
  assert.deepEqual(await page.locator(".tail .text").allInnerTexts(), ["\\xFFA", ORDER]);

  await kv.admin.setQuota("bull:", { keysWarn: 1_000_000 });
  await open(page, "quotas");
  await page.getByRole("row", { name: /^bull: .* warns above 1,000,000 Never full/u }).waitFor();
  await assertFits(page, "quotas");

  await kv.lock("a  //\n", async () => {
    await open(page, "locks");
    assert.equal(await page.getByRole("rowheader", { name: /^a/u }).innerText(), "a  //\\x0A");
  });
  await page.setViewportSize(PHONE);
  const tabs = await page.getByRole("navigation", { name: "Views" }).getByRole("link").all();
  assert.equal(tabs.length, 11);
  for (const tab of tabs) {
    const { x, width } = (await tab.boundingBox()) ?? assert.fail();
    assert.ok(x + width <= PHONE.width, await tab.innerText());
  }
}

async function pressesOnce(page: Page): Promise<void> {
  const writes: string[] = [];
  page.on("request", (request) => request.method() !== "GET" && writes.push(request.url()));
  const queue = kv.queue("twice");
  const first = await queue.add("a", { delay: "5h" });
  const second = await queue.add("b", { delay: "5h" });
  await open(page, "keys//twice");
  await button(page, "Delete…").dblclick();
  await button(page, "Keep it").click();
  await button(page, "Delete…").focus();
  await page.keyboard.down("Enter");
  await page.keyboard.down("Enter");
  await page.keyboard.up("Enter");
  await button(page, "Keep it").click();

  await open(page, "queues/twice");
  await button(page, "Delayed").click();
  await button(page, `Run now: ${first}`).click();
  await button(page, `Run now: ${first}`).waitFor({ state: "detached" });
  await button(page, `Run now: ${second}`).hover();
  await page.mouse.down({ clickCount: 2 });
  await page.mouse.up({ clickCount: 2 });
  await button(page, `Delete: ${second}`).dblclick();
  await button(page, `Yes, do it: ${second}`).waitFor();
  assert.equal(writes.length, 1, writes.join("\n"));
}

async function asksBeforeReplacing(page: Page): Promise<void> {
  const add = Array.from({ length: 1_000 }, (_, at) => ({ name: `a${at}`, value: "" }));
  await kv.changeElements("wide", { type: "hash", add });
  await kv.changeElements("wide", { type: "hash", add: [{ name: "z", value: "old" }] });
  const last = async () => (await kv.elements("wide", { reverse: true, limit: 1 }))?.elements;
  await open(page, "keys//wide");
  await button(page, "Add a field").click();
  await page.getByLabel("Field", { exact: true }).fill("z");
  await page.getByLabel("Value of the field").fill("new");
  await button(page, "Write the field").click();
  await page.getByText("This field exists already.").waitFor();
  assert.deepEqual(await last(), [{ name: "z", value: "old" }]);
  await button(page, "Replace the field").click();
  await button(page, "Replace the field").waitFor({ state: "detached" });
  assert.deepEqual(await last(), [{ name: "z", value: "new" }]);

  await open(page, "quotas");
  await page.getByLabel("Prefix", { exact: true }).fill("q:");
  await page.getByLabel("Max keys").fill("5");
  await button(page, "Set the quota").click();
  await page.getByRole("row", { name: /^q: .* 0 of 5/u }).waitFor();
  await page.getByLabel("Prefix", { exact: true }).fill("q:");
  await page.getByLabel("Max keys").fill("7");
  await button(page, "Set the quota").click();
  await page.getByText("This prefix has a quota already.").waitFor();
  await assertFits(page, "quota-exists");
  await button(page, "Replace the quota").click();
  await page.getByRole("row", { name: /^q: .* 0 of 7/u }).waitFor();
}

describe("the dashboard", { skip }, () => {
  withSharedNode((node) => {
    ({ cluster, kv, open } = node);
  });
  test("keeps, shows and sets the expiry of a value", () => browse(keepsExpiries));
  test("finds a hash by a pattern, and adds and edits its fields", () => browse(editsHashes));
  test("shows the time left of a field, and keeps it in an edit", () => browse(keepsDeadlines));
  test("pages through jobs, runs a delayed one, and empties a queue", () => browse(mendsQueues));
  test("empties a queue beside a fast producer", () => browse(outrunsProducers));
  test("shows a queue that has only schedules, and ends one", () => browse(endsSchedules));
  test("takes a double click or a held key for one press", () => browse(pressesOnce));
  test("asks before a new field or quota replaces one", () => browse(asksBeforeReplacing));
  test("shows stored text exactly, and all its tabs on a phone", () => browse(showsExactly));
});
