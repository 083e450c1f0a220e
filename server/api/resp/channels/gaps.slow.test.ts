/** Tests which subscribers of node 1 are disconnected after a fault. Node 2 has the publishers. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { PortNode } from "../testing/ports.ts";
import { Wires } from "../testing/wires.ts";

const OF_MESSAGES = ["SUBSCRIBE news", "SSUBSCRIBE news", "PSUBSCRIBE *"];
const OF_EVENTS = ["PSUBSCRIBE *", "SUBSCRIBE __keyevent@0__:set", "PSUBSCRIBE __key*__:*"];
const OF_BOTH = [...new Set([...OF_MESSAGES, ...OF_EVENTS])];
const TRANSACTION = "MULTI\r\nSET a 1\r\nPUBLISH news hi\r\nEXEC";
const SCRIPT = `EVAL "redis.call('publish','news','hi')" 0`;

async function start(hasSentinel = true) {
  const one = new PortNode(1, hasSentinel);
  const two = new PortNode(2, false);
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
  const stopTwo = (): void => {
    two.service.drained();
    wires.deliver();
    loseTwo();
  };
  const ended = (): readonly string[] => {
    wires.deliver();
    return [...clients].filter(([, { isEnded }]) => isEnded).map(([command]) => command);
  };
  return { one, two, wires, publish, loseTwo, stopTwo, ended };
}

async function sendUncertain(node: PortNode, commands: string): Promise<void> {
  const unknown = { kind: "unknown", reason: "leadership-lost" } as const;
  node.gateway.readOutcome = { kind: "refused", reason: "timeout", leader: undefined };
  node.gateway.writeOutcome = commands.startsWith("EVAL") ? undefined : unknown;
  node.gateway.losesEffects = true;
  assert.match(await node.atRedis().say(`${commands}\r\n`), /-UNCERTAIN/u);
}

async function settle(node: PortNode): Promise<void> {
  node.setLeader(true);
  node.gateway.clock.advance(1_000);
  await new Promise(setImmediate);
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
      two.gateway.clock.advance(1_000);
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
    name: "the crash of a node before its first message has arrived",
    disconnects: OF_MESSAGES,
    cause: ({ loseTwo }) => loseTwo(),
  },
  {
    name: "the removal of a node that still runs",
    disconnects: OF_MESSAGES,
    cause: ({ one }) => one.channels.others.removed(2),
  },
  {
    name: "the planned stop of a node that has published without the subscriptions",
    disconnects: OF_MESSAGES,
    cause: ({ two, publish, stopTwo }) => {
      two.channels.others.receiving(1, false);
      publish();
      stopTwo();
    },
  },
  {
    name: "the planned stop of a node with an unsettled transaction",
    disconnects: OF_MESSAGES,
    cause: async ({ two, stopTwo }) => {
      await sendUncertain(two, TRANSACTION);
      stopTwo();
    },
  },
  {
    name: "uncertain writes without messages",
    disconnects: [],
    cause: async ({ two }) => {
      await sendUncertain(two, "MULTI\r\nSET a publish\r\nEXEC");
      await sendUncertain(two, "MULTI\r\nSET a 1\r\nSUNIONSTORE b c\r\nEXEC");
      await settle(two);
    },
  },
  {
    name: "a planned restart, and a script's message right after it",
    disconnects: [],
    cause: async ({ wires, stopTwo }) => {
      stopTwo();
      const restarted = new PortNode(2, false);
      wires.join(2, restarted);
      wires.connect(2, 1);
      await restarted.atRedis().say(`${SCRIPT}\r\n`);
      wires.connect(1, 2);
    },
  },
  {
    name: "the planned stop and the removal of a node with publishers",
    disconnects: [],
    cause: ({ one, publish, stopTwo }) => {
      publish();
      stopTwo();
      one.channels.others.removed(2);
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
  const effect = disconnects.length > 0 ? "subscribers are disconnected" : "subscribers stay";
  test(`after ${name}, ${effect}`, async () => {
    const nodes = await start();
    await cause(nodes);
    assert.deepEqual(nodes.ended(), disconnects);
  });
}

test("a node that is cut off keeps the subscribers that know no other node", async () => {
  const { one, ended } = await start(false);
  one.setLeader(false);
  one.channels.others.sending(2, "closed");
  one.gateway.clock.advance(3_000);
  assert.deepEqual(ended(), []);
});

test("the report of a gap waits for room, and the connection stays", async () => {
  const { two, wires, publish, ended } = await start();
  wires.room = 0;
  publish();
  two.gateway.clock.advance(1_000);
  assert.equal(wires.renewed, 0);
  wires.room = 1;
  two.gateway.clock.advance(1_000);
  assert.deepEqual(ended(), OF_MESSAGES);
});

test("an uncertain write with messages is a gap at every node once it is settled", async () => {
  for (const commands of [TRANSACTION, SCRIPT]) {
    const { two, ended } = await start();
    const local = two.atRedis();
    await local.command("SUBSCRIBE", "news");
    await sendUncertain(two, commands);
    assert.deepEqual([ended(), local.isEnded], [[], false]);
    await settle(two);
    assert.deepEqual([ended(), local.isEnded], [OF_MESSAGES, true], commands);
  }
});

test("the return or the removal of a lost node is another gap", async () => {
  for (const isRemoved of [false, true]) {
    const { one, loseTwo } = await start();
    loseTwo();
    const client = one.atRedis();
    await client.command("SUBSCRIBE", "news");
    assert.equal(client.isEnded, false);
    if (isRemoved) one.channels.others.removed(2);
    else one.channels.others.receiving(2, true);
    assert.equal(client.isEnded, true);
  }
});
