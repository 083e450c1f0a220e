/** Snapshots of three replicas in virtual time, under a load that outruns them. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Operation } from "../../../server/kv/index.ts";
import { encodeRun } from "../../../server/kv/index.ts";
import { GuardedCluster } from "../divergence/guarded-cluster.ts";

const MIB = 2 ** 20;
const SIZES = { bytesMax: MIB / 4, revisionsMax: 1e9 };

function hashOf(key: string, fields: number, value: string): Operation<string> {
  const elements = Array.from({ length: fields }, (_, at) => ({ name: `${at}`, value, score: 0 }));
  return { kind: "set-elements", key, of: "hash", when: "always", than: "any", elements };
}

/** Each client writes again as soon as it has its answer, until `isDone`. */
function load(
  cluster: GuardedCluster,
  clients: number,
  next: (count: number) => Operation<string>,
  isDone: (count: number) => boolean,
): void {
  const { clock, replica } = cluster.leader;
  const { term } = replica;
  let count = 0;
  let running = clients;
  const write = (): void => {
    if (isDone(count)) running -= 1;
    else {
      const command = encodeRun([{ kind: "operation", operation: next(count++) }], {});
      replica.submit({ command, forward: true }, (outcome) => {
        if (outcome.kind !== "applied") assert.fail(JSON.stringify(outcome));
        clock.soon(write);
      });
    }
  };
  for (let client = 0; client < clients; client += 1) clock.deliver(write);
  cluster.until("the load is done", () => running === 0);
  assert.equal(cluster.leader.replica.term, term);
}

function filled(): GuardedCluster {
  const history = { ageMsMax: 60_000, ...SIZES, endless: SIZES };
  const cluster = new GuardedCluster(1, 3, undefined, { history });
  cluster.until(
    "the level has risen",
    () => cluster.leader.machine.featureLevel === cluster.featureLevel,
  );
  const next = (count: number) => hashOf(`base ${count}`, 10, "b".repeat(10_000));
  load(cluster, 1, next, (count) => count === 120);
  cluster.run(3_000);
  return cluster;
}

function snapshotIndexes({ nodes }: GuardedCluster): readonly number[] {
  return nodes.map(({ storage }) => storage.snapshot?.metadata.index ?? 0);
}

test("every node saves its snapshot under steady overwrites, within its room (seed 1)", (t) => {
  const cluster = filled();
  const { appliedIndex } = cluster.leader.replica.raft;
  const { mock } = t.mock.method(cluster.leader.machine, "capture");
  const next = (count: number) => hashOf("hot", 10, `${count}`.padEnd(10_000));
  load(cluster, 1, next, () => mock.callCount() > 0);
  const memoryOf = () => Math.max(...cluster.nodes.map(({ machine }) => machine.memoryBytes));
  const before = memoryOf();
  let most = before;
  // Copies leave old versions faster than the simulated network could bring new ones.
  const copy = { kind: "copy", key: "hot", to: "copy", isReplacing: true } as const;
  load(
    cluster,
    20,
    () => copy,
    (count) => {
      most = Math.max(most, memoryOf());
      assert.ok(count < 1_000, "the snapshots are saved before the state is written eight times");
      return snapshotIndexes(cluster).every((index) => index > appliedIndex);
    },
  );
  assert.ok(most - before < 6 * MIB, `${most - before} bytes`);
});
