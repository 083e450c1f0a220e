/** What one request builds is counted before it is built. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Cell } from "../../kv/1-store/packed/cell.ts";
import { onProgress } from "../../platform/progress.ts";
import { length } from "./dump/payload.ts";
import { decodeCallText, encodeCallText } from "./scripts/call-text.ts";
import { encode, Talker } from "./testing/talker.ts";
import { PIECE_BYTES, Reply } from "./wire/reply.ts";

const MIB = 1024 * 1024;

/** The DUMP of a list whose items follow from these bytes, without a checksum. */
function listPayload(count: number, items: string): string {
  return `\x01${length(count)}${items}\x09${"\x00".repeat(9)}`;
}

/** A string of equal bytes, which LZF packs to an 88th. */
function packed(pieces: number): string {
  const bytes = `\x00x${"\xe0\xff\x00".repeat(pieces)}`;
  return `\xc3${length(bytes.length)}${length(1 + 264 * pieces)}${bytes}`;
}

test("A script whose messages need too much memory does nothing", async () => {
  const talker = Talker.withLimits({ scriptKeptBytesMax: 100_000 });
  const publishing = (count: number, bytes: number): Promise<string> =>
    talker.command(
      "EVAL",
      `redis.call('incr','k') for i=1,${count} do redis.call('publish','c',string.rep('x',${bytes})) end`,
      "0",
    );
  assert.equal(await publishing(50, 1_000), "$-1\r\n");
  assert.match(await publishing(101, 1_000), /^-ERR the script needs too much memory/u);
  assert.match(await publishing(1_000, 0), /^-ERR the script needs too much memory/u);
  assert.equal(await talker.command("GET", "k"), "$1\r\n1\r\n");
});

test("A script cannot read one value more often than its memory allows", async () => {
  const talker = Talker.withLimits({ scriptKeptBytesMax: 2_500 });
  await talker.command("SET", "k", "v".repeat(1_000));
  const counting = (call: string) => talker.command("EVAL", `return redis.call(${call})`, "0");
  assert.match(await counting("'mget','k','k'"), /^\*2/u);
  assert.match(await counting("'mget','k','k','k'"), /^-ERR the command reads too much data/u);
  assert.equal(await counting("'exists','k','k','k'"), ":3\r\n");
});

test("RESTORE stops unpacking at the first element beyond the budget", async () => {
  // The payload is damaged behind that element, which only a further look would find.
  const payload = listPayload(300_000, "\x00".repeat(200_001));
  const reply = await new Talker().command("RESTORE", "k", "0", payload, "REPLACE");
  assert.match(reply, /^-ERR the command needs more than 200000 keys or elements/u);
});

test("A transaction counts what its RESTOREs unpack", async () => {
  const restore = encode([
    "RESTORE",
    "k",
    "0",
    listPayload(12, packed(3_900).repeat(12)),
    "REPLACE",
  ]);
  const replies = await new Talker().say(encode(["MULTI"]) + restore.repeat(3) + encode(["EXEC"]));
  assert.match(
    replies,
    /^\+OK\r\n(\+QUEUED\r\n){2}-ERR the command writes \d+ bytes.*\r\n-EXECABORT/u,
  );
});

test("A transaction that needs more memory than the node has is refused", async () => {
  const replies = await Talker.withLimits({ requestBytesMax: 1_000 }).say(
    "MULTI\r\nSET a 1\r\nSET b 1\r\nEXEC\r\n",
  );
  assert.match(
    replies,
    /^\+OK\r\n\+QUEUED\r\n-ERR the transaction needs too much memory.*\r\n-EXECABORT/u,
  );
});

test("A long reply is kept outside the heap", () => {
  const reply = new Reply();
  const values = [...Array<string>(100_000).fill("v"), "w".repeat(MIB), "v"];
  reply.bulks(values);
  const { length: bytes } = reply;
  const pieces = reply.takePieces();
  const rest = reply.take();
  assert.ok(rest.length < PIECE_BYTES && pieces.every(({ length }) => length <= PIECE_BYTES));
  const text = Buffer.concat(pieces).toString("latin1") + rest;
  assert.ok(text === encode(values) && bytes === text.length);
});

test("RESTORE shows progress while it unpacks, so that peers wait", async (context) => {
  let signs = 0;
  context.after(
    onProgress(() => {
      signs += 1;
    }),
  );
  await new Talker().command(
    "RESTORE",
    "k",
    "0",
    listPayload(300_000, "\x00".repeat(200_001)),
    "REPLACE",
  );
  assert.ok(signs >= 1_000, `${signs} signs of progress`);
});

