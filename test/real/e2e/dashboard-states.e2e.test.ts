/**
 * Tests the dashboard with extreme states: very many keys, very large values, many tabs, and no
 * leader.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Redis } from "ioredis";
import { assertAccessible, headline, skip, withPage } from "../support/browser.ts";
import { type Cluster, clientOf, PATIENCE_MS, until } from "../support/cluster-process.ts";
import { hide } from "../support/dashboard.ts";

const MANY = 100_000;
const STEP = 1_000;
const MIB = 1024 * 1024;

async function fill(cluster: Cluster): Promise<void> {
  for (let at = 0; at < MANY; at += STEP) {
    const then = Array.from({ length: STEP }, (_, step) => {
      return { op: "put", key: `many/${String(at + step).padStart(6, "0")}`, value: "x" };
    });
    const url = `http://${cluster.node(1).client}/v1/txn`;
    const answer = await fetch(url, { method: "POST", body: JSON.stringify({ then }) });
    assert.equal(answer.status, 200);
    await answer.arrayBuffer();
  }
}

test("a folder of 100,000 keys is listed at once, from both ends, and a few rows are drawn", {
  skip,
}, async () => {
  await withPage({ nodes: 1 }, async (page, cluster) => {
    await fill(cluster);
    await page.goto(`http://${cluster.node(1).client}/#/keys/many%2F`);
    await page.getByRole("option", { name: "000000" }).waitFor();
    await page.getByText(/^500 rows; more load as you scroll/u).waitFor();
    await page.getByRole("listbox").focus();
    for (const rows of ["1,000", "1,500", "2,000"]) {
      await page.keyboard.press("End");
      await page.getByText(`${rows} rows`).waitFor();
    }
    assert.ok((await page.getByRole("option").count()) < 200);
    await page.getByRole("button", { name: "Count" }).click();
    await page.getByText("100,000 keys in all").waitFor();
    await page.getByRole("button", { name: "Last first" }).click();
    await page.getByRole("option", { name: "099999" }).waitFor();
    await page.getByLabel("Keys that begin with").fill("many/0507");
    await page.getByRole("button", { name: "List" }).click();
    await page.getByRole("option", { name: "050799" }).waitFor();
    await assertAccessible(page);
  });
});

test("a value of 1 MiB is shown in part, then whole, and changed byte for byte", {
  skip,
}, async () => {
  await withPage({ nodes: 1 }, async (page, cluster) => {
    // The browser needs many seconds of CPU time to lay out an editor with 87,000 lines.
    page.setDefaultTimeout(4 * PATIENCE_MS);
    const kv = clientOf(cluster);
    const text = "<b>& a line\n".repeat(MIB / 12).padEnd(MIB, "x");
    await kv.put("big/text", text);
    await kv.put("big/bytes", new Uint8Array(MIB).fill(0xac));
    const base = `http://${cluster.node(1).client}/#/keys/big%2F/big%2F`;
    await page.goto(`${base}text`);
    const value = page.getByLabel("Value", { exact: true });
    await page.locator(".record").getByText("1.0 MiB").waitFor();
    assert.equal((await value.textContent())?.length, 64 * 1024);
    await assertAccessible(page);
    await page.getByRole("button", { name: "Show all" }).click();
    assert.equal(await value.textContent(), text);
    await page.getByRole("button", { name: "Edit" }).click();
    await value.focus();
    for (const key of ["Control+End", "Backspace", "!"]) await page.keyboard.press(key);
    await page.getByRole("button", { name: /^Write if still at/u }).click();
    await page.getByRole("button", { name: "Show all" }).waitFor();
    assert.ok((await kv.get("big/text"))?.value === `${text.slice(0, -1)}!`);
    await page.goto(`${base}bytes`);
    await value.getByText("000000  ac ac ac").waitFor();
    await page.getByRole("button", { name: "Show all" }).click();
    await value.getByText("0ffff0  ac ac").waitFor();
    await kv.close();
  });
});

test("eight tabs watch one node: those that nobody sees give their connections back", {
  skip,
}, async () => {
  await withPage({ nodes: 1 }, async (first, cluster) => {
    const kv = clientOf(cluster);
    const address = `http://${cluster.node(1).client}/#/watch/`;
    // A browser has six connections to a node, and each of these tabs needs one for its watch.
    const tabs = [first];
    for (let tab = 0; tab < 8; tab += 1) {
      const page = tabs[tab] ?? (await first.context().newPage());
      tabs[tab] = page;
      await page.goto(address);
      await page.getByText("Watching.").waitFor({ timeout: 2 * PATIENCE_MS });
      if (tab < 7) await hide(page, true);
    }
    await kv.put("seen/by/all", "1");
    await tabs[7]?.getByRole("link", { name: "seen/by/all" }).waitFor();
    await hide(first, false);
    await first.getByRole("link", { name: "seen/by/all" }).waitFor();
    assert.equal(await first.getByRole("link", { name: "seen/by/all" }).count(), 1);
    for (const tab of tabs.slice(1)) await tab.close();
    await kv.close();
  });
});

test("while nobody leads keys are read as the node has them, and a write says it was not done", {
  skip,
}, async () => {
  await withPage({ nodes: 3 }, async (page, cluster) => {
    const kv = clientOf(cluster);
    await kv.put("a/color", "blue");
    await kv.close();
    const { client } = cluster.node(1);
    await until({ what: "node 1 has it", limitMs: PATIENCE_MS }, async () => {
      const answer = await fetch(`http://${client}/v1/kv/a/color?consistency=stale`);
      return answer.ok || undefined;
    });
    for (const id of [2, 3]) await cluster.end(id, "SIGKILL");
    await page.goto(`http://${client}/`);
    await headline(page, /^No quorum\. Writes are refused/u);
    await assertAccessible(page);
    await page.getByRole("link", { name: "Keys" }).click();
    await page.getByRole("option", { name: "a/" }).click();
    await page.getByRole("option", { name: "color" }).click();
    await page.getByText("As this node has it").waitFor();
    await page.getByText("with their disks, writes continue and nothing is lost.").waitFor();
    await page.getByRole("button", { name: "Edit" }).click();
    await page.getByLabel("Value", { exact: true }).fill("red");
    await page.getByRole("button", { name: /^Write if still at/u }).click();
    await page.getByRole("alert").filter({ hasText: "Nothing was written." }).waitFor();
    await assertAccessible(page);
    await cluster.end(1, "SIGKILL");
    await page.getByText("This page has lost node 1.").first().waitFor();
    await page.getByRole("link", { name: "Node 2" }).waitFor();
    assert.equal(await page.getByLabel("Value", { exact: true }).inputValue(), "red");
    for (const { id } of cluster.nodes) cluster.start(id);
    await page.getByText("This page has lost node 1.").waitFor({ state: "detached" });
    // The banner stays until the node knows a leader.
    await page.locator("main > .trouble").waitFor({ state: "detached" });
    await page.getByRole("button", { name: /^Write if still at/u }).click();
    await page.getByLabel("Value", { exact: true }).filter({ hasText: "red" }).waitFor();
  });
});

test("An expired key that the cluster cannot remove hides no other key and no queue", {
  skip,
}, async () => {
  await withPage({ nodes: 1 }, async (page, cluster) => {
    const kv = clientOf(cluster);
    await kv.put("color", "blue");
    await kv.queue("mails").add("to ann");
    await kv.close();
    for (const code of ["READ_TIMEOUT", "DISK_FULL"] as const) {
      const error = { code, message: "Expired.", outcome: "not_applied", retryable: true };
      const refusal = { status: code === "DISK_FULL" ? 507 : 504, json: { error } };
      await page.route(/\/v1\/(?:keys|queues)(?!.*consistency=stale)/u, (route) =>
        route.fulfill(refusal),
      );
      await page.goto("about:blank");
      await page.goto(`http://${cluster.node(1).client}/#/keys/`);
      await page.getByRole("option", { name: "color" }).waitFor();
      await page.getByText("as this node has them").waitFor();
      await page.getByRole("link", { name: "Queues" }).click();
      await page.getByRole("link", { name: "mails" }).waitFor();
    }
  });
});

test("a key of 16 KiB leaves room for its value and its elements", { skip }, async () => {
  await withPage({ nodes: 1 }, async (page, cluster) => {
    const redis = new Redis(`redis://${cluster.node(1).redis}`);
    const keyOf = (name: string): string => name.padEnd(16 * 1024, "k");
    await redis.set(keyOf("string"), "in the string");
    await redis.rpush(keyOf("list"), "in the list");
    redis.disconnect();
    for (const name of ["string", "list"]) {
      await page.goto(`${cluster.urlOf(1)}/#/keys//${keyOf(name)}`);
      const { y } = (await page.getByText(`in the ${name}`).boundingBox()) ?? assert.fail();
      assert.ok(y < 600, `the ${name} begins at ${y} px`);
      await assertAccessible(page);
    }
  });
});
