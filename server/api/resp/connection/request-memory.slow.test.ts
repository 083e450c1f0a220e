/** Redis clients in the node's account of memory. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { WAIT_MS_MAX } from "../../../platform/memory-turns.ts";
import { fill, heldUses } from "../../../platform/testing/accounts.ts";
import { length } from "../dump/payload.ts";
import { encode, Talker } from "../testing/talker.ts";

const VALUE = "v".repeat(1024 * 1024);
const FOUND = `$${VALUE.length}\r\n${VALUE}\r\n`;
const SET = encode(["SET", "k", VALUE]);
const NO_MEMORY = /^-TRYAGAIN other large commands fill the memory[^\n]*\n/u;

async function client(): Promise<Talker> {
  const talker = new Talker();
  await talker.command("MSET", "large", VALUE, "small", "v");
  await talker.command("HSET", "h", "f", VALUE);
  await talker.command("RPUSH", "l", VALUE, VALUE, VALUE);
  await talker.command("XADD", "x", "1", "f", VALUE.slice(100));
  await talker.command("XGROUP", "CREATE", "x", "g", "0");
  talker.sent = "";
  return talker;
}

/** Lets another client fill the account, of which the talker's holdings are the last part. */
function fillUp({ memory }: Talker): void {
  const { bytes } = memory;
  fill(memory, "http-bodies").add(1_000 - bytes);
}

test("While the account is full, only large commands are refused", async () => {
  const talker = await client();
  const other = fill(talker.memory, "redis-commands");
  assert.match(await talker.say(SET), NO_MEMORY);
  const small = encode(["SET", "k", "v".repeat(1_000)]);
  assert.equal(await talker.say(small.repeat(1_000)), "+OK\r\n".repeat(1_000));
  other.close();
  assert.deepEqual([await talker.say(SET), heldUses(talker.memory)], ["+OK\r\n", []]);
});

test("Small commands that pile up behind a slow one are not refused", async () => {
  const talker = await client();
  fill(talker.memory, "redis-commands");
  const commands = encode(["SET", "k", "v".repeat(1_000)]).repeat(400);
  talker.gateway.isHolding = true;
  await talker.say(commands.slice(0, 1_500));
  await talker.say(commands.slice(1_500));
  talker.gateway.isHolding = false;
  talker.gateway.release();
  await talker.say("");
  assert.equal(talker.sent, "+OK\r\n".repeat(400));
});

test("A command that is refused while it arrives keeps its connection", async () => {
  const talker = await client();
  const other = fill(talker.memory, "redis-commands");
  await talker.say(SET.slice(0, -10));
  assert.equal(talker.memory.bytes, other.bytes);
  assert.match(await talker.say(`${SET.slice(-10)}EXISTS k\r\n`), /^-TRYAGAIN.*\r\n:0\r\n$/u);
});

test("While the account is full, a large RESTORE is not unpacked", async () => {
  const talker = await client();
  // Only unpacking would find that the last item is missing.
  const payload = `\x01${length(100_001)}${"\x00".repeat(100_000)}\x09${"\x00".repeat(9)}`;
  fill(talker.memory, "redis-commands");
  assert.match(await talker.command("RESTORE", "k", "0", payload, "REPLACE"), NO_MEMORY);
});

test("A stalled command and an idle MULTI are shed for another port, and do nothing", async () => {
  const command = await client();
  const transaction = command.beside();
  await command.say(SET.slice(0, -10));
  await transaction.say(`MULTI\r\n${SET}`);
  const { memory, clock } = command;
  fill(memory, "http-bodies").add(-1_000);
  assert.equal(memory.hasRoom("http-bodies", 1), false);
  clock.advance(memory.limits.patienceMs);
  assert.ok(memory.hasRoom("http-bodies", 1));
  assert.match(await command.say(SET.slice(-10)), NO_MEMORY);
  assert.equal(await transaction.command("SET", "k", "x"), "+QUEUED\r\n");
  assert.match(await transaction.command("EXEC"), /^-EXECABORT .* other large commands/u);
  assert.deepEqual(
    [await command.command("EXISTS", "k"), heldUses(memory)],
    [":0\r\n", ["http-bodies"]],
  );
});

