import assert from "node:assert/strict";
import { test } from "node:test";
import type { ReplicaStatus } from "../../gateway.ts";
import { type PortClient, PortNode } from "../testing/ports.ts";
import { encode } from "../testing/talker.ts";

const DOWN = "-LOADING no leader can be reached; nothing was done\r\n";
const INCR = encode(["INCR", "a"]);

function start(hasSentinel: boolean): PortNode {
  return new PortNode(1, hasSentinel);
}

/** Returns the replies to commands that wait for a leader in vain. */
async function inVain(node: PortNode, client: PortClient, commands = INCR): Promise<string> {
  node.setLeader(false);
  const early = await client.say(commands);
  node.gateway.clock.advance(2_000);
  return early + (await client.say());
}

test("a node with a Sentinel port closes a connection after its last LOADING", async () => {
  const others = [
    ["GET", "a"],
    ["EVAL", "return 1", "0"],
    ["BLPOP", "b", "0"],
  ];
  for (const words of others) {
    const node = start(true);
    const idle = node.atRedis();
    const client = node.atRedis();
    const replies = await inVain(node, client, encode(words) + INCR + encode(["PING"]));
    assert.equal(replies, `${DOWN}${DOWN}+PONG\r\n`, words[0]);
    assert.equal(client.isEnded, true, words[0]);
    assert.equal(await idle.command("PING"), "+PONG\r\n");
    assert.equal(idle.isEnded, false);
  }
});

test("a blocked client of a node that is cut off is sent away, too", async () => {
  const node = start(true);
  const client = node.atRedis();
  await client.command("BLPOP", "b", "0");
  node.setLeader(false);
  node.gateway.clock.advance(5_000);
  assert.equal(await client.say(), "");
  node.gateway.clock.advance(5_000);
  assert.equal(await client.say(), DOWN);
  assert.equal(client.isEnded, true);
});

test("without a Sentinel port, only an address that has asked for the master is sent away", async () => {
  const node = start(false);
  await node.atRedis("10.0.0.1").command("SENTINEL", "get-master-addr-by-name", "mymaster");
  await node.atRedis("10.0.0.2").command("SENTINEL", "MASTERS");
  const clients = ["10.0.0.1", "10.0.0.2", "10.0.0.3"].map((host) => node.atRedis(host));
  for (const client of clients) assert.equal(await inVain(node, client), DOWN);
  assert.deepEqual(
    clients.map(({ isEnded }) => isEnded),
    [true, true, false],
  );
});

test("a tracking or subscribed connection stays open after LOADING", async () => {
  for (const words of [
    ["CLIENT", "TRACKING", "ON"],
    ["SUBSCRIBE", "news"],
  ]) {
    const node = start(true);
    const client = node.atRedis();
    await client.say(encode(["HELLO", "3"]) + encode(words));
    assert.equal(await inVain(node, client), DOWN);
    assert.equal(client.isEnded, false, words[0]);
  }
});

test("A connection stays open after LOADING until its WATCH has ended", async () => {
  const node = start(true);
  const client = node.atRedis();
  await client.command("WATCH", "k");
  assert.equal(await inVain(node, client), DOWN);
  assert.equal(client.isEnded, false);
  await client.command("UNWATCH");
  assert.equal(client.isEnded, true);
});

test("a connection stays open after LOADING until its last command is whole", async () => {
  const node = start(true);
  const client = node.atRedis();
  assert.equal(await inVain(node, client, INCR + INCR.slice(0, 4)), DOWN);
  assert.equal(await client.say(INCR.slice(4) + encode(["MULTI"])), `${DOWN}+OK\r\n`);
  assert.equal(client.isEnded, false);
  assert.equal(await client.say(INCR + encode(["EXEC"])), `+QUEUED\r\n${DOWN}`);
  assert.equal(client.isEnded, true);
});

test("a client that has switched its replies off is not sent away", async () => {
  const node = start(true);
  const client = node.atRedis();
  assert.equal(await inVain(node, client, encode(["CLIENT", "REPLY", "OFF"]) + INCR), "");
  assert.equal(client.isEnded, false);
});

test("LOADING closes nothing while the node has a leader", async () => {
  const node = start(true);
  const client = node.atRedis();
  node.gateway.writeOutcome = { kind: "not-applied", reason: "disputed", leader: undefined };
  assert.match(await client.say(INCR), /^-LOADING/u);
  assert.equal(client.isEnded, false);
});

const ASK = ["SENTINEL", "get-master-addr-by-name", "mymaster"];
const HUNG = { isLagging: true, lagMs: 10_000 };

/** The node has a leader, but has applied nothing for ten seconds, and its reads time out. */
function failReads({ gateway }: PortNode, status: Partial<ReplicaStatus>): void {
  gateway.ready = false;
  gateway.statusOverrides = status;
  gateway.readOutcome = { kind: "refused", reason: "timeout", leader: undefined };
  gateway.clock.advance(10_000);
}

test("A node that is stuck sends its clients away, and does not name itself to them", async () => {
  for (const status of [HUNG, { isLagUnknown: true }, { state: "fenced" }] as const) {
    for (const hasSentinel of [true, false]) {
      const node = start(hasSentinel);
      const asker = node.atRedis();
      const direct = node.atRedis("10.0.0.2");
      const watching = node.atRedis();
      await asker.command(...ASK);
      await watching.command("WATCH", "k");
      failReads(node, status);
      assert.equal(await asker.command("PING"), "+PONG\r\n");
      assert.equal(asker.isEnded, false);
      for (const client of [asker, direct, watching]) await client.command("GET", "a");
      const ends = [asker.isEnded, direct.isEnded, watching.isEnded];
      assert.deepEqual(ends, [true, hasSentinel, false]);
      assert.match(await node.atRedis().command(...ASK), /^-CLUSTERDOWN this node does not keep/u);
    }
  }
});

