/** Tests that a cluster whose nodes are all slow goes on, and that only slowness is learnt. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { sized } from "../../../raft/testing/sized.ts";
import { expectCommit } from "../simulation/checks/slow-liveness.ts";
import { additionOf } from "../simulation/faults/membership-faults.ts";
import { type Slowness, slowDown } from "../simulation/faults/slowness.ts";
import type { SimulatedNode } from "../simulation/node/node.ts";
import { writeSteadily } from "../simulation/workload/steady-writer.ts";
import { LoadedCluster } from "./loaded-cluster.ts";

const SEEDS = Array.from({ length: sized(1, 10) }, (_, at) => at + 1);
const FOR_EVER_MS = 1e9;

const SLOW_DISKS: Readonly<Record<string, Slowness>> = {
  "flushes of 1.2 s": { kind: "disks", flushMsMin: 1_200, flushMsMax: 1_201 },
  "flushes of 3 s": { kind: "disks", flushMsMin: 2_999, flushMsMax: 3_000 },
  "flushes of 1 to 3 s": { kind: "disks", flushMsMin: 1_000, flushMsMax: 3_000 },
};
const SLOWNESSES: Readonly<Record<string, Slowness>> = {
  ...SLOW_DISKS,
  "round trips of 2 s": { kind: "links", roundTripMs: 2_000 },
  "2 % of a core": { kind: "cpus" },
};

function hangDisk({ drive }: SimulatedNode): void {
  drive.hungUntilMs = FOR_EVER_MS;
}

/** Each loss of a leader, with the time after which a healthy cluster has begun an election. */
const LOSSES: readonly (readonly [(leader: SimulatedNode) => void, number])[] = [
  [(leader) => leader.crash("everything"), 550],
  [(leader) => leader.stall(FOR_EVER_MS), 550],
  [hangDisk, 1_750],
];

function started(...given: ConstructorParameters<typeof LoadedCluster>): LoadedCluster {
  const loaded = new LoadedCluster(...given);
  loaded.untilCommit();
  loaded.run(1_000 + 7 * loaded.cluster.seed);
  return loaded;
}

/** Returns a cluster whose timeouts have adapted. */
function adapted(slowness: Slowness, ...given: Parameters<typeof started>): LoadedCluster {
  const loaded = started(...given);
  slowDown(loaded.cluster, slowness);
  loaded.run(20_000);
  loaded.untilCommit();
  return loaded;
}

function assertQuickFailovers(prepare: (loaded: LoadedCluster) => void): void {
  for (const [at, [lose, limitMs]] of LOSSES.entries()) {
    const loaded = started(at + 1);
    prepare(loaded);
    const { replica } = loaded.follower.process ?? assert.fail();
    const { term } = replica;
    const isCommitted = expectCommit(loaded.cluster);
    lose(loaded.leader);
    loaded.until(`an election after loss ${at}`, () => replica.term > term, limitMs);
    // Votes may be split by chance, so each election has its own limit.
    const tookMs = loaded.until("a commit", isCommitted);
    assert.ok(tookMs <= 50 + 550 * (replica.term - term - 1), `loss ${at}: ${tookMs} ms`);
  }
}

function isReady({ process }: SimulatedNode): boolean {
  return process?.replica.isReady === true;
}

