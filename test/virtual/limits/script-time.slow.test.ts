/** What scripts see after a wall clock that was wrong. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { RedisCluster } from "./redis-cluster.ts";

const HOUR_MS = 3_600_000;
const POLL_MS = 1_500;

/** Its wall clocks stand still, so that times can be compared exactly. */
class StillCluster extends RedisCluster {
  override get wallMs(): number {
    return 1_700_000_000_000;
  }
}

function numberFrom(cluster: RedisCluster, script: string): number {
  return Number(`${cluster.ask(cluster.leader, ["EVAL", script, "0"])}`.slice(1));
}

function scriptMs(cluster: RedisCluster): number {
  return 1_000 * numberFrom(cluster, "return tonumber(redis.call('time')[1])");
}

/** Returns the true time. */
function writeAhead(cluster: RedisCluster): number {
  const { leader } = cluster;
  // A majority would overrule the clock of the leader alone.
  for (const node of cluster.nodes) node.wallClockErrorMs += 2 * HOUR_MS;
  cluster.run(POLL_MS);
  cluster.ask(leader, ["SET", "cart", "1"]);
  for (const node of cluster.nodes) node.wallClockErrorMs -= 2 * HOUR_MS;
  return leader.wallMs;
}

test("A script converts dates by the present clock, also while TIME is still ahead", () => {
  const cluster = new StillCluster(1);
  const nowMs = writeAhead(cluster);
  for (const [at, node] of cluster.followers.entries()) node.wallClockErrorMs -= (at + 1) * HOUR_MS;
  cluster.run(POLL_MS);
  assert.equal(scriptMs(cluster), nowMs + 2 * HOUR_MS, "no majority of the clocks agrees");
  const expire = `redis.call('pexpireat', 'cart', '${nowMs + HOUR_MS}')`;
  assert.equal(numberFrom(cluster, `${expire} return redis.call('ttl', 'cart')`), 3_600);
});

test("TIME follows a corrected clock, also under the next leader", () => {
  const cluster = new StillCluster(1);
  const nowMs = writeAhead(cluster);
  cluster.run(POLL_MS);
  assert.equal(scriptMs(cluster), nowMs);
  cluster.replaceLeader();
  assert.equal(scriptMs(cluster), nowMs);
});

test("TIME does not step back with the clock of the leader alone", () => {
  const cluster = new StillCluster(1);
  const beforeMs = scriptMs(cluster);
  cluster.leader.wallClockErrorMs -= HOUR_MS;
  cluster.run(POLL_MS);
  assert.equal(scriptMs(cluster), beforeMs);
  cluster.follower.wallClockErrorMs -= 2 * HOUR_MS;
  cluster.run(POLL_MS);
  assert.equal(scriptMs(cluster), beforeMs, "two clocks that disagree are no majority");
});
