import assert from "node:assert/strict";
import { test } from "node:test";
import { sized } from "../../../raft/testing/sized.ts";
import { nameOf, type Pod } from "./pod.ts";
import { liveRandomLife } from "./random-life.ts";
import { StatefulSet } from "./stateful-set.ts";

/** Longer than the silence after which a member is replaced. */
const LONG_MS = 8_000;

function installed(): { readonly set: StatefulSet; readonly pods: readonly [Pod, Pod, Pod] } {
  const set = new StatefulSet(1);
  const pods = [set.create(1), set.create(2), set.create(3)] as const;
  set.found(3);
  set.settle();
  return { set, pods };
}

function reasonOf(set: StatefulSet, nodes: number, names?: string[]): string {
  const job = set.found(nodes, undefined, names);
  set.until("the founding step ends", () => job.outcome !== undefined);
  return job.outcome?.kind === "failed" ? job.outcome.reason : `${job.outcome?.kind}`;
}

for (let seed = 1; seed <= sized(1, 2); seed += 1) {
  test(`pods keep one cluster without an empty voter through a random life, seed ${seed}`, () => {
    const set = new StatefulSet(seed);
    liveRandomLife(set);
    assert.ok(set.isSettled);
  });
}

test("Pods with round trips of 2 s are founded, and another pod joins", () => {
  const set = new StatefulSet(1);
  set.network.delayMs = 1_000;
  for (const id of [1, 2, 3]) set.create(id);
  const job = set.found(3, 300_000);
  set.until("a pod serves", () => set.pods.some(({ serving }) => serving !== undefined));
  set.until("the founding step ends", () => job.outcome !== undefined);
  assert.equal(job.outcome?.kind, "founded");
  const pod = set.create(4);
  set.until("the new pod has a leader", () => pod.serving?.replica.leader !== undefined);
  set.until("the new pod votes", () => pod.serving?.replica.raft.role === "follower");
});

test("after the loss of all volumes, the pods wait and found nothing", () => {
  const { set, pods } = installed();
  for (const pod of pods) set.wipe(pod);
  set.runFor(LONG_MS);
  for (const { says } of set.pods) assert.match(says, /no node .* belongs to a cluster/u);
});

test("after the loss of most volumes, no member is replaced and no step founds a cluster", () => {
  const { set, pods } = installed();
  const wiped = [set.wipe(pods[0]), set.wipe(pods[1])];
  set.runFor(LONG_MS);
  for (const { says } of wiped) assert.match(says, /the cluster has no leader/u);
  assert.match(reasonOf(set, 3), /belong to a cluster without a leader: 3\..*raft-kv recover/u);
  set.wrongService = wiped.map(({ address }) => address);
  assert.match(reasonOf(set, 3), /no node has the id 3/u);
  set.wrongService = [...set.wrongService, "10.0.9.9:9001"];
  assert.match(reasonOf(set, 2), /not all addresses answer \(10\.0\.9\.9/u);
});

for (const pauseMs of [0, LONG_MS]) {
  test(`empty pods that find a survivor are not founded, ${pauseMs} ms after their start`, () => {
    const { set, pods } = installed();
    const wiped = [set.wipe(pods[0]), set.wipe(pods[1])];
    // The pods wait for this address in each survey, and the founding step does not.
    set.wrongService = [...set.pods.map(({ address }) => address), "10.0.9.9:9001"];
    for (const { address } of wiped) set.network.cut(address, "10.0.9.9:9001");
    set.runFor(pauseMs);
    const reason = reasonOf(set, 2, [nameOf(1), nameOf(2)]);
    assert.match(reason, /node 1 finds a node of another cluster.*raft-kv recover/u);
    for (const { says } of wiped) assert.match(says, /the cluster has no leader/u);
  });
}

test("a doubled pod waits while the member answers, and replaces it once it is silent", () => {
  const { set, pods } = installed();
  const second = set.create(2);
  set.records.set(nameOf(2), pods[1].address);
  set.runFor(LONG_MS);
  assert.match(second.says, /member 2 was heard with another disk/u);
  assert.equal(set.invariants.removed.size, 0);
  set.cutOff(pods[1]);
  set.records.set(nameOf(2), second.address);
  set.until("the second pod votes", () => second.says === "ready");
  set.network.heal();
  set.until("the first pod knows", () => /another disk has replaced it/u.test(pods[1].says));
  set.delete(pods[1]);
  set.settle();
});

test("the founding step waits while two pods have one id", () => {
  const set = new StatefulSet(1);
  for (const id of [1, 2, 2, 3]) set.create(id);
  assert.match(reasonOf(set, 3), /more than one node has the id 2/u);
});

test("volumes of removed members stay out when the cluster grows again, until they are deleted", () => {
  const { set } = installed();
  const more = [set.create(4), set.create(5)];
  set.settle();
  set.remove(5);
  set.remove(4);
  for (const pod of more) set.delete(pod);
  const back = more.map(({ volume }) => set.create(volume.id, volume));
  set.runFor(LONG_MS);
  for (const { says } of back) assert.match(says, /was removed/u);
  assert.equal(set.invariants.members.length, 3);
  for (const pod of back) set.wipe(pod);
  set.settle();
  assert.equal(set.invariants.members.length, 5);
});

for (const order of [
  [3, 2, 1],
  [2, 1, 3],
  [1, 3, 2],
]) {
  test(`a rollout keeps a majority while DNS has the old addresses: ${order}`, () => {
    const { set, pods } = installed();
    const [, , last] = order;
    for (const pod of order.flatMap((id) => pods.filter(({ volume }) => volume.id === id))) {
      const { id } = pod.volume;
      set.cutOff(pod);
      set.delete(pod);
      set.runFor(3_000);
      for (const { says } of set.pods) assert.equal(says, "ready", `without pod ${id}`);
      // The last pod knows the address of no other, and waits for DNS.
      if (id === last) break;
      const next = set.create(id, pod.volume);
      set.records.set(nameOf(id), pod.address);
      set.until(`pod ${id} is ready`, () => next.says === "ready");
    }
  });
}
