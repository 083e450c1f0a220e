/** Tests in a browser that a form writes only over what its user saw, beside a second client. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { Locator, Page, Route } from "playwright-core";
import type { KvClient } from "../../../clients/index.ts";
import { assertAccessible, browse, skip } from "../support/browser.ts";
import { PATIENCE_MS, until } from "../support/cluster-process.ts";
import {
  assertFits,
  button,
  hide,
  PHONE,
  type SharedNode,
  withSharedNode,
} from "../support/dashboard.ts";

let kv: KvClient;
let open: SharedNode["open"];
let url: string;

const valueField = (page: Page) => page.getByLabel("Value", { exact: true });
const theirChange = (page: Page) => page.getByRole("region", { name: "What they changed" });
const setField = (key: string, name: string, value: string, ttlMs?: number) =>
  kv.changeElements(key, { type: "hash", add: [{ name, value, ttlMs }] });
const elementsOf = async (key: string) => (await kv.elements(key))?.elements;
const quotaOf = async (prefix: string) =>
  (await kv.admin.quotas()).find((quota) => quota.prefix === prefix);

/** The node executes the next write, and the page gets no answer. */
async function loseNextAnswer(page: Page): Promise<void> {
  let isLost = false;
  await page.route(/\/v1\//u, async (route) => {
    if (isLost || route.request().method() === "GET") return route.continue();
    isLost = true;
    await route.fetch();
    await route.abort();
  });
}

/** The second client gets ahead of every write of the page. */
async function precedeWrites(page: Page, write: () => Promise<unknown>): Promise<void> {
  await page.route(/\/v1\//u, async (route) => {
    if (route.request().method() !== "GET") await write();
    await route.continue();
  });
}

async function keepsRaisedQuota(page: Page): Promise<void> {
  await kv.admin.setQuota("c/", { keysMax: 5, evict: "allkeys" });
  await open(page, "quotas");
  await button(page, "Change: c/").click();
  await page.getByLabel("Max keys").fill("10");
  await button(page, "Set the quota and evict").click();
  await page.getByRole("row", { name: /^c\/ .* 0 of 10 /u }).waitFor();
  await kv.admin.setQuota("c/", { keysMax: 100, evict: "allkeys" });
  await kv.batch(Array.from({ length: 60 }, (_, at) => [`c/${at}`, "x"] as const));
  await page.getByRole("row", { name: /^c\/ .* 60 of 100 /u }).waitFor();
  await button(page, "Change: c/").click();
  assert.equal(await page.getByLabel("Max keys").inputValue(), "100");

  await page.getByLabel("Max bytes").fill("1000000");
  await kv.admin.setQuota("c/", { keysMax: 200, evict: "allkeys" });
  await button(page, "Set the quota and evict").click();
  await theirChange(page).getByText("+ Max keys: 200").waitFor();
  assert.equal((await quotaOf("c/"))?.bytesMax, undefined);
  await assertFits(page, "quota-conflict");
  await assertAccessible(page);
  await button(page, "Apply my changes and evict").click();
  await page.getByRole("row", { name: /^c\/ .* of 977 KiB 60 of 200 /u }).waitFor();

  await button(page, "Remove: c/").click();
  await kv.admin.setQuota("c/", { keysMax: 300 });
  await page.getByRole("row", { name: /^c\/ .* 60 of 300 /u }).waitFor();
  await button(page, "Yes, do it: c/").click();
  await theirChange(page).getByText("+ Max keys: 300").waitFor();
  await button(page, "Remove it anyway").click();
  await page.getByText("There are no quotas.").waitFor();
}

async function ignoresEqualLimits(page: Page): Promise<void> {
  await kv.admin.setQuota("same/", { keysMax: 5 });
  await open(page, "quotas");
  await button(page, "Change: same/").click();
  await page.getByLabel("Max keys").fill("6");
  await kv.admin.setQuota("same/", { keysMax: 5 });
  await button(page, "Set the quota").click();
  await page.getByRole("row", { name: /^same\/ .* 0 of 6 /u }).waitFor();
}

