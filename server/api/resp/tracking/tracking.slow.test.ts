import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import type { RespLimits } from "../limits.ts";
import { encode, Talker } from "../testing/talker.ts";

const PUSH = ">2\r\n$10\r\ninvalidate\r\n";
const ALL = `${PUSH}_\r\n`;
let client: Talker;
let writer: Talker;

beforeEach(() => connect());

async function connect(limits: Partial<RespLimits> = {}): Promise<void> {
  client = Talker.withLimits(limits);
  writer = new Talker(client.gateway, client.accounts);
  await send("HELLO 3;CLIENT TRACKING ON");
}

/** Without BCAST, each key has a message of its own. */
function invalidation(...keys: readonly string[]): string {
  return keys.map((key) => PUSH + encode([key])).join("");
}

function send(lines: string, talker = client): Promise<string> {
  return talker.say(`${lines.replaceAll(";", "\r\n")}\r\n`);
}

/** Returns what the tracking client gets while another client writes. */
async function write(lines: string): Promise<string> {
  client.sent = "";
  assert.doesNotMatch(await send(lines, writer), /^-/mu);
  return client.sent;
}

for (const [before, read, change] of [
  ["PING", "GET k", "SET k 1"],
  ["SET k 1", "MGET a k", "RENAME k b"],
  ["SET k 1", "PTTL k", "EXPIRE k 100"],
  ["SET k 1", "LCS k a", "MOVE k 1"],
  ["HSET k f 1", "HGETALL k", "HSET k f 2"],
  ["RPUSH k 1", "SORT_RO k", "LSET k 0 2"],
  ["SADD k 1", "SUNION a k", "FLUSHALL"],
  ["ZADD k 1 m", "ZSCORE k m", `EVAL "redis.call('zincrby', 'k', 1, 'm')" 0`],
  ["XADD k 1 f v", "XREAD STREAMS k 0", "XADD k 2 f v"],
  ["PING", `EVAL_RO "return redis.call('get', KEYS[1])" 1 k`, "SET k 1"],
  ["PING", "MULTI;GET k;INCR n;EXEC", "SET k 1"],
  ["PING", "MULTI;SELECT 3;GET k;EXEC", "SELECT 3;SET k 1"],
] as const) {
  test(`${change} invalidates ${read}, once`, async () => {
    await write(before);
    assert.doesNotMatch(await send(read), /^[->]/mu);
    assert.equal(await write("SET other 1;SELECT 2;SET k 1;SELECT 0"), "");
    assert.equal(await write(change), invalidation("k"));
    assert.equal(await write("SET k again"), "");
  });
}

test("with OPTIN, CLIENT CACHING chooses the next command or transaction", async () => {
  await send("CLIENT TRACKING OFF;CLIENT TRACKING ON OPTIN;GET a;CLIENT CACHING YES;GET b;GET c");
  await send("CLIENT CACHING YES;MULTI;PTTL d;GET e;EXEC;GET f");
  assert.equal(await write("MSET a 1 b 1 c 1 d 1 e 1 f 1"), invalidation("b", "d", "e"));
  assert.match(await send("CLIENT TRACKINGINFO"), /~2\r\n\$2\r\non\r\n\$5\r\noptin/u);
});

test("with OPTOUT, CLIENT CACHING excludes the next command", async () => {
  await send("CLIENT TRACKING ON OPTOUT;GET a;CLIENT CACHING NO;GET b;GET c");
  assert.equal(await write("MSET a 1 b 1 c 1"), invalidation("a", "c"));
});

test("options that contradict each other or the present mode are refused", async () => {
  for (const [line, error] of [
    ["CLIENT TRACKING ON BCAST", /switch BCAST/u],
    ["CLIENT TRACKING ON PREFIX a", /requires BCAST/u],
    ["CLIENT TRACKING ON OPTIN OPTOUT", /both OPTIN/u],
    ["CLIENT TRACKING ON REDIRECT", /syntax/u],
    ["CLIENT TRACKING ON REDIRECT x", /not an integer/u],
    ["CLIENT CACHING YES", /OPTIN mode/u],
    ["CLIENT TRACKING ON OPTIN;CLIENT TRACKING ON OPTOUT", /switch OPTIN/u],
    ["CLIENT TRACKING OFF;CLIENT CACHING NO", /only when/u],
    ["CLIENT TRACKING ON BCAST OPTIN", /not compatible/u],
    ["CLIENT TRACKING ON BCAST PREFIX ab PREFIX a", /'ab' overlaps with another/u],
    ["CLIENT TRACKING ON BCAST PREFIX ab;CLIENT TRACKING ON BCAST PREFIX abc", /an existing/u],
    [`CLIENT TRACKING ON BCAST PREFIX ${"p".repeat(1_025)}`, /at most/u],
    ["MULTI;CLIENT TRACKING OFF;EXEC", /EXECABORT/u],
  ] as const) {
    assert.match(await send(line), error, line);
  }
});

