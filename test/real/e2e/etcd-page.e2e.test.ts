/** Types the lines for etcdctl in docs/etcd.md. Other runs use those for Kubernetes and Patroni. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { serverScript } from "../support/cluster-process.ts";
import { type Nodes, startOurs } from "../support/etcd/nodes.ts";
import { snippetsOf } from "../support/snippets.ts";

const hasEtcdctl = spawnSync("etcdctl", ["version"]).status === 0;

test("the lines for etcdctl work as they stand in docs/etcd.md", {
  skip: hasEtcdctl ? false : "needs etcdctl (etcd-client)",
}, async () => {
  const old = await startOurs(1);
  const [from = ""] = old.endpoints;
  const [first = "", saving = ""] = snippetsOf("docs/etcd.md")
    .map(({ text }) => text)
    .filter((text) => text.includes("etcdctl"));
  const cwd = mkdtempSync(join(tmpdir(), "raft-kv-etcd-page-"));
  const type = (lines: string): string => {
    const env = { ...process.env, ETCDCTL_API: "3" };
    const { stdout, stderr, status } = spawnSync("sh", ["-ec", lines], {
      cwd,
      env,
      encoding: "utf8",
    });
    assert.equal(status, 0, stderr);
    return stdout;
  };
  let next: Nodes | undefined;
  try {
    const lines = first.replace(/127\.0\.0\.1:23791,\S+/u, from).replace("127.0.0.1:23791", from);
    assert.match(type(lines), /^OK\ngreeting\nhello\n\{.*"value":"aGVsbG8="/u);

    const command = `${process.execPath} ${serverScript()}`;
    const saved = type(saving.replace("old.example.com:2379", from).replace("raft-kv", command));
    assert.match(saved, /snapshot\.db: 1 key at revision 2,/u);
    next = await startOurs(1, ["--restore", join(cwd, "snapshot.db")]);
    const shown = type(`etcdctl --endpoints=${next.endpoints[0]} get greeting -w json`);
    assert.match(
      shown,
      /"revision":100000000002,.*"mod_revision":2,"version":1,"value":"aGVsbG8="/u,
    );
  } finally {
    for (const nodes of [old, next]) nodes?.stop();
    rmSync(cwd, { recursive: true });
  }
});
