/**
 * A member whose disk was replaced by an empty one, under its old id. It has forgotten which
 * entries it helped to commit, and must not help to elect a leader without them. A leader that
 * never met the member before sends it the data. Otherwise the other members refuse it permanently.
 * Then an operator replaces the machine by a new one, or adds it again as a new member with its old
 * id, even after the other faults have ended.
 */
import type { ConfChange, Member, SeededRandom } from "../../../../raft/index.ts";
import type { Cluster } from "../cluster.ts";
import { between, chance } from "../environment/chance.ts";
import type { SimulatedNode } from "../node/node.ts";
import { isSafe, VOTERS_MIN } from "./damage-faults.ts";
import type { Strike } from "./faults.ts";
import { additionOf } from "./membership-faults.ts";

const START_MS_MAX = 300;
/** The time until the operator notices. */
const ALONE_MS_MAX = 2_500;
const ASK_MS_MIN = 20;
const ASK_MS_MAX = 200;

export function wipedDisk(cluster: Cluster): Strike {
  return (random, victim) => {
    const { scheduler, tally, nodes } = cluster;
    if (nodes.length < VOTERS_MIN || !nodes.includes(victim) || !isSafe(cluster)) return;
    tally.count("wiped-disk");
    const empty = cluster.wipe(victim);
    scheduler.after(between(random, 0, START_MS_MAX), () => empty.start());
    scheduler.after(between(random, START_MS_MAX, ALONE_MS_MAX), () => {
      if (!empty.faults.mayLackData) tally.count("a wiped disk was filled");
      else if (chance(random, 0.5)) replace(cluster, random, empty, cluster.join());
      else removeAndAdd(cluster, random, empty);
    });
  };
}

/**
 * Requests the next step from the current leader until none is left, and repeats refused requests.
 */
function replace(
  cluster: Cluster,
  random: SeededRandom,
  wiped: SimulatedNode,
  machine: SimulatedNode,
  hasJoined = false,
): void {
  const process = cluster.leader?.process;
  const members = process?.replica.raft.configuration.members ?? [];
  const joined = members.find(({ id }) => id === machine.id);
  if (process !== undefined) {
    const change = nextChange(members, wiped, machine, hasJoined);
    if (change === undefined && cluster.membership.isRemoved(wiped.id)) {
      cluster.tally.count("a wiped member was replaced");
      cluster.retire(wiped);
      return;
    }
    if (change?.kind === "remove") cluster.condemned.add(wiped.id);
    if (change !== undefined) {
      process.clock.deliver(() => process.replica.changeMembership(change, () => {}));
    }
  }
  cluster.scheduler.after(between(random, ASK_MS_MIN, ASK_MS_MAX), () =>
    replace(cluster, random, wiped, machine, hasJoined || joined !== undefined),
  );
}

/** Does the same as `raft-kv member replace 3 3=…` with the member's own addresses. */
function removeAndAdd(cluster: Cluster, random: SeededRandom, wiped: SimulatedNode): void {
  const { membership, leader, scheduler } = cluster;
  const { id } = wiped;
  if (membership.isRemoved(id)) {
    cluster.retire(wiped);
    const back = "a wiped member is back under its name";
    add(cluster, random, cluster.comeBack(id), () => cluster.tally.count(back));
    return;
  }
  cluster.condemned.add(id);
  const process = leader?.process;
  process?.clock.deliver(() => process.replica.changeMembership({ kind: "remove", id }, () => {}));
  scheduler.after(between(random, ASK_MS_MIN, ASK_MS_MAX), () =>
    removeAndAdd(cluster, random, wiped),
  );
}

/** Repeats the steps until the machine is a voter, or another operator has removed it again. */
export function add(
  cluster: Cluster,
  random: SeededRandom,
  machine: SimulatedNode,
  done: () => void,
): void {
  const { membership, leader, scheduler } = cluster;
  const { id } = machine;
  if (membership.isRemoved(id)) return;
  const process = leader?.process;
  const joined = process?.replica.raft.configuration.members.find((member) => member.id === id);
  if (joined?.role === "voter" && membership.isMember(id)) {
    done();
    return;
  }
  const change: ConfChange = joined === undefined ? additionOf(machine) : { kind: "promote", id };
  process?.clock.deliver(() => process.replica.changeMembership(change, () => {}));
  scheduler.after(between(random, ASK_MS_MIN, ASK_MS_MAX), () =>
    add(cluster, random, machine, done),
  );
}

/** If another operator has removed the new machine again, it is not added a second time. */
function nextChange(
  members: readonly Member[],
  wiped: SimulatedNode,
  machine: SimulatedNode,
  hasJoined: boolean,
): ConfChange | undefined {
  if (members.some(({ id }) => id === wiped.id)) return { kind: "remove", id: wiped.id };
  const joined = members.find(({ id }) => id === machine.id);
  if (joined === undefined) return hasJoined ? undefined : additionOf(machine);
  return joined.role === "learner" ? { kind: "promote", id: machine.id } : undefined;
}
