/** Reads that take many turns, with pages of one or a few elements. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { SkipListEngine } from "../../../kv/1-store/engines/skip-list.ts";
import { EngineStore, KvStateMachine, type OpenStore, openMemoryStore } from "../../../kv/index.ts";
import { fill, heldUses } from "../../../platform/testing/accounts.ts";
import { FakeGateway } from "../../http/testing/fake-gateway.ts";
import type { RespLimits } from "../limits.ts";
import { encode, Talker } from "../testing/talker.ts";

const TINY = { pageBytes: 3_000, sliceStepsMax: 1 };

const STORES: Readonly<Record<string, OpenStore>> = {
  memory: openMemoryStore,
  "an engine": (sum, ends) => new EngineStore(new SkipListEngine(), sum, ends),
};

const COUNT = 600;
const each = (wordsOf: (at: number) => string): string =>
  Array.from({ length: COUNT }, (_, at) => wordsOf(at)).join(" ");
const lines = (commands: readonly string[]): string =>
  commands.map((line) => encode(line.split(" "))).join("");

const FILL = [
  `HSET h ${each((at) => `f${at} v${at}`)}`,
  `RPUSH l ${each((at) => `i${at % 7}`)}`,
  `SADD s ${each((at) => `m${at}`)}`,
  `SADD t ${each((at) => `m${2 * at}`)}`,
  `ZADD z ${each((at) => `${at % 50} m${at}`)}`,
  `MSET ${each((at) => `k${at} v${at}`)}`,
  ...Array.from({ length: COUNT }, (_, at) => `XADD x ${at + 1}-0 f v${at}`),
  "XGROUP CREATE x g 0",
  "XREADGROUP GROUP g a COUNT 300 STREAMS x >",
  ...Array.from({ length: 40 }, (_, at) => `XREADGROUP GROUP g c${at} COUNT 2 STREAMS x >`),
];

const CHANGES = [
  `HDEL h ${each((at) => `f${2 * at}`)}`,
  `HSET h ${each((at) => `f${at}x new`)}`,
  "LTRIM l 100 400",
  "LPUSH l i3 i3",
  "DEL s",
  "SADD s other",
  "RENAME t u",
  "ZREMRANGEBYRANK z 10 300",
  `ZADD z ${each((at) => `25 n${at}`)}`,
  `MSET ${each((at) => `k${2 * at} new`)}`,
  "DEL k599 k597",
  "XTRIM x MAXLEN 10",
  "XADD x 9999-0 f v",
  "XGROUP DELCONSUMER x g a",
  "XGROUP DESTROY x g",
];

const READS = [
  "HGETALL h",
  "HKEYS h",
  "HVALS h",
  `HMGET h ${each((at) => `f${2 * at}`)}`,
  "LRANGE l 0 -1",
  "LRANGE l 300 -20",
  "LPOS l i3 RANK -2 COUNT 0",
  "LPOS l i6 RANK 80",
  "SMEMBERS s",
  "SUNION s t",
  "SINTER s t",
  "SDIFF s t",
  "SINTERCARD 2 s t",
  `SMISMEMBER t ${each((at) => `m${at}`)}`,
  `ZMSCORE z ${each((at) => `m${at}`)}`,
  "ZRANGE z 0 -1 WITHSCORES",
  "ZREVRANGEBYSCORE z 40 (3 LIMIT 270 150",
  "SRANDMEMBER s 999",
  "ZUNION 2 z t WEIGHTS 2 3 WITHSCORES",
  "ZINTER 2 z t",
  "ZDIFF 2 z t WITHSCORES",
  "XRANGE x - +",
  "XREVRANGE x 500 - COUNT 200",
  "XREAD STREAMS x x 0 100",
  "XREAD BLOCK 0 STREAMS x 0",
  "XPENDING x g",
  "XPENDING x g - + 999 a",
  "XINFO CONSUMERS x g",
  `MGET ${each((at) => `k${at}`)}`,
  `EXISTS ${each((at) => `k${at}`)}`,
];
const SHORT_READS = [
  "ZRANK z m590",
  "ZCOUNT z 5 45",
  "LINDEX l -3",
  "HLEN h",
  "GET k0",
  "TYPE t",
  "DBSIZE",
  "XINFO STREAM x",
  "XINFO GROUPS x",
  "HSCAN h 0",
  "GET h",
  "LLEN k1",
  "XPENDING x none",
];

async function filled(open: OpenStore = openMemoryStore): Promise<Talker> {
  const gateway = new FakeGateway(new KvStateMachine({ openStore: open }));
  const talker = new Talker(gateway);
  assert.doesNotMatch(await talker.say(lines(FILL)), /^-/mu);
  return talker;
}

/** Two clients of another port of the same node, whose reads have tiny pages. */
function paged({ gateway }: Talker, limits: Partial<RespLimits> = {}): readonly [Talker, Talker] {
  const talker = Talker.withLimits({ ...TINY, ...limits }, gateway);
  return [talker, new Talker(gateway, talker.accounts)];
}

