/**
 * A cluster that began with one node and has grown loses the disk of that node. The node then
 * starts with its old command line, which tells it to found the cluster. Sometimes the peer secret
 * was on the same disk. If clients or members mistake the new cluster for the first one, the
 * history has two conflicting parts. If the node stays in the second cluster, it is missing at the
 * end.
 */
import type { SeededRandom } from "../../../../raft/index.ts";
import type { Cluster } from "../cluster.ts";
import { between, chance } from "../environment/chance.ts";
import type { SimulatedNode } from "../node/node.ts";
import { isSafe, VOTERS_MIN } from "./damage-faults.ts";
import type { Strike, Striking } from "./faults.ts";
import { add } from "./wiped-disk.ts";

const FOUNDER = 1;
const START_MS_MAX = 300;
/** The time until the operator notices. */
const ALONE_MS_MIN = 1_500;
const ALONE_MS_MAX = 3_000;
const ASK_MS_MIN = 20;
const ASK_MS_MAX = 200;

/**
 * Only one strike runs at a time. It first lets the cluster grow, and then waits until all disks
 * are intact and no membership change is in progress, which is rare during other faults.
 */
export function wipedFounder({ cluster, later }: Striking): Strike {
  let isWaiting = false;
  const attempt = (random: SeededRandom): void => {
    const founder = cluster.nodes.find(({ id }) => id === FOUNDER);
    isWaiting = founder !== undefined;
    if (founder === undefined) return;
    if (cluster.nodes.length >= VOTERS_MIN && isSafe(cluster)) {
      isWaiting = false;
      wipe(cluster, random, founder);
      return;
    }
    if (cluster.nodes.length < VOTERS_MIN && isWhole(cluster)) {
      add(cluster, random, cluster.join(), () => {});
    }
    later(between(random, ASK_MS_MIN, ASK_MS_MAX), () => attempt(random));
  };
  return (random) => {
    if (cluster.shape.nodes === 1 && !isWaiting) attempt(random);
  };
}

/** Whether no machine is waiting to be added and no disk is damaged. */
function isWhole({ nodes, isAtRest }: Cluster): boolean {
  return isAtRest && nodes.every(({ faults }) => !faults.mayLackData);
}

function wipe(cluster: Cluster, random: SeededRandom, founder: SimulatedNode): void {
  const { scheduler, tally } = cluster;
  tally.count("wiped-founder");
  const empty = cluster.foundAgain(founder, chance(random, 0.5));
  scheduler.after(between(random, 0, START_MS_MAX), () => empty.start());
  scheduler.after(between(random, ALONE_MS_MIN, ALONE_MS_MAX), () => {
    empty.secret = founder.secret;
    empty.crash("everything");
    empty.start();
    bringBack(cluster, random, empty);
  });
}

/** Does the same as `raft-kv member replace 1 1=…`, once the node knows its cluster. */
function bringBack(cluster: Cluster, random: SeededRandom, founder: SimulatedNode): void {
  const { membership, leader, returning, scheduler, tally } = cluster;
  const { id } = founder;
  returning.add(founder);
  if (membership.isRemoved(id)) {
    membership.forget(id);
    add(cluster, random, founder, () => {
      returning.delete(founder);
      tally.count("a wiped founder is back");
    });
    return;
  }
  const process = leader?.process;
  if (founder.process !== undefined && process !== undefined) {
    cluster.condemned.add(id);
    process.clock.deliver(() => process.replica.changeMembership({ kind: "remove", id }, () => {}));
  }
  scheduler.after(between(random, ASK_MS_MIN, ASK_MS_MAX), () =>
    bringBack(cluster, random, founder),
  );
}
