import assert from "node:assert/strict";
import { test } from "node:test";
import { type PortClient, PortNode } from "../testing/ports.ts";
import { encode } from "../testing/talker.ts";
import { PIECE_BYTES } from "../wire/reply.ts";

const LOADING = "-LOADING no leader can be reached; nothing was done\r\n";
const DOWN = LOADING.replace("LOADING", "CLUSTERDOWN");
const FIRST_DOWN = LOADING.replace("LOADING", "CLUSTERDOWN:");
const INCR = "INCR n\r\n";
const LARGE = encode(["DEL", ...Array.from({ length: 700 }, (_, at) => `key${at}`)]);
const TRANSACTION = "MULTI\r\nINCR n\r\nEXEC\r\n";
const WRITES = [
  INCR,
  TRANSACTION,
  `EVAL "return redis.call('incr', 'n')" 0\r\n`,
  "SUNIONSTORE n a b\r\n",
  "BLPOP list 0\r\n",
  "XREADGROUP GROUP g c BLOCK 0 STREAMS s >\r\n",
  "FLUSHALL\r\n",
  "PUBLISH news hi\r\n",
];

async function start(hasSentinel = false) {
  const node = new PortNode(1, hasSentinel);
  const other = node.atRedis();
  await other.say("RPUSH list a\r\nXGROUP CREATE s g 0 MKSTREAM\r\nXADD s 1 f v\r\n");
  await other.command("SUBSCRIBE", "news");
  return { node, subscriber: other, client: node.atRedis() };
}

/** Lets the node's patience end, so that it refuses at once. */
async function loseLeader(node: PortNode): Promise<void> {
  node.setLeader(false);
  const other = node.atRedis();
  await other.say("GET a\r\n");
  node.gateway.clock.advance(2_000);
  assert.equal(await other.say(), LOADING);
}

async function count(node: PortNode): Promise<string> {
  return await node.atRedis().command("EXISTS", "n");
}

async function refusalOf(client: PortClient, commands: string): Promise<string> {
  const replies = await client.say(commands);
  return replies.slice(replies.indexOf("-"));
}

test("A read behind an applied write of its pipeline gets no LOADING", async () => {
  for (const write of WRITES) {
    const { node, client } = await start();
    // The end of the pipeline is still on its way.
    assert.doesNotMatch(await client.say(`${write}GET`), /^(?:-|$)/u, write);
    await loseLeader(node);
    assert.equal(await client.say(" a\r\nINCR n\r\n"), DOWN + DOWN, write);
  }
});

test("A refusal gets no LOADING if a later message of the same run is published", async () => {
  const { node, client, subscriber } = await start();
  await loseLeader(node);
  assert.equal(await client.say(`${INCR}PUBLISH news hi\r\n`), `${FIRST_DOWN}:1\r\n`);
  assert.match(await subscriber.say(), /hi/u);
});

test("A refusal behind a write with an unknown outcome is no LOADING", async () => {
  const { node, client } = await start();
  await loseLeader(node);
  node.gateway.writeOutcome = { kind: "unknown", reason: "timeout" };
  assert.match(await client.say(`${INCR}GET a\r\n`), /^-UNCERTAIN .*\r\n-CLUSTERDOWN /u);
});

test("A node that repairs its log replies LOADING under the same rule", async () => {
  const { node, client } = await start();
  node.gateway.readOutcome = { kind: "refused", reason: "repairing", leader: undefined };
  assert.match(await client.say("GET a\r\n"), /^-LOADING this node is repairing/u);
  assert.match(await client.say(`${INCR}GET a\r\n`), /^:1\r\n-CLUSTERDOWN this node is repairing/u);
});

test("No write behind LOADING is applied, although the leader has returned", async () => {
  for (const write of WRITES) {
    const { node, client, subscriber } = await start();
    await loseLeader(node);
    assert.equal(await client.say(`GET a\r\n${write.slice(0, 2)}`), LOADING);
    node.setLeader(true);
    const { revision } = node.gateway.reader;
    assert.equal(await refusalOf(client, write.slice(2)), LOADING, write);
    assert.equal(node.gateway.reader.revision, revision, write);
    assert.equal(await subscriber.say(), "", write);
    assert.equal(client.isEnded, true, write);
  }
});

