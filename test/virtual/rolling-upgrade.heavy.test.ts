/**
 * Tests two builds in one cluster. Under load, members are replaced one by one by a build that
 * supports the next feature level, and back. The ledger compares the state hashes of all members
 * after every entry.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { sized } from "../../raft/testing/sized.ts";
import { UnsupportedFeatureLevelError } from "../../server/kv/1-store/errors.ts";
import { LOWEST_SERVED_LEVEL } from "../../server/platform/features.ts";
import type { MemberAnswer } from "../../server/replica/index.ts";
import { calmCluster, nextLeader, runUntil } from "./failover/calm-cluster.ts";
import type { Cluster } from "./simulation/cluster.ts";
import type { SimulatedNode } from "./simulation/node/node.ts";
import { BareClient } from "./simulation/workload/bare-client.ts";

/** The highest feature levels that two successive builds support. */
interface Builds {
  readonly old: number;
  readonly next: number;
}

const BUILDS: Builds = { old: LOWEST_SERVED_LEVEL, next: LOWEST_SERVED_LEVEL + 1 };
const SEEDS = sized(3, 11);
/** With fewer clients, all of them may wait for a member that has crashed. */
const CLIENTS = sized(4, 8);
const POLITE = { duplicate: 0, badSequence: 0 };
/** Long enough for the level to rise if a member proposed that. */
const WHILE_MS = 3_000;

/** Starts three members with the old build, and their clients. */
function oldCluster(seed: number, { old }: Builds): Cluster {
  const cluster = calmCluster(seed);
  for (const node of cluster.nodes) node.featureLevelMax = old;
  for (let id = 1; id <= CLIENTS; id += 1)
    new BareClient(id, cluster, POLITE, { lists: 0, store: 0.3, collections: 0.3, fields: 0.3 });
  nextLeader(cluster);
  runUntil(cluster, () => areAllAt(cluster, old));
  return cluster;
}

function levelsOf({ nodes }: Cluster): readonly number[] {
  return nodes.flatMap(({ process }) =>
    process === undefined ? [] : process.machine.featureLevel,
  );
}

function areAllAt(cluster: Cluster, level: number): boolean {
  const levels = levelsOf(cluster);
  return levels.length === cluster.nodes.length && levels.every((its) => its === level);
}

/** Checks that writes are answered and that all running members stay at the level. */
function assertWorksAt(cluster: Cluster, level: number): void {
  const answered = cluster.tally.of("write answered");
  cluster.scheduler.runFor(WHILE_MS);
  assert.ok(cluster.tally.of("write answered") > answered);
  assert.deepEqual(new Set(levelsOf(cluster)), new Set([level]));
}

/** Starts another build on the disk of a member that is down. */
function startBuild(node: SimulatedNode, featureLevelMax: number): void {
  node.featureLevelMax = featureLevelMax;
  node.start();
}

/** Replaces one member after another, while the cluster continues to work at the old level. */
function replaceAll(cluster: Cluster, { old }: Builds, build: number): void {
  for (const node of cluster.nodes) {
    assertWorksAt(cluster, old);
    node.crash("everything");
    assertWorksAt(cluster, old);
    startBuild(node, build);
  }
  assertWorksAt(cluster, old);
}

/** Asks the leader to finish the upgrade. Returns the list to which its answer is added later. */
function beginToFinish(cluster: Cluster): readonly MemberAnswer[] {
  const answers: MemberAnswer[] = [];
  const { process } = nextLeader(cluster);
  const question = { wish: { kind: "finish-upgrade" }, isDryRun: false } as const;
  process?.replica.askMembers(question, (answer) => answers.push(answer));
  return answers;
}

function finish(cluster: Cluster): MemberAnswer {
  const answers = beginToFinish(cluster);
  runUntil(cluster, () => answers.length > 0);
  return answers[0] ?? assert.fail();
}

/** Upgrades the cluster until the first member has reached the new level. */
function upgradeAll(cluster: Cluster, builds: Builds): void {
  replaceAll(cluster, builds, builds.next);
  beginToFinish(cluster);
  runUntil(cluster, () => levelsOf(cluster).includes(builds.next));
}

function assertRefuses(cluster: Cluster, node: SimulatedNode, { old, next }: Builds): void {
  const run = () => {
    startBuild(node, old);
    cluster.scheduler.runFor(WHILE_MS);
  };
  const text = `the cluster is at feature level ${next}, this build understands ${old}; `;
  assert.throws(run, (error) => {
    assert.ok(error instanceof UnsupportedFeatureLevelError);
    assert.ok(error.message.startsWith(`${text}start the build that`), error.message);
    return true;
  });
}

for (let seed = 1; seed <= SEEDS; seed += 1) {
  const builds = BUILDS;
  const { old, next } = builds;

  test(`all can go back until the upgrade is finished (seed ${seed})`, () => {
    const cluster = oldCluster(seed, builds);
    replaceAll(cluster, builds, next);
    replaceAll(cluster, builds, old);
    replaceAll(cluster, builds, next);
    // A member that starts before it has applied any entries must not take this for a new cluster.
    for (const node of cluster.nodes) node.crash("everything");
    for (const node of cluster.nodes) startBuild(node, next);
    nextLeader(cluster);
    assertWorksAt(cluster, old);
  });

  test(`an upgrade is finished when the last member runs the newer build (seed ${seed})`, () => {
    const cluster = oldCluster(seed, builds);
    const [last] = cluster.nodes;
    assert.ok(last !== undefined);
    replaceAll(cluster, builds, next);
    last.crash("everything");
    startBuild(last, old);
    assertWorksAt(cluster, old);
    assert.deepEqual(finish(cluster), { kind: "refused", reason: "older-members" });
    last.crash("everything");
    startBuild(last, next);
    assertWorksAt(cluster, old);
    const answer = finish(cluster);
    assert.ok(answer.kind === "done" && answer.hasChanged, JSON.stringify(answer));
    runUntil(cluster, () => areAllAt(cluster, next));
    assertWorksAt(cluster, next);
  });

  test(`an older build that comes back does not follow, nor start (seed ${seed})`, () => {
    const cluster = oldCluster(seed, builds);
    upgradeAll(cluster, builds);
    const node = cluster.nodes.find(({ process }) => process?.machine.featureLevel === old);
    assert.ok(node !== undefined);
    node.crash("everything");
    assertRefuses(cluster, node, builds);
    assert.ok(node.process !== undefined, "it starts, and ends at the entry that raises the level");
    node.crash("everything");
    assertWorksAt(cluster, next);

    startBuild(node, next);
    const { lastIndex } = cluster.ledger;
    runUntil(cluster, () => {
      const { index = 0 } = node.process?.storage.snapshot?.metadata ?? {};
      return index > lastIndex;
    });
    node.crash("everything");
    assertRefuses(cluster, node, builds);
    assert.equal(node.process, undefined, "its snapshot is of the new level");
    assertWorksAt(cluster, next);

    startBuild(node, next);
    runUntil(cluster, () => areAllAt(cluster, next));
    assertWorksAt(cluster, next);
  });
}
