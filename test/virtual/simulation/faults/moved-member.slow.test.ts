/** Tests the operator who gives a member a new address. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { fork } from "../environment/chance.ts";
import { Scene } from "../scene.ts";
import { writeSteadily } from "../workload/steady-writer.ts";
import { movedMember } from "./moved-member.ts";

const CASES = [1, 2, 3].flatMap((seed) => [false, true].map((isToGo) => ({ seed, isToGo })));

for (const { seed, isToGo } of CASES) {
  const member = isToGo ? "a member that waits for its removal" : "a member";
  test(`${member} gets to its new address, although the leader ended meanwhile (seed ${seed})`, () => {
    const scene = new Scene(seed);
    const { cluster, leader } = scene;
    const [follower, absent] = cluster.nodes.filter((node) => node !== leader);
    assert.ok(follower !== undefined && absent !== undefined);
    absent.crash("everything");
    movedMember(cluster)(fork(seed, "move"), leader);
    const known = () => follower.process?.replica.members.find(({ id }) => id === leader.id);
    const before = leader.peerAddress;
    scene.until("the follower has the change", () => known()?.peerAddress !== before);
    if (isToGo) cluster.condemned.add(leader.id);
    leader.crash("everything");
    leader.start();
    scene.until("it is at its new address", () => leader.peerAddress === known()?.peerAddress);
    scene.until("somebody leads", () => cluster.leader !== undefined);
  });
}

test("a move is repeated if only the moved member has kept the replaced change", () => {
  const scene = new Scene(1);
  const { cluster, leader: moved } = scene;
  const { network, membership } = cluster;
  const others = cluster.nodes.filter((node) => node !== moved);
  const before = moved.peerAddress;
  const known = () => moved.process?.replica.members.find(({ id }) => id === moved.id);
  scene.run(500);
  // Other entries pass, since a leader changes the members only while a majority stores entries.
  network.conduct = (message) => {
    const sent = message.kind === "raft" ? message.envelope.message : undefined;
    const hasChange =
      sent?.kind === "append-entries" && sent.entries.some(({ type }) => type === "conf-change");
    return hasChange ? { isLost: true, delayMs: 0 } : undefined;
  };
  movedMember(cluster)(fork(1, "move"), moved);
  scene.until("the leader has the change", () => known()?.peerAddress !== before);
  for (const { id } of others) {
    network.cut(moved.id, id);
    network.cut(id, moved.id);
  }
  network.conduct = () => undefined;
  scene.until("another node leads", () => others.some((node) => node === cluster.leader));
  scene.until("the member is at its new address", () => moved.peerAddress !== before);
  // Until their log has passed the change, the others would answer the member at any address.
  writeSteadily(cluster, 50);
  scene.run(1_000);
  for (const { id } of others) {
    network.mend(moved.id, id);
    network.mend(id, moved.id);
  }
  scene.until("the move is applied", () => membership.peerAddressOf(moved.id) !== before);
});
