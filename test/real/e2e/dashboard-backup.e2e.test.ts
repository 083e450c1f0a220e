/** Tests backups in a browser: taking one, and the results of scheduled ones. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { assertAccessible, skip, withPage } from "../support/browser.ts";
import { clientOf, serverScript } from "../support/cluster-process.ts";
import { assertFits, PHONE } from "../support/dashboard.ts";

/** Resolves with the exit code. `words` are the arguments of `raft-kv`. */
async function type(words: readonly string[], env: Readonly<Record<string, string>>) {
  const options = { env: { ...process.env, ...env } };
  return await promisify(execFile)(process.execPath, [serverScript(), ...words], options).then(
    () => 0,
    (error: { readonly code?: unknown }) => Number(error.code),
  );
}

test("a backup is taken in the page, and it tells how those of a schedule went", {
  skip,
}, async (context) => {
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-page-backup-"));
  context.after(() => rmSync(directory, { recursive: true, force: true }));
  await withPage({ nodes: 1 }, async (page, cluster) => {
    const { client } = cluster.node(1);
    const kv = clientOf(cluster);
    await kv.put("color", "blue");
    await page.goto(`http://${client}/#/backup`);
    await page.getByText("There are no scheduled backups yet.").waitFor();
    await assertAccessible(page);

    const [file] = await Promise.all([
      page.waitForEvent("download"),
      page.getByRole("button", { name: "Download" }).click(),
    ]);
    assert.match(file.suggestedFilename(), /^raft-kv-\d+\.backup$/u);
    const path = join(directory, "mine");
    await file.saveAs(path);
    const env = { RAFT_KV_ENDPOINTS: client };
    assert.equal(await type(["verify", path], env), 0);
    await page.getByText(/^raft-kv verify raft-kv-\d+\.backup$/u).waitFor();

    const place = join(directory, "kept");
    assert.equal(await type(["backup", "--to", place, "--verify"], env), 0);
    const kept = page.getByRole("row", { name: new RegExp(`:${place} `, "u") });
    await kept.getByText("1 key at revision").waitFor();
    await kept.getByText("verified").waitFor();
    await kept.getByText(/^Kept, /u).waitFor();

    // The target directory is replaced by a file, so the backup fails and the overview must report
    // it.
    rmSync(place, { recursive: true });
    writeFileSync(place, "");
    assert.notEqual(await type(["backup", "--to", place], env), 0);
    await kept.getByText(/^Failed .* ago: .*ENOTDIR/u).waitFor();
    await assertAccessible(page);
    await assertFits(page, "backup");
    await page.setViewportSize(PHONE);
    const box = await kept.getByText(/^Failed /u).boundingBox();
    assert.ok(box !== null && box.x + box.width <= PHONE.width, "the last try is in sight");
    const secrets = {
      AWS_ACCESS_KEY_ID: "its-name",
      AWS_SECRET_ACCESS_KEY: "its-secret",
      AWS_ENDPOINT_URL: "http://somebody:password@127.0.0.1:1",
    };
    assert.notEqual(await type(["backup", "--to", "s3://bucket/x"], { ...env, ...secrets }), 0);
    await page
      .getByRole("row", { name: /^s3:\/\/bucket\/x/u })
      .getByText(/^Failed/u)
      .waitFor();
    const text = await page.locator("body").textContent();
    assert.doesNotMatch(text ?? "", /its-name|its-secret|password/u);
    await page.getByRole("link", { name: "Overview" }).click();
    await page.getByText("A backup or its journal failed.").first().waitFor();
    const metrics = await fetch(`http://${client}/metrics`);
    assert.match(await metrics.text(), /^raft_kv_backups_missed 2$/mu);

    await page.getByRole("link", { name: "Backup" }).click();
    for (const name of [place, "s3://bucket/x"]) {
      const row = page.getByRole("row").filter({ hasText: name });
      await row.getByRole("button", { name: /^Forget/u }).click();
      await row.getByRole("button", { name: /^Yes, do it/u }).click();
      await row.waitFor({ state: "detached" });
    }
    await kv.close();
  });
});
