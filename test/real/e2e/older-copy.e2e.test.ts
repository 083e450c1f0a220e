import assert from "node:assert/strict";
import { cpSync, rmSync } from "node:fs";
import { test } from "node:test";
import {
  clientOf,
  PATIENCE_MS,
  readOwnRecord,
  STEADY_LEADER,
  until,
  untilLogged,
  withCluster,
} from "../support/cluster-process.ts";

test("a node whose directory was put back to an older copy says so and fetches its state", async () => {
  // Only the leader that got the acknowledgements can tell that they were forgotten.
  await withCluster({ nodes: 3, flags: STEADY_LEADER }, async (cluster) => {
    const kv = clientOf(cluster);
    await kv.put("a", "old");
    const { nodeId } = await cluster.leader();
    const victim = nodeId === 3 ? 2 : 3;
    const { directory } = cluster.node(victim);
    const copy = `${directory}-copy`;
    await cluster.end(victim, "SIGTERM");
    cpSync(directory, copy, { recursive: true });
    cluster.start(victim);
    await cluster.settled(PATIENCE_MS);
    let revision = 0;
    for (let number = 1; number <= 10; number += 1) {
      ({ revision } = await kv.put("a", `new ${number}`));
    }
    await readOwnRecord(cluster, victim, "a", revision);
    await cluster.end(victim, "SIGKILL");
    rmSync(directory, { recursive: true });
    cpSync(copy, directory, { recursive: true });

    cluster.start(victim);
    const record = await readOwnRecord(cluster, victim, "a", revision);
    assert.equal(record.value, "new 10");
    await untilLogged(cluster, victim, "an older copy of the data");
    await until({ what: "it is an ordinary member again", limitMs: PATIENCE_MS }, async () =>
      (await cluster.status(victim))?.state === "running" ? true : undefined,
    );
    await kv.put("a", "after");
    await kv.close();
  });
});
