import assert from "node:assert/strict";
import { test } from "node:test";
import { type Member, SeededRandom } from "../../../raft/index.ts";
import { LOWEST_SERVED_LEVEL } from "../../../server/platform/features.ts";
import { type PeerMessage, PeerTransport } from "../../../server/replica/peer/index.ts";
import { envelope } from "../../../server/replica/peer/testing/loopback.ts";
import { MemorySnapshotStore } from "../../../server/replica/peer/testing/memory-snapshots.ts";
import { Scheduler } from "../simulation/environment/scheduler.ts";
import { SimulatedClock } from "../simulation/environment/simulated-clock.ts";
import { VirtualNetwork } from "./virtual-network.ts";

const HEARTBEAT_MS = 50;

/** A transport on its own host, which answers every heartbeat like a follower. */
class Peer {
  readonly id: number;
  readonly address: string;
  readonly clock: SimulatedClock;
  readonly transport: PeerTransport;
  readonly linked = new Set<number>();
  readonly lost: number[] = [];
  /** By sender, the time of its last message. */
  readonly heardAtMs = new Map<number, number>();
  readonly rounds: number[] = [];
  readonly #scheduler: Scheduler;

  constructor(world: World, id: number) {
    this.id = id;
    this.address = addressOf(id);
    this.#scheduler = world.scheduler;
    const settings = { rate: 1, originMs: 1_000 * id, guard: (run: () => void) => run() };
    this.clock = new SimulatedClock(world.scheduler, settings);
    this.transport = new PeerTransport({
      self: {
        id,
        incarnation: 100 + id,
        clusterId: "virtual",
        peerAddress: this.address,
        featureLevel: LOWEST_SERVED_LEVEL,
        secrets: ["the secret of all virtual nodes"],
      },
      network: world.network.host(this.address, this.clock),
      clock: this.clock,
      random: new SeededRandom(id),
      heartbeatMs: HEARTBEAT_MS,
      snapshots: new MemorySnapshotStore(),
      membership: () => "member",
      isFresh: () => false,
      configurationIndex: () => 0,
      term: () => 7,
      notice: () => undefined,
      events: {
        message: (message) => this.#take(message),
        snapshotReceived: () => undefined,
        snapshotSent: () => undefined,
        peerUp: (info) => this.linked.add(info.id),
        refusedBy: () => undefined,
        claimed: () => undefined,
        peerDown: (down) => {
          this.linked.delete(down);
          this.lost.push(down);
        },
      },
    });
    this.transport.listen((error) => assert.equal(error, undefined));
  }

  /** Sends heartbeats from now on. */
  lead(): void {
    let readRound = 0;
    this.clock.every(HEARTBEAT_MS, () => {
      readRound += 1;
      const heartbeat = { kind: "heartbeat", commitIndex: 0, readRound, time: 0 } as const;
      const others = [1, 2, 3].filter((id) => id !== this.id);
      this.transport.send(others.map((id) => envelope(this.id, id, heartbeat)));
    });
  }

  #take(message: PeerMessage): void {
    assert.ok(message.kind === "raft");
    const { from, message: content } = message.envelope;
    this.heardAtMs.set(from, this.#scheduler.nowMs);
    if (content.kind !== "heartbeat") return;
    this.rounds.push(content.readRound);
    const answer = { kind: "heartbeat-response", readRound: content.readRound } as const;
    this.transport.send([envelope(this.id, from, answer)]);
  }
}

class World {
  readonly scheduler = new Scheduler();
  readonly network = new VirtualNetwork(this.scheduler);
  readonly peers: Peer[];

  /** `before` runs after the hosts exist and before the first connection. */
  constructor(before: (network: VirtualNetwork) => void = () => undefined) {
    this.peers = [1, 2, 3].map((id) => new Peer(this, id));
    before(this.network);
    for (const peer of this.peers) peer.transport.setMembers(MEMBERS);
  }

  /** Starts a new process in place of one that ended. */
  restart(id: number): Peer {
    const peer = new Peer(this, id);
    this.peers[id - 1] = peer;
    peer.transport.setMembers(MEMBERS);
    return peer;
  }

  peer(id: number): Peer {
    const peer = this.peers.find((each) => each.id === id);
    assert.ok(peer !== undefined);
    return peer;
  }

  /** Loses everything from `from` to `to`, but not in the other direction. */
  cut(from: number, to: number): void {
    this.network.cut(addressOf(from), addressOf(to));
  }

  /**
   * Runs until `holds` returns true, or for at most `limitMs`. Returns the duration in
   * milliseconds.
   */
  until(holds: () => boolean, limitMs = 60_000): number {
    const startMs = this.scheduler.nowMs;
    this.scheduler.runWhile(() => !holds() && this.scheduler.nowMs < startMs + limitMs);
    return this.scheduler.nowMs - startMs;
  }
}

function addressOf(id: number): string {
  return `node-${id}:9000`;
}

const MEMBERS: readonly Member[] = [1, 2, 3].map((id) => ({
  id,
  incarnation: 0,
  role: "voter",
  peerAddress: addressOf(id),
  clientAddress: "",
}));

const isLinked = ({ linked }: Peer): boolean => linked.size === 2;

test("three nodes find each other within milliseconds, and stay", () => {
  const world = new World();
  assert.ok(world.until(() => world.peers.every(isLinked)) < 10);
  world.peer(1).lead();
  world.scheduler.runFor(60_000);
  assert.deepEqual(
    world.peers.map(({ lost }) => lost),
    [[], [], []],
  );
  const { rounds } = world.peer(2);
  assert.deepEqual(
    rounds,
    Array.from({ length: rounds.length }, (_, at) => at + 1),
  );
});

