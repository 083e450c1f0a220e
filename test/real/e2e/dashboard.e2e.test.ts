/**
 * Tests the dashboard in a browser, as nodes serve it: with an election, a lost node, keys that
 * need escaping, and a conflict. With UPDATE_SHOTS=1, the test also updates the screenshots in the
 * documents.
 */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import type { Locator, Page } from "playwright-core";
import { KvClient } from "../../../clients/index.ts";
import { POLL_MS } from "../../../ui/dashboard/model.ts";
import { assertAccessible, browse, headline, skip, withPage } from "../support/browser.ts";
import {
  clientOf,
  everybodyReady,
  PATIENCE_MS,
  ROOT,
  serverScript,
  startCluster,
  until,
  withCluster,
} from "../support/cluster-process.ts";

const BYTES_MAX = 60 * 1024;
async function leaderSeenBy(endpoint: string): Promise<number | null> {
  const answer = await fetch(`http://${endpoint}/v1/status`);
  return JSON.parse(await answer.text()).leaderId;
}

/** Counts the page's polls, since the clock would mostly measure the machine and the browser. */
async function assertShownInASecond(page: Page, shown: Locator): Promise<void> {
  let pollsLeft = Math.floor(1_000 / POLL_MS);
  await page.route(/v1\/cluster/u, (route) => (pollsLeft-- > 0 ? route.continue() : route.abort()));
  await shown.waitFor();
  await page.unrouteAll({ behavior: "wait" });
}

test("an election is in the picture within a second, and a lost node says so", {
  skip,
}, async () => {
  await withPage({ nodes: 3 }, async (page, cluster) => {
    const old = await leaderSeenBy(cluster.node(1).client);
    const follower = cluster.nodes.find(({ id }) => id !== old);
    assert.ok(follower !== undefined && old !== null);
    await page.goto(`http://${follower.client}/`);
    await headline(page, new RegExp(`Node ${old} leads`, "u"));
    await page.getByRole("img", { name: `Node ${old}: Leader` }).waitFor();
    await assertAccessible(page);

    await cluster.end(old, "SIGKILL");
    const next = await until({ what: "an election", limitMs: PATIENCE_MS }, async () => {
      const leader = await leaderSeenBy(follower.client);
      return leader === null || leader === old ? undefined : leader;
    });
    await assertShownInASecond(page, page.getByRole("img", { name: `Node ${next}: Leader` }));
    await page.getByText(`Node ${old} does not answer`).first().waitFor();
    await page
      .getByRole("row", { name: new RegExp(`Node ${old}.*Not heard already`, "u") })
      .waitFor();
    await assertAccessible(page);
    if (process.env["UPDATE_SHOTS"] !== undefined) {
      await page.screenshot({ path: join(ROOT, "docs", "dashboard.png") });
    }

    cluster.start(old);
    await page.getByText(`Node ${old} does not answer`).first().waitFor({ state: "detached" });
    await page.getByRole("link", { name: "Timeline" }).click();
    await page.getByText(`Node ${next} leads in term`).first().waitFor();
    await assertAccessible(page);
    await page.getByRole("link", { name: "Overview" }).click();
    await cluster.end(follower.id, "SIGKILL");
    await headline(page, /This page has lost node/u);
    await page.getByRole("link", { name: `Node ${old}` }).waitFor();
    cluster.start(follower.id);
    await headline(page, /leads/u);
  });
});

test("the figures of any moment are had by pointer and by keyboard, and all as a table", {
  skip,
}, async () => {
  await withPage({ nodes: 1 }, async (page, cluster) => {
    await page.goto(`http://${cluster.node(1).client}/`);
    const moment = page.getByRole("slider", { name: "Moment" });
    const text = async (): Promise<string> => (await moment.getAttribute("aria-valuetext")) ?? "";
    const said = (expected: RegExp): Promise<true> =>
      until({ what: `the moment says ${expected}`, limitMs: PATIENCE_MS }, async () =>
        expected.test(await text()) ? true : undefined,
      );
    await said(/^now: Requests: Reads/u);
    await moment.press("ArrowLeft");
    await said(/^\d\d:\d\d:\d\d: Requests: Reads/u);
    assert.equal(await page.locator(".plot .marked").count(), 4, "in all charts");
    await moment.press("End");
    await said(/^now/u);
    const plot = page.locator(".plot").first();
    await plot.hover({ position: { x: 3, y: 30 } });
    await said(/: nothing is known$/u);
    await page.getByRole("heading", { level: 1 }).hover();
    await said(/^now/u);
    await assertAccessible(page);
    await page.keyboard.press("T");
    await page.getByRole("columnheader", { name: "Requests: Reads, a second" }).waitFor();
    await page
      .getByRole("row", { name: /^\d\d:\d\d:\d0 / })
      .first()
      .waitFor();
    await assertAccessible(page);
    await page.getByRole("button", { name: "As a table" }).click();
    await moment.waitFor();
  });
});

