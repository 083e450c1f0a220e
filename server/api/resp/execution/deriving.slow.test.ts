import assert from "node:assert/strict";
import { test } from "node:test";
import { TOO_MUCH_TO_READ } from "../action.ts";
import { Talker } from "../testing/talker.ts";

test("pipelined additions to a HyperLogLog are one revision", async () => {
  const client = new Talker();
  const before = client.gateway.reader.revision;
  assert.equal(await client.say("PFADD a 1\r\nPFADD a 2\r\nPFADD a 1\r\n"), ":1\r\n:1\r\n:0\r\n");
  assert.equal(client.gateway.reader.revision, before + 1);
});

test("a SORT whose patterns read too much is refused, and stores nothing", async () => {
  const client = Talker.withLimits({ keptBytesMax: 16_000_000 });
  await client.command("SET", "large:1", "1".repeat(1_000_000));
  await client.command("RPUSH", "ids", ...Array.from({ length: 100 }, () => "1"));
  for (const option of ["BY", "GET"]) {
    const words = ["SORT", "ids", "ALPHA", option, "large:*"];
    assert.equal(await client.command(...words), `-${TOO_MUCH_TO_READ}\r\n`);
    assert.match(await client.command(...words, "STORE", "to"), /^-ERR .*too much/u);
  }
  assert.equal(await client.command("EXISTS", "to"), ":0\r\n");
});

test("a slow command at the leader is done if its reply says so, and only then", async () => {
  const outcomes = new Set<boolean>();
  for (const workMs of [0, 60, 400, 6_000]) {
    for (const line of ["PFADD to a", "PFMERGE to", "SORT from STORE to"]) {
      const client = new Talker();
      await client.command("RPUSH", "from", "1");
      client.gateway.workMs = workMs;
      const isDone = !(await client.say(`${line}\r\n`)).startsWith("-");
      const which = `${line} in ${workMs} ms`;
      assert.equal(await client.command("EXISTS", "to"), `:${Number(isDone)}\r\n`, which);
      if (workMs < 1_000) assert.ok(isDone, which);
      outcomes.add(isDone);
    }
  }
  assert.equal(outcomes.size, 2);
});

const SMALL_WRITES = [
  "SMOVE a b 1",
  "BITFIELD bits INCRBY u8 0 1",
  "SUNIONSTORE to a b",
  "ZINTERSTORE to 2 a a",
];

async function withSources(): Promise<Talker> {
  const client = new Talker();
  await client.say("SADD a 1 2\r\nSADD b 3\r\nSET text abc\r\n");
  await client.command("SET", "large", "x".repeat(100_000));
  return client;
}

test("small derived writes of a pipeline share an entry, and reply as they do alone", async () => {
  const together = await withSources();
  const apart = await withSources();
  const lines = [...SMALL_WRITES, ...SMALL_WRITES].map((line) => `${line}\r\n`);
  let replies = "";
  for (const line of lines) replies += await apart.say(line);
  const { submitted } = together.gateway;
  // A set that SMOVE has written may be large, for all that the run knows.
  assert.equal(await together.say(lines.join("")), replies);
  assert.ok(together.gateway.submitted - submitted <= 4);
  for (const line of SMALL_WRITES) {
    const before = together.gateway.submitted;
    await together.say(`${line}\r\n`.repeat(20));
    assert.equal(together.gateway.submitted - before, 1, line);
  }
});

test("a write with a large source does not run at the leader, however the source grew", async () => {
  for (const growth of ["PING", "RENAME large text", "BITFIELD text SET u8 800000 1"]) {
    const client = await withSources();
    const source = growth === "PING" ? "large" : "text";
    // At the leader, each command would get the error of a script that runs too long.
    client.gateway.workMs = 6_000;
    const replies = await client.say(`${growth}\r\n${`SUNIONSTORE to ${source}\r\n`.repeat(2)}`);
    assert.match(replies, /^[^-]*(?:-WRONGTYPE [^\r]*\r\n){2}$/u, growth);
  }
});

test("derived reads join the other reads of a run, and of a transaction", async () => {
  const client = await withSources();
  const { gateway } = client;
  const read = gateway.read.bind(gateway);
  let readCount = 0;
  gateway.read = (request, done) => {
    readCount += 1;
    read(request, done);
  };
  const { submitted } = gateway;
  const reads = "SINTER a b\r\nGET text\r\nSORT b\r\nZINTERCARD 1 a\r\n";
  const replies = "*0\r\n$3\r\nabc\r\n*1\r\n$1\r\n3\r\n:2\r\n";
  assert.equal(await client.say(reads), replies);
  assert.equal(readCount, 1);
  assert.ok((await client.say(`MULTI\r\n${reads}EXEC\r\n`)).endsWith(`*4\r\n${replies}`));
  assert.equal(gateway.submitted, submitted);
  const written = await client.say(`MULTI\r\n${reads}DEL b\r\nEXEC\r\n`);
  assert.ok(written.endsWith(`*5\r\n${replies}:1\r\n`));
});

test("a write runs at the leader only if it reads little of its large sources", async () => {
  const client = await withSources();
  const members = Array.from({ length: 5_000 }, (_, at) => String(at));
  await client.command("ZADD", "many", ...members.flatMap((member) => [member, member]));
  const writesOf = async (...lines: readonly string[]): Promise<number> => {
    const before = client.gateway.submitted;
    assert.match(await client.say(`${lines.join("\r\n")}\r\n`), /^(?::\d+\r\n)+$/u);
    return client.gateway.submitted - before;
  };
  for (const [little, much] of [
    ["ZDIFFSTORE to 2 a many", "ZDIFFSTORE to 2 many a"],
    ["ZINTERSTORE to 2 many a", "ZINTERSTORE to 2 many many"],
    ["ZRANGESTORE to many 0 9", "ZRANGESTORE to many 0 -1"],
  ] as const) {
    assert.equal(await writesOf(little, little), 1, little);
    assert.equal(await writesOf(much, much), 2, much);
  }
});
