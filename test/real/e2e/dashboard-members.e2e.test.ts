/**
 * Tests the page of members in a browser. It must show the effect of each change before it is made,
 * and the reason for each refusal. With UPDATE_SHOTS=1, the test also updates the screenshot in the
 * documents.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import type { Page, Route } from "playwright-core";
import { freePorts } from "../../../loadtest/processes/free-ports.ts";
import { assertAccessible, skip, withPage } from "../support/browser.ts";
import {
  ask,
  clientOf,
  PATIENCE_MS,
  ROOT,
  STEADY_LEADER,
  until,
} from "../support/cluster-process.ts";
import { assertFits } from "../support/dashboard.ts";

const PLACE = { peer: "127.0.0.1:27391", client: "127.0.0.1:27392" };

/** The answer is about a change that is no longer selected. */
async function assertLateAnswerIsIgnored(page: Page): Promise<void> {
  const late: Route[] = [];
  await page.route(/members\/2\?dryRun/u, (route) => void late.push(route));
  await page.getByRole("button", { name: "Remove… Node 2", exact: true }).click();
  await page.getByText("Asking the leader.").waitFor();
  const held = await until({ what: "the question is held", limitMs: PATIENCE_MS }, () => late[0]);
  await page.getByLabel("Node", { exact: true }).selectOption("1");
  const answered = page.waitForResponse(/members\/2\?dryRun/u);
  await held.continue();
  await (await answered).finished();
  await page.evaluate("new Promise((drawn) => setTimeout(drawn, 200))");
  await page.unroute(/members\/2\?dryRun/u);
  await page.getByText("A preview shows the effects before anything changes.").waitFor();
  assert.equal(await page.getByRole("button", { name: /^Remove node/u }).count(), 0);
}

test("members are added, moved, promoted and removed, each after a look at what it does", {
  skip,
}, async () => {
  await withPage({ nodes: 3, flags: STEADY_LEADER }, async (page, cluster) => {
    const client = clientOf(cluster);
    const button = (name: string | RegExp) => page.getByRole("button", { name, exact: true });
    const before = await client.members.list();
    await page.goto(`http://${cluster.node(1).client}/#/members`);
    await page.getByRole("row", { name: /^Node 3/u }).waitFor();

    // Showing the effect must not send the change.
    await button(`Remove… Node ${before.leaderId}`).click();
    await page.getByText("None may fail").waitFor();
    await page.getByText("2 voters; writes need 2").waitFor();
    const next = await page.getByText(/^Node \d leads then\./u).textContent();
    assert.ok(!next?.startsWith(`Node ${before.leaderId}`), next ?? "");
    await page.getByText(`raft-kv member remove ${before.leaderId}`, { exact: true }).waitFor();
    await assertAccessible(page);
    if (process.env["UPDATE_SHOTS"] !== undefined) {
      await page.setViewportSize({ width: 1360, height: 710 });
      await page.screenshot({ path: join(ROOT, "docs", "members.png") });
    }
    assert.deepEqual(await client.members.list(), before);

    await assertLateAnswerIsIgnored(page);

    await page.getByLabel("Change", { exact: true }).selectOption("add");
    await page.getByText("A preview shows the effects before anything changes.").waitFor();
    assert.equal(await page.getByLabel("Its id").inputValue(), "4");
    await page.getByLabel("Address for the other nodes").fill("nowhere");
    await page.getByLabel("Address for clients").fill(PLACE.client);
    await page.getByLabel("Observer: gets all data").check();
    await button("Preview the change").click();
    await page.getByRole("alert").filter({ hasText: "such as 10.0.0.4:9004" }).waitFor();
    await page.getByLabel("Address for the other nodes").fill(PLACE.peer);
    await button("Preview the change").click();
    await button("Add node 4").click();
    await page.getByText(/^raft-kv join \S+$/u).waitFor();
    await page.getByRole("row", { name: /^Node 4 Not heard/u }).waitFor();
    const [fourth] = (await client.members.list()).members.filter(({ id }) => id === 4);
    assert.equal(fourth?.role, "observer");
    await assertAccessible(page);

    await button("Vote… Node 4").click();
    await page.getByRole("alert").filter({ hasText: "does not have all data yet" }).waitFor();
    await button("Move… Node 4").click();
    await page.getByLabel("Address for clients").fill("127.0.0.1:27393");
    await button("Preview the change").click();
    await button("Move node 4").click();
    await page.getByRole("row", { name: /^Node 4.*127\.0\.0\.1:27393/u }).waitFor();
    await button("Remove… Node 4").click();
    await button("Remove node 4").click();
    await page.getByText("Remove node 4: done. One node may fail.").waitFor();
    await page.getByRole("row", { name: /^Node 4/u }).waitFor({ state: "detached" });

    const other = before.members.find(({ id }) => id !== before.leaderId)?.id;
    await button(`Lead… Node ${other}`).click();
    await button(`Let node ${other} lead`).click();
    await page.getByRole("row", { name: new RegExp(`^Node ${other} Leader`, "u") }).waitFor();
    await until({ what: "the other one leads", limitMs: PATIENCE_MS }, async () => {
      return (await client.members.list()).leaderId === other || undefined;
    });
    await client.close();
  });
});

