import assert from "node:assert/strict";
import { test } from "node:test";
import { findOtherClusters, mainCluster } from "./other-clusters.ts";

test("a node that waits to join is not reported as another cluster", () => {
  const places = [
    { endpoint: "http://n1:8001", clusterId: "unassigned-1", members: 0, data: "none" },
    { endpoint: "http://n2:8002", clusterId: "unassigned-2", members: 0, data: "none" },
    { endpoint: "http://n3:8003", clusterId: "ours", members: 3, data: "own" },
  ] as const;
  assert.equal(mainCluster(places), "ours");
  assert.deepEqual(findOtherClusters(places), []);
  assert.deepEqual(findOtherClusters(places.slice(0, 2)), []);
});