test("A lost WATCH fails the next transaction, whose MULTI may have half arrived", async () => {
  const talker = await client();
  await talker.command("WATCH", ...keys(1_000));
  const multi = encode(["MULTI"]);
  await talker.say(multi.slice(0, -4));
  fillUp(talker);
  talker.clock.advance(talker.memory.limits.patienceMs);
  assert.ok(talker.memory.hasRoom("http-bodies", 1));
  const rest = `${multi.slice(-4)}SET k v\r\nEXEC\r\n`;
  assert.equal(await talker.say(rest), "+OK\r\n+QUEUED\r\n*-1\r\n");
});

test("Watching a key again does not make up for a lost WATCH", async () => {
  const talker = await client();
  await talker.command("WATCH", ...keys(1_000));
  fillUp(talker);
  talker.clock.advance(talker.memory.limits.patienceMs);
  assert.ok(talker.memory.hasRoom("http-bodies", 1));
  await talker.command("WATCH", "key 0");
  assert.match(await talker.say("MULTI\r\nSET k v\r\nEXEC\r\n"), /\*-1\r\n$/u);
});

test("A MULTI that is being filled is not stalled", async () => {
  const talker = await client();
  await talker.say(`MULTI\r\n${SET}`);
  talker.clock.advance(talker.memory.limits.patienceMs);
  await talker.say(SET);
  fillUp(talker);
  assert.equal(talker.memory.hasRoom("http-bodies", 1), false);
});

test("A transaction that has published gets its reply while the account is full", async () => {
  const talker = await client();
  fill(talker.memory, "redis-replies");
  assert.ok((await talker.say("MULTI\r\nPUBLISH c m\r\nGET large\r\nEXEC\r\n")).endsWith(FOUND));
});

const LARGE_READS = {
  "GET large\r\n": FOUND,
  "HGET h f\r\n": FOUND,
  "MGET large large large\r\n": `*3\r\n${FOUND.repeat(3)}`,
  "SORT l ALPHA\r\n": `*3\r\n${FOUND.repeat(3)}`,
};

for (const [read, expected] of Object.entries(LARGE_READS)) {
  test(`${read.trim()} waits for room, and holds no reply meanwhile`, async () => {
    const talker = await client();
    const other = fill(talker.memory, "redis-replies");
    assert.equal(await talker.say(`GET small\r\n${read}PING\r\n`), "$1\r\nv\r\n");
    assert.equal(talker.memory.bytesOf("redis-replies"), other.bytes);
    assert.equal(await talker.beside().command("STRLEN", "large"), `:${VALUE.length}\r\n`);
    other.close();
    talker.clock.advance(10);
    while (!talker.sent.endsWith("+PONG\r\n")) await talker.say("");
    assert.ok(talker.sent === `$1\r\nv\r\n${expected}+PONG\r\n`);
    assert.deepEqual(heldUses(talker.memory), []);
  });
}

test("A read that has waited too long, or that holds a large command, is refused", async () => {
  const talker = await client();
  fill(talker.memory, "redis-replies");
  const refusal = /^-TRYAGAIN the replies of other clients[^\n]*\n$/u;
  assert.match(await talker.command("MGET", "large", ...Array(3_000).fill("k")), refusal);
  talker.sent = "";
  await talker.command("GET", "large");
  talker.clock.advance(WAIT_MS_MAX);
  assert.match(talker.sent, refusal);
});

test("Readers that leave while they wait give up their turns", async () => {
  const talker = await client();
  const other = fill(talker.memory, "redis-replies");
  for (const read of [...Object.keys(LARGE_READS), ...Object.keys(LARGE_READS)]) {
    const leaving = talker.beside();
    await leaving.say(read);
    leaving.connection.closed();
  }
  await talker.command("GET", "large");
  other.close();
  talker.clock.advance(10);
  while (talker.sent === "") await talker.say("");
  assert.ok(talker.sent === FOUND);
});

for (const write of ["LPOP l 3", "BLMPOP 0 1 l LEFT COUNT 3", "XREADGROUP GROUP g c STREAMS x >"]) {
  test(`${write} gets its large reply while the account is full`, async () => {
    const talker = await client();
    fill(talker.memory, "redis-replies");
    const reply = await talker.say(`${write}\r\n`);
    assert.ok(reply.startsWith("*") && reply.length > VALUE.length / 2, reply.slice(0, 80));
  });
}

