/** Redis clients of a simulated cluster that loses its leader. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeWords } from "../judges/redis/reply.ts";
import { calmCluster, loseLeader, nextLeader } from "./failover/calm-cluster.ts";
import type { Cluster } from "./simulation/cluster.ts";
import type { SimulatedNode } from "./simulation/node/node.ts";
import { connectTo } from "./simulation/node/redis-front.ts";

/** Returns a function that sends commands, and the replies until now. */
function connect(cluster: Cluster, { process }: SimulatedNode) {
  assert(process !== undefined);
  const heard = { text: "" };
  const connection = connectTo(process, cluster, {
    write: (text) => {
      heard.text += text;
      return true;
    },
    end: () => {},
    cutOff: () => assert.fail("the client reads everything"),
    pause: () => {},
    resume: () => {},
  });
  const send = (...commands: readonly (readonly string[])[]): void => {
    const bytes = Buffer.from(commands.map((words) => encodeWords(words)).join(""), "latin1");
    process.clock.deliver(() => connection.receive(bytes));
  };
  return { heard, send };
}

/** Cuts or mends the links of one node, or all. */
function switchLinks({ network, nodes }: Cluster, how: "cut" | "mend", only?: SimulatedNode): void {
  for (const from of nodes) {
    for (const to of nodes) {
      const isMeant = only === undefined || from === only || to === only;
      if (from !== to && isMeant) network[how](from.id, to.id);
    }
  }
}

test("a write of a leader that was replaced is done by the next one, once", () => {
  const cluster = calmCluster(1);
  const leader = nextLeader(cluster);
  cluster.scheduler.runFor(2_000);
  const { heard, send } = connect(cluster, leader);
  // The leader has it in its log, but cannot send it any more.
  switchLinks(cluster, "cut", leader);
  send(["INCR", "n"]);
  nextLeader(cluster, leader);
  assert.equal(heard.text, "");
  switchLinks(cluster, "mend");
  cluster.scheduler.runFor(1_000);
  send(["GET", "n"]);
  cluster.scheduler.runFor(100);
  assert.equal(heard.text, ":1\r\n$1\r\n1\r\n");
});

test("a write whose leader dies is done once, whether that leader had it or not", () => {
  const replies = new Set<string>();
  for (let seed = 1; seed <= 16; seed += 1) {
    const cluster = calmCluster(seed);
    const leader = nextLeader(cluster);
    cluster.scheduler.runFor(2_000);
    const follower = cluster.nodes.filter((node) => node !== leader)[seed % 2];
    assert(follower !== undefined);
    const { heard, send } = connect(cluster, follower);
    send(["INCR", "n"]);
    cluster.scheduler.runFor(seed / 4);
    loseLeader(cluster);
    replies.add(heard.text.slice(0, 20));
    heard.text = "";
    send(["GET", "n"]);
    cluster.scheduler.runFor(100);
    assert.equal(heard.text, "$1\r\n1\r\n", `seed ${seed}`);
  }
  assert.deepEqual(replies, new Set([":1\r\n"]));
});

test("nobody notices that there was no majority for a moment", () => {
  const cluster = calmCluster(2);
  nextLeader(cluster);
  cluster.scheduler.runFor(2_000);
  const clients = cluster.nodes.map((node) => connect(cluster, node));
  switchLinks(cluster, "cut");
  cluster.scheduler.runFor(1_000);
  for (const [at, { send }] of clients.entries()) send(["SET", `k${at}`, "v"], ["GET", `k${at}`]);
  cluster.scheduler.runFor(1_700);
  switchLinks(cluster, "mend");
  cluster.scheduler.runFor(2_000);
  for (const { heard } of clients) assert.equal(heard.text, "+OK\r\n$1\r\nv\r\n");
});

test("a node that is cut off answers a long pipeline in some three seconds, then at once", () => {
  const cluster = calmCluster(3);
  nextLeader(cluster);
  cluster.scheduler.runFor(2_000);
  switchLinks(cluster, "cut");
  cluster.scheduler.runFor(3_000);
  const pipeline = Array.from({ length: 50 }, () => [
    ["SET", "k", "v"],
    ["GET", "k"],
  ]).flat();
  for (const node of cluster.nodes) {
    const { heard, send } = connect(cluster, node);
    send(...pipeline);
    cluster.scheduler.runFor(3_500);
    assert.equal(heard.text.match(/LOADING/gu)?.length, 100);
    const next = connect(cluster, node);
    next.send(["SET", "k", "v"]);
    cluster.scheduler.runFor(200);
    assert.match(next.heard.text, /^-LOADING /u);
  }
});
