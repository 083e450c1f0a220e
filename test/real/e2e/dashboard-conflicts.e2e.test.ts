/** Tests in a browser that a form writes only over what its user saw, beside a second client. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { Page } from "playwright-core";
import type { KvClient } from "../../../clients/index.ts";
import { assertAccessible, browse, skip } from "../support/browser.ts";
import { PATIENCE_MS, until } from "../support/cluster-process.ts";
import { assertFits, button, hide, type SharedNode, withSharedNode } from "../support/dashboard.ts";
import { precedeWrites, theirChange, valueField } from "../support/dashboard-forms.ts";

let kv: KvClient;
let open: SharedNode["open"];
let url: string;

const setField = (key: string, name: string, value: string, ttlMs?: number) =>
  kv.changeElements(key, { type: "hash", add: [{ name, value, ttlMs }] });
const elementsOf = async (key: string) => (await kv.elements(key))?.elements;
const quotaOf = async (prefix: string) =>
  (await kv.admin.quotas()).find((quota) => quota.prefix === prefix);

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
  test("shows a new value before a deletion, an expiry or a restore", () =>
    browse(deletesWhatWasSeen));
  test("creates a key with an expiry, and names a hash in the way", () => browse(createsKeys));
  test("takes no lock from the next holder", () => browse(sparesNextHolder));
  test("keeps the state at which the editor opened", () => browse(keepsOpenedState));
  test("shows the keys of a lease, and asks again about a new one", () => browse(showsLeasedKeys));
  test("shows a conflict in the expiry or the lease alone", () => browse(showsChangedExpiry));
});
