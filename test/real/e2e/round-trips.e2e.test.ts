/** Writes random values to a real node, and reads them back. */
import { after, before } from "node:test";
import type { KvClient } from "../../../clients/index.ts";
import { roundTrips } from "../../conformance/round-trips.ts";
import { type Cluster, clientOf, PATIENCE_MS, startCluster } from "../support/cluster-process.ts";

let cluster: Cluster;
let kv: KvClient;

before(async () => {
  cluster = await startCluster({ nodes: 1 });
  kv = clientOf(cluster);
  await cluster.settled(PATIENCE_MS);
});

after(async () => {
  await kv.close();
  await cluster.endAll("SIGKILL");
  cluster.dispose();
});

roundTrips(() => kv, 10);
