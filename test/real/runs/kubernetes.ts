/**
 * Kubernetes on three nodes of this store: creates, changes and deletes objects while each node is
 * killed once. Every watch must see every change once, and the history is compacted meanwhile.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { count, onOff, program } from "../../../loadtest/options.ts";
import { findProgram } from "../../../loadtest/processes/program.ts";
import {
  everybodyFollows,
  leaderOf,
  type Nodes,
  startEtcds,
  startOurs,
} from "../support/etcd/nodes.ts";
import { ControlPlane, PROGRAMS } from "../support/kubernetes/control-plane.ts";
import { move } from "../support/kubernetes/move.ts";
import { Objects } from "../support/kubernetes/objects.ts";
import { Rollout } from "../support/kubernetes/rollout.ts";
import { WatchCheck } from "../support/kubernetes/watch-check.ts";
import { machineLine } from "./this-machine.ts";

const NODES = 3;
const COMPACTION_SECONDS = 10;
/** How long a node is away. */
const AWAY_MS = 3_000;

export const RUN = program({
  details: `Needs ${PROGRAMS.join(" and ")} in the PATH, such as from conda-forge's kubernetes-server.`,
  options: {
    objects: count("how many objects to create", 1_000),
    watches: count("how many watches see all of them", 20),
    etcd: onOff("a real etcd instead of this store, to see what that does"),
    move: onOff("begin on a real etcd, and move to this store; needs etcdctl"),
  },
  run: async ({ objects: total, watches, etcd, move: moves }) => {
    const missing = PROGRAMS.filter((name) => findProgram(name) === undefined);
    if (missing.length > 0) throw new Error(`there is no ${missing.join(" and no ")}`);
    console.log(machineLine());
    const nodes = etcd || moves ? await startEtcds(NODES) : await startOurs(NODES);
    const startedAtMs = performance.now();
    const plane = await ControlPlane.start({
      endpoints: nodes.endpoints,
      compactionSeconds: COMPACTION_SECONDS,
      keepsControllers: moves,
    });
    const seconds = ((performance.now() - startedAtMs) / 1_000).toFixed(1);
    console.log(`Kubernetes is ready after ${seconds} s`);
    try {
      await (moves ? move(plane, nodes, total) : use(plane, nodes, { total, watches }));
      return 0;
    } finally {
      plane.stop();
      nodes.stop();
    }
  },
});

async function use(
  plane: ControlPlane,
  nodes: Nodes,
  { total, watches }: { readonly total: number; readonly watches: number },
): Promise<void> {
  const objects = new Objects(plane.client, total);
  const first = await objects.list();
  const check = new WatchCheck(plane.client, Objects.PATH, first.metadata.resourceVersion);
  check.start(watches);
  const rollout = new Rollout(plane.client);
  await rollout.scaleTo(3);
  const work = objects.work();
  for (const killed of await killOrder(nodes)) {
    await nodes.kill(killed);
    await sleep(AWAY_MS);
    nodes.start(killed);
    await everybodyFollows(nodes);
    await objects.progress();
  }
  await work;
  console.log(objects.summary());
  await rollout.scaleTo(5);
  console.log("the deployment has its 5 pods");
  await objects.compacted(first.metadata.resourceVersion);
  console.log("the history was compacted");
  console.log(await check.finish(await objects.list()));
  plane.assertAlive();
  nodes.assertAlive();
}

/** Each node once, beginning with the leader. */
async function killOrder(nodes: Nodes): Promise<readonly number[]> {
  const leader = await leaderOf(nodes);
  return nodes.endpoints.map((_, at) => (leader + at) % nodes.endpoints.length);
}
