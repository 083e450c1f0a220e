import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { fill } from "../../../platform/testing/accounts.ts";
import { RESP_LIMITS } from "../limits.ts";
import { encode, Talker } from "../testing/talker.ts";

const { unreadBytesMax, stalledMs, waitingBytesMax } = RESP_LIMITS;
const VALUE = "x".repeat(1024 * 1024);
const GET = encode(["GET", "a"]);
const FOUND = `$${VALUE.length}\r\n${VALUE}\r\n`;
/** More input than a connection keeps. */
const ECHO = encode(["ECHO", "e".repeat(waitingBytesMax)]);
const ECHOED = `$${waitingBytesMax}\r\n${"e".repeat(waitingBytesMax)}\r\n`;

/** Returns a client whose socket is full. */
async function stalled(): Promise<Talker> {
  const talker = new Talker();
  await talker.command("SET", "a", VALUE);
  talker.isTaking = false;
  await talker.command("PING");
  return talker;
}

function readAll(talker: Talker): Promise<string> {
  const before = talker.sent.length;
  talker.isTaking = true;
  talker.connection.drained();
  return talker.say("").then(() => talker.sent.slice(before));
}

/** Stores keys that take several steps to list. Returns how many revisions are pinned. */
async function withKeys(talker: Talker, context: TestContext): Promise<() => number> {
  const keys = Array.from({ length: 5_000 }, (_, n) => encode(["SET", `key ${n}`, "x"]));
  await new Talker(talker.gateway).say(keys.join(""));
  const reader = talker.gateway.reader.withCollections;
  const pin = reader.pin.bind(reader);
  const release = context.mock.fn();
  const { mock } = context.mock.method(reader, "pin", () => ({ ...pin(), release }));
  return () => mock.callCount() - release.mock.callCount();
}

test("a short pipeline waits for its client, however large the replies are", async () => {
  const talker = await stalled();
  assert.equal(await talker.say(GET.repeat(3)), "");
  const other = fill(talker.memory, "redis-replies");
  talker.clock.advance(stalledMs);
  other.close();
  assert.deepEqual([talker.memory.bytesOf("redis-replies"), talker.isCutOff], [0, false]);
  assert.ok((await readAll(talker)) === FOUND.repeat(3));
});

test("a client can write a long pipeline before it reads the first reply", async () => {
  const talker = await stalled();
  for (let left = 5; left > 0; left -= 1) {
    await talker.say(encode(["INCR", "n"]) + GET + ECHO);
    assert.equal(talker.isPaused, false);
  }
  await talker.say(encode(["QUIT"]) + ECHO);
  assert.equal(talker.isEnded, false);
  const replies = [1, 2, 3, 4, 5].map((n) => `:${n}\r\n${FOUND}${ECHOED}`);
  assert.ok((await readAll(talker)) === `${replies.join("")}+OK\r\n`);
  assert.deepEqual([talker.memory.bytesOf("redis-replies"), talker.isEnded], [0, true]);
});

test("beyond the limit a slow client is waited for, and a stalled one is cut off", async () => {
  const talker = await stalled();
  await talker.say(GET.repeat(200) + ECHO + ECHO);
  assert.equal(talker.isPaused, true);
  assert.ok(Math.abs(talker.memory.bytesOf("redis-replies") - unreadBytesMax) < 2 * VALUE.length);
  for (let left = 3; left > 0; left -= 1) {
    talker.connection.drained();
    await talker.say("");
    talker.clock.advance(stalledMs);
    assert.equal(talker.isCutOff, false);
  }
  talker.clock.advance(stalledMs);
  assert.deepEqual([talker.memory.bytesOf("redis-replies"), talker.isCutOff], [0, true]);
});

test("a pipeline goes on when other clients have made room", async () => {
  const talker = await stalled();
  const other = fill(talker.memory, "redis-replies");
  await talker.say(GET + ECHO);
  assert.equal(talker.isPaused, true);
  other.close();
  talker.clock.advance(stalledMs);
  await talker.say("");
  assert.deepEqual([talker.isPaused, talker.isCutOff], [false, false]);
});

test("a client that quits without reading its replies is cut off", async () => {
  const talker = await stalled();
  await talker.say(GET + encode(["QUIT"]) + ECHO);
  talker.clock.advance(stalledMs);
  assert.deepEqual([talker.memory.bytesOf("redis-replies"), talker.isCutOff], [0, true]);
});

test("KEYS pins no revision for a client that does not read", async (context) => {
  const talker = await stalled();
  const pinned = await withKeys(talker, context);
  talker.connection.drained();
  const beginning = await talker.command("KEYS", "key *");
  assert.ok(beginning.startsWith("*5000\r\n") && !beginning.includes("key 999"));
  assert.equal(pinned(), 0);
  assert.equal((beginning + (await readAll(talker))).match(/key \d+/gu)?.length, 5_000);
});

test("KEYS without room for its reply ends with the connection", async (context) => {
  const talker = await stalled();
  const pinned = await withKeys(talker, context);
  talker.connection.drained();
  fill(talker.memory, "redis-replies");
  await talker.command("KEYS", "key *");
  assert.equal(pinned(), 1);
  talker.clock.advance(stalledMs);
  talker.clock.advance(stalledMs);
  assert.deepEqual([pinned(), talker.isCutOff], [0, true]);
});

test("a large value that waits for its client is counted, and later writes leave it", async () => {
  const talker = await stalled();
  await talker.say(GET + encode(["MGET", "a", "b"]) + ECHO + ECHO);
  assert.ok(talker.memory.bytesOf("redis-replies") >= 2 * VALUE.length);
  const writer = new Talker(talker.gateway);
  await writer.command("SETRANGE", "a", "500000", "edit");
  await writer.command("SET", "a", "y".repeat(VALUE.length));
  assert.ok((await readAll(talker)) === `${FOUND}*2\r\n${FOUND}$-1\r\n${ECHOED}${ECHOED}`);
});