test("keys are shown, changed and taken back as they are, whatever is in them", {
  skip,
}, async () => {
  await withPage({ nodes: 1 }, async (page, cluster) => {
    const client = clientOf(cluster);
    const stores = async (value: string): Promise<void> => {
      const patience = { what: `the node has ${value}`, limitMs: PATIENCE_MS };
      const revision = await until(patience, async () => {
        const record = await client.get("dir/create");
        return record?.value === value ? record.revision : undefined;
      });
      // The page reads the record again, and then replaces its buttons.
      await page.locator(".record .meta").getByText(`Revision ${revision}`).waitFor();
    };
    const strange = "dir/<img src=x onerror=alert(1)>";
    await client.put("dir/create", "  00014\r\nlast");
    await client.put(Uint8Array.of(0xac, 0xed, 0x00), Uint8Array.of(0, 1, 2));
    await client.put("dir/..", "dots");
    await page.goto(`http://${cluster.node(1).client}/#/keys/`);
    await page.getByRole("option", { name: "\\xAC\\xED\\x00" }).click();
    await page.getByText("000000 00 01 02").waitFor();
    await page.getByRole("option", { name: "dir/" }).click();

    await page.getByRole("button", { name: "New key" }).click();
    await page.getByLabel("Key", { exact: true }).fill(strange);
    await page.getByLabel("Value", { exact: true }).fill("<script>alert(2)</script>");
    await page.getByRole("button", { name: "Write the new key" }).click();
    await page.getByRole("option", { name: "<img src=x onerror=alert(1)>" }).waitFor();
    await page.getByText("<script>alert(2)</script>").waitFor();
    assert.equal((await client.get(strange))?.value, "<script>alert(2)</script>");
    await assertAccessible(page);

    await page.getByRole("option", { name: /^\.\. text/u }).click();
    await page.getByText("dots").waitFor();
    await page.getByRole("option", { name: "create" }).click();
    await page.getByRole("button", { name: "Edit" }).click();
    await page.getByLabel("Value", { exact: true }).fill("  00014\nmine");
    const other = await client.put("dir/create", "  00014\r\ntheirs");
    await page.getByRole("button", { name: /^Write if still at/u }).click();
    await page.getByText("Someone else wrote first.").waitFor();
    await page.getByText("− theirs").waitFor();
    await page.getByText("+ mine").waitFor();
    await assertAccessible(page);
    await page.getByRole("button", { name: `Write mine over ${other.revision}` }).click();
    await stores("  00014\r\nmine");
    await page.getByRole("button", { name: "History" }).click();
    await page.getByRole("button", { name: `Look at ${other.revision}` }).click();
    await page.getByRole("button", { name: "Write this again" }).click();
    await stores("  00014\r\ntheirs");
    await page.getByRole("button", { name: "Delete…" }).click();
    await page.getByRole("button", { name: /^Delete it at/u }).click();
    await page.getByText("There is no such key").waitFor();
    assert.equal(await client.get("dir/create"), undefined);
    await client.close();
  });
});

