/**
 * One seeded life of a StatefulSet: it is founded, loses volumes, has doubled pods, grows and
 * shrinks. All the while processes die, pods are cut off, DNS is wrong, and the founding step is
 * repeated and interrupted. Only one volume is in danger at a time, so the cluster must survive.
 */
import { between, chance, pick, pickAny } from "../simulation/environment/chance.ts";
import { nameOf, type Pod, type Volume } from "./pod.ts";
import type { StatefulSet } from "./stateful-set.ts";

const EPISODES = 5;

export function liveRandomLife(set: StatefulSet): void {
  const retained = new Map<number, Volume>();
  install(set);
  for (let episode = 0; episode < EPISODES; episode++) {
    const pod = pickAny(set.random, set.pods);
    const kind = pick(set.random, ["wipe", "double", "scale", "scale"] as const);
    set.trace.note(`episode: ${kind}`);
    if (pod === undefined) throw new Error("a StatefulSet has pods");
    if (kind === "wipe") disturb(set, set.wipe(pod));
    else if (kind === "double") double(set, pod);
    else if (set.pods.length === 3) grow(set, retained);
    else shrink(set, retained);
    recover(set);
  }
}

function install(set: StatefulSet): void {
  const { random } = set;
  const pods = [1, 2, 3].map((id) => set.create(id));
  const pod = pickAny(random, pods);
  set.runFor(100);
  // The processes die while they carry out the order.
  for (const { volume } of pods) {
    if (chance(random, 0.5)) volume.drive.dieAfter(1 + random.below(40), "nothing");
  }
  if (pod !== undefined && chance(random, 0.3)) double(set, pod);
  else disturb(set, pod);
  const job = set.found(3, 10_000);
  set.until("the founding step ends", () => job.outcome !== undefined);
  if (set.invariants.clusterId === undefined) {
    // A first member has lost its disk before the cluster began, and the operator starts over.
    for (const each of set.pods) set.wipe(each);
    set.found(3);
  }
  recover(set);
}

function double(set: StatefulSet, first: Pod): void {
  const { id } = first.volume;
  const second = set.create(id);
  if (chance(set.random, 0.5)) set.cutOff(first);
  for (let round = 0; round < 2; round++) {
    set.records.set(nameOf(id), pick(set.random, [first, second]).address);
    disturb(set, second);
  }
  const [kept, deleted] = chance(set.random, 0.5) ? [first, second] : [second, first];
  set.delete(deleted);
  set.records.set(nameOf(id), kept.address);
}

function grow(set: StatefulSet, retained: ReadonlyMap<number, Volume>): void {
  const [pod] = [4, 5].map((id) => set.create(id, retained.get(id)));
  disturb(set, pod);
}

function shrink(set: StatefulSet, retained: Map<number, Volume>): void {
  set.remove(5);
  set.remove(4);
  const removed = set.pods.filter(({ volume }) => volume.id > 3);
  disturb(set, removed[0]);
  for (const pod of removed) {
    retained.set(pod.volume.id, pod.volume);
    set.delete(pod);
  }
}

/** Some seconds of faults, which prefer the pod that is changing. Then they end. */
function disturb(set: StatefulSet, changing: Pod | undefined): void {
  const { random } = set;
  for (let faults = 2 + random.below(5); faults > 0; faults--) {
    const pod = chance(random, 0.5) ? changing : pickAny(random, set.pods);
    const kind = pick(random, ["crash", "die", "cut", "heal", "dns", "found", "found"] as const);
    if (kind === "crash") pod?.crash("nothing");
    else if (kind === "die") pod?.volume.drive.dieAfter(1 + random.below(40), "nothing");
    else if (kind === "heal") set.network.heal();
    else if (kind === "cut" && pod !== undefined) set.cutOff(pod);
    else if (kind === "dns") {
      const shown = set.pods.filter((each) => each === pod || chance(random, 0.3));
      const stale = chance(random, 0.3) ? ["10.0.9.9:9001"] : [];
      set.wrongService = [...shown.map(({ address }) => address), ...stale];
    }
    if (kind === "found" || kind === "dns") {
      const { interrupt } = set.found(3);
      set.scheduler.after(pick(random, [4, 6, 8, 1_000]), interrupt);
    }
    set.runFor(between(random, 0, 2_500));
  }
  set.network.heal();
  set.wrongService = undefined;
  for (const { volume } of set.pods) volume.drive.dieAfter(0, "everything");
}

/** The operator only deletes the volumes of nodes that ask for it. */
function recover(set: StatefulSet): void {
  set.until("the pods are the voters", () => {
    for (const pod of set.pods) {
      const incarnation = pod.volume.identity?.incarnation;
      const isMember = set.invariants.members.some((each) => each.incarnation === incarnation);
      if (!isMember && /was removed|another cluster/u.test(pod.says)) set.wipe(pod);
    }
    return set.isSettled;
  });
  set.settle();
}