for (const [name, slowness] of Object.entries(SLOWNESSES)) {
  describe(`Elections with ${name}`, () => {
    for (const nodes of [3, 5]) {
      test(`${nodes} new nodes elect a leader, and a majority stays ready`, (context) => {
        const takenMs = SEEDS.map((seed) => {
          const loaded = new LoadedCluster(seed, { nodes });
          slowDown(loaded.cluster, slowness);
          const tookMs = loaded.untilCommit();
          loaded.assertKeepsLeader(30_000);
          for (let looks = 0; looks < 20; looks += 1) {
            assert.ok(loaded.cluster.nodes.filter(isReady).length > nodes / 2, `seed ${seed}`);
            loaded.run(300);
          }
          return tookMs;
        });
        context.diagnostic(`ms until a commit: ${takenMs.join(" ")}`);
      });

      test(`${nodes} nodes replace a dead leader, and keep the new one, also when idle`, (context) => {
        const takenMs = SEEDS.map((seed) => {
          const loaded = started(seed, { nodes });
          loaded.leader.crash("everything");
          slowDown(loaded.cluster, slowness);
          const tookMs = loaded.untilCommit();
          loaded.assertKeepsLeader(30_000);
          loaded.stopWrites();
          loaded.assertKeepsLeader(30_000);
          return tookMs;
        });
        context.diagnostic(`ms until a commit: ${takenMs.join(" ")}`);
      });
    }

    test("Failovers are quick again half a minute after the slowness", () => {
      assertQuickFailovers((loaded) => {
        const end = slowDown(loaded.cluster, slowness);
        loaded.run(30_000);
        end();
        loaded.run(30_000);
      });
    });
  });

  describe(`Members with ${name}`, () => {
    test("A transfer of leadership reaches its target under load", () => {
      for (const seed of SEEDS) {
        const loaded = adapted(slowness, seed);
        const { leader, follower } = loaded;
        const question = { wish: { kind: "transfer", to: follower.id }, isDryRun: false } as const;
        leader.process?.clock.deliver(() => leader.process?.replica.askMembers(question, () => {}));
        loaded.until("the target leads", () => follower.isLeader);
      }
    });

    test("A new member gets a snapshot and becomes a voter", () => {
      const loaded = adapted(slowness, 1, { snapshotEvery: 5 });
      const { cluster } = loaded;
      const { replica, clock } = loaded.leader.process ?? assert.fail();
      const node = cluster.join();
      node.drive.slowFlushes = loaded.leader.drive.slowFlushes;
      loaded.until("the new node runs", () => node.process !== undefined);
      clock.deliver(() => replica.changeMembership(additionOf(node), () => {}));
      loaded.until("the new node votes", () => cluster.isAtRest && isReady(node), 120_000);
      assert.ok(cluster.tally.of("snapshot installed") > 0);
    });
  });
}

for (const [name, slowness] of Object.entries(SLOW_DISKS)) {
  test(`A leader stays when all disks begin to need ${name}`, () => {
    for (const seed of SEEDS) {
      const loaded = started(seed);
      slowDown(loaded.cluster, slowness);
      loaded.assertKeepsLeader(60_000);
    }
  });
}

test("A leader stays if its disk becomes slow a moment before the others", () => {
  const loaded = started(1);
  const slowness = { kind: "disks", flushMsMin: 1_200, flushMsMax: 1_201 } as const;
  loaded.leader.drive.slowFlushes = slowness;
  loaded.run(300);
  slowDown(loaded.cluster, slowness);
  loaded.assertKeepsLeader(10_000);
});

test("A write that follows another one on slow disks waits for one flush only", () => {
  const loaded = started(1);
  loaded.stopWrites();
  loaded.run(1_000);
  slowDown(loaded.cluster, { kind: "disks", flushMsMin: 2_999, flushMsMax: 3_000 });
  for (let writes = 0; writes < 3; writes += 1) {
    const stop = writeSteadily(loaded.cluster, FOR_EVER_MS);
    assert.ok(loaded.untilCommit() <= 3_100);
    stop();
    loaded.run(500);
  }
});

test("A hang of all disks is not learnt as slowness", () => {
  assertQuickFailovers((loaded) => {
    const { nodes, scheduler } = loaded.cluster;
    for (const { drive } of nodes) drive.hungUntilMs = scheduler.nowMs + 6_000;
    loaded.assertKeepsLeader(7_000);
  });
});

test("A time without a majority is not learnt as slowness", () => {
  assertQuickFailovers((loaded) => {
    for (const node of [loaded.leader, loaded.follower]) node.stall(20_000);
    loaded.run(20_000);
    assert.ok(loaded.untilCommit() <= 1_500);
    loaded.run(1_000);
  });
});

test("A leader whose disk hangs steps down beside a follower that needs its snapshot", () => {
  const loaded = started(1, { snapshotEvery: 5 });
  const { leader, follower } = loaded;
  follower.crash("everything");
  loaded.run(10_000);
  hangDisk(leader);
  follower.start();
  assert.ok(loaded.untilCommit() <= 2_500);
  assert.ok(loaded.cluster.tally.of("snapshot installed") > 0);
});
