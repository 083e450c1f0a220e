/** Tests which subscribers of node 1 are disconnected after a fault. Node 2 has the publishers. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { PortNode } from "../testing/ports.ts";
import { Wires } from "../testing/wires.ts";

const OF_MESSAGES = ["SUBSCRIBE news", "SSUBSCRIBE news", "PSUBSCRIBE *"];
const OF_EVENTS = ["PSUBSCRIBE *", "SUBSCRIBE __keyevent@0__:set", "PSUBSCRIBE __key*__:*"];
const OF_BOTH = [...new Set([...OF_MESSAGES, ...OF_EVENTS])];

async function start(isSet: boolean, hasSentinel = true) {
  const one = new PortNode(1, hasSentinel);
  const two = new PortNode(2, false);
  if (isSet) await one.change({ outages: "redis" });
  const commands = [...OF_BOTH, "SUBSCRIBE __redis__:invalidate", "PING"];
  const clients = new Map(commands.map((command) => [command, one.atRedis()]));
  if (hasSentinel) clients.set("SUBSCRIBE +switch-master", one.atSentinel());
  for (const [command, client] of clients) await client.say(`${command}\r\n`);
  const wires = new Wires();
  wires.join(1, one);
  wires.join(2, two);
  wires.connect(1, 2);
  wires.connect(2, 1);
  wires.deliver();
  const publish = (): void => {
    two.channels.publish("channel", "news", "hi");
    wires.deliver();
  };
  const loseTwo = (): void => {
    one.channels.others.receiving(2, false);
    one.channels.others.sending(2, "closed");
    one.gateway.clock.advance(3_000);
  };
  const ended = (): readonly string[] => {
    wires.deliver();
    return [...clients].filter(([, { isEnded }]) => isEnded).map(([command]) => command);
  };
  return { one, two, wires, publish, loseTwo, ended };
}

interface Fault {
  readonly name: string;
  readonly disconnects: readonly string[];
  readonly cause: (nodes: Awaited<ReturnType<typeof start>>) => void | Promise<void>;
}

const FAULTS: readonly Fault[] = [
  {
    name: "a message that is lost with its connection",
    disconnects: OF_MESSAGES,
    cause: ({ wires, publish }) => {
      wires.loses = () => true;
      publish();
      wires.loses = () => false;
      wires.connect(2, 1);
    },
  },
  {
    name: "a message while the subscriptions are unknown",
    disconnects: OF_MESSAGES,
    cause: ({ two, wires, publish, ended }) => {
      two.channels.others.receiving(1, false);
      publish();
      wires.connect(2, 1);
      assert.deepEqual(ended(), [], "the gap is not over yet");
      wires.connect(1, 2);
    },
  },
  {
    name: "a message without room",
    disconnects: OF_MESSAGES,
    cause: ({ two, wires, publish }) => {
      wires.room = 1;
      publish();
      two.gateway.clock.advance(1_000);
    },
  },
  {
    name: "the crash of a node with publishers",
    disconnects: OF_MESSAGES,
    cause: ({ publish, loseTwo }) => {
      publish();
      loseTwo();
    },
  },
  {
    name: "a partition that lasts",
    disconnects: OF_BOTH,
    cause: ({ one, loseTwo }) => {
      one.setLeader(false);
      loseTwo();
    },
  },
  {
    name: "a change that the node cannot read",
    disconnects: OF_EVENTS,
    cause: async ({ one }) => {
      one.gateway.readOutcome = { kind: "refused", reason: "fenced", leader: undefined };
      await one.atRedis().command("SET", "a", "1");
    },
  },
  {
    name: "the crash and return of a node without publishers",
    disconnects: [],
    cause: ({ wires, loseTwo }) => {
      loseTwo();
      wires.connect(1, 2);
      wires.connect(2, 1);
    },
  },
  {
    name: "the planned stop of a node with publishers",
    disconnects: [],
    cause: ({ two, wires, publish, loseTwo }) => {
      publish();
      two.service.drained();
      wires.deliver();
      loseTwo();
    },
  },
  {
    name: "a message, an event and another subscription",
    disconnects: [],
    cause: async ({ one, publish }) => {
      publish();
      await one.atRedis().say("SET a 1\r\nSUBSCRIBE more\r\n");
    },
  },
];

for (const { name, disconnects, cause } of FAULTS) {
  const effect =
    disconnects.length > 0 ? "only outages=redis disconnects subscribers" : "subscribers stay";
  test(`after ${name}, ${effect}`, async () => {
    for (const isSet of [false, true]) {
      const nodes = await start(isSet);
      await cause(nodes);
      assert.deepEqual(nodes.ended(), isSet ? disconnects : []);
    }
  });
}

test("a node that is cut off keeps the subscribers that know no other node", async () => {
  const { one, loseTwo, ended } = await start(true, false);
  one.setLeader(false);
  loseTwo();
  assert.deepEqual(ended(), []);
});

test("a connection without room for the report of a gap is replaced", async () => {
  const { two, wires, publish } = await start(true);
  wires.room = 0;
  publish();
  two.gateway.clock.advance(1_000);
  assert.equal(wires.renewed, 1);
});