test("a client's own write invalidates before its reply", async () => {
  assert.equal(await send("GET k;SET k 1"), `_\r\n${invalidation("k")}+OK\r\n`);
  assert.equal(await send("EXISTS k;FLUSHDB"), `:1\r\n${ALL}+OK\r\n${invalidation("k")}`);
});

test("a change during a large read is invalidated after its reply", async () => {
  await connect({ sliceStepsMax: 1, pageBytes: 1 });
  await write("RPUSH k a b c");
  await Promise.all([send("LRANGE k 0 -1"), send("DEL k", writer)]);
  assert.equal(client.sent, invalidation("k") + encode(["a", "b", "c"]) + invalidation("k"));
});

test("a blocked client gets its invalidations", async () => {
  await send("GET k;BLPOP jobs 0");
  assert.equal(await write("SET k 1"), invalidation("k"));
});

test("a full table invalidates its oldest keys", async () => {
  await connect({ trackedBytesMax: 1_000 });
  await send("GET a;GET b;GET c;GET c");
  assert.equal(await send("GET d"), `${invalidation("a")}_\r\n`);
  assert.ok((await send("MGET e f g h")).endsWith(`_\r\n${invalidation("e")}`));
});

test("the keys of a read that is too large to track are invalidated by name", async () => {
  await connect({ trackedAtOnceMax: 2 });
  assert.equal(await send("EXISTS a b c"), `:0\r\n${invalidation("a", "b", "c")}`);
});

for (const [change, keys] of [
  ["MSET x 1 y 1 z 1", []],
  ["MSET x 1 y 1 text 2 absent 1", ["text", "absent"]],
  ["MULTI;MSET x 1 y 1 z 1;HSET hash f 2;EXEC", ["hash"]],
  ["DEL a b c hash", ["hash"]],
  ["SELECT 3;MSET x 1 y 1 text 2 other 1", ["other"]],
  ["FLUSHDB", ["hash", "text"]],
] as const) {
  test(`many changes by ${change} invalidate only the changed keys`, async () => {
    await connect({ trackedAtOnceMax: 2 });
    await write("MSET a 1 b 1 c 1 text 1;HSET hash f 1");
    for (const read of ["GET text", "HLEN hash", "GET absent", "SELECT 3;GET other"]) {
      await send(read);
    }
    assert.equal(await write(change), keys.length === 0 ? "" : invalidation(...keys));
  });
}

test("a gap invalidates more tracked keys than one step takes", async () => {
  const keys = Array.from({ length: 1_200 }, (_, at) => `k${at}`);
  await client.command("EXISTS", ...keys);
  client.gateway.readOutcome = { kind: "refused", reason: "fenced", leader: undefined };
  assert.equal(await write("SET other 1"), invalidation(...keys));
});

test("a node that may not show its state names every tracked key", async () => {
  await send("MGET k l");
  client.gateway.readOutcome = { kind: "refused", reason: "fenced", leader: undefined };
  assert.equal(await write("SET other 1"), invalidation("k", "l"));
});

test("a key stays tracked after a flush that has not removed it", async () => {
  assert.equal(await send("GET k;SELECT 1;FLUSHDB"), `_\r\n+OK\r\n${ALL}+OK\r\n`);
  assert.equal(await write("SET k 1"), invalidation("k"));
});

for (const end of ["CLIENT TRACKING OFF", "RESET;HELLO 3", "QUIT"]) {
  test(`after ${end}, the node does nothing for tracking`, async () => {
    await send(`GET k;${end}`);
    client.gateway.lastRead = undefined;
    client.clock.advance(5_000);
    assert.equal(await write("SET k 1"), "");
    assert.equal(client.gateway.lastRead, undefined);
  });
}
