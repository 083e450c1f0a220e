/** Tests which messages arrive if they were sent before a machine or its disk was replaced. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { TransportEvents } from "../../../../server/replica/peer/index.ts";
import { Tally } from "../tally.ts";
import { fork } from "./chance.ts";
import { Scheduler } from "./scheduler.ts";
import { SimulatedClock } from "./simulated-clock.ts";
import { type Port, SimulatedNetwork } from "./simulated-network.ts";

const CALL_MS = 5;
const LATE_MS = 50;

class Links {
  readonly heard: string[] = [];
  readonly scheduler = new Scheduler();
  readonly network = new SimulatedNetwork(
    this.scheduler,
    fork(1, "network"),
    new Tally(),
    undefined,
  );

  constructor() {
    this.network.conduct = () => ({ isLost: false, delayMs: LATE_MS });
  }

  /** Opens a process of machine `id` with this disk. It knows machines 1 and 2. */
  open(id: number, disk: number): Port {
    const ignore = (): void => undefined;
    const events: TransportEvents = {
      message: (message) => {
        assert.ok(message.kind === "leader-question");
        this.heard.push(`disk ${disk} hears ${message.from}`);
      },
      snapshotReceived: ignore,
      snapshotSent: ignore,
      peerUp: ignore,
      refusedBy: ignore,
      claimed: ignore,
      peerDown: ignore,
    };
    const member = { term: 1, isFresh: false, configurationIndex: 0 };
    const port: Port = {
      id,
      address: `node${id}:1`,
      incarnation: disk,
      featureLevel: 3,
      events,
      isOpen: true,
      clock: new SimulatedClock(this.scheduler, { rate: 1, originMs: 0, guard: (run) => run() }),
      member: { ...member, checkMember: () => "member" },
      receiveSnapshot: () => assert.fail("no snapshot is sent here"),
      onSend: ignore,
      links: new Set(),
      members: new Map(),
      refusedBy: new Set(),
    };
    this.network.open(port);
    this.know(port, [1, 2]);
    this.scheduler.runFor(CALL_MS);
    return port;
  }

  know(port: Port, ids: readonly number[]): void {
    this.network.setMembers(port, new Map(ids.map((id) => [id, `node${id}:1`])));
  }

  /** The message arrives late enough for the test to change things before. */
  say(from: Port, to: number): void {
    const question = { kind: "leader-question", from: from.id, to, id: 1, text: "" } as const;
    assert.ok(this.network.post(from, to, question));
  }

  end(port: Port): void {
    this.network.closePort(port);
    this.scheduler.runFor(CALL_MS);
  }

  later(): readonly string[] {
    this.scheduler.runFor(2 * LATE_MS);
    return this.heard;
  }
}

test("what is on its way outlives both processes", () => {
  const links = new Links();
  const one = links.open(1, 10);
  const two = links.open(2, 20);
  links.say(one, 2);
  links.end(one);
  links.end(two);
  links.open(2, 20);
  links.open(1, 10);
  assert.deepEqual(links.later(), ["disk 20 hears 1"]);
});

test("a machine hears nothing that was meant for another disk under its name", () => {
  const links = new Links();
  const one = links.open(1, 10);
  const two = links.open(2, 20);
  links.say(one, 2);
  links.end(two);
  links.open(2, 21);
  assert.deepEqual(links.later(), []);
  links.say(one, 2);
  assert.deepEqual(links.later(), ["disk 21 hears 1"]);
});

test("who knows a member by its new disk hears nothing more of the old one", () => {
  const links = new Links();
  const one = links.open(1, 10);
  const two = links.open(2, 20);
  links.say(two, 1);
  links.end(two);
  links.open(2, 21);
  assert.deepEqual(links.later(), []);
  assert.ok(one.isOpen);
});

test("what a removed member said is not heard once it is added again", () => {
  const links = new Links();
  const one = links.open(1, 10);
  const two = links.open(2, 20);
  links.say(two, 1);
  links.know(one, [1]);
  links.know(one, [1, 2]);
  assert.deepEqual(links.later(), []);
});
