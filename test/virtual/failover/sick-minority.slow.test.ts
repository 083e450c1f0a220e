/** Tests the two promises that hold during faults, with the timeouts and sizes of production. */
import { describe, test } from "node:test";
import { sized } from "../../../raft/testing/sized.ts";
import { commitBeside } from "../simulation/checks/healthy-majority.ts";
import { loseMajority } from "../simulation/checks/outage-cost.ts";
import type { Cluster } from "../simulation/cluster.ts";
import { SICKNESSES } from "../simulation/faults/sickness.ts";
import { LoadedCluster } from "./loaded-cluster.ts";

const SEEDS = Array.from({ length: sized(1, 20) }, (_, at) => at + 1);

function idleCluster(seed: number, nodes: number): Cluster {
  const loaded = new LoadedCluster(seed, { nodes });
  loaded.untilCommit();
  loaded.stopWrites();
  loaded.run(1_000);
  return loaded.cluster;
}

for (const nodes of [3, 5]) {
  describe(`${nodes} voters`, () => {
    for (const sickness of SICKNESSES) {
      test(`A healthy majority goes on writing beside a minority with ${sickness}`, async (t) => {
        for (const seed of SEEDS) {
          t.diagnostic(`seed ${seed}`);
          const pauseMs = await commitBeside(idleCluster(seed, nodes), [sickness]);
          t.diagnostic(`the longest pause took ${Math.round(pauseMs)} ms`);
        }
      });
    }

    test("An outage after growing stalls costs a lease about a second", async (t) => {
      for (const seed of SEEDS) {
        t.diagnostic(`seed ${seed}`);
        await loseMajority(idleCluster(seed, nodes));
      }
    });
  });
}
