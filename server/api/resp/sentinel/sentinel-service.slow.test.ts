import assert from "node:assert/strict";
import { test } from "node:test";
import { asNode, changeSystem, type Decide } from "../../access/system-change.ts";
import { newToken } from "../../access/token.ts";
import { issue, requireTokens, type TokenRefusal } from "../../access/tokens.ts";
import { PortNode } from "../testing/ports.ts";
import { ASK, Cluster, STEP_MS } from "../testing/sentinels.ts";
import { encode } from "../testing/talker.ts";

function switched(from: number, to: number): string {
  return (
    encode(["message", "+sdown", `master mymaster node${from} 6379`]) +
    encode(["message", "+switch-master", `mymaster node${from} 6379 node${to} 6379`])
  );
}

test("all Sentinels name one master, and list each other", async () => {
  const cluster = new Cluster();
  assert.deepEqual(await cluster.named([1, 2, 3]), [3, 3, 3]);
  const client = cluster.node(1).atSentinel();
  assert.equal(await client.command(...ASK), encode(["node3", "6379"]));
  const listed = await client.command("SENTINEL", "SENTINELS", "mymaster");
  assert.deepEqual(listed.match(/node\d|26379|s_down/gu), ["node3", "26379", "node2", "26379"]);
  assert.equal(await client.command("SENTINEL", "REPLICAS", "mymaster"), "*0\r\n");
});

