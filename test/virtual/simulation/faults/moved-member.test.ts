/** Tests the operator who gives a member a new address. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { fork } from "../environment/chance.ts";
import { Scene } from "../scene.ts";
import { movedMember } from "./moved-member.ts";

for (const seed of [1, 2, 3]) {
  test(`a member gets to its new address, although the leader ended meanwhile (seed ${seed})`, () => {
    const scene = new Scene(seed);
    const { cluster, leader } = scene;
    const [follower, absent] = cluster.nodes.filter((node) => node !== leader);
    assert.ok(follower !== undefined && absent !== undefined);
    absent.crash("everything");
    movedMember(cluster)(fork(seed, "move"), leader);
    const known = () => follower.process?.replica.members.find(({ id }) => id === leader.id);
    const before = leader.peerAddress;
    scene.until("the follower has the change", () => known()?.peerAddress !== before);
    leader.crash("everything");
    leader.start();
    scene.until("it is at its new address", () => leader.peerAddress === known()?.peerAddress);
    scene.until("somebody leads", () => cluster.leader !== undefined);
  });
}
