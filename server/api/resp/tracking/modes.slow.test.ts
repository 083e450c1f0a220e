/** BCAST, NOLOOP and REDIRECT. */

import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { requireToken } from "../../testing/three-ports.ts";
import { clientIdOf } from "../connection/client-ids.ts";
import type { RespLimits } from "../limits.ts";
import { encode, Talker } from "../testing/talker.ts";

let client: Talker;
let writer: Talker;
/** A subscriber in RESP2, whose id is 8. */
let target: Talker;

beforeEach(() => connect());

async function connect(limits: Partial<RespLimits> = {}): Promise<void> {
  client = Talker.withLimits(limits);
  writer = new Talker(client.gateway, client.accounts);
  target = new Talker(client.gateway, client.accounts);
  client.clients.push({ ...target.client, id: 8 });
  await send("HELLO 3");
}

function send(lines: string, talker = client): Promise<string> {
  return talker.say(`${lines.replaceAll(";", "\r\n")}\r\n`);
}

function invalidation(...keys: readonly string[]): string {
  return `>2\r\n$10\r\ninvalidate\r\n${encode(keys)}`;
}

function message(...keys: readonly string[]): string {
  return `*3\r\n$7\r\nmessage\r\n$20\r\n__redis__:invalidate\r\n${encode(keys)}`;
}

/** Returns what `reader` gets while another client writes. */
async function write(lines: string, reader = client): Promise<string> {
  reader.sent = "";
  assert.doesNotMatch(await send(lines, writer), /^-/mu);
  return reader.sent;
}

test("BCAST names every change below a prefix, in one message for each prefix", async () => {
  await send("CLIENT TRACKING ON BCAST PREFIX a: PREFIX bb:;CLIENT TRACKING ON BCAST PREFIX c");
  const both = invalidation("a:1", "a:2") + invalidation("bb:1");
  assert.equal(await write("MSET a:1 1 bb:1 1 a:2 1 b 1"), both);
  assert.equal(await write("SET a:1 2"), invalidation("a:1"));
  assert.equal(await write("SELECT 4;HSET c f 1"), invalidation("c"));
  assert.ok((await send("CLIENT TRACKINGINFO")).endsWith(encode(["a:", "bb:", "c"])));
  await send("CLIENT TRACKING OFF");
  assert.equal(await write("SET a:1 3"), "");
});

test("many long prefixes are not compared in pairs", async (context) => {
  const prefixes = Array.from({ length: 1_000 }, (_, n) => String(n).padStart(1_024, "p"));
  const startsWith = context.mock.method(String.prototype, "startsWith");
  const options = prefixes.flatMap((prefix) => ["PREFIX", prefix]);
  assert.equal(await client.command("CLIENT", "TRACKING", "ON", "BCAST", ...options), "+OK\r\n");
  assert.ok(startsWith.mock.callCount() < 2 * prefixes.length);
});

test("BCAST names no key that the token may not read", async () => {
  const { root, shop } = await requireToken(client.gateway);
  await send(`AUTH ${root}`, writer);
  await connectWith(shop);
  await send("CLIENT TRACKING ON BCAST");
  assert.equal(await write("MSET bank/a 1 shop/a 1;SELECT 1;SET shop/b 1"), invalidation("shop/a"));
});

async function connectWith(token: string): Promise<void> {
  client = new Talker(client.gateway, client.accounts);
  await send(`AUTH ${token};HELLO 3`);
}

for (const [cause, happen] of [
  ["is fenced", () => refuseReads().then(() => write("SET a 1"))],
  ["is cut off", () => refuseReads().then(() => client.clock.advance(1_500))],
] as const) {
  test(`a node that ${cause} closes a BCAST connection and its target`, async () => {
    await send("CLIENT TRACKING ON BCAST REDIRECT 8");
    await happen();
    assert.deepEqual([client.isEnded, target.isEnded, writer.isEnded], [true, true, false]);
  });
}

test("many changes do not close a BCAST connection, and those below its prefix are named", async () => {
  await connect({ trackedAtOnceMax: 2 });
  await write("MSET user:1 1 user:2 1 user:3 1 x 1;HSET user:4 f 1;SELECT 2;MSET a 1 b 1 c 1");
  await send("CLIENT TRACKING ON BCAST PREFIX user:");
  assert.equal(await write("FLUSHDB"), "");
  const named = (await write("SELECT 0;FLUSHDB")).match(/user:\d|x/gu);
  assert.deepEqual(named, ["user:4", "user:1", "user:2", "user:3"]);
  assert.equal(client.isEnded, false);
});

async function refuseReads(): Promise<void> {
  client.gateway.readOutcome = { kind: "refused", reason: "fenced", leader: undefined };
  await send("");
}

test("REDIRECT sends invalidations to a subscriber in RESP2, until that one leaves", async () => {
  await send("SUBSCRIBE __redis__:invalidate", target);
  assert.equal(await send("CLIENT TRACKING ON REDIRECT 8;CLIENT GETREDIR"), "+OK\r\n:8\r\n");
  await send("MGET a b");
  assert.equal(await write("SET a 1", target), message("a"));
  target.connection.closed();
  assert.equal(await write("SET b 1"), ">2\r\n$21\r\ntracking-redir-broken\r\n:8\r\n");
  assert.match(await send("CLIENT TRACKINGINFO"), /broken_redirect/u);
});