test("The unread reply of a write ends its connection once the reserve is exhausted", async () => {
  const talker = await client();
  const { memory } = talker;
  memory.count("redis-tracking", memory.limits.bytes + memory.limits.reserveBytes + 1);
  talker.isTaking = false;
  await talker.say("LPOP l 3\r\nDEL small\r\n");
  assert.deepEqual([talker.isCutOff, heldUses(memory)], [true, ["redis-tracking"]]);
  assert.ok(!talker.sent.includes("-TRYAGAIN"));
  assert.equal(await talker.beside().command("EXISTS", "l"), ":0\r\n");
});

test("A script that needs much memory does nothing while the reserve is exhausted", async () => {
  const talker = await client();
  const script =
    "redis.call('incr','n') local t={} for i=1,30 do t[i]=redis.call('get','large')..i end";
  const other = fill(talker.memory, "http-answers");
  other.add(talker.memory.limits.reserveBytes);
  assert.match(await talker.command("EVAL", script, "0"), /^-TRYAGAIN.*nothing was done/u);
  assert.equal(await talker.command("EVAL", "return redis.call('incr','n')", "0"), ":1\r\n");
  other.close();
  assert.equal(await talker.command("EVAL", script, "0"), "$-1\r\n");
});

/** Each leaves the connection with memory that only its client can free. */
const SLOW_CLIENTS: Readonly<Record<string, (talker: Talker) => Promise<unknown>>> = {
  "an unfinished command": (talker) => talker.say(SET.slice(0, -10)),
  "an open MULTI": (talker) => talker.say(`MULTI\r\n${SET}`),
  "watched keys": (talker) => talker.command("WATCH", ...keys(1_000)),
  "a blocking command with many keys": (talker) => talker.command("BLPOP", ...keys(4_000), "0"),
  "an unread reply": (talker) => {
    talker.isTaking = false;
    return talker.command("MGET", "large", "large");
  },
  "unread messages": async (talker) => {
    await talker.command("SUBSCRIBE", "news");
    talker.isTaking = false;
    for (const end of "abc") await talker.beside().command("PUBLISH", "news", VALUE.slice(1) + end);
  },
};

function keys(count: number): readonly string[] {
  return Array.from({ length: count }, (_, at) => `key ${at}`);
}

for (const [what, slow] of Object.entries(SLOW_CLIENTS)) {
  test(`A client with ${what} is shed for another one`, async () => {
    const talker = await client();
    const { memory } = talker;
    await slow(talker);
    fillUp(talker);
    assert.equal(memory.hasRoom("http-bodies", 1), false);
    talker.clock.advance(memory.limits.patienceMs);
    assert.ok(memory.hasRoom("http-bodies", 1));
    await talker.say("");
    assert.deepEqual(heldUses(memory), ["http-bodies"]);
  });
}

const BUSY_CLIENTS: typeof SLOW_CLIENTS = {
  "a write in progress and a pipeline": (talker) => {
    talker.gateway.isHolding = true;
    return talker.say(`${SET}GET small\r\n${SET}`);
  },
  "a derived write in progress": (talker) => {
    talker.gateway.isHolding = true;
    return talker.command("BITFIELD", "large", "SET", "u8", "0", "1");
  },
  "a read in progress": async (talker) => {
    talker.connection.receive(Buffer.from(encode(["MGET", ...Array(50).fill("large")])));
    while (talker.memory.bytesOf("redis-replies") === 0) await new Promise(setImmediate);
  },
  "tracked keys": (talker) => talker.say("HELLO 3\r\nCLIENT TRACKING ON\r\nGET small\r\n"),
};

for (const [what, begin] of Object.entries({ ...SLOW_CLIENTS, ...BUSY_CLIENTS })) {
  test(`A connection that closes with ${what} returns its memory`, async () => {
    const talker = await client();
    await begin(talker);
    assert.ok(talker.memory.bytes > 0);
    talker.connection.closed();
    talker.gateway.release();
    await talker.say("");
    assert.deepEqual(heldUses(talker.memory), []);
  });
}
