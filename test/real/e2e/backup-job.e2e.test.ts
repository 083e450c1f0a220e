/** Tests backup jobs that have no admin's token, and the restore of an encrypted backup. */
import assert from "node:assert/strict";
import { execFile, spawnSync } from "node:child_process";
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { ask, PATIENCE_MS, serverScript, until, withCluster } from "../support/cluster-process.ts";
import { snippetsOf } from "../support/snippets.ts";
import { surroundings, type } from "../support/typing.ts";

const skip = spawnSync("age", ["--version"]).status === 0 ? false : "needs Debian's package age";

test("a backup is encrypted and restored as the manual says", { skip }, async () => {
  const snippets = snippetsOf("docs/backup.md").filter(({ text }) => text.startsWith("age"));
  assert.equal(snippets.length, 2);
  await withCluster({ nodes: 1, flags: [] }, async (cluster) => {
    const { env, cwd } = surroundings(cluster);
    const { client, directory } = cluster.node(1);
    await ask(cluster, 1, "/v1/kv/color", { method: "PUT", body: "ultramarine" });
    const created = await type(cluster, "token", "create", "nightly", "--backup");
    assert.equal(created.code, 0, created.complaint);
    const token = created.output.trim();
    const admin = (await type(cluster, "token", "create", "ann", "--admin")).output.trim();
    const asAdmin = { headers: { Authorization: `Bearer ${admin}` } };
    assert.equal((await type(cluster, "settings", "tokens=on")).code, 0);
    const script = [
      `raft-kv() { "${process.execPath}" "${serverScript()}" "$@"; }`,
      ...snippets.map(({ text }) => text.replace("127.0.0.1:8001", client)),
      "raft-kv backup --to backups",
    ].join("\n");
    const settings = { cwd, env: { ...env, RAFT_KV_TOKEN: token }, timeout: PATIENCE_MS };
    const { stdout } = await promisify(execFile)("bash", ["-ec", script], settings);
    assert.match(stdout, /^\/dev\/stdin: 1 key at /u);
    assert.equal(readFileSync(join(cwd, "today.backup.age")).includes("ultramarine"), false);
    assert.match((await ask(cluster, 1, "/v1/backups", asAdmin)).body, /"kept"/u);
    const headers = { Authorization: `Bearer ${token}` };
    const journal = await ask(cluster, 1, "/v1/journal?after=1", { headers });
    assert.equal(journal.status, 200, journal.body);

    await cluster.end(1, "SIGKILL");
    rmSync(directory, { recursive: true });
    const service = cluster.start(1, ["--restore", join(cwd, "today.backup")]);
    const { body } = await until({ what: "the node serves", limitMs: PATIENCE_MS }, async () => {
      const answer = await ask(cluster, 1, "/v1/kv/color", asAdmin).catch(() => undefined);
      return answer?.status === 200 ? answer : undefined;
    });
    assert.match(body, /"value":"ultramarine"/u);
    const what = "the restore names the token that it brings back";
    await until({ what, limitMs: PATIENCE_MS }, () =>
      /nightly.*valid again|valid again.*nightly/u.test(service.lastWords(100)) ? true : undefined,
    );
  });
});
