import assert from "node:assert/strict";
import { test } from "node:test";
import { sized } from "../../raft/testing/sized.ts";
import { encodePut } from "../../server/kv/index.ts";
import { GuardedCluster, type GuardedNode } from "./divergence/guarded-cluster.ts";

const SEEDS = sized(2, 5);
const WRITES = 600;

/**
 * A client writes 1, 2, 3 and so on through one follower, a millisecond apart and without waiting
 * for answers, while the leader is lost. Returns the revision of each write that was executed.
 */
function pipeline(seed: number, lose: (leader: GuardedNode, cluster: GuardedCluster) => void) {
  const cluster = new GuardedCluster(seed);
  const { leader, followers } = cluster;
  const through = followers[seed % 2];
  assert.ok(through !== undefined);
  const revisions: number[] = [];
  let sent = 0;
  const send = (): void => {
    const at = sent++;
    const value = Buffer.from(String(at));
    through.replica.submit(
      { command: encodePut({ key: "k", value, type: "text" }), forward: true },
      (outcome) => {
        if (outcome.kind !== "applied" || outcome.result.kind !== "put") return;
        revisions[at] = outcome.result.revision;
      },
    );
    if (sent < WRITES) cluster.scheduler.after(1, send);
  };
  send();
  cluster.run(20 + seed);
  lose(leader, cluster);
  cluster.run(3_000);
  return revisions.filter((revision) => revision !== undefined);
}

function assertOrdered(revisions: readonly number[], seed: number): void {
  assert.ok(revisions.length > WRITES / 3, `seed ${seed}: only ${revisions.length} were done`);
  const inverted = revisions.findIndex((revision, at) => revision < (revisions[at - 1] ?? 0));
  assert.equal(inverted, -1, `seed ${seed}: write ${inverted} was overtaken`);
}

test("writes of one client through a follower keep their order when the leader is cut off", () => {
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const revisions = pipeline(seed, ({ id }, { network, members }) => {
      for (const other of members) if (other.id !== id) network.cut(id, other.id);
      for (const other of members) if (other.id !== id) network.cut(other.id, id);
    });
    assertOrdered(revisions, seed);
  }
});

test("writes of one client through a follower keep their order when the leader hands over", () => {
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const revisions = pipeline(seed, ({ replica }) => replica.close(1_000, () => {}));
    assertOrdered(revisions, seed);
  }
});