/** Returns what the connection has sent before the reply to a PING behind the commands. */
async function repliesTo(talker: Talker, commands: readonly string[]): Promise<string> {
  talker.sent = "";
  talker.connection.receive(Buffer.from(lines([...commands, "PING"])));
  for (let passes = 0; !talker.sent.endsWith("+PONG\r\n"); passes += 1) {
    assert.ok(passes < 100_000, "the commands are answered");
    await new Promise(setImmediate);
  }
  return talker.sent.slice(0, -"+PONG\r\n".length);
}

/** The log executes the reads of a transaction that writes, with code of its own. */
async function repliesOfLog(talker: Talker, reads: readonly string[]): Promise<readonly string[]> {
  const replies: string[] = [];
  for (const read of reads) {
    const text = await repliesTo(talker, ["MULTI", "DEL none", read, "EXEC"]);
    replies.push(text.slice(text.indexOf("*2\r\n:0\r\n") + "*2\r\n:0\r\n".length));
  }
  return replies;
}

for (const [name, open] of Object.entries(STORES)) {
  test(`reads in ${name} take many turns, and show the state of their first one`, async () => {
    const plain = await filled(open);
    const all = [...READS, ...SHORT_READS];
    const expected = await repliesOfLog(plain, all);
    const pipelined = await repliesTo(plain, all);
    assert.equal(pipelined, expected.join(""));
    const [talker, writer] = paged(plain);
    const readers = READS.map(() => new Talker(talker.gateway, talker.accounts));
    const replies = readers.map((reader, at) => repliesTo(reader, ["ECHO a", READS[at] ?? ""]));
    const together = repliesTo(talker, ["MULTI", ...all, "EXEC"]);
    await new Promise(setImmediate);
    assert.ok(readers.every(({ sent }) => sent.length <= "$1\r\na\r\n".length));
    assert.doesNotMatch(await repliesTo(writer, CHANGES), /^-/mu);
    for (const [at, reply] of replies.entries()) {
      assert.equal(await reply, `$1\r\na\r\n${expected[at]}`, READS[at]?.slice(0, 50));
    }
    const queued = `+OK\r\n${"+QUEUED\r\n".repeat(all.length)}`;
    assert.equal(await together, `${queued}*${all.length}\r\n${expected.join("")}`);
  });

  test(`random members of a set in ${name} come from one state`, async () => {
    const [talker, writer] = paged(await filled(open));
    const draws = ["SRANDMEMBER t -2000", "SRANDMEMBER t 300", "SRANDMEMBER t 3"];
    const reply = repliesTo(talker, ["MULTI", ...draws, "EXEC"]);
    await new Promise(setImmediate);
    await repliesTo(writer, [`SREM t ${each((at) => `m${at}`)}`, "SADD t a z"]);
    const lists = (await reply).split("*").slice(2);
    const drawn = lists.map((list) => list.split("\r\n").filter((line) => /^[a-z]/u.test(line)));
    assert.deepEqual(
      drawn.map(({ length }) => length),
      [2_000, 300, 3],
    );
    const [repeated = 0, ...distinct] = drawn.map((names) => new Set(names).size);
    assert.deepEqual(distinct, [300, 3]);
    assert.ok(repeated > COUNT / 2, `${repeated} different members`);
    assert.ok(drawn.flat().every((member) => /^m\d*[02468]$/u.test(member)));
  });
}

