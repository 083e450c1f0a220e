/**
 * A malicious node that has the cluster's secret, but is in no configuration and claims to have the
 * newest one. Production replicas must accept only those of its messages that Raft needs.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { encodePut } from "../../server/kv/index.ts";
import { LOWEST_SERVED_LEVEL } from "../../server/platform/features.ts";
import type { PeerMessage, TransportEvents } from "../../server/replica/peer/index.ts";
import { GuardedCluster, type GuardedNode } from "./divergence/guarded-cluster.ts";
import { SimulatedClock } from "./simulation/environment/simulated-clock.ts";
import type { Port } from "./simulation/environment/simulated-network.ts";
import { SimulatedTransport } from "./simulation/environment/simulated-transport.ts";

const ID = 99;

class Guest {
  readonly transport: SimulatedTransport;
  readonly heard: PeerMessage[] = [];
  readonly #port: Port;

  constructor(cluster: GuardedCluster) {
    const { scheduler, network, members } = cluster;
    const clock = new SimulatedClock(scheduler, { rate: 1, originMs: 0, guard: (run) => run() });
    const ignore = (): void => undefined;
    const events: TransportEvents = {
      message: (message) => this.heard.push(message),
      snapshotReceived: ignore,
      snapshotSent: ignore,
      peerUp: ignore,
      refusedBy: ignore,
      claimed: ignore,
      peerDown: ignore,
    };
    const claims = { term: 1, isFresh: false, configurationIndex: Number.MAX_SAFE_INTEGER };
    this.#port = {
      id: ID,
      address: `node${ID}:1`,
      incarnation: 1,
      featureLevel: LOWEST_SERVED_LEVEL,
      clock,
      events,
      member: { ...claims, checkMember: () => "member" },
      receiveSnapshot: () => assert.fail("nobody sends a guest a snapshot"),
      onSend: ignore,
      isOpen: true,
      links: new Set(),
      members: new Map(),
      refusedBy: new Set(),
    };
    this.transport = new SimulatedTransport(network, this.#port);
    this.transport.setMembers(members);
    network.open(this.#port);
    cluster.until("the guest is called back by all", () =>
      members.every(({ id }) => this.transport.reaches(id) && network.port(id)?.links.has(ID)),
    );
  }
}

function newestOf({ replica }: GuardedNode) {
  const { term, lastIndex, commitIndex } = replica.raft;
  return { term, lastIndex, commitIndex };
}

test("a guest's writes are refused, and a member's are carried out", () => {
  const cluster = new GuardedCluster(1);
  const guest = new Guest(cluster);
  const { leader, followers } = cluster;
  const before = newestOf(leader);
  const command = encodePut({ key: "by a guest", value: Buffer.from("x"), type: "text" });
  const forward = { kind: "forward", to: leader.id, leaderTerm: before.term, fence: 0 } as const;
  const requests = [{ id: 1, command }];
  guest.transport.forward({ ...forward, from: ID, originIncarnation: 1, sequence: 1, requests });
  cluster.until("the guest is answered", () =>
    guest.heard.some(({ kind }) => kind === "forward-results"),
  );
  const results = guest.heard.find((message) => message.kind === "forward-results");
  assert.deepEqual(
    results?.results.map(({ outcome }) => outcome.kind),
    ["not-applied"],
  );
  assert.deepEqual(newestOf(leader), before);
  assert.deepEqual(
    cluster.write(1, followers[0]).map(({ kind }) => kind),
    ["applied"],
  );
});

test("a guest is lent no entries", () => {
  const cluster = new GuardedCluster(2);
  const guest = new Guest(cluster);
  const { id: to } = cluster.leader;
  const request = { kind: "repair-request", from: ID, to, first: 1, last: 1 } as const;
  guest.transport.tell({ ...request, wantsSnapshot: true });
  cluster.run(1_000);
  assert.deepEqual(
    guest.heard.filter(({ kind }) => kind === "repair-answer"),
    [],
  );
});

test("a guest that calls itself leader talks no replica out of its state", () => {
  const cluster = new GuardedCluster(3);
  const guest = new Guest(cluster);
  const [follower] = cluster.followers;
  assert.ok(follower !== undefined);
  cluster.run(3_000);
  const index = follower.replica.raft.appliedIndex;
  const { version } = follower.machine.hash;
  const heartbeat = { kind: "heartbeat", commitIndex: 0, readRound: 1, time: 0 } as const;
  const place = { group: 0, from: ID, to: follower.id, isRecovering: false };
  const term = follower.replica.raft.term + 1;
  guest.transport.send([{ ...place, term, message: heartbeat }]);
  cluster.until("it is followed", () => follower.replica.raft.leaderId === ID);
  const hash = { version, value: "another state" };
  guest.transport.tell({ kind: "state-verdict", from: ID, to: follower.id, index, hash });
  cluster.run(5_000);
  assert.equal(follower.replica.trust, "trusted");
  assert.deepEqual(follower.divergences, []);
  assert.ok(
    cluster.write(1).every(({ kind }) => kind === "applied"),
    "and it leads nobody for long",
  );
});

test("a guest that is gone is called no more", () => {
  const cluster = new GuardedCluster(4);
  const guest = new Guest(cluster);
  guest.transport.close(() => undefined);
  const isCalled = ({ id }: GuardedNode) => cluster.network.port(id)?.members.has(ID) === true;
  assert.ok(cluster.nodes.every(isCalled));
  cluster.run(61_000);
  assert.ok(!cluster.nodes.some(isCalled));
});
