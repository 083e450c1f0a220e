/**
 * Checks on real nodes that `raft-kv doctor` and the alerts report members that are away, of
 * another cluster, or without a leader. Problems of links and clocks are in lagging.e2e.test.ts,
 * and those of versions in upgrade.heavy.e2e.test.ts.
 */
import assert from "node:assert/strict";
import { cpSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { KvClient } from "../../../clients/index.ts";
import { createCluster } from "../../../loadtest/processes/cluster.ts";
import {
  ask,
  PATIENCE_MS,
  ROOT,
  serverScript,
  until,
  untilLogged,
  withCluster,
} from "../support/cluster-process.ts";
import { alerts, complains, directoryFor, networkFor } from "../support/troubles/causes.ts";
import { withScraper } from "../support/troubles/scraper.ts";

test("nodes that die, stand still, or elect again and again", async () => {
  await withScraper(3, async ({ cluster, token, scrape }) => {
    const env = { RAFT_KV_TOKEN: token };
    const calm = await scrape();
    for (let round = 0; round < 12; round += 1) {
      cluster.process(3).signal("SIGSTOP");
      await sleep(200);
      cluster.process(3).signal("SIGCONT");
      await sleep(100);
    }
    await alerts(cluster, calm, "RaftKvStalls", scrape);
    const kv = new KvClient({ endpoints: cluster.endpoints, token });
    for (let round = 0; round < 5; round += 1) await kv.members.transfer();
    await kv.close();
    await alerts(cluster, calm, "RaftKvManyElections", scrape);

    await cluster.end(3, "SIGKILL");
    await complains(cluster.endpoints, "not-heard", env);
    await complains(cluster.endpoints, "unreachable", env);
    await alerts(cluster, calm, "RaftKvNodeDown", scrape);
    await alerts(cluster, calm, "RaftKvMemberMissing", scrape);
    await cluster.end(2, "SIGKILL");
    await complains(cluster.endpoints, "no-quorum", env);
    await alerts(cluster, calm, "RaftKvNoLeader", scrape);
    await alerts(cluster, calm, "RaftKvNotReady", scrape);
    await cluster.end(1, "SIGKILL");
    await alerts(cluster, calm, "RaftKvAllDown", scrape);
    cluster.startAll();
    await cluster.settled(PATIENCE_MS);
  });
});

test("nobody leads while most are there", async (context) => {
  const { standBefore, network } = networkFor(context);
  await withCluster({ nodes: 3, standBefore }, async (cluster) => {
    const { nodeId } = await cluster.leader();
    await cluster.end(nodeId, "SIGKILL");
    // One of them hears the other, but gets no vote from it.
    const [from = 0, to = 0] = [1, 2, 3].filter((id) => id !== nodeId);
    network.set([{ from, to }], { kind: "held" });
    await complains([cluster.node(to).client], "no-leader");
    network.heal();
    cluster.start(nodeId);
    await cluster.settled(PATIENCE_MS);
  });
});

test("an address of another cluster", async () => {
  await withCluster({ nodes: 3 }, async (cluster) => {
    await withCluster({ nodes: 1 }, async (other) => {
      await complains([...other.endpoints, ...cluster.endpoints], "other-cluster");
    });
  });
});

test("an update that removes the folder of a running node", async (context) => {
  const folder = join(directoryFor(context), "release");
  cpSync(join(ROOT, "dist", "bin"), join(folder, "dist", "bin"), { recursive: true });
  cpSync(join(ROOT, "package.json"), join(folder, "package.json"));
  const script = join(folder, "dist", "bin", "raft-kv.cjs");
  const cluster = await createCluster({ nodes: 1, script });
  context.after(() => cluster.dispose());
  cluster.startAll();
  await cluster.settled();
  rmSync(folder, { recursive: true });
  await complains(cluster.endpoints, "program-gone");
});

test("first members that wait for one another", async () => {
  const cluster = await createCluster({ nodes: 3, script: serverScript() });
  const nobodyLeads = ["--election-timeout-ms", "600000"];
  try {
    for (const id of [1, 2]) cluster.start(id, nobodyLeads);
    for (const id of [1, 2]) await complains([cluster.node(id).client], "not-begun");
    cluster.start(3, nobodyLeads);
    // A member answers questions before its link is up, so only the finding shows that they met.
    for (const id of [1, 2]) {
      await until({ what: `node ${id} has met the others`, limitMs: PATIENCE_MS }, async () => {
        const { findings } = JSON.parse((await ask(cluster, id, "/v1/cluster")).body);
        return findings.every(({ code }: { code: string }) => code !== "not-begun") || undefined;
      });
    }
    await cluster.endAll("SIGTERM");

    // Two of three nodes can elect a leader, but the third one's supported feature level is
    // unknown.
    for (const id of [1, 2]) cluster.start(id);
    for (const id of [1, 2]) await untilLogged(cluster, id, "waiting to reach these members (3)");
    await complains([cluster.node(1).client, cluster.node(2).client], "not-begun");
    const put = { method: "PUT", body: "v" };
    assert.equal((await ask(cluster, 1, "/v1/kv/early", put)).status, 503);

    await cluster.endAll("SIGTERM");
    for (const id of [1, 2]) cluster.start(id, ["--absent-founders", "3"]);
    await cluster.settled();
    assert.equal((await ask(cluster, 1, "/v1/kv/early", put)).status, 200);
  } finally {
    cluster.dispose();
  }
});

test("a member that cannot be dialled is named with the error, in the log and the advice", async (context) => {
  const cluster = await createCluster({ nodes: 2, script: serverScript() });
  context.after(() => cluster.dispose());
  cluster.start(1);
  const refused = `ECONNREFUSED ${cluster.node(2).peer}`;
  await untilLogged(cluster, 1, refused);
  await untilLogged(cluster, 1, "serving");
  const { body } = await ask(cluster, 1, "/v1/cluster");
  const advice = `at ${cluster.node(1).peer}, and cannot connect to node 2 (connect ${refused})`;
  assert.ok(body.includes(advice), body);
});
