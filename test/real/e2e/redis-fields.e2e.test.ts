/** Runs libraries that need fields with deadlines, as they are. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { test } from "node:test";
import { promisify } from "node:util";
import { PATIENCE_MS, STEADY_LEADER, withCluster } from "../support/cluster-process.ts";
import { inNode, inPython, type LibraryProgram } from "../support/redis/libraries.ts";

const drizzle = inNode("drizzle.mjs", "drizzle-orm");
const om = inPython("om.py", "redis_om");

async function outputOf({ command }: LibraryProgram, address: string): Promise<string> {
  const [file = "", ...words] = [...command, address];
  return (await promisify(execFile)(file, words, { timeout: 2 * PATIENCE_MS })).stdout;
}

test("libraries let the fields of hashes expire, at a follower", async (context) => {
  await withCluster({ nodes: 3, flags: STEADY_LEADER }, async (cluster) => {
    const follower = ((await cluster.settled(PATIENCE_MS)).nodeId % 3) + 1;
    await context.test("Drizzle's query cache", { skip: drizzle.skip }, async () => {
      const output = await outputOf(drizzle, `${cluster.urlOf(follower)}/v1/redis`);
      assert.equal(output, "after a second: 20 and 10\nafter an update: 20\n");
    });
    await context.test("Redis OM for Python", { skip: om.skip }, async () => {
      const port = cluster.node(follower).redis.split(":")[1] ?? "";
      assert.equal(await outputOf(om, port), "Ann -1 -2\n");
    });
  });
});