test("JSON is changed in lines, and a conflict shows what the other writer did", {
  skip,
}, async () => {
  await withPage({ nodes: 1 }, async (page, cluster) => {
    const client = clientOf(cluster);
    const write = (json: string) => client.put("app/limits", json, { type: "json" });
    await write('{"id":12345678901234567890,"rate":30,"names":["a","b"]}');
    await page.setViewportSize({ width: 390, height: 800 });
    await page.goto(`http://${cluster.node(1).client}/#/keys/app%2F`);

    await page.getByRole("heading", { level: 1 }).click();
    await page.keyboard.press("/");
    await page.keyboard.type("li");
    assert.equal(await page.getByLabel("Keys that begin with").inputValue(), "app/li");
    await page.getByRole("option", { name: "limits" }).click();
    const value = page.getByText('"id": 12345678901234567890,');
    await value.waitFor();
    await until({ what: "the value is in sight of a phone", limitMs: PATIENCE_MS }, async () => {
      const box = await value.boundingBox();
      return (box !== null && box.y > 0 && box.y + 40 < 800) || undefined;
    });

    await page.getByRole("button", { name: "Edit" }).click();
    const field = page.getByLabel("Value", { exact: true });
    await field.fill((await field.inputValue()).replace("30", "60"));
    const { revision } = await write('{"id":12345678901234567890,"rate":30,"names":["a","c"]}');
    await page.getByRole("button", { name: /^Write if still at/u }).click();
    const theirs = page.getByRole("region", { name: "What they changed" });
    await theirs.getByText('− "b"').waitFor();
    await theirs.getByText('+ "c"').waitFor();
    assert.ok(!(await theirs.innerText()).includes("60"));
    await assertAccessible(page);
    await page.getByRole("button", { name: `Write mine over ${revision}` }).click();
    // The conflict shows the new text, too, until the write has succeeded.
    await theirs.waitFor({ state: "detached" });
    await page.getByText('"rate": 60,').waitFor();
    const stored = new TextDecoder().decode(await client.getBytes("app/limits"));
    assert.equal(stored, '{"id":12345678901234567890,"rate":60,"names":["a","b"]}');
    await client.close();
  });
});

test("a long list is walked by keys alone, and what happens is shown as it happens", {
  skip,
}, async () => {
  await withPage({ nodes: 1 }, async (page, cluster) => {
    const client = clientOf(cluster);
    const name = (at: number): string => `many/${String(at).padStart(4, "0")}`;
    for (let at = 0; at < 1_200; at += 100) {
      await client.batch(Array.from({ length: 100 }, (_, step) => [name(at + step), "x"] as const));
    }
    await page.goto(`http://${cluster.node(1).client}/#/keys/many%2F`);
    await page.getByRole("option", { name: "0000" }).waitFor();
    await page.getByRole("listbox").focus();
    // Each press of the End key loads the next page.
    const last = page.getByRole("option", { name: "1199" });
    await until({ what: "the end of the list", limitMs: PATIENCE_MS }, async () => {
      await page.keyboard.press("End");
      return (await last.isVisible()) || undefined;
    });
    await page.keyboard.press("Enter");
    await page.getByRole("heading", { name: "many/1199" }).waitFor();
    assert.ok((await page.getByRole("option").count()) < 200);
    await page.getByRole("button", { name: "Count" }).click();
    await page.getByText("1,200 keys in all").waitFor();
    await page.getByRole("button", { name: "Last first" }).click();
    await last.waitFor();
    await client.put("other", "stays");
    await page.getByRole("button", { name: "Delete all…" }).click();
    await page.getByText("1,200 keys have this prefix.").waitFor();
    assert.ok(await page.getByRole("button", { name: "Delete them all" }).isDisabled());
    await page.getByLabel("Type many/ to delete them").fill("many/");
    await assertAccessible(page);
    await page.getByRole("button", { name: "Delete them all" }).click();
    await page.getByText("No keys here.").waitFor();
    assert.equal(await client.count(), 1);

    await page.getByRole("listbox").focus();
    await page.keyboard.press("g");
    await page.keyboard.press("w");
    await page.getByText("Watching.").waitFor();
    await client.put("seen/live", "now");
    await page.getByRole("link", { name: "seen/live" }).waitFor();
    await client.delete("seen/live");
    await page.getByText("delete", { exact: true }).waitFor();
    await assertAccessible(page);
    await client.close();
  });
});

test("locks and leases are seen, and can be taken away", { skip }, async () => {
  await withPage({ nodes: 1 }, async (page, cluster) => {
    const endpoint = `http://${cluster.node(1).client}`;
    const body = JSON.stringify({ owner: "ana", ttlMs: 600_000 });
    const held = await fetch(`${endpoint}/v1/locks/back%2Fup%20%C3%A9`, { method: "POST", body });
    assert.equal(held.status, 200);
    await fetch(`${endpoint}/v1/leases`, { method: "POST", body: '{"ttlMs":600000}' });
    await page.goto(`${endpoint}/#/locks`);
    await page.getByRole("row", { name: /back\/up é ana/u }).waitFor();
    await page.getByRole("region", { name: "Leases" }).getByText("10 min").first().waitFor();
    await assertAccessible(page);
    await page.getByRole("button", { name: "Take it away: back/up é" }).click();
    await page.getByRole("button", { name: "Yes, do it: back/up é" }).click();
    await page.getByText("There are no locks.").waitFor();
    await page.getByRole("button", { name: /^End it with its keys/u }).click();
    await page.getByRole("button", { name: /^Yes, do it/u }).click();
    await page.getByText("There are no leases.").waitFor();
  });
});