async function outlivesHash(page: Page): Promise<void> {
  await setField("brief", "a", "old");
  await open(page, "keys//brief");
  await button(page, "Edit: a").click();
  await page.getByLabel("Value of the field").fill("mine");
  await fetch(`${url}/v1/collections/brief?ttlMs=1`, { method: "POST", body: '{"type":"hash"}' });
  await page.getByText("There is no such key.").waitFor();
  await button(page, "Write the field").click();
  await page.getByText("The hash has expired or was deleted.").waitFor();
  await assertFits(page, "hash-gone");
  await button(page, "Create it again, without an expiry").click();
  await page.getByRole("cell", { name: "mine" }).waitFor();
}

async function outlivesField(page: Page): Promise<void> {
  await setField("codes", "stays", "x");
  await setField("codes", "pin", "old", 3_600_000);
  await open(page, "keys//codes");
  await button(page, "Edit: pin").click();
  await page.getByLabel("Value of the field").fill("mine");
  await setField("codes", "pin", "old", 1);
  await until({ what: "the field expires", limitMs: PATIENCE_MS }, async () =>
    (await elementsOf("codes"))?.length === 1 ? true : undefined,
  );
  await button(page, "Write the field").click();
  await page.getByText("The field has expired or was removed.").waitFor();
  await button(page, "Create it again, without an expiry").click();
  await page.getByRole("cell", { name: "mine" }).waitFor();
  assert.deepEqual((await elementsOf("codes"))?.[0], { name: "pin", value: "mine" });
}

async function removesWhatWasSeen(page: Page): Promise<void> {
  await setField("user", "a", "old");
  await setField("user", "b", "old");
  await open(page, "keys//user");
  await button(page, "Remove: a").click();
  await setField("user", "a", "theirs");
  await button(page, "Yes, do it: a").click();
  await theirChange(page).getByText("+ theirs").waitFor();
  assert.equal((await elementsOf("user"))?.length, 2);
  await assertFits(page, "remove-conflict");
  await button(page, "Remove it anyway").click();
  await button(page, "Edit: a").waitFor({ state: "detached" });

  const score = (points: number) =>
    kv.changeElements("ranks", { type: "sorted-set", add: [{ name: "ann", score: points }] });
  await score(1);
  await open(page, "keys//ranks");
  await button(page, "Remove: ann").click();
  await score(2);
  await button(page, "Yes, do it: ann").click();
  await theirChange(page).getByText("+ Score: 2").waitFor();
  await button(page, "Leave it").click();
  assert.equal((await elementsOf("ranks"))?.length, 1);
}

async function ignoresOtherFields(page: Page): Promise<void> {
  for (const name of ["a", "b"]) await setField("shared", name, "old");
  await open(page, "keys//shared");
  await button(page, "Edit: a").click();
  await page.getByLabel("Value of the field").fill("mine");
  await setField("shared", "c", "theirs");
  await button(page, "Write the field").click();
  await page.getByRole("cell", { name: "mine" }).waitFor();
  await button(page, "Remove: b").click();
  await setField("shared", "c", "again");
  await button(page, "Yes, do it: b").click();
  await button(page, "Edit: b").waitFor({ state: "detached" });
}

async function changesBusyKeys(page: Page): Promise<void> {
  let count = 0;
  const write = async (): Promise<void> => {
    await kv.put("counter", `${++count}`);
    await setField("busy", "hits", `${count}`);
  };
  await write();
  await setField("busy", "name", "old");
  await precedeWrites(page, write);
  await open(page, "keys//busy");
  await button(page, "Edit: name").click();
  await page.getByLabel("Value of the field").fill("mine");
  await button(page, "Write the field").click();
  await button(page, "Do it whatever changes").click();
  await page.getByRole("cell", { name: "mine" }).waitFor();

  await open(page, "keys//counter");
  await button(page, "Delete…").click();
  await button(page, /^Delete it at/u).click();
  await button(page, "Delete it anyway").waitFor();
  assert.equal(await button(page, "Do it whatever changes").count(), 0);
  await button(page, "Delete it anyway").click();
  await button(page, "Do it whatever changes").click();
  await page.getByText("There is no such key.").waitFor();
}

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

