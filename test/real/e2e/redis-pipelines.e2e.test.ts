/** redis-py repeats a whole pipeline after LOADING, so a half applied one must not get it. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { test } from "node:test";
import { PATIENCE_MS, withCluster } from "../support/cluster-process.ts";
import { inPython } from "../support/redis/libraries.ts";

const { command, skip } = inPython("pipelines.py", "redis");

test("redis-py applies no write of a pipeline twice across an outage", { skip }, (context) =>
  withCluster({ nodes: 2 }, async (cluster) => {
    await cluster.settled(PATIENCE_MS);
    const [file = "", ...words] = [...command, cluster.node(1).redis.split(":")[1] ?? ""];
    const python = spawn(file, words, { stdio: ["pipe", "pipe", "inherit"] });
    context.after(() => python.kill());
    const said: string[] = [];
    for await (const line of createInterface({ input: python.stdout })) {
      if (line === "stop") await cluster.end(2, "SIGKILL");
      else if (line === "continue") {
        cluster.start(2);
        await cluster.settled(PATIENCE_MS);
      } else {
        said.push(line);
        continue;
      }
      python.stdin.write("\n");
    }
    assert.deepEqual(said, [
      "replies: int ClusterDownError ClusterDownError",
      "replies: BusyLoadingError",
      "first message: b'last'",
      "counters: [b'1', None]",
    ]);
  }),
);
