/** Runs the libraries of Upstash as they are, at `/v1/redis`. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { test } from "node:test";
import { sized } from "../../../raft/testing/sized.ts";
import { type Cluster, PATIENCE_MS, until, withCluster } from "../support/cluster-process.ts";
import { inNode } from "../support/redis/libraries.ts";

const { command, skip } = inNode("upstash.mjs", "@upstash/ratelimit");
const FOLLOWER = 1;
const KILLS = sized(2, 4);

function otherLeader(cluster: Cluster): Promise<number> {
  return until({ what: "another node leads", limitMs: PATIENCE_MS }, async () => {
    const { nodeId } = await cluster.settled(PATIENCE_MS);
    if (nodeId !== FOLLOWER) return nodeId;
    const transfer = { method: "POST", body: '{"to":2}' };
    await (await fetch(`${cluster.urlOf(FOLLOWER)}/v1/cluster/transfer`, transfer)).text();
    return undefined;
  });
}

test("Upstash's libraries use a follower while leaders are killed", { skip }, async (context) => {
  await withCluster({ nodes: 3 }, async (cluster) => {
    await otherLeader(cluster);
    const words = [...command.slice(1), `${cluster.urlOf(FOLLOWER)}/v1/redis`];
    const child = spawn(process.execPath, words, {
      stdio: ["pipe", "pipe", "inherit"],
      timeout: 2 * KILLS * PATIENCE_MS,
    });
    context.after(() => child.kill());
    const exited = once(child, "exit");
    const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
    const allSucceed = async (): Promise<void> => {
      child.stdin.write("\n");
      assert.equal((await lines.next()).value, "all succeed");
    };
    for (let kill = 0; kill < KILLS; kill += 1) {
      const leader = await otherLeader(cluster);
      await allSucceed();
      await cluster.end(leader, "SIGKILL");
      await allSucceed();
      cluster.start(leader);
    }
    await cluster.settled(PATIENCE_MS);
    child.stdin.end();
    context.diagnostic(String((await lines.next()).value));
    assert.deepEqual(await exited, [0, null]);
  });
});