async function assertSignOutInFirstRow(page: Page): Promise<void> {
  const topOf = async (name: string) => (await page.getByRole("button", { name }).boundingBox())?.y;
  for (const width of [900, 1_200, 1_280, 1_300, 1_360]) {
    await page.setViewportSize({ width, height: 900 });
    assert.equal(await topOf("Sign out"), await topOf("Light or dark"), `at ${width} pixels`);
  }
}

test("where tokens are wanted the page asks for one, and keeps it for its tab alone", {
  skip,
}, async (context) => {
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-page-"));
  context.after(() => rmSync(directory, { recursive: true, force: true }));
  execFileSync(process.execPath, [serverScript(), "init", directory]);
  const file = join(directory, "admin-token");
  const token = readFileSync(file, "utf8").trim();
  const cluster = await startCluster({ nodes: 1, flags: ["--admin-token-file", file] });
  try {
    await everybodyReady(cluster);
    await browse(async (page) => {
      await page.goto(`http://${cluster.node(1).client}/`);
      await headline(page, /Who are you/u);
      await assertAccessible(page);
      await page.getByLabel("Token").fill("wrong");
      await page.getByRole("button", { name: "Sign in" }).click();
      await page.getByText("This node does not accept the token.").waitFor();
      await page.getByLabel("Token").fill(token);
      await page.getByRole("button", { name: "Sign in" }).click();
      await headline(page, /leads/u);
      await page.reload();
      await headline(page, /leads/u);
      await assertSignOutInFirstRow(page);
      await page.getByRole("link", { name: "Keys" }).click();
      await page.getByText("No keys here.").waitFor();
      assert.ok(!page.url().includes(token));
      await page.getByRole("link", { name: "Members" }).click();
      await page.getByRole("button", { name: "Remove… Node 1" }).click();
      await page.getByRole("alert").filter({ hasText: "This member is the only voter" }).waitFor();
      await page.getByRole("link", { name: "Backup" }).click();
      await Promise.all([
        page.waitForEvent("download"),
        page.getByRole("button", { name: "Download" }).click(),
      ]);
      await page.getByRole("button", { name: "Sign out" }).click();
      await headline(page, /Who are you/u);

      // A reader must see the members, and learn which right is needed to change them.
      const kv = new KvClient({ endpoints: cluster.endpoints, token });
      const roles = [{ prefix: "", may: ["read"] }] as const;
      const reader = await kv.admin.createToken({ name: "reader", roles });
      await kv.close();
      await page.getByLabel("Token").fill(reader.token);
      await page.getByRole("button", { name: "Sign in" }).click();
      await page.getByRole("button", { name: "Download" }).click();
      await page.getByText("There is no backup.").waitFor();
      await page.getByText("reader is not an admin.").first().waitFor();
      await page.getByRole("link", { name: "Members" }).click();
      await page.getByRole("button", { name: "Remove… Node 1" }).click();
      await page
        .getByRole("alert")
        .filter({ hasText: "Refused. reader is not an admin." })
        .waitFor();
      await assertAccessible(page);
      await page.getByRole("button", { name: "Sign out" }).click();
      await headline(page, /Who are you/u);
    });
  } finally {
    await cluster.endAll("SIGKILL");
    cluster.dispose();
  }
});

test("whoever is no browser is told in words, and the page is small", async () => {
  for (const page of ["dashboard", "playground"]) {
    const bytes = ["html", "css", "js"].map((type) =>
      readFileSync(join(ROOT, "dist/bin/pages", `${page}.${type}`)),
    );
    const { length } = gzipSync(Buffer.concat(bytes));
    assert.ok(length < BYTES_MAX, `${page}: ${length}`);
  }
  await withCluster({ nodes: 1 }, async ({ endpoints: [endpoint] }) => {
    const asked = await fetch(`http://${endpoint}/`, { headers: { Accept: "*/*" } });
    assert.match(await asked.text(), /^raft-kv .*\n\nPUT/u);
    const seen = await fetch(`http://${endpoint}/`, { headers: { Accept: "text/html,*/*" } });
    assert.match(seen.headers.get("content-security-policy") ?? "", /script-src 'self'/u);
    assert.match(await seen.text(), /^<!doctype html>/u);
  });
});