test("the port says that it is a Sentinel, and knows one master", async () => {
  const client = new Cluster().node(1).atSentinel();
  const info = await client.command("INFO");
  assert.match(info, /\r\nredis_mode:sentinel\r\n/u);
  assert.match(info, /master0:name=mymaster,status=ok,address=node3:6379,slaves=0,sentinels=3/u);
  assert.equal(await client.command("ROLE"), `*2\r\n$8\r\nsentinel\r\n${encode(["mymaster"])}`);
  assert.match(await client.command("HELLO"), /^\*12\r\n.*mode\r\n\$8\r\nsentinel\r\n/su);
  assert.equal(await client.command("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "kv"), "*-1\r\n");
  assert.match(await client.command("SENTINEL", "MASTER", "kv"), /^-ERR No such master/u);
});

test("the port takes no data commands, and shares no messages with the Redis port", async () => {
  const node = new Cluster([1]).node(1);
  const client = node.atSentinel();
  for (const name of ["GET", "SET", "PUBLISH", "EVAL", "MULTI", "SELECT", "CONFIG", "FLUSHALL"]) {
    assert.match(await client.command(name, "a", "0"), /^-ERR unknown command/u, name);
  }
  await client.command("PSUBSCRIBE", "*");
  const writer = node.atRedis();
  await writer.command("CONFIG", "SET", "notify-keyspace-events", "KEA");
  assert.equal(await writer.command("PUBLISH", "+switch-master", "forged"), ":0\r\n");
  assert.equal(await writer.command("SET", "a", "1"), "+OK\r\n");
  node.gateway.clock.advance(100);
  assert.equal(await client.say(), "");
});

test("The port accepts the user default while no token is needed", async () => {
  const client = new Cluster([1]).node(1).atSentinel();
  assert.equal(await client.command("AUTH", "default", "old-password"), "+OK\r\n");
  assert.match(await client.command("HELLO", "3", "AUTH", "default", ""), /sentinel/u);
});

test("the port needs a token, and any token may subscribe there", async () => {
  const node = new Cluster([1]).node(1);
  const change = (decide: Decide<TokenRefusal>) =>
    new Promise((resolve) => changeSystem(asNode(node.gateway), true, decide, resolve));
  const token = newToken();
  await change(issue(newToken(), { name: "root", admin: true }, 0, () => {}));
  await change(issue(token, { name: "a", roles: [{ prefix: "a:", may: ["read"] }] }, 0, () => {}));
  await change(requireTokens(true));
  const client = node.atSentinel();
  for (const words of [ASK, ["INFO"], ["SUBSCRIBE", "+sdown"]]) {
    assert.match(await client.command(...words), /^-NOAUTH/u);
  }
  await client.command("AUTH", token);
  assert.equal(await client.command(...ASK), encode(["node1", "6379"]));
  assert.match(await client.command("PSUBSCRIBE", "*"), /psubscribe/u);
  const atRedis = node.atRedis();
  await atRedis.command("AUTH", token);
  assert.match(await atRedis.command("PSUBSCRIBE", "*"), /^-NOPERM/u);
});

const FAULTS: readonly (readonly [string, (cluster: Cluster) => void, withinMs: number])[] = [
  ["is killed", (cluster) => cluster.kill(3), 1_000],
  ["hangs", (cluster) => cluster.halted.add(3), 3_000],
  ["loses its leader", (cluster) => cluster.node(3).setLeader(false), 3_000],
  ["stops", (cluster) => cluster.node(3).service.sentinel?.choice.leave(), STEP_MS],
];

for (const [fault, happen, withinMs] of FAULTS) {
  test(`a master that ${fault} is replaced once, and the next one stays`, async () => {
    const cluster = new Cluster();
    const subscribers = [await cluster.subscriber(1), await cluster.subscriber(2)];
    happen(cluster);
    cluster.pass(withinMs);
    for (const subscriber of subscribers) assert.equal(await subscriber.say(), switched(3, 2));
    cluster.start(3);
    assert.deepEqual(await cluster.named([1, 2, 3]), [2, 2, 2]);
    cluster.pass(10_000);
    for (const subscriber of subscribers) assert.equal(await subscriber.say(), "");
  });
}

test("a master that wakes up follows the choice of the others", async () => {
  const cluster = new Cluster();
  cluster.halted.add(3);
  cluster.pass(5_000);
  cluster.halted.delete(3);
  cluster.pass(1_000);
  assert.deepEqual(await cluster.named([1, 2, 3]), [2, 2, 2]);
});

test("a library that depends on one Sentinel is never told that Sentinel's node", async () => {
  const cluster = new Cluster();
  for (const library of ["node-redis", "go-redis(,go1.26)", "rueidis", "Lettuce"]) {
    assert.deepEqual(await cluster.named([1, 2, 3], library), [3, 3, 2], library);
  }
  const ofDeputy = await cluster.client(3, "node-redis");
  await ofDeputy.command("PSUBSCRIBE", "[-+]sdown");
  const ofMaster = await cluster.subscriber(3);
  cluster.halted.add(2);
  cluster.pass(3_000);
  const event = ["pmessage", "[-+]sdown", "+sdown", "master mymaster node2 6379"];
  assert.equal(await ofDeputy.say(), encode(event));
  assert.equal(await ofMaster.say(), "");
  cluster.start(2);
  cluster.pass(1_000);
  assert.deepEqual(await cluster.named([3], "node-redis"), [1]);
});

const HARMLESS: readonly (readonly [string, (cluster: Cluster) => void])[] = [
  ["the loss of another node", (cluster) => cluster.kill(1)],
  [
    "a broken link between the master and its successor",
    ({ wires }) => {
      wires.loses = (from, to) => from + to === 5;
    },
  ],
  [
    "a long election",
    (cluster) => {
      for (const id of [1, 2, 3]) cluster.node(id).setLeader(false);
      cluster.pass(10_000);
      for (const id of [1, 2, 3]) {
        cluster.node(id).setLeader(true);
        cluster.pass(500);
      }
    },
  ],
  [
    "long work of the master",
    (cluster) => {
      cluster.halted.add(3);
      for (let longWorkMs = 500; longWorkMs <= 10_000; longWorkMs += 500) {
        for (const id of [1, 2]) Object.assign(cluster.node(id).gateway, { longWorkMs });
        cluster.pass(500);
      }
      cluster.halted.delete(3);
    },
  ],
  [
    "a leader that is cut off and steps down late",
    (cluster) => {
      cluster.wires.loses = (from, to) => from === 2 || to === 2;
      for (const id of [1, 3]) cluster.node(2).channels.others.receiving(id, false);
      cluster.pass(2_000);
      cluster.node(2).setLeader(false);
      cluster.pass(10_000);
      cluster.wires.loses = () => false;
      for (const id of [1, 3]) cluster.wires.connect(id, 2);
      cluster.node(2).setLeader(true);
    },
  ],
];

for (const [event, happen] of HARMLESS) {
  test(`the master stays after ${event}`, async () => {
    const cluster = new Cluster();
    const subscribers = [await cluster.subscriber(2), await cluster.subscriber(3)];
    happen(cluster);
    cluster.pass(10_000);
    assert.deepEqual(await cluster.named([2, 3]), [3, 3]);
    for (const subscriber of subscribers) assert.equal(await subscriber.say(), "");
  });
}

test("a Sentinel answers during an election, but not when it has long had no leader", async () => {
  const cluster = new Cluster();
  const client = cluster.node(1).atSentinel();
  cluster.node(1).setLeader(false);
  cluster.pass(1_000);
  assert.equal(await client.command(...ASK), encode(["node3", "6379"]));
  cluster.pass(1_000);
  for (const words of [ASK, ["SENTINEL", "MASTER", "mymaster"], ["SENTINEL", "MASTERS"]]) {
    assert.match(await client.command(...words), /^-CLUSTERDOWN/u);
  }
});

test("only nodes with a Sentinel port are named, down to the last one", async () => {
  const cluster = new Cluster([1, 2, 3], [1, 2]);
  assert.deepEqual(await cluster.named([1, 2]), [2, 2]);
  const subscriber = await cluster.subscriber(1);
  cluster.kill(2);
  cluster.pass(5_000);
  assert.equal(await subscriber.say(), switched(2, 1));
});

test("a node that knows no address of its own names the host that was reached", async () => {
  const client = new PortNode(1, true, "0.0.0.0").atSentinel();
  assert.equal(await client.command(...ASK), encode(["10.0.0.9", "6379"]));
});

test("INFO, ROLE and SENTINEL agree that a leader has no replicas", async () => {
  const node = new PortNode(1, false);
  const follower = {
    id: 2,
    state: "replicate",
    matchIndex: 0,
    nextIndex: 1,
    active: true,
  } as const;
  node.gateway.statusOverrides = { role: "leader", progress: [follower] };
  const client = node.atRedis();
  assert.match(await client.command("INFO", "replication"), /\r\nconnected_slaves:0\r\n/u);
  assert.match(await client.command("ROLE"), /\*0\r\n$/u);
  assert.equal(await client.command("SENTINEL", "REPLICAS", "mymaster"), "*0\r\n");
});

test("The Sentinel port tracks no keys, and neither lists nor kills Redis clients", async () => {
  const node = new PortNode(1, true);
  const client = node.atSentinel();
  await client.command("HELLO", "3");
  assert.equal(await client.command("CLIENT", "TRACKING", "ON", "BCAST"), "+OK\r\n");
  assert.deepEqual(
    node.service.clients.map(({ session }) => session?.tracking),
    [undefined],
  );
  for (const words of [["LIST"], ["KILL", "TYPE", "normal"]]) {
    assert.match(await client.command("CLIENT", ...words), /^-ERR unknown subcommand/u);
  }
});