const PAUSES = [
  { before: INCR + INCR, after: INCR, isOnePipeline: true },
  { before: LARGE, after: INCR, isOnePipeline: true },
  { before: INCR, after: LARGE, isOnePipeline: true },
  { before: TRANSACTION + INCR, after: INCR, isOnePipeline: true },
  { before: INCR, after: INCR, isOnePipeline: false },
  { before: INCR, after: INCR + INCR, isOnePipeline: false },
  { before: `MULTI\r\n${LARGE}${INCR}EXEC\r\n`, after: INCR, isOnePipeline: false },
  { before: INCR, after: `MULTI\r\n${LARGE}EXEC\r\n`, isOnePipeline: false },
] as const;

test("A pause ends a pipeline only where a library cannot have divided it", async () => {
  for (const [at, { before, after, isOnePipeline }] of PAUSES.entries()) {
    const { node, client } = await start();
    await client.say(before);
    await loseLeader(node);
    assert.ok((await refusalOf(client, after)).startsWith(isOnePipeline ? DOWN : LOADING), `${at}`);
  }
});

test("After LOADING, only input that cannot belong to the same pipeline is executed", async () => {
  for (const [at, { before, after, isOnePipeline }] of PAUSES.entries()) {
    const { node, client } = await start();
    await loseLeader(node);
    assert.ok((await client.say(before)).endsWith(LOADING));
    node.setLeader(true);
    const replies = await client.say(after);
    assert.equal(/^[:+]/u.test(replies), !isOnePipeline, `${at}`);
    assert.equal(client.isEnded, isOnePipeline, `${at}`);
  }
});

test("A pipeline that has only read gets LOADING", async () => {
  const { node, client } = await start();
  await client.say("GET a\r\nGET b\r\n");
  await loseLeader(node);
  assert.equal(await client.say(INCR), LOADING);
});

test("A large command long after LOADING is executed", async () => {
  const { node, client } = await start();
  await loseLeader(node);
  assert.equal(await client.say(INCR), LOADING);
  node.setLeader(true);
  node.gateway.clock.advance(10_000);
  assert.equal(await client.say(LARGE), ":0\r\n");
});

test("A connection that must stay open gets no LOADING for a pipeline, and recovers", async () => {
  for (const first of ["WATCH k", "CLIENT TRACKING ON", "SUBSCRIBE more"]) {
    const { node, client } = await start();
    await client.say("HELLO 3\r\n");
    await client.say(`${first}\r\n`);
    await loseLeader(node);
    assert.equal(await client.say(INCR + INCR), FIRST_DOWN + DOWN, first);
    node.setLeader(true);
    assert.equal(await count(node), ":0\r\n");
    assert.equal(await client.say(INCR + INCR), ":1\r\n:2\r\n", first);
  }
});

test("A client is sent away only after the rest of a half applied pipeline could arrive", async () => {
  const { node, client } = await start(true);
  await client.say(INCR + INCR);
  await loseLeader(node);
  assert.equal(await client.say(INCR + INCR), FIRST_DOWN + DOWN);
  assert.equal(await client.say(INCR + INCR), FIRST_DOWN + DOWN);
  assert.equal(client.isEnded, false);
  node.gateway.clock.advance(1_000);
  assert.equal(client.isEnded, true);
});

/** go-redis sends all of a pipeline again if its first reply matches this. */
const REPEATED_BY_GO_REDIS = /^-(?:TRYAGAIN|CLUSTERDOWN|LOADING) /u;

test("go-redis repeats no pipeline whose later write is applied", async () => {
  const large = encode(["ECHO", "x".repeat(PIECE_BYTES)]);
  for (const reason of ["expiring", "overloaded", "disputed"] as const) {
    for (const rest of [...WRITES, large + INCR, "IN"]) {
      const { node, client } = await start();
      await client.say(INCR + INCR);
      node.gateway.readOutcome = { kind: "refused", reason, leader: undefined };
      const replies = await client.say(`GET a\r\n${rest}`);
      assert.match(replies, /^-(?:TRYAGAIN|CLUSTERDOWN): [^\n]*nothing was done\r\n/u, reason);
      assert.doesNotMatch(replies, REPEATED_BY_GO_REDIS);
    }
  }
});

test("go-redis still repeats a refused command that is alone", async () => {
  const { node, client } = await start();
  node.gateway.readOutcome = { kind: "refused", reason: "expiring", leader: undefined };
  assert.match(await client.say("GET a\r\n"), REPEATED_BY_GO_REDIS);
  assert.match(await client.say(`${INCR}GET a\r\n`), /^:1\r\n-TRYAGAIN expired /u);
});
