/**
 * Tests the guarantees for users on a real cluster. test/conformance/ tests the same on the store
 * in memory.
 */
import assert from "node:assert/strict";
import { after, before, describe } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { type Fetch, KvClient } from "../../../clients/index.ts";
import { conformance } from "../../conformance/suite.ts";
import { type Cluster, PATIENCE_MS, startCluster } from "../support/cluster-process.ts";

for (const fastPath of ["on", "off"]) {
  describe(`a real cluster with the fast path ${fastPath}`, () => onCluster(fastPath, fetch));
}
describe("a real cluster on the client's own connections", () => onCluster("on"));

function onCluster(fastPath: string, given?: Fetch): void {
  let cluster: Cluster;
  let kv: KvClient | undefined;
  let other: KvClient | undefined;

  before(async () => {
    cluster = await startCluster({ nodes: 3, flags: ["--http-fast-path", fastPath] });
    await cluster.settled(PATIENCE_MS);
    kv = new KvClient({ fetch: given, endpoints: cluster.endpoints });
    other = new KvClient({ fetch: given, endpoints: cluster.endpoints });
  });

  after(async () => {
    await Promise.all([kv, other].map((each) => each?.close()));
    await cluster.endAll("SIGKILL");
    cluster.dispose();
  });

  conformance(() => ({
    kv: kv ?? assert.fail("it has not started"),
    other: other ?? assert.fail("it has not started"),
    ask: (target, init) => fetch(`http://${cluster.endpoints[0]}${target}`, init),
    pass: (durationMs) => pause(durationMs),
  }));
}