test("A node of a slow cluster keeps its clients, even if a read times out", async () => {
  const node = start(true);
  const client = node.atRedis();
  failReads(node, { isLagging: true, isLagUnknown: true, lagMs: 6_000 });
  await client.say(INCR);
  node.gateway.clock.advance(6_000);
  assert.match(await client.command("GET", "a"), /^-LOADING/u);
  assert.match(await client.command(...ASK), /^\*2/u);
  assert.equal(client.isEnded, false);
});

test("A read that times out names its cause, whatever the command", async () => {
  const commands = ["GET a", "KEYS *", "SUNION a b", "BLPOP a 0", "XREAD BLOCK 0 STREAMS a $"];
  for (const [status, cause] of [
    [HUNG, /^-LOADING this node lags/u],
    [{}, /^-LOADING this node has a leader, but/u],
    [{ leaderId: 0 }, /^-LOADING no leader/u],
  ] as const) {
    const node = start(false);
    const blocked = node.atRedis();
    await blocked.command("BLPOP", "b", "0");
    failReads(node, status);
    for (const command of commands) {
      const client = node.atRedis();
      const early = await client.say(`${command}\r\n`);
      node.gateway.clock.runSoon();
      assert.match(early + (await client.say()), cause, command);
    }
    node.gateway.clock.advance(5_000);
    assert.match(await blocked.say(), cause);
  }
});

test("a node that stops answers all that it has received, and reads no more", async () => {
  const node = start(false);
  const client = node.atRedis();
  node.gateway.isHolding = true;
  await client.say(INCR);
  await client.say(encode(["GET", "a"]) + INCR);
  client.connection.drain();
  assert.deepEqual([client.isPaused, client.isEnded], [true, false]);
  node.gateway.isHolding = false;
  node.gateway.release();
  assert.equal(await client.say(), ":1\r\n$1\r\n1\r\n:2\r\n");
  assert.equal(client.isEnded, true);
  assert.equal(await client.say(INCR), "");
  assert.equal(await node.atRedis().command("GET", "a"), "$1\r\n2\r\n");
});

test("a node that stops waits for the rest of a command or a transaction", async () => {
  const client = start(false).atRedis();
  await client.say(INCR.slice(0, 4));
  client.connection.drain();
  assert.equal(await client.say(INCR.slice(4) + encode(["MULTI"])), ":1\r\n+OK\r\n");
  assert.deepEqual([client.isPaused, client.isEnded], [false, false]);
  assert.equal(await client.say(INCR + encode(["EXEC"])), "+QUEUED\r\n*1\r\n:2\r\n");
  assert.equal(client.isEnded, true);
});

test("a node that stops closes idle and blocked connections at once", async () => {
  const node = start(false);
  const blocking = encode(["BLPOP", "b", "0"]);
  const idle = node.atRedis();
  const blocked = node.atRedis();
  const busy = node.atRedis();
  await blocked.say(blocking);
  node.gateway.isHolding = true;
  await busy.say(INCR + blocking);
  for (const { connection } of [idle, blocked, busy]) connection.drain();
  assert.deepEqual([idle.isEnded, blocked.isEnded, busy.isEnded], [true, true, false]);
  node.gateway.release();
  assert.equal(await busy.say(), ":1\r\n");
  assert.equal(busy.isEnded, true);
});

test("each kind of command gets LOADING, and its connection closes", async () => {
  const commands = [
    "GET a",
    "INCR a",
    "HGETALL h",
    "DBSIZE",
    "KEYS *",
    "FLUSHALL",
    "SUNIONSTORE a b",
    "BRPOP b 0",
    "XREAD BLOCK 0 STREAMS s $",
    "XREADGROUP GROUP g c BLOCK 0 STREAMS s >",
    "EVAL 'return 1' 0",
    "MULTI\r\nSET a 1\r\nPUBLISH a 1\r\nEXEC",
    "MULTI\r\nEVAL 'return 1' 0\r\nEXEC",
  ];
  for (const command of commands) {
    const node = start(true);
    const client = node.atRedis();
    const early = await inVain(node, client, `${command}\r\n`);
    // The reply of KEYS is sent in a later time slice.
    node.gateway.clock.runSoon();
    const replies = early + (await client.say());
    assert.equal(replies.slice(replies.indexOf("-")), DOWN, command);
    assert.equal(client.isEnded, true, command);
  }
});

test("UNCERTAIN and the errors of scripts and Sentinels stay", async () => {
  const node = start(true);
  const client = node.atRedis();
  const own = DOWN.replace("LOADING", "CLUSTERDOWN");
  const script = `return redis.error_reply('${own.slice(1, -2)}')`;
  assert.equal(await client.command("EVAL", script, "0"), own);
  node.gateway.writeOutcome = { kind: "unknown", reason: "timeout" };
  assert.match(await client.say(INCR), /^-UNCERTAIN /u);
  node.setLeader(false);
  node.gateway.clock.advance(5_000);
  for (const asker of [client, node.atSentinel()]) {
    assert.match(await asker.command(...ASK), /^-CLUSTERDOWN /u);
  }
});