test("what would stop writes is refused in words, and so is everything while nobody leads", {
  skip,
}, async () => {
  await withPage({ nodes: 3 }, async (page, cluster) => {
    const client = clientOf(cluster);
    const { leaderId } = await client.members.list();
    const [here, away] = cluster.nodes.map(({ id }) => id).filter((id) => id !== leaderId);
    assert.ok(here !== undefined && away !== undefined);
    await page.goto(`http://${cluster.node(here).client}/#/members`);
    await cluster.end(away, "SIGKILL");
    await page.getByRole("row", { name: new RegExp(`^Node ${away} Not heard`, "u") }).waitFor();
    // The row is the follower's view, but the leader judges the change.
    await until({ what: "the leader misses the node", limitMs: PATIENCE_MS }, async () => {
      const { members } = await client.members.list();
      return members.every(({ id, reachable }) => reachable === (id !== away)) || undefined;
    });
    await client.close();
    await page.getByRole("button", { name: `Remove… Node ${here}` }).click();
    await page.getByRole("alert").filter({ hasText: "writes would stop" }).waitFor();
    await cluster.end(leaderId, "SIGKILL");
    await page.getByText("No quorum").first().waitFor();
    await page.getByRole("button", { name: `Remove… Node ${away}` }).click();
    await page
      .getByRole("alert")
      .filter({ hasText: /Refused\. .*lead/u })
      .waitFor();
    await assertAccessible(page);
    cluster.start(leaderId);
    cluster.start(away);
    await page.getByRole("row", { name: /Leader, term/u }).waitFor();
  });
});

test("A change is not made on a preview that another admin has overtaken", { skip }, async () => {
  await withPage({ nodes: 2 }, async (page, cluster) => {
    const admin = async (method: string, path: string, fields: object): Promise<void> => {
      const { status, body } = await ask(cluster, 1, path, {
        method,
        body: JSON.stringify(fields),
      });
      assert.equal(status, 200, body);
    };
    const ports = await freePorts(4);
    const [peerAddress, clientAddress, theirs, mine = ""] = ports.map(
      (port) => `127.0.0.1:${port}`,
    );
    await admin("POST", "/v1/members", { id: 3, peerAddress, clientAddress, role: "observer" });
    await page.goto(`${cluster.urlOf(1)}/#/members`);
    await page.getByRole("button", { name: "Move… Node 3", exact: true }).click();
    await page.getByLabel("Address for clients").fill(mine);
    await page.getByRole("button", { name: "Preview the change" }).click();
    const move = page.getByRole("button", { name: "Move node 3", exact: true });
    await move.waitFor();
    await admin("PATCH", "/v1/members/3", { peerAddress: theirs });
    await move.click();
    await page.getByText("The cluster has changed since the preview.").waitFor();
    await assertFits(page, "members-conflict");
    await page.getByRole("button", { name: "Move node 3 anyway" }).click();
    await page.getByRole("row", { name: new RegExp(`^Node 3 .*${mine} ${theirs}`, "u") }).waitFor();
  });
});