/**
 * Cuts the link between a leader and a follower. Returns how long each direction takes to recover.
 */
function outage(
  seed: number,
  isOneWay: boolean,
): { readonly first: number; readonly both: number } {
  const random = new SeededRandom(seed);
  const world = new World();
  world.until(() => world.peers.every(isLinked));
  const leader = world.peer(1);
  const follower = world.peer(2);
  leader.lead();
  world.scheduler.runFor(2_000 + random.below(1_000));
  if (!isOneWay) world.cut(1, 2);
  world.cut(2, 1);
  world.scheduler.runFor(1_000 + random.below(8_000));
  world.network.heal();
  const healedMs = world.scheduler.nowMs;
  const isHeard = (peer: Peer, from: number) => (peer.heardAtMs.get(from) ?? 0) > healedMs + 1;
  const first = world.until(() => isHeard(leader, 2) || isHeard(follower, 1));
  const both = world.until(() => isHeard(leader, 2) && isHeard(follower, 1));
  return { first, both };
}

test("after an outage a node that is heard is spoken to within two heartbeats", () => {
  for (let seed = 1; seed <= 15; seed += 1) {
    const { first, both } = outage(seed, false);
    assert.ok(first <= 1_100, `seed ${seed}: nothing was heard for ${first} ms`);
    // The connection takes up to two heartbeat intervals, and then the next heartbeat uses it.
    assert.ok(both <= 3 * HEARTBEAT_MS + 5, `seed ${seed}: one way alone for ${both} ms`);
  }
});

test("a connection that was cut in one direction alone is back within a second", () => {
  for (let seed = 1; seed <= 15; seed += 1) {
    const { both } = outage(seed, true);
    assert.ok(both <= 1_000, `seed ${seed}: one way alone for ${both} ms`);
  }
});

test("a node knows that a member it hears does not hear it", () => {
  const world = new World();
  world.until(() => world.peers.every(isLinked));
  world.peer(1).lead();
  world.scheduler.runFor(3_000);
  const { transport } = world.peer(2);
  assert.equal(transport.reaches(1), true);
  world.cut(2, 1);
  assert.ok(world.until(() => !transport.reaches(1)) <= 2_000);
  world.network.heal();
  assert.ok(world.until(() => transport.reaches(1)) <= 1_000);
});

test("a stall of a process costs it no connection, and neither does a slow network", () => {
  const world = new World((network) => {
    network.delayMs = 150;
  });
  world.until(() => world.peers.every(isLinked));
  world.peer(1).lead();
  for (let stall = 1; stall <= 20; stall += 1) {
    world.peer((stall % 3) + 1).clock.stall(world.scheduler.nowMs + 137 * stall);
    world.scheduler.runFor(2_950);
  }
  assert.deepEqual(
    world.peers.map(({ lost }) => lost),
    [[], [], []],
  );
});

for (const refusesUpgrades of [false, true]) {
  const carrier = refusesUpgrades ? "POSTs" : "streams";
  test(`Nodes with round trips of 2 s connect by ${carrier}, and stay connected`, () => {
    const world = new World((network) => {
      network.delayMs = 1_000;
      network.refusesUpgrades = refusesUpgrades;
    });
    world.until(() => world.peers.every(isLinked));
    assert.ok(world.peers.every(isLinked));
    world.peer(1).lead();
    world.scheduler.runFor(60_000);
    const { transport } = world.peer(2);
    assert.ok(world.until(() => !transport.reaches(1), 10_000) >= 10_000);
    assert.deepEqual(
      world.peers.flatMap(({ lost }) => lost),
      [],
    );
  });
}

test("A long outage does not slow down the next connection", () => {
  for (let outageMs = 20_000; outageMs < 60_000; outageMs += 3_700) {
    const world = new World();
    world.until(() => world.peers.every(isLinked));
    world.cut(1, 2);
    world.cut(2, 1);
    world.scheduler.runFor(outageMs);
    world.network.heal();
    assert.ok(world.until(() => world.peers.every(isLinked)) <= 1_500, `after ${outageMs} ms`);
  }
});

test("where upgrades are refused POSTs carry the messages, until an upgrade succeeds", () => {
  const world = new World((network) => {
    network.refusesUpgrades = true;
  });
  assert.ok(world.until(() => world.peers.every(isLinked)) < 1_000);
  world.peer(1).lead();
  world.scheduler.runFor(10_000);
  world.network.refusesUpgrades = false;
  world.scheduler.runFor(10_000);
  assert.deepEqual(
    world.peers.map(({ lost }) => lost),
    [[], [], []],
  );
  const { rounds } = world.peer(2);
  assert.ok(rounds.length > 390, `${rounds.length} heartbeats in 20 s`);
  assert.deepEqual(
    rounds,
    rounds.toSorted((a, b) => a - b),
    "none overtakes another",
  );
  assert.equal(new Set(rounds).size, rounds.length, "none comes twice");
});

test("a process that was killed is called again as soon as it is back", () => {
  const world = new World();
  world.until(() => world.peers.every(isLinked));
  world.peer(1).lead();
  world.scheduler.runFor(1_000);
  const killed = world.peer(2);
  killed.transport.close(() => undefined);
  world.until(() => !world.peer(1).linked.has(2));
  world.scheduler.runFor(5_000);
  const again = world.restart(2);
  assert.ok(world.until(() => again.linked.size === 2 && world.peer(1).linked.has(2)) < 10);
});
