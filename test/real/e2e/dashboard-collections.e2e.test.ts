/** Tests the viewers for collections in a browser, with the keys of a real BullMQ queue. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { test } from "node:test";
import { promisify } from "node:util";
import { assertAccessible, skip, withPage } from "../support/browser.ts";
import { clientOf } from "../support/cluster-process.ts";
import { LIBRARIES, skipWithout } from "../support/redis/libraries.ts";

/** A worker does the first job, and is closed before the second comes. */
const PROGRAM = `
  import { Queue, Worker } from "bullmq";
  const connection = { host: "127.0.0.1", port: Number(process.argv[1]) };
  const [queue, worker] = [new Queue("mail", { connection }), new Worker("mail", async () => {}, { connection })];
  await Promise.all([new Promise((done) => worker.on("completed", done)), queue.add("welcome", { to: "ben" })]);
  await worker.close();
  await queue.add("welcome", { to: "ann" }, { jobId: "for-ann" });
  await queue.close();`;

test("a waiting job of BullMQ is found, and the pending job of a queue in another database", {
  skip: skip || skipWithout("bullmq"),
}, async () => {
  await withPage({ nodes: 1 }, async (page, cluster) => {
    const { client: address, redis } = cluster.node(1);
    const words = ["--input-type=module", "-e", PROGRAM, redis.split(":")[1] ?? ""];
    await promisify(execFile)(process.execPath, words, { cwd: LIBRARIES });
    const client = clientOf(cluster);
    const queue = client.database(1).queue("images");
    for (const file of ["cat.png", "dog.png", "eel.png"]) await queue.add({ file });
    const { id } = (await queue.claim()) ?? assert.fail();
    const open = (name: string) =>
      page.getByRole("option", { name: new RegExp(`^${name}`, "u") }).click();
    const shot = async (name: string): Promise<void> => {
      await assertAccessible(page);
      const folder = process.env["SHOTS"];
      if (folder !== undefined) await page.screenshot({ path: `${folder}/${name}.png` });
    };

    await page.setViewportSize({ width: 1_280, height: 800 });
    await page.goto(`http://${address}/#/keys/`);
    for (const name of ["bull:", "mail:", "wait"]) await open(name);
    await page
      .getByRole("option", { name: "wait" })
      .getByText(/^list of 1 · \d+ B$/u)
      .waitFor();
    await page.getByRole("cell", { name: "for-ann", exact: true }).waitFor();
    await open("for-ann");
    await page.getByRole("row", { name: 'data {"to":"ann"}' }).waitFor();
    await shot("job");
    const { height } = (await page.locator(".bar").boundingBox()) ?? assert.fail();
    assert.ok(height < 60, `the header is ${height} px high`);

    await open("wait");
    await page.getByRole("button", { name: "Remove: for-ann" }).click();
    await page.getByRole("button", { name: "Yes, do it: for-ann" }).click();
    await page.getByRole("option", { name: "wait" }).waitFor({ state: "detached" });
    assert.equal(await client.elements("bull:mail:wait"), undefined);

    await page.getByRole("link", { name: "Database 1" }).click();
    await open("images");
    await page
      .getByRole("table", { name: "Jobs" })
      .getByRole("row", { name: /^2 0 1 0 \S/u })
      .waitFor();
    await client.database(1).queue("failed").add("letter");
    await page.getByLabel("Dead-letter queue").fill("failed");
    await page.getByRole("row", { name: /^2 0 1 1 \S/u }).waitFor();
    await page
      .getByRole("row", { name: `workers ${id} 2 1 1 pending` })
      .getByRole("button")
      .click();
    await page.getByRole("row", { name: new RegExp(`^${id} http:claimed .* 1$`, "u") }).waitFor();
    await shot("stream");

    await page.goto(`http://${address}/#/keys/bull%3A`);
    await page.getByRole("button", { name: "Delete all…" }).click();
    await page.getByLabel("Type bull: to delete them").fill("bull:");
    await page.getByRole("button", { name: "Delete them all" }).click();
    await page.getByText("No keys here.").waitFor();
    assert.deepEqual((await client.describeKeys()).items, []);
    await client.close();
  });
});
