/** Tests the view Queues in a browser, on a desktop and on a phone, and the names in metrics. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { assertAccessible, skip, withPage } from "../support/browser.ts";
import { clientOf } from "../support/cluster-process.ts";

const NAME = '<img src=x>"{a}\\/mails';
const BODY = `<b>bold</b>${"long".repeat(40)}`;
const ERROR = `Error: <i>no such user</i> ${"wide".repeat(30)}`;

test("jobs are shown as text, and can be added, retried and deleted", { skip }, async () => {
  await withPage({ nodes: 1 }, async (page, cluster) => {
    const url = cluster.urlOf(1);
    const client = clientOf(cluster);
    const queue = client.queue(NAME, { maxDeliveries: 1 });
    for (const job of [BODY, "second", "third", "fourth"]) await queue.add(job);
    for (const job of await queue.receive({ limit: 4 })) await job.release({ error: ERROR });
    const [first, second] = (await queue.list("dead")).map(({ id }) => id);
    for (const job of ["cat.png", "dog.png"]) await client.queue("images").add(job);
    const button = (name: string) => page.getByRole("button", { name, exact: true });
    const look = async (name: string): Promise<void> => {
      for (const width of [1_280, 390]) {
        await page.setViewportSize({ width, height: 844 });
        assert.equal(await page.evaluate("document.documentElement.scrollWidth"), width, name);
        const folder = process.env["SHOTS"];
        if (folder !== undefined) await page.screenshot({ path: `${folder}/${name}-${width}.png` });
      }
      await assertAccessible(page);
      assert.equal(await page.locator("main img, main i, main pre b").count(), 0);
    };

    await page.goto(`${url}/#/`);
    await page.getByRole("link", { name: "Queues" }).click();
    await page.getByRole("img", { name: "Waiting jobs: from 2 to 2" }).waitFor();
    await client.queue("images").add("eel.png");
    await page.getByRole("img", { name: "Waiting jobs: from 2 to 3" }).waitFor();
    await look("queues");

    await page.getByRole("link", { name: NAME }).click();
    await button("Dead").click();
    await page.getByText(JSON.stringify(BODY), { exact: true }).waitFor();
    assert.equal(await page.getByText(ERROR, { exact: true }).count(), 4);
    await look("dead");
    await button(`Retry: ${first}`).click();
    await button(`Retry: ${first}`).waitFor({ state: "detached" });
    await button(`Delete: ${second}`).click();
    await button(`Yes, do it: ${second}`).click();
    await button(`Retry: ${second}`).waitFor({ state: "detached" });
    await button(`Retry all: ${NAME}`).click();
    await button(`Yes, do it: ${NAME}`).click();
    await page.getByText("No dead jobs.").waitFor();

    await button("Waiting").click();
    await page.getByLabel("Body").fill("{not json");
    await button("Add job").click();
    await page.getByRole("alert").getByText("Nothing was written.").waitFor();
    await page.getByLabel("Body").fill('{"to":"ann"}');
    await button("Add job").click();
    await page.locator("pre", { hasText: '{"to":"ann"}' }).waitFor();
    await look("waiting");
    assert.deepEqual(
      (await queue.list("waiting")).map(({ value }) => value),
      [BODY, "third", "fourth", { to: "ann" }],
    );

    await page.goto(`${url}/#/keys//images`);
    await page.getByText("Longest wait").waitFor();
    await look("stream");

    const metrics = await (await fetch(`${url}/metrics`)).text();
    const labels = `db="0",queue=${JSON.stringify(NAME)},state="waiting"`;
    assert.ok(metrics.includes(`\nraft_kv_queue_jobs{${labels}} 4\n`), metrics);
    await client.close();
  });
});