test("A small node refuses a large command or transaction, and names its memory", async () => {
  const talker = Talker.withLimits({ commandBytesMax: MIB });
  // Keys may add 64 KiB to the limit.
  const value = "v".repeat((MIB + 64 * 1024) / 2);
  const refusal = /-ERR the command is too large for the memory.*give the nodes more memory/u;
  assert.match(await talker.command("MSET", "a", value, "b", value), refusal);
  const writes = encode(["SET", "a", value]).repeat(2);
  assert.match(await talker.say(`MULTI\r\n${writes}EXEC\r\n`), refusal);
  assert.equal(await talker.command("DBSIZE"), ":0\r\n");
});

/** More than one call of a function can take as its arguments. */
const BEYOND_STACK = 140_000;

test("BITFIELD takes more writes than the stack could hold", async () => {
  const writes = Array.from({ length: BEYOND_STACK }, () => ["SET", "u1", "0", "1"]).flat();
  assert.match(await new Talker().say(encode(["BITFIELD", "k", ...writes])), /^\*140000\r/u);
});

test("A script takes more flags than the stack could hold", async () => {
  const script = `#!lua flags=${",".repeat(BEYOND_STACK)}\nreturn 1`;
  assert.equal(await new Talker().command("EVAL", script, "0"), ":1\r\n");
});

test("A call takes more scripts than the stack could hold", () => {
  const scripts = Array<string>(BEYOND_STACK).fill("s");
  const call = { protocol: 2, isLastTry: true, scripts, units: [], wantsKeys: false } as const;
  assert.equal(decodeCallText(encodeCallText(call)).scripts.length, BEYOND_STACK);
});

for (const [fill, read] of [
  [["SADD", "k"], "SMEMBERS k"],
  [["ZADD", "k", "1"], "ZRANGE k 0 0"],
  [["HSET", "k", "f"], "HGET k f"],
] as const) {
  test(`${read} copies no element once its transaction's reply is full`, async (context) => {
    const talker = new Talker();
    await talker.command(...fill, "v".repeat(MIB - 100));
    const copies = { count: 0 };
    const { toString: original } = Buffer.prototype;
    context.after(() => Object.assign(Buffer.prototype, { toString: original }));
    // A mock would keep every copy.
    Buffer.prototype.toString = function (this: Buffer, ...range: readonly unknown[]): string {
      const text: string = original.apply(this, range);
      if (text.length > MIB / 2) copies.count += 1;
      return text;
    };
    const replies = await talker.say(`MULTI\r\nINCR n\r\n${`${read}\r\n`.repeat(600)}EXEC\r\n`);
    assert.match(replies, /-ERR the reply has more than/u);
    assert.ok(copies.count > 100 && copies.count < 300, `${copies.count} copies`);
  });
}

test("A small node refuses to store a large result before it encodes the write", async () => {
  const talker = Talker.withLimits({ commandBytesMax: MIB });
  for (const letter of "abc") await talker.command("SADD", "k", letter.repeat(MIB / 2));
  assert.match(await talker.command("SUNIONSTORE", "d", "k"), /too large for the memory/u);
});

test("COPY reads no more of a collection than the budget lets it write", async (context) => {
  const talker = new Talker();
  for (let left = 100; left > 0; left -= 1) await talker.command("RPUSH", "k", "v".repeat(MIB));
  const reads = context.mock.getter(Cell.prototype, "valueBytes").mock;
  assert.match(await talker.command("COPY", "k", "d"), /^-ERR the command writes more than/u);
  assert.ok(reads.callCount() < 40, `${reads.callCount()} items were read`);
});

test("COPY of many batches copies each element once", async () => {
  const talker = new Talker();
  const members = Array.from({ length: 3_000 }, (_, at) => [`${at}`, `${at}`.padEnd(1_000, "m")]);
  await talker.command("ZADD", "k", ...members.flat());
  assert.equal(await talker.command("COPY", "k", "d"), ":1\r\n");
  const same = "for _, m in ipairs(redis.call('zrange','d',0,-1)) do redis.call('zrem','k',m) end";
  await talker.command("EVAL", same, "0");
  assert.equal(await talker.say("ZLEXCOUNT d - +\r\nEXISTS k\r\n"), ":3000\r\n:0\r\n");
});

test("Each entry of a restored stream counts as an operation", async () => {
  const talker = new Talker();
  await talker.command("EVAL", "for i = 1, 1000 do redis.call('xadd', 'k', i, 'f', 'v') end", "0");
  const payload = (await talker.command("DUMP", "k")).replace(/^.*\r\n/u, "").slice(0, -2);
  const small = Talker.withLimits({ requestBytesMax: 300_000 });
  await small.command("MULTI");
  assert.match(await small.command("RESTORE", "d", "0", payload), /needs too much memory/u);
});
