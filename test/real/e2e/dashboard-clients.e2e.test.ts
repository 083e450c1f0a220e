/** Finds the client of a slow script in a browser, and on the command line. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { test } from "node:test";
import { promisify } from "node:util";
import { Redis } from "ioredis";
import { assertAccessible, skip, withPage } from "../support/browser.ts";
import { serverScript } from "../support/cluster-process.ts";

/** It takes longer than the default of --slow-ms on any machine. */
const SLOW_SCRIPT = "local n = 0 for i = 1, 1e12 do n = n + i end return n";

test("the dashboard of one node shows who runs a slow script at another", { skip }, async () => {
  await withPage({ nodes: 3 }, async (page, cluster) => {
    const redis = new Redis(`redis://${cluster.node(2).redis}`, {
      connectionName: "nightly-report",
    });
    try {
      await assert.rejects(redis.eval(SLOW_SCRIPT, 1, "report:<b>", "secret"));
      await page.goto(`http://${cluster.node(1).client}/`);
      await page.getByRole("link", { name: "Clients" }).click();
      await page.getByRole("searchbox", { name: "Filter" }).fill("eval");
      const cells = async (table: string): Promise<readonly string[]> => {
        const row = page.getByRole("region", { name: table }).getByRole("row").nth(1);
        await row.waitFor();
        return await row.getByRole("cell").allTextContents();
      };
      const sender = ["2", "redis", `127.0.0.1:${redis.stream.localPort}`, "", "nightly-report"];
      assert.deepEqual((await cells("Slow requests")).slice(2), ["eval", "report:<b>", ...sender]);
      assert.deepEqual((await cells("Connections")).slice(0, 6), [...sender, "eval"]);
      assert.deepEqual((await cells("Commands")).slice(0, 5), ["2", "redis", "eval", "1", "1"]);
      await assertAccessible(page);

      await cluster.end(3, "SIGKILL");
      const type = (command: string) =>
        promisify(execFile)(process.execPath, [
          serverScript(),
          command,
          "-e",
          cluster.node(1).client,
        ]);
      const [slow, clients] = await Promise.all([type("slowlog"), type("clients")]);
      assert.match(slow.stdout, /ms +2 +redis +\S+ +- +nightly-report +eval +report:<b>\n/u);
      assert.match(clients.stdout, /\n2 +redis +\S+ +- +nightly-report +\d+ +\d+s +eval\n/u);
      assert.match(clients.stderr, /node 3 is left out/u);
      await page.getByText("Node 3 is left out").waitFor();
    } finally {
      redis.disconnect();
    }
  });
});
