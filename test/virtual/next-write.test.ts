import assert from "node:assert/strict";
import { test } from "node:test";
import { encodePut } from "../../server/kv/index.ts";
import type { ReadRequest } from "../../server/replica/outcome.ts";
import { GuardedCluster, type GuardedNode } from "./divergence/guarded-cluster.ts";

const WAIT_MS = 5_000;

function settledCluster(): GuardedCluster {
  const cluster = new GuardedCluster(1);
  cluster.run(1_000);
  return cluster;
}

/**
 * Reads at the next revision, which does not exist yet. Returns the list to which the answer is
 * added.
 */
function readNext({ replica, machine }: GuardedNode, asked: Partial<ReadRequest> = {}): string[] {
  const told: string[] = [];
  const minRevision = machine.revision + 1;
  const request = { consistency: "linearizable", minRevision, forward: true, ...asked } as const;
  replica.read(request, (outcome) => {
    const revision = `at ${machine.revision}`;
    told.push(outcome.kind === "granted" ? revision : outcome.reason);
  });
  return told;
}

test("on every node a read may wait for the next write", () => {
  const cluster = settledCluster();
  const waiting = cluster.nodes.flatMap((node) => [
    readNext(node),
    readNext(node, { consistency: "stale" }),
  ]);
  const hasty = readNext(cluster.leader, { awaitsWrites: false });
  cluster.run(WAIT_MS / 2);
  assert.deepEqual([...waiting.flat(), ...hasty], ["beyond"]);
  const command = encodePut({ key: "a", value: Buffer.from("1"), type: "text" });
  cluster.leader.replica.submit({ command, forward: true }, () => {});
  cluster.run(WAIT_MS);
  assert.deepEqual(waiting.flat(), Array(6).fill(`at ${cluster.leader.machine.revision}`));
});

test("a read that waits for a write is refused in time, and at once by a node that stops", () => {
  const cluster = settledCluster();
  const [follower] = cluster.followers;
  assert(follower !== undefined);
  const late = readNext(cluster.leader);
  const stopped = readNext(follower);
  cluster.run(WAIT_MS / 2);
  follower.replica.leave(() => {});
  cluster.run(200);
  assert.deepEqual([...late, ...stopped], ["stopping"]);
  cluster.run(WAIT_MS);
  assert.deepEqual(late, ["behind"]);
  assert.equal(cluster.leader.replica.backlog.reads, 0);
});