test("a write that is derived from a large read is done once the read has ended", async () => {
  const [talker] = paged(await filled());
  const stores = ["SUNIONSTORE a s t", "ZINTERSTORE b 2 z t", "ZRANGESTORE c z 100 -1"];
  assert.equal(await repliesTo(talker, stores), ":900\r\n:300\r\n:500\r\n");
  assert.equal(
    await repliesTo(talker, ["SCARD a", "ZCARD b", "ZCARD c"]),
    ":900\r\n:300\r\n:500\r\n",
  );
});

const BEYOND = [
  [{ replyBytesMax: 1_000 }, "ERR the reply has more than"],
  [{ keptBytesMax: 1_000 }, "ERR the command needs more than"],
  [{ heldMsMax: -1 }, "UNAVAILABLE the read did not end within"],
  [{ heldBytesMax: 0 }, "UNAVAILABLE too much was written during the read"],
] as const;

for (const [limits, text] of BEYOND) {
  test(`a read beyond ${Object.keys(limits)} gets one error, and releases its state`, async () => {
    const [talker, writer] = paged(await filled(), limits);
    const reply = repliesTo(talker, ["GET k1", "SUNION s t", "GET k3"]);
    await new Promise(setImmediate);
    await repliesTo(writer, ["SADD s more"]);
    assert.match(await reply, new RegExp(`^\\$2\r\nv1\r\n-${text}[^\r]*\r\n\\$2\r\nv3\r\n$`, "u"));
    await assertNothingIsHeld(writer);
  });
}

/** Without a held state, the store keeps no earlier version of an element. */
async function assertNothingIsHeld({ gateway }: Talker): Promise<void> {
  const writer = new Talker(gateway);
  const { machine } = gateway;
  machine.tidy();
  const before = machine.memoryBytes;
  await repliesTo(writer, Array<string>(100).fill(`HSET h big ${"x".repeat(100_000)}`));
  assert.ok(machine.memoryBytes - before < 5_000_000);
}

test("the state of a read is released when its client goes", async () => {
  const [talker, writer] = paged(await filled(), { pageBytes: 1 });
  assert.equal(await talker.command("HGETALL", "h"), "");
  talker.connection.closed();
  await new Promise(setImmediate);
  await assertNothingIsHeld(writer);
});

test("large reads wait while unread replies fill the memory, and small ones do not", async () => {
  const plain = await filled();
  await plain.command("HSET", "h", "large", "v".repeat(100_000));
  const [talker] = paged(plain);
  const other = fill(talker.memory, "redis-replies");
  const reply = repliesTo(talker, ["HGETALL h"]);
  while (!talker.memory.turns.isBlocked) await talker.say("");
  assert.deepEqual([talker.sent, talker.memory.bytesOf("redis-replies")], ["", other.bytes]);
  assert.equal(await talker.beside().command("HLEN", "h"), ":601\r\n");
  await assertNothingIsHeld(plain);
  other.close();
  talker.clock.advance(100);
  assert.equal(await reply, await repliesTo(plain, ["HGETALL h"]));
});

for (const read of ["SORT_RO l ALPHA", "XINFO STREAM x FULL COUNT 0", "GEORADIUS z 0 0 30000 km"]) {
  test(`${read} counts the elements that it collects`, async (context) => {
    const [talker] = paged(await filled());
    const { mock } = context.mock.method(talker.memory, "count");
    await repliesTo(talker, [read]);
    const counted = mock.calls.filter((call) => call.arguments[0] === "redis-replies");
    assert.ok(-Math.min(...counted.map((call) => call.arguments[1])) > 10_000);
    assert.deepEqual(heldUses(talker.memory), []);
  });
}
