/** Tests the two promises that hold during faults, with the timeouts and sizes of production. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { sized } from "../../../raft/testing/sized.ts";
import { commitBeside } from "../simulation/checks/healthy-majority.ts";
import { loseMajority } from "../simulation/checks/outage-cost.ts";
import type { Cluster } from "../simulation/cluster.ts";
import { handOver, SICKNESSES } from "../simulation/faults/sickness.ts";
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

// The length of a tick decides whether a try ends in the same tick in which the next one is due.
for (const tickMs of [10, 25]) {
  test(`Writes pass between the tries of a transfer to a sick member, with ticks of ${tickMs} ms`, () => {
    const loaded = new LoadedCluster(1, { tickMs });
    loaded.untilCommit();
    const { cluster, follower, leader } = loaded;
    const fromMs = cluster.scheduler.nowMs;
    cluster.network.lag(follower.id, leader.id, () => (cluster.scheduler.nowMs - fromMs) / 2);
    loaded.run(16_000);
    handOver(cluster, follower.id);
    for (let commits = 0; commits < 20; commits += 1) {
      const pauseMs = loaded.untilCommit();
      assert.ok(pauseMs <= 500, `writes paused for ${pauseMs} ms`);
    }
  });
}

// Its last heartbeats would make the followers wait for it once more.
test("An idle leader does not take its own pause for the silence of its followers", () => {
  // One follower cannot elect another leader, but its pre-votes wait for the end of the pause.
  const cluster = idleCluster(1, 2);
  const { leader, ledger, scheduler } = cluster;
  const { terms } = ledger;
  for (let pauses = 0; pauses < 20; pauses += 1) {
    leader?.stall(3_000);
    scheduler.runFor(4_010);
    assert.ok(leader?.isLeader === true && ledger.terms === terms, `after ${pauses} pauses`);
  }
});
