/**
 * Tests what nodes report about themselves and each other: metrics, events, the cluster and
 * findings.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import {
  clientOf,
  PATIENCE_MS,
  STEADY_LEADER,
  until,
  untilLogged,
  withCluster,
} from "../support/cluster-process.ts";

interface View {
  readonly leaderId: number | null;
  readonly votersHeard: number;
  readonly members: readonly { id: number; isHeard: boolean; report: { role: string } | null }[];
  readonly findings: readonly { code: string; nodeId: number | null; text: string }[];
  readonly trend: readonly { time: number; writes: number }[];
}

async function textOf(url: string): Promise<string> {
  const answer = await fetch(`http://${url}`);
  assert.equal(answer.status, 200, url);
  return await answer.text();
}

test("a node shows its figures, and the others with what is wrong", async (context) => {
  await withCluster({ nodes: 3, flags: STEADY_LEADER }, async (cluster) => {
    const client = clientOf(cluster);
    for (let at = 0; at < 20; at++) await client.put(`key-${at}`, "x");
    await client.close();
    const texts = await Promise.all(cluster.endpoints.map((each) => textOf(`${each}/metrics`)));
    const figure = (text: string, name: string): number => {
      const line = text.split("\n").find((each) => each.startsWith(`${name} `));
      return Number(line?.slice(name.length));
    };
    const leads = texts.filter((text) => figure(text, 'raft_kv_role{role="leader"}') === 1);
    assert.equal(leads.length, 1);
    for (const text of texts) assert.ok(figure(text, "raft_kv_flush_duration_seconds_count") > 0);
    assert.ok(texts.some((text) => figure(text, "raft_kv_keys") === 20));
    for (const text of texts) {
      assert.equal(figure(text, 'raft_kv_writes_overloaded_total{cause="link-full"}'), 0);
    }
    assert.ok(texts.every((text) => !text.includes("key-1")));
    const judged = spawnSync("promtool", ["check", "metrics"], { input: texts[0] ?? "" });
    if (judged.error !== undefined) context.diagnostic("promtool is not here to judge the format");
    else assert.equal(judged.status, 0, `${judged.stdout}${judged.stderr}`);

    const [first] = cluster.endpoints;
    const look = async (): Promise<View> => JSON.parse(await textOf(`${first}/v1/cluster?trend=0`));
    // A view leaves out the nodes that do not answer at once.
    const before = await until({ what: "all voters are heard", limitMs: PATIENCE_MS }, async () => {
      const view = await look();
      return view.votersHeard === 3 ? view : undefined;
    });
    assert.ok(before.members.every(({ report }) => report !== null));
    assert.deepEqual(
      before.findings.filter(({ code }) => code !== "slow-disk"),
      [],
    );

    await cluster.end(3, "SIGKILL");
    const found = (code: string, nodeId: number | null) =>
      until({ what: code, limitMs: PATIENCE_MS }, async () =>
        (await look()).findings.find((each) => each.code === code && each.nodeId === nodeId),
      );
    await found("not-heard", 3);
    // The node's last report must still be available.
    assert.notEqual((await look()).members.find(({ id }) => id === 3)?.report, null);
    await cluster.end(2, "SIGKILL");
    await found("no-quorum", null);
    const { events } = JSON.parse(await textOf(`${first}/v1/events`));
    const said = events.map(({ message }: { message: string }) => message);
    assert.ok(said.includes("lost the connection to a member"), said.join("\n"));
    assert.deepEqual(
      JSON.parse(await textOf(`${first}/v1/events?after=${events.at(-1).id + 999}`)),
      {
        events: [],
      },
    );
    cluster.start(2);
    cluster.start(3);
    await cluster.settled(PATIENCE_MS);
  });
});

test("A former leader names its reason in the log, the events and the metrics", async () => {
  await withCluster({ nodes: 3, flags: STEADY_LEADER }, async (cluster) => {
    const client = clientOf(cluster);
    const stepsDown = async (reason: string, act: (id: number) => Promise<unknown>) => {
      const { nodeId } = await cluster.settled(PATIENCE_MS);
      await act(nodeId);
      await untilLogged(cluster, nodeId, `"reason":"${reason}","cause":"this node `);
      return nodeId;
    };
    const first = await stepsDown("requested", () => client.members.transfer());
    const address = cluster.node(first).client;
    const counts = (await textOf(`${address}/metrics`)).match(/^raft_kv_step_downs_total.*/gmu);
    assert.deepEqual(
      counts?.filter((line) => !line.endsWith(" 0")),
      ['raft_kv_step_downs_total{reason="requested"} 1'],
    );
    assert.match(await textOf(`${address}/v1/events`), /"reason":"requested"/u);
    await client.close();

    cluster.start(await stepsDown("stopping", (id) => cluster.end(id, "SIGTERM")));
    await stepsDown("no-quorum", (leader) => {
      const followers = cluster.nodes.filter(({ id }) => id !== leader);
      return Promise.all(followers.map(({ id }) => cluster.end(id, "SIGKILL")));
    });
  });
});
