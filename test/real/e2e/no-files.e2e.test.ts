/** A node that can open no more files, as when its process or its machine has reached the limit. */
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { test } from "node:test";
import { Redis } from "ioredis";
import { withCluster } from "../support/cluster-process.ts";

const skip = spawnSync("prlimit", ["--version"]).status === 0 ? false : "needs prlimit";

test("a node that can open no file still serves its connections", { skip }, async (t) => {
  await withCluster({ nodes: 1 }, async (cluster) => {
    const redis = new Redis(`redis://${cluster.node(1).redis}`, { retryStrategy: () => null });
    t.after(() => redis.disconnect());
    await redis.set("key", "value");
    execFileSync("prlimit", ["--pid", String(cluster.process(1).pid), "--nofile=3:"]);
    // By the node's own clock, the timer that measures its memory fires before this wait ends.
    assert.equal(await redis.blpop("empty", 1.1), null);
    assert.match(await redis.info("memory"), /used_memory_rss:[1-9]/u);
    assert.equal(await redis.get("key"), "value");
  });
});