async function keepsLineEnds(page: Page): Promise<void> {
  await kv.put("mixed", "one\r\ntwo\nthree\rfour\r\n");
  await open(page, "keys//mixed");
  await button(page, "Edit").click();
  await valueField(page).fill("one\n2\nthree\nfour\n");
  await button(page, /^Write if still at/u).click();
  await button(page, "Download").waitFor();
  assert.equal((await kv.get("mixed"))?.value, "one\r\n2\nthree\rfour\r\n");
}

async function deletesWhatWasSeen(page: Page): Promise<void> {
  await kv.put("doomed", "old");
  await open(page, "keys//doomed");
  await button(page, "Delete…").click();
  await kv.put("doomed", "theirs");
  await button(page, /^Delete it at/u).click();
  await theirChange(page).getByText("+ theirs").waitFor();
  await assertFits(page, "delete-conflict");
  await assertAccessible(page);
  await button(page, "Leave it").click();

  await button(page, "Expiry").click();
  await page.getByLabel("Expire in").fill("3h");
  await kv.put("doomed", "newer");
  await button(page, "Set the expiry").click();
  await theirChange(page).getByText("+ newer").waitFor();
  await button(page, "Change the expiry anyway").click();
  await page.getByText("expires in 3 h").waitFor();
  assert.equal((await kv.get("doomed"))?.value, "newer");

  await button(page, "History").click();
  await button(page, /^Look at/u)
    .last()
    .click();
  await button(page, "Write this again").waitFor();
  await kv.put("doomed", "newest");
  await button(page, "Write this again").click();
  await theirChange(page).getByText("+ newest").waitFor();
  await button(page, /^Write mine over/u).click();
  await page.locator("pre.value:not(.diff)", { hasText: "old" }).waitFor();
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

async function createsKeys(page: Page): Promise<void> {
  const name = page.getByLabel("Key", { exact: true });
  await setField("taken", "a", "1");
  await open(page, "keys/");
  await button(page, "New key").click();
  await name.fill("taken");
  await valueField(page).fill("mine");
  await button(page, "Write the new key").click();
  await page.getByText("This key is a hash").waitFor();
  await assertFits(page, "new-key");
  await assertAccessible(page);
  await name.fill("free");
  await page.getByLabel("Expire in").fill("3h");
  await button(page, "Write the new key").click();
  await page.getByText("expires in 3 h").waitFor();
  await button(page, "New key").click();
  assert.equal(await valueField(page).inputValue(), "");
  await button(page, "Cancel").click();
  await name.waitFor({ state: "detached" });
}

async function sparesNextHolder(page: Page): Promise<void> {
  const lock = `${url}/v1/locks/nightly`;
  const acquire = async (owner: string): Promise<number> => {
    const body = JSON.stringify({ owner, ttl: "1h" });
    return Object(await (await fetch(lock, { method: "POST", body })).json()).token;
  };
  const first = await acquire("ann");
  await open(page, "locks");
  await button(page, "Take it away: nightly").click();
  // The page must see one holder after the other, and never a free lock.
  await hide(page, true);
  await fetch(`${lock}?token=${first}`, { method: "DELETE" });
  await acquire("ben");
  await hide(page, false);
  await page.getByRole("cell", { name: "ben" }).waitFor();
  await button(page, "Yes, do it: nightly").click();
  await page.getByRole("alert").getByText("Nothing was written.").waitFor();
  assert.match(await (await fetch(lock)).text(), /"ben"/u);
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

async function keepsOpenedState(page: Page): Promise<void> {
  await kv.put("opened", "old");
  await open(page, "keys//opened");
  await button(page, "Edit").click();
  await valueField(page).waitFor();
  await kv.put("opened", "theirs", { ttl: "3h" });
  await page.getByText("expires in 3 h").waitFor();
  assert.equal(await valueField(page).inputValue(), "old");
  await valueField(page).fill("mine");
  await button(page, /^Write if still at/u).click();
  await theirChange(page).getByText("+ theirs").waitFor();
  await button(page, "Take theirs").click();

  await button(page, "Edit").click();
  await valueField(page).waitFor();
  await kv.put("opened", "theirs", { ttl: "1ms" });
  await page.getByText("There is no such key.").waitFor();
  assert.equal(await valueField(page).inputValue(), "theirs");
  await valueField(page).fill("mine");
  await button(page, /^Write if still at/u).click();
  await button(page, "Create it again, without an expiry").waitFor();
  assert.equal(await kv.get("opened"), undefined);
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

async function showsLeasedKeys(page: Page): Promise<void> {
  const lease = await kv.lease({ ttl: "1h" });
  await kv.put("leased/seen", "x", { lease });
  await open(page, "locks");
  await button(page, `End it with its keys: ${lease.id}`).click();
  await page.getByText("It has 1 key.").waitFor();
  await page.getByText("leased/seen").waitFor();
  await assertFits(page, "lease-keys");
  await assertAccessible(page);
  await kv.put("leased/late", "x", { lease });
  await button(page, `Yes, do it: ${lease.id}`).click();
  await theirChange(page).getByText("+ leased/late").waitFor();
  assert.equal((await kv.get("leased/late"))?.value, "x");
  await assertFits(page, "lease-conflict");
  await button(page, "End it with 2 keys").click();
  await button(page, `End it with its keys: ${lease.id}`).waitFor({ state: "detached" });
  assert.equal(await kv.get("leased/late"), undefined);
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

async function showsChangedExpiry(page: Page): Promise<void> {
  await kv.put("timed", "same");
  await open(page, "keys//timed");
  await button(page, "Edit").click();
  await valueField(page).fill("mine");
  await kv.put("timed", "same", { ttl: "3h" });
  await button(page, /^Write if still at/u).click();
  await theirChange(page).getByText("− (no expiry)").waitFor();
  await theirChange(page).getByText("+ (expires ").waitFor();
  const mine = page.getByRole("region", { name: "What your version would change now" });
  assert.doesNotMatch(await mine.innerText(), /[−+] \(/u);
  const lease = await kv.lease({ ttl: "1h" });
  await kv.put("timed", "same", { lease });
  await button(page, /^Write mine over/u).click();
  await theirChange(page).getByText(`+ (ends with lease ${lease.id})`).waitFor();
  await lease.revoke();
}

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
  test("keeps a limit that another client has raised", () => browse(keepsRaisedQuota));
  test("asks nothing if a quota was set to the same limits", () => browse(ignoresEqualLimits));
  test("says that the edited hash has expired, and keeps the text", () => browse(outlivesHash));
  test("says that the edited field has expired, and keeps the text", () => browse(outlivesField));
  test("removes no element that has changed unseen", () => browse(removesWhatWasSeen));
  test("asks nothing about changes of other fields", () => browse(ignoresOtherFields));
  test("can change a key that never rests", () => browse(changesBusyKeys));
  test("writes once if an answer is lost and the user repeats", () => browse(repeatsOnce));
  test("keeps the ends of all lines", () => browse(keepsLineEnds));
  test("shows a new value before a deletion, an expiry or a restore", () =>
    browse(deletesWhatWasSeen));
  test("keeps a draft, with the revision at which the draft began", () => browse(keepsDrafts));
  test("creates a key with an expiry, and names a hash in the way", () => browse(createsKeys));
  test("takes no lock from the next holder", () => browse(sparesNextHolder));
  test("adds an equal job once the warning of a lost answer is gone", () =>
    browse(forgetsLostAnswers));
  test("ends a schedule that came back after a lost answer", () => browse(endsNewSchedule));
  test("keeps the state at which the editor opened", () => browse(keepsOpenedState));
  test("replaces a binary value only with a text or a file", () => browse(sparesBinaryValue));
  test("shows the keys of a lease, and asks again about a new one", () => browse(showsLeasedKeys));
  test("keeps what is typed while a write is on its way", () => browse(keepsLaterText));
  test("keeps what is typed while a key is created", () => browse(keepsLaterTextOfNewKey));
  test("asks before another quota replaces a draft", () => browse(asksAboutQuotaDraft));
  test("blames nobody for its own write of a quota", () => browse(knowsOwnQuota));
  test("shows a conflict in the expiry or the lease alone", () => browse(showsChangedExpiry));
  test("has the buttons of a table in sight on a phone", () => browse(fitsButtonsOnPhone));
  test("counts one change in the singular", () => browse(countsOneChange));
});
