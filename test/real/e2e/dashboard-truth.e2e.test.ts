/** Tests in a browser that the views say what is so, in the words of their forms. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, test } from "node:test";
import type { Page, Route } from "playwright-core";
import type { ClusterResponse } from "../../../clients/contract.ts";
import { KvClient } from "../../../clients/index.ts";
import { assertAccessible, browse, headline, skip, withPage } from "../support/browser.ts";
import {
  ask,
  type Cluster,
  everybodyReady,
  PATIENCE_MS,
  serverScript,
  startCluster,
  untilLogged,
} from "../support/cluster-process.ts";
import { assertFits, button, type SharedNode, withSharedNode } from "../support/dashboard.ts";
import { valueField } from "../support/dashboard-forms.ts";

let cluster: Cluster;
let kv: KvClient;
let open: SharedNode["open"];

const alert = (page: Page, text: string) => page.getByRole("alert").getByText(text).waitFor();

async function namesUnwatched(page: Page): Promise<void> {
  await open(page, "watch/users%2F");
  await page.getByText("Watching.").waitFor();
  await kv.changeElements("users/1/cart", { type: "hash", add: [{ name: "a", value: "1" }] });
  await page.getByText("It misses the changes of 1 such key here.").waitFor();
  await ask(cluster, 1, "/v1/kv/other?db=1", { method: "PUT", body: "x" });
  await page.getByText("1 such key here, and of database 1.").waitFor();
  const long = `users/${"long/".repeat(30)}`;
  await kv.batch([1, 2].map((end) => [`${long}${end}`, "x"] as const));
  const link = page.getByRole("link", { name: `${long}2` });
  assert.equal(await link.evaluate((shown) => shown.scrollWidth - shown.clientWidth), 0);
  await assertFits(page, "watch");
  await assertAccessible(page);
  await open(page, "watch@1/");
  await page.getByText("cannot show database 1").waitFor();
  assert.equal(await page.getByText("Watching.").count(), 0);
}

async function keepsPausedChanges(page: Page): Promise<void> {
  await open(page, "watch/paused%2F");
  await page.getByText("Watching.").waitFor();
  await button(page, "Pause").click();
  await kv.batch(Array.from({ length: 60 }, (_, at) => [`paused/${at}`, "x"] as const));
  await page.getByText("60 changes have come since.").waitFor();
  await button(page, "Pause").click();
  await page.locator(".tail li").first().waitFor();
  assert.equal(await page.locator(".tail li").count(), 60);
}

async function tellsOfCancelledJobs(page: Page): Promise<void> {
  const queue = kv.queue("cancelled");
  await queue.pause({ group: "g" });
  for (const _ of [1, 2]) await queue.addMany(Array(600).fill(1), { group: "g" });
  await open(page, "queues/cancelled");
  await page.route(/continue=true/u, (route) => route.abort());
  await button(page, "Cancel its jobs…").click();
  await page.getByLabel("to delete them").fill("g");
  await button(page, "Delete them all").click();
  await alert(page, "All its jobs are cancelled");
  assert.equal(await page.getByText("Only a part").count(), 0);
  await queue.resume({ group: "g" });
  assert.deepEqual(await queue.receive(), []);
}

async function tellsOfForeignLetter(page: Page): Promise<void> {
  for (const name of ["theirs", "own"]) {
    const queue = kv.queue(name, { maxDeliveries: 1, deadLetter: "own:dead" });
    await queue.add(name);
    for (const job of await queue.receive()) await job.release({ error: "failed" });
  }
  await open(page, "queues/own");
  await button(page, "Dead").click();
  await button(page, /^Retry: /u)
    .first()
    .click();
  await alert(page, "This dead letter belongs to another queue");
  await button(page, "Retry all: own").click();
  await button(page, "Yes, do it: own").click();
  await alert(page, "Gone, or of another queue: 1 of 2 dead letters. Only a part was done.");
}

async function findsGroupAndJob(page: Page): Promise<void> {
  const queue = kv.queue("found", { maxDeliveries: 1 });
  await open(page, "queues/found");
  await page.getByLabel("Body").fill("12345678901234567890");
  await page.getByLabel("Group", { exact: true }).fill("bänk");
  await button(page, "Add job").click();
  await button(page, "Pause: bänk").waitFor();
  const id = (await queue.list("waiting"))[0]?.id ?? "";
  await queue.add(1, { group: "acme" });
  await button(page, "Pause: acme").waitFor();
  await page.getByLabel("From the name").fill("bänk");
  await button(page, "Pause: acme").waitFor({ state: "detached" });
  await page.getByRole("listitem", { name: "bänk" }).getByText("1 waiting").waitFor();

  const jobs = page.getByRole("region", { name: "Jobs" });
  await page.getByLabel("Job id").fill("17");
  await jobs.getByText("An id looks like").waitFor();
  await page.getByLabel("Job id").fill(id);
  await jobs.getByText("waiting", { exact: true }).waitFor();
  await jobs.getByText("12345678901234567890").waitFor();
  for (const job of await queue.receive({ limit: 2 })) await job.release({ error: "no luck" });
  await jobs.getByText("dead", { exact: true }).waitFor();
  await assertFits(page, "job-by-id");
  await assertAccessible(page);
  await button(page, /^Retry: /u).click();
  await jobs.getByText("waiting", { exact: true }).waitFor();
  for (const job of await queue.receive()) await job.acknowledge();
  await jobs.getByText("There is no such job.").waitFor();
}

async function removesBinaryQuota(page: Page): Promise<void> {
  await ask(cluster, 1, "/v1/quotas?prefix=%FF%00", { method: "PUT", body: '{"keysMax":1}' });
  await open(page, "quotas");
  await button(page, /^Remove: /u).click();
  await button(page, "Yes, do it: \\xFF\\x00").click();
  await page.getByText("There are no quotas.").waitFor();
}

async function usesLabels(page: Page): Promise<void> {
  await open(page, "quotas");
  await button(page, "Set the quota").click();
  await alert(page, "Give “Max bytes”, “Max keys”, “Warn at bytes” or “Warn at keys”. Nothing");
  await open(page, "queues/words");
  await button(page, "Change limits: words").click();
  await page.getByLabel("Starts").last().fill("3");
  await button(page, "Set the limits").click();
  await alert(page, "“Starts” of each group needs “Per milliseconds”. Nothing");
  await kv.put("one/key", "x");
  await open(page, "keys/one%2F");
  await page.getByText(/^1 row,/u).waitFor();
  await button(page, "New key").click();
  await valueField(page).fill("x");
  await page.getByLabel("Expire in").fill("5");
  await button(page, "Write the new key").click();
  await alert(page, "“Expire in” must be a time such as 30s, 5m or 1h. Nothing");
}

describe("a view of the dashboard", { skip }, () => {
  withSharedNode((node) => {
    ({ cluster, kv, open } = node);
  });
  test("says what a watch misses, and shows its keys whole", () => browse(namesUnwatched));
  test("keeps the changes of a pause", () => browse(keepsPausedChanges));
  test("says that an interrupted cancellation holds for all jobs", () =>
    browse(tellsOfCancelledJobs));
  test("says why a dead letter was not retried", () => browse(tellsOfForeignLetter));
  test("adds a job to a group, finds that group, and follows the job", () =>
    browse(findsGroupAndJob));
  test("removes a quota whose prefix is no text", () => browse(removesBinaryQuota));
  test("names fields by their labels, and one row in the singular", () => browse(usesLabels));
});

test("A token is judged only by its own calls, and sees what it may", { skip }, async (context) => {
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-page-"));
  context.after(() => rmSync(directory, { recursive: true, force: true }));
  execFileSync(process.execPath, [serverScript(), "init", directory]);
  const file = join(directory, "admin-token");
  const own = await startCluster({ nodes: 1, flags: ["--admin-token-file", file] });
  const admin = new KvClient({
    endpoints: own.endpoints,
    token: readFileSync(file, "utf8").trim(),
  });
  context.after(async () => {
    await admin.close();
    await own.endAll("SIGKILL");
    own.dispose();
  });
  await everybodyReady(own);
  await browse(async (page) => {
    const roles = [{ prefix: "", may: ["read", "write"] }] as const;
    const { id, token } = await admin.admin.createToken({ name: "writer", roles });
    await page.goto(`${own.urlOf(1)}/#/locks`);
    await headline(page, /Who are you/u);
    const held = await new Promise<Route>(
      (resolve) => void page.route(/v1\/cluster/u, resolve, { times: 1 }),
    );
    await page.getByLabel("Token").fill(token);
    await button(page, "Sign in").click();
    await held.continue();
    await page.getByText("At node 1").waitFor();
    const lease = await admin.lease({ ttl: "1h" });
    await button(page, `End it with its keys: ${lease.id}`).waitFor();
    await page.getByRole("region", { name: "Locks" }).getByRole("alert").waitFor();
    await assertFits(page, "leases-only");

    await page.getByRole("link", { name: "Members" }).click();
    await button(page, "Remove… Node 1").click();
    await alert(page, "writer is not an admin.");
    await page.getByRole("link", { name: "Timeline" }).click();
    await page.getByText("A dry run of an admin call was refused.").waitFor();

    await page.getByRole("link", { name: "Watch" }).click();
    await page.getByText("Watching.").waitFor();
    await admin.put("secret/password", "hunter2");
    await page.getByText("hunter2").waitFor();
    const lesser = await admin.admin.createToken({
      name: "public",
      roles: [{ prefix: "public/", may: ["read"] }],
    });
    await admin.admin.revokeToken(id);
    await page.getByLabel("Token").fill(lesser.token);
    await button(page, "Sign in").click();
    await page.getByText("may not read").first().waitFor();
    assert.equal(await page.getByText("hunter2").count(), 0);
  });
});

test("The overview counts on no silent node, and the timeline shows its return", {
  skip,
}, async () => {
  await withPage({ nodes: 3 }, async (page, three) => {
    await three.settled(PATIENCE_MS);
    await three.end(3, "SIGKILL");
    await untilLogged(three, 1, '"dial-failed"');
    // A new leader counts on the old one for a moment. This answer stands for that moment.
    await page.route(/v1\/cluster/u, async (route) => {
      const view: ClusterResponse = await (await route.fetch()).json();
      const members = view.members.map((member) => ({ ...member, lacks: undefined }));
      const verdict = { obstacle: null, usableVoters: 3, mayFail: 1 };
      await route.fulfill({ json: { ...view, members, verdict } });
    });
    await page.goto(`${three.urlOf(1)}/#/`);
    await headline(page, /leads\. Node 3 does not answer/u);
    await page.getByText("If another node fails, writes may stop.").waitFor();
    assert.equal(await page.getByText("Nothing stops").count(), 0);
    assert.equal(await page.getByText("3 of 3").count(), 0);
    await assertFits(page, "doubted");
    await page.unrouteAll({ behavior: "wait" });

    const returns = page
      .getByRole("listitem")
      .filter({ hasText: "Connected to a member that was away. peer 3" });
    await page.getByRole("link", { name: "Timeline" }).click();
    await page.getByRole("region", { name: "Events" }).getByRole("listitem").first().waitFor();
    const before = await returns.count();
    three.start(3);
    await returns.nth(before).waitFor();
    await assertFits(page, "returned");
  });
});
