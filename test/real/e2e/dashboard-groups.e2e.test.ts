/** Tests the groups, limits and pauses of a queue in a browser, on a desktop and on a phone. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Page } from "playwright-core";
import type { Queue } from "../../../clients/index.ts";
import { assertAccessible, skip, withPage } from "../support/browser.ts";
import { clientOf } from "../support/cluster-process.ts";
import { assertFits, button } from "../support/dashboard.ts";

const ODD = `<img src=x>&ä${"long".repeat(30)}`;

async function fill(queue: Queue): Promise<void> {
  await queue.setLimits({ rate: 20, per: "1s", eachGroup: { concurrency: 1 } });
  await queue.setLimits({ ordered: true }, { group: "bank" });
  await queue.pause({ group: ODD, for: "1h" });
  for (const _ of [1, 2]) await queue.addMany(Array(600).fill(1), { group: ODD });
  for (const group of ["acme", "bank"]) await queue.addMany([1, 2], { group });
  await queue.receive({ limit: 9 });
}

async function pauseAndResume(page: Page, queue: Queue): Promise<void> {
  await button(page, "Pause: pages").click();
  await page.getByText("Paused until it is resumed.").waitFor();
  assert.equal((await queue.counts()).paused, true);
  await button(page, "Resume: pages").click();
  await button(page, "Pause: pages").waitFor();
  await button(page, "Pause: acme").click();
  await button(page, `Resume: ${ODD}`).click();
  await button(page, `Pause: ${ODD}`).waitFor();
  await button(page, "Resume: acme").waitFor();
}

test("A queue says why it waits, and can be limited, paused and cancelled", {
  skip,
}, async (context) => {
  await withPage({ nodes: 1 }, async (page, cluster) => {
    const client = clientOf(cluster);
    context.after(() => client.close());
    const queue = client.queue("pages", { visibility: "1h" });
    await fill(queue);
    const limits = page.getByRole("region", { name: "Limits" });
    const group = (name: string) => page.getByRole("listitem", { name, exact: true });

    await page.goto(`${cluster.urlOf(1)}/#/`);
    await page.getByRole("link", { name: "Queues" }).click();
    await page.getByText("each group with jobs is paused or at a limit").waitFor();
    await assertFits(page, "limited-queues");
    await page.getByRole("link", { name: "pages" }).click();
    await group("acme").getByText("the concurrency is reached").waitFor();
    await group("bank").getByText("Waits for an earlier job").waitFor();
    await group(ODD).getByText("Paused; resumes in 60 min").waitFor();

    await pauseAndResume(page, queue);

    // The page writes only over what the user saw, and only the fields that the user has typed.
    await button(page, "Change limits: pages").click();
    await limits.getByLabel("Jobs at once").first().fill("5");
    const theirs = { rate: 7, perMs: 1_500, eachGroup: { concurrency: 1 } };
    await queue.setLimits(theirs);
    await button(page, "Set the limits").click();
    await page.getByText("Someone else has changed the limits.").waitFor();
    assert.deepEqual(await queue.limits(), theirs);
    await group(ODD).getByRole("button", { name: "Cancel its jobs…" }).click();
    await assertFits(page, "groups");
    await assertAccessible(page);
    assert.equal(await page.locator("main img").count(), 0);
    await button(page, "Apply my changes").click();
    await button(page, "Change limits: pages").waitFor();
    assert.deepEqual(await queue.limits(), { ...theirs, concurrency: 5 });

    await button(page, "Change limits: bank").click();
    await group("bank").getByLabel("Starts").fill("3");
    await button(page, "Set the limits").click();
    await group("bank").getByRole("alert").getByText("Nothing was written.").waitFor();
    await group("bank").getByLabel("Per milliseconds").fill("60000");
    await button(page, "Set the limits").click();
    await group("bank").getByText("3 per 60 s").waitFor();
    assert.deepEqual(await queue.limits({ group: "bank" }), {
      rate: 3,
      perMs: 60_000,
      ordered: true,
    });

    assert.equal(await button(page, "Delete them all").isDisabled(), true);
    await page.getByLabel("to delete them").fill(ODD);
    await button(page, "Delete them all").click();
    await group(ODD).waitFor({ state: "detached" });
    assert.deepEqual(
      (await queue.groups()).map((one) => [one.group, one.waiting]),
      [
        ["acme", 1],
        ["bank", 1],
      ],
    );

    for (let at = 10; at < 20; at += 1) await queue.add(1, { group: `more ${at}` });
    await button(page, "Next page").first().click();
    await group("more 19").waitFor();
    assert.equal(await group("acme").count(), 0);
  });
});