test("a connection in RESP2 without a subscription gets no invalidation", async () => {
  await send("CLIENT TRACKING ON REDIRECT 8;GET a");
  assert.equal(await write("SET a 1", target), "");
  assert.equal(await send("HELLO 2;CLIENT TRACKING ON;GET a").then(() => write("SET a 2")), "");
});

test("a redirect to an unknown id or to another node is refused with its reason", async () => {
  assert.match(await send("CLIENT TRACKING ON REDIRECT 9"), /does not exist/u);
  const elsewhere = clientIdOf(2, 8);
  assert.match(
    await send(`CLIENT TRACKING ON REDIRECT ${elsewhere}`),
    /^-ERR The client ID you want redirect to does not exist: it is not one of this node/u,
  );
  assert.equal(await send("CLIENT GETREDIR"), ":-1\r\n");
});

test("a redirect needs the same token, also later", async () => {
  const { root, shop } = await requireToken(client.gateway);
  await send(`AUTH ${root}`, writer);
  await connectWith(shop);
  target = new Talker(client.gateway, client.accounts);
  client.clients.push({ ...target.client, id: 8 });
  assert.match(await send("CLIENT TRACKING ON REDIRECT 8"), /^-NOPERM/u);
  await send(`AUTH ${root}`, target);
  assert.match(await send("CLIENT TRACKING ON REDIRECT 8"), /^-NOPERM/u);
  await send(`AUTH ${shop};SUBSCRIBE __redis__:invalidate`, target);
  await send("CLIENT TRACKING ON REDIRECT 8;MGET shop/a shop/b");
  assert.equal(await write("SET shop/a 1", target), message("shop/a"));
  await send(`RESET;AUTH ${root};SUBSCRIBE __redis__:invalidate`, target);
  assert.equal(await write("SET shop/b 1", target), "");
});

const script = (body: string): string => `EVAL "${body}" 1 k`;
const SET_AND_GET = "redis.call('set', KEYS[1], 2) return redis.call('get', KEYS[1])";
/** What exists before, and a write that changes `k`. */
const OWN_CHANGES = [
  ["PING", "SET k 2"],
  ["SET k 1", "SET k 2;SET k 3;INCR k"],
  ["SET k 1", "MSET k 2 l 2"],
  ["SET k 1", "DEL k l"],
  ["SET k 1", "EXPIRE k 100"],
  ["SET k 1", "MULTI;INCR k;PEXPIRE k 90000;EXEC"],
  ["HSET k f 1", "HSET k f 2"],
  ["SADD k a b", "SREM k a"],
  ["RPUSH k a", "RPUSH k b"],
  ["SET k 1", script(SET_AND_GET)],
  ["SET k 1", script("redis.call('pexpire', KEYS[1], 90000)")],
] as const;
/** What exists before, and a write that changes nothing, or that proves no change. */
const NO_PROOFS = [
  ["SET k 1", "SET k 2 NX"],
  ["SET l 1", "DEL k l"],
  ["PING", "EXPIRE k 100"],
  ["PING", "MULTI;SET k 1;DEL k;EXEC"],
  ["PING", "MULTI;SET k 1;RENAME k l;EXEC"],
  ["PING", "MULTI;SET k 1;EXPIRE k 0;EXEC"],
  ["PING", "MULTI;HSET k f 1;EXPIRE k -1;EXEC"],
  ["PING", "MULTI;INCR k;GETEX k PXAT 1;EXEC"],
  ["PING", "MULTI;SADD k a;SPOP k;EXEC"],
  ["PING", "MULTI;RPUSH k a;LTRIM k 1 0;EXEC"],
  ["PING", "MULTI;SET k 1;GETDEL k;EXEC"],
  ["PING", script("redis.call('set', KEYS[1], 1) redis.call('expire', KEYS[1], 0)")],
  ["HSET k f 1", "HSET k f 1"],
  ["HSET k f 1", "INCR k"],
  ["SET k 1", "PERSIST k"],
  ["SET k 1", "GETEX k PERSIST"],
  ["SET k 1", "INCRBY k 0"],
  ["SET k 1", "MSETNX k 2 l 2"],
  ["SET k 1", "RENAME k k"],
  ["SADD k a", "SPOP k 0"],
  ["PING", script("return redis.call('del', KEYS[1])")],
  ["PING", script("redis.call('set', KEYS[1], 1) redis.call('del', KEYS[1])")],
] as const;

for (const mode of ["NOLOOP", "NOLOOP BCAST PREFIX k"]) {
  for (const [before, own] of OWN_CHANGES) {
    test(`${mode} hides ${own}, and not the next write of another client`, async () => {
      await write(before);
      assert.doesNotMatch(await send(`CLIENT TRACKING ON ${mode};EXISTS k;${own}`), /^[->]/mu);
      assert.ok((await write("SET k other")).includes(invalidation("k")));
    });
  }

  test(`with ${mode}, a write without a proven change excuses no later one`, async () => {
    for (const [before, own] of NO_PROOFS) {
      await connect();
      await write(before);
      await send(`CLIENT TRACKING ON ${mode};EXISTS k;${own};EXISTS k`);
      assert.ok((await write("SET k other")).includes(invalidation("k")), own);
    }
  });

  test(`with ${mode}, another client's change during an own write is reported`, async () => {
    for (const own of ["SET k 2", "SET k 2 NX"]) {
      await connect();
      await send(`CLIENT TRACKING ON ${mode};EXISTS k`);
      client.gateway.isHolding = true;
      await send("SET k 1", writer);
      await send(own);
      client.gateway.release();
      await send("");
      assert.ok(client.sent.endsWith(invalidation("k")), own);
    }
  });
}
