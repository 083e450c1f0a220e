/** Tests the dashboard behind the documented nginx, with TLS on both sides and with a token. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { KvClient } from "../../../clients/index.ts";
import { newToken } from "../../../server/api/access/token.ts";
import { browse, headline, skip } from "../support/browser.ts";
import { STEADY_LEADER, withCluster } from "../support/cluster-process.ts";
import { assertFits, button } from "../support/dashboard.ts";
import { skipWithout, startDocumented } from "../support/proxy/balancers.ts";
import { secured } from "../support/secured.ts";

const KEY = "app/mode";

test("Behind nginx and TLS, the page signs in, watches, and shows a conflict", {
  skip: skip || skipWithout("nginx"),
}, async (context) => {
  const token = newToken();
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-page-proxy-"));
  context.after(() => rmSync(directory, { recursive: true, force: true }));
  writeFileSync(join(directory, "token"), token, { mode: 0o600 });
  const { scheme, flags: tls } = secured();
  const flags = [...tls, ...STEADY_LEADER, "--admin-token-file", join(directory, "token")];
  await withCluster({ nodes: 3, etcd: true, scheme, flags, token }, async (cluster) => {
    const front = await startDocumented(context, "nginx", cluster);
    const kv = new KvClient({ endpoints: cluster.nodes.map(({ id }) => cluster.urlOf(id)), token });
    // The browser does not know the authority of the test certificates.
    const options = { ignoreHTTPSErrors: true };
    await browse(async (page) => {
      await page.goto(`https://${front.client}/#/watch/`);
      await headline(page, /Who are you/u);
      await page.getByLabel("Token").fill(`${token.slice(0, 12)}…`);
      await button(page, "Sign in").click();
      await page.getByText("This is not a token: it contains “…”.").waitFor();
      await assertFits(page, "sign-in");
      await page.getByLabel("Token").fill(token);
      await button(page, "Sign in").click();
      await page.getByText("Watching.").waitFor();

      await kv.put(KEY, "old");
      await page.getByRole("link", { name: KEY }).click();
      await button(page, "Edit").click();
      await page.getByLabel("Value", { exact: true }).fill("mine");
      const { revision } = await kv.put(KEY, "theirs");
      await button(page, /^Write if still at/u).click();
      await button(page, `Write mine over ${revision}`).click();
      await button(page, "Download").waitFor();
      assert.equal((await kv.get(KEY))?.value, "mine");
    }, options);
    await kv.close();
  });
});
