/** One scene for each reason of a step-down, which the leader must report once and by its name. */
import assert from "node:assert/strict";
import { mock, test } from "node:test";
import { encodePut } from "../../../server/kv/index.ts";
import { LOWEST_SERVED_LEVEL } from "../../../server/platform/features.ts";
import { KIB } from "../../../server/platform/limits.ts";
import type { StepDown } from "../../../server/platform/step-downs.ts";
import type { MemberWish } from "../../../server/replica/members/talk.ts";
import { GuardedCluster, type GuardedNode } from "../divergence/guarded-cluster.ts";

type Scene = (cluster: GuardedCluster, leader: GuardedNode) => void;

function writeSteadily({ clock, replica }: GuardedNode, valueBytes = 1): void {
  const command = encodePut({ key: "k", value: Buffer.alloc(valueBytes), type: "binary" });
  clock.every(50, () => replica.submit({ command, forward: false }, () => {}));
}

function ask({ replica }: GuardedNode, wish: MemberWish): void {
  replica.askMembers({ wish, isDryRun: false }, () => {});
}

/** The type requires a scene for each key of `STEP_DOWNS`. */
const SCENES: Readonly<Record<StepDown, Scene>> = {
  backlog: ({ network }, leader) => {
    network.bandwidth.limit(leader.id, ["outbound"], 1.5);
    writeSteadily(leader, 10 * KIB);
  },
  "no-quorum": ({ network, followers }, leader) => {
    for (const { id } of followers) network.cut(id, leader.id);
  },
  "slow-links": ({ network, followers, scheduler }, leader) => {
    const fromMs = scheduler.nowMs;
    for (const { id } of followers)
      network.lag(id, leader.id, () => (scheduler.nowMs - fromMs) / 4);
  },
  "slow-disk": ({ scheduler }, leader) => {
    leader.drive.hungUntilMs = scheduler.nowMs + 10_000;
    writeSteadily(leader);
  },
  removed: (_, { id, replica }) => replica.changeMembership({ kind: "remove", id }, () => {}),
  "later-term": ({ scheduler }, leader) => leader.clock.stall(scheduler.nowMs + 2_000),
  requested: (_, leader) => ask(leader, { kind: "transfer" }),
  "member-change": (_, leader) => ask(leader, { kind: "remove", id: leader.id }),
  stopping: (_, { replica }) => replica.leave(() => {}),
  "no-room": (_, leader) => {
    leader.drive.isFull = true;
    writeSteadily(leader, 10 * KIB);
  },
  outvoted: (cluster, leader) => {
    leader.corruptState();
    cluster.write(1);
  },
  // This build cannot run at such a level, so the leader is only told of it, and of older members.
  "old-cluster": ({ network, followers }, leader) => {
    const level = LOWEST_SERVED_LEVEL - 1;
    mock.getter(leader.machine, "featureLevel", () => level);
    const { events } = network.port(leader.id) ?? assert.fail();
    for (const { id, storage } of followers) {
      const { incarnation } = storage.identity;
      const levels = { featureLevel: LOWEST_SERVED_LEVEL, lowestLevel: level };
      events.peerUp({ id, incarnation, fresh: false, ...levels });
    }
  },
};

for (const [reason, scene] of Object.entries(SCENES)) {
  test(`A leader reports the step-down ${reason}`, () => {
    const cluster = new GuardedCluster(1);
    const { leader } = cluster;
    cluster.run(1_000);
    scene(cluster, leader);
    cluster.until("the leader steps down", () => leader.stepDowns.length > 0);
    cluster.run(100);
    assert.deepEqual(leader.stepDowns, [reason]);
  });
}
