/** Streams with clients that wait, in transactions and in scripts, and with many entries. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { PausableReader } from "../../../kv/4-read-only/reader/pausable-reader.ts";
import { BUDGET_RECORDS, encodeSystemWrite, FEATURE_LEVEL_MAX } from "../../../kv/index.ts";
import { LEVEL_8, LEVEL_9 } from "../../../kv/testing/levels.ts";
import { FakeGateway } from "../../http/testing/fake-gateway.ts";
import { Talker } from "../testing/talker.ts";

const REFUSED = { kind: "not-applied", reason: "no-leader", leader: undefined } as const;

function clients<Count extends number>(count: Count): readonly Talker[] {
  const gateway = new FakeGateway();
  const first = new Talker(gateway);
  const others = Array.from({ length: count - 1 }, () => new Talker(gateway, first.accounts));
  return [first, ...others];
}

/** Commands of one word for each argument. */
function ask(talker: Talker | undefined, command: string): Promise<string> {
  assert(talker);
  return talker.command(...command.split(" "));
}

function read(key: string, id: string): string {
  const entry = `*2\r\n$${id.length}\r\n${id}\r\n*2\r\n$1\r\nf\r\n$1\r\nv\r\n`;
  return `*1\r\n*2\r\n$${key.length}\r\n${key}\r\n*1\r\n${entry}`;
}

for (const ending of ["DEL s", "RENAME s other", "SET s text", "FLUSHALL", "PEXPIRE s 0"]) {
  test(`${ending} ends the wait of all consumers, but not that of XREAD`, async () => {
    const [one, two, reader, writer] = clients(4);
    await ask(writer, "XGROUP CREATE s g $ MKSTREAM");
    await ask(one, "XREADGROUP GROUP g one BLOCK 0 STREAMS s >");
    await ask(two, "XREADGROUP GROUP g two BLOCK 0 STREAMS s >");
    await ask(reader, "XREAD BLOCK 0 STREAMS s $");
    await ask(writer, ending);
    const gone = "-UNBLOCKED the stream key no longer exists\r\n";
    assert.deepEqual([one?.sent, two?.sent, reader?.sent], [gone, gone, ""]);
  });
}

test("XREAD with + waits for the first entry of a stream that is absent or empty", async () => {
  const [absent, emptied, writer] = clients(3);
  for (const line of ["XADD old 1-1 f v", "XDEL old 1-1"]) await ask(writer, line);
  assert.equal(await ask(absent, "XREAD BLOCK 0 STREAMS new +"), "");
  assert.equal(await ask(emptied, "XREAD BLOCK 0 STREAMS old +"), "");
  for (const key of ["new", "old"]) await ask(writer, `XADD ${key} 2-1 f v`);
  assert.deepEqual([absent?.sent, emptied?.sent], [read("new", "2-1"), read("old", "2-1")]);
});

test("XINFO STREAM FULL shows the pending entries of groups and consumers", async () => {
  const [client] = clients(1);
  for (const id of ["1-1", "2-1"]) await ask(client, `XADD s ${id} f v`);
  await ask(client, "XGROUP CREATE s g 0");
  await ask(client, "XREADGROUP GROUP g ann STREAMS s >");
  const reply = await ask(client, "XINFO STREAM s FULL COUNT 1");
  const words = reply.split("\r\n").filter((line) => !/^(?:[$*]|$)/u.test(line));
  const now = `:${client?.gateway.clocks.wallTimeMs}`;
  assert.equal(
    words.slice(words.indexOf("pel-count")).join(" "),
    `pel-count :2 pending 1-1 ann ${now} :1 ` +
      `consumers name ann seen-time ${now} pel-count :2 pending 1-1 ${now} :1 active-time ${now}`,
  );
});

/** Returns a client of a cluster that has had these levels, with a stream `s` and a group `g`. */
async function withGroup(...levels: readonly number[]): Promise<Talker> {
  const client = Talker.at(0);
  for (const level of levels) client.gateway.raiseLevel(level);
  await ask(client, "XGROUP CREATE s g 0 MKSTREAM");
  return client;
}

async function wordsOf(client: Talker, command: string): Promise<string> {
  const lines = (await ask(client, command)).split("\r\n");
  return lines.filter((line) => !/^(?:[$*]|$)/u.test(line)).join(" ");
}

test("a consumer is inactive since it last got a pending entry, and idle since it asked", async () => {
  const client = await withGroup(FEATURE_LEVEL_MAX);
  const { clocks } = client.gateway;
  for (const id of ["1", "2", "3"]) await ask(client, `XADD s ${id} f v`);
  for (const [command, times] of [
    ["XGROUP CREATECONSUMER s g ann", "idle :0 inactive :-1"],
    ["XREADGROUP GROUP g ann COUNT 1 NOACK STREAMS s >", "idle :0 inactive :-1"],
    ["XREADGROUP GROUP g ann STREAMS s >", "idle :0 inactive :0"],
    ["XREADGROUP GROUP g ann STREAMS s >", "idle :0 inactive :10"],
    ["XREADGROUP GROUP g ann STREAMS s 0", "idle :0 inactive :20"],
    ["XACK s g 2", "idle :10 inactive :30"],
    ["XCLAIM s g ann 0 3", "idle :0 inactive :0"],
    ["XAUTOCLAIM s g ann 0 0", "idle :0 inactive :0"],
  ] as const) {
    Object.assign(clocks, {
      clusterTime: clocks.clusterTime + 10,
      wallTimeMs: clocks.wallTimeMs + 10,
    });
    await ask(client, command);
    assert.equal(
      (await wordsOf(client, "XINFO CONSUMERS s g")).replace(/.*(?=idle)/u, ""),
      times,
      command,
    );
  }
  assert.ok(
    (await wordsOf(client, "XINFO STREAM s FULL")).endsWith(` active-time :${clocks.wallTimeMs}`),
  );
});

for (const [command, equalTimes] of [
  ["XINFO CONSUMERS s g", /ann pending :1 idle (:\d+) inactive \1 .* idle \1 inactive \1$/u],
  ["XPENDING s g - + 2", /^1-0 ann (:\d+) :1 2-0 bob \1 :1$/u],
  ["XINFO STREAM s FULL", /1-0 ann (:\d+) :1 2-0 bob \1 :1 .* bob seen-time \1 .*-time \1$/u],
] as const) {
  test(`${command} gives all times as of one moment`, async () => {
    const client = await withGroup(FEATURE_LEVEL_MAX);
    for (const [at, name] of ["ann", "bob"].entries()) {
      await ask(client, `XADD s ${at + 1} f v`);
      await ask(client, `XREADGROUP GROUP g ${name} STREAMS s >`);
    }
    const { clocks } = client.gateway;
    let { clusterTime } = clocks;
    const tick = (): number => {
      clusterTime += 1_000;
      return clusterTime;
    };
    Object.defineProperty(clocks, "clusterTime", { get: tick });
    assert.match(await wordsOf(client, command), equalTimes);
  });
}

for (const levels of [[LEVEL_8, FEATURE_LEVEL_MAX], [FEATURE_LEVEL_MAX]]) {
  test(`an upgraded cluster has the fields of Redis 7.2, like a new one: levels ${levels}`, async () => {
    const client = await withGroup(...levels);
    await ask(client, "XGROUP CREATECONSUMER s g ann");
    for (const command of ["XINFO CONSUMERS s g", "XINFO STREAM s FULL"]) {
      for (const sent of [command, `EVAL return(redis.call(unpack(ARGV))) 0 ${command}`]) {
        const words = await wordsOf(client, sent);
        assert.match(words, /name ann/u);
        assert.match(words, /active\S* :-1$/u, sent);
      }
    }
  });
}

test("the lag of a group leaves out entries that were trimmed before it read them", async () => {
  const client = await withGroup(FEATURE_LEVEL_MAX);
  for (const id of ["1", "2", "3", "4", "5"]) await ask(client, `XADD s ${id} f v`);
  await ask(client, "XREADGROUP GROUP g ann COUNT 1 STREAMS s >");
  for (const length of [4, 2, 0]) {
    await ask(client, `XTRIM s MAXLEN ${length}`);
    assert.match(await wordsOf(client, "XINFO GROUPS s"), new RegExp(` lag :${length}$`, "u"));
  }
});

test("from level 9 on, a group that reads on behind a trim has a true lag again", async () => {
  for (const [level, counts] of [
    [LEVEL_8, "entries-read :2 lag :3"],
    [LEVEL_9, "entries-read :4 lag :1"],
  ] as const) {
    const client = await withGroup(level);
    for (const id of ["1", "2", "3", "4", "5"]) await ask(client, `XADD s ${id} f v`);
    const readOne = "XREADGROUP GROUP g ann COUNT 1 STREAMS s >";
    for (const command of [readOne, "XTRIM s MAXLEN 2", readOne]) await ask(client, command);
    assert.match(await wordsOf(client, "XINFO GROUPS s"), new RegExp(`${counts}$`, "u"));
  }
});

test("deleting a group frees the active times of its consumers", async () => {
  const client = await withGroup(FEATURE_LEVEL_MAX);
  await ask(client, "XADD s 1 f v");
  const before = await ask(client, "MEMORY USAGE s");
  await ask(client, "XGROUP CREATE s h 0");
  for (const name of ["ann", "bob", "eve"]) await ask(client, `XGROUP CREATECONSUMER s h ${name}`);
  await ask(client, "XREADGROUP GROUP h ann STREAMS s >");
  await ask(client, "XGROUP DELCONSUMER s h bob");
  await ask(client, "XGROUP DESTROY s h");
  assert.equal(await ask(client, "MEMORY USAGE s"), before);
});

test("everybody who waits for a stream gets what comes", async () => {
  const [one, two, other, adding] = clients(4);
  await ask(adding, "XADD s 1-1 f v");
  assert.equal(await ask(one, "XREAD BLOCK 0 STREAMS none s 0 $"), "");
  assert.equal(await ask(two, "XREAD BLOCK 0 STREAMS s 1-1"), "");
  assert.equal(await ask(other, "XREAD BLOCK 0 STREAMS s 5-0"), "");
  await ask(adding, "XDEL s 1-1");
  await ask(adding, "XADD s 2-0 f v");
  assert.equal(one?.sent, read("s", "2-0"));
  assert.equal(two?.sent, read("s", "2-0"));
  assert.equal(other?.sent, "");
});

test("of those who wait in a group, each gets another entry", async () => {
  const [one, two, three, adding] = clients(4);
  await ask(adding, "XGROUP CREATE s g $ MKSTREAM");
  assert.equal(await ask(one, "XREADGROUP GROUP g a COUNT 1 BLOCK 0 STREAMS s >"), "");
  assert.equal(await ask(two, "XREADGROUP GROUP g b COUNT 1 BLOCK 0 STREAMS s >"), "");
  assert.equal(await ask(three, "XREADGROUP GROUP g c COUNT 1 BLOCK 500 STREAMS s >"), "");
  await ask(adding, "XADD s 1-0 f v");
  assert.equal(one?.sent, read("s", "1-0"));
  await ask(adding, "XADD s 2-0 f v");
  assert.equal(two?.sent, read("s", "2-0"));
  one?.clock.advance(499);
  assert.equal(three?.sent, "");
  one?.clock.advance(1);
  assert.equal(three?.sent, "*-1\r\n");
  assert.equal(await ask(adding, "XACK s g 1-0 2-0 3-0"), ":2\r\n");
});

test("a client that finds nothing in a group does not ask for all who wait there", async (context) => {
  const [adding, last, ...waiting] = clients(52);
  await ask(adding, "XGROUP CREATE s g $ MKSTREAM");
  for (const one of waiting) await ask(one, "XREADGROUP GROUP g a COUNT 1 BLOCK 0 STREAMS s >");
  const { mock } = context.mock.method(PausableReader.prototype, "evaluate");
  await ask(last, "XREADGROUP GROUP g a COUNT 1 BLOCK 0 STREAMS s >");
  const asked = mock.callCount();
  assert.ok(asked > 0 && asked < 20, `${asked} questions`);
  for (let at = 0; at < 3; at += 1) await ask(adding, "XADD s * f v");
  assert.equal(waiting.filter(({ sent }) => sent !== "").length, 3);
});

test("a wait in a group ends when the group does", async () => {
  const [waiting, other] = clients(2);
  await ask(other, "XGROUP CREATE s g $ MKSTREAM");
  await ask(waiting, "XREADGROUP GROUP g a BLOCK 0 STREAMS s >");
  await ask(other, "XGROUP DESTROY s g");
  assert.match(waiting?.sent ?? "", /^-NOGROUP /u);
});

test("streams work within transactions, where nothing waits", async () => {
  const [talker] = clients(1);
  await ask(talker, "MULTI");
  await ask(talker, "XADD s 1-0 f v");
  await ask(talker, "XGROUP CREATE s g 0");
  await ask(talker, "XREADGROUP GROUP g a BLOCK 0 STREAMS s >");
  await ask(talker, "XREAD BLOCK 0 STREAMS s 1-0");
  await ask(talker, "XACK s g 1-0");
  const expected = `*5\r\n$3\r\n1-0\r\n+OK\r\n${read("s", "1-0")}*-1\r\n:1\r\n`;
  assert.equal(await ask(talker, "EXEC"), expected);
});

test("a script sees the ids that its entries get", async () => {
  const [talker] = clients(1);
  assert(talker);
  const script =
    "local one = redis.call('XADD', KEYS[1], '*', 'f', 'v') " +
    "local two = redis.call('XADD', KEYS[1], 'MAXLEN', '~', '10', '*', 'f', 'v') " +
    "redis.call('XGROUP', 'CREATE', KEYS[1], 'g', '0') " +
    "redis.call('XREADGROUP', 'GROUP', 'g', 'a', 'STREAMS', KEYS[1], '>') " +
    "redis.call('XAUTOCLAIM', KEYS[1], 'g', 'b', 0, 0) " +
    "return {one, two, redis.call('XPENDING', KEYS[1], 'g')[1]}";
  const reply = await talker.command("EVAL", script, "1", "s");
  const ids = [...reply.matchAll(/\d+-\d+/gu)].map(([id]) => id);
  assert.equal(ids.length, 2, reply);
  const entries = await ask(talker, "XRANGE s - +");
  assert.deepEqual([...entries.matchAll(/\d+-\d+/gu)].map(String), ids);
  assert.equal(await ask(talker, "XPENDING s g - + 9 a"), "*0\r\n");
});

test("commands that concern many entries are done to the end", async () => {
  const [talker] = clients(1);
  assert(talker);
  for (let round = 0; round < 6; round += 1) {
    await talker.say("XADD s * f v\r\n".repeat(1_000));
  }
  assert.equal(await ask(talker, "XLEN s"), ":6000\r\n");
  await ask(talker, "XGROUP CREATE s g 0");
  for (let round = 0; round < 6; round += 1) await ask(talker, "XREADGROUP GROUP g a STREAMS s >");
  assert.match(await ask(talker, "XPENDING s g"), /^\*4\r\n:6000\r\n/u);
  assert.equal(await ask(talker, "XGROUP DELCONSUMER s g a"), ":6000\r\n");
  assert.match(await ask(talker, "XPENDING s g"), /^\*4\r\n:0\r\n/u);
  assert.equal(await ask(talker, "XTRIM s MAXLEN 10"), ":5990\r\n");
  assert.equal(await ask(talker, "XLEN s"), ":10\r\n");
});

/** Returns a client with a stream that has more entries than the budget lets a command remove. */
async function withLongStream(): Promise<Talker> {
  const talker = new Talker();
  const changes = [{ name: BUDGET_RECORDS.elementsMax, value: "10000", ttlMs: 0 }];
  const command = encodeSystemWrite({ compares: [], changes });
  await new Promise((resolve) => talker.gateway.submit({ command, forward: true }, resolve));
  for (let round = 0; round < 12; round += 1) await talker.say("XADD s * f v\r\n".repeat(1_000));
  return talker;
}

test("XADD leaves as many entries as it says, however many have to go", async () => {
  const talker = await withLongStream();
  const replies = await talker.say("XADD s MAXLEN 10 * f v\r\nXLEN s\r\nXADD s * f v\r\n");
  assert.match(replies, /^\$\d+\r\n\d+-\d+\r\n:10\r\n\$/u);
});

test("an entry that was added is answered, whatever becomes of the others", async () => {
  const talker = await withLongStream();
  const { gateway } = talker;
  const submit = gateway.submit.bind(gateway);
  let submitted = 0;
  gateway.submit = (...parts) => {
    submitted += 1;
    // The budget refuses the whole command, and the first part adds the entry.
    if (submitted > 2) gateway.writeOutcome = REFUSED;
    submit(...parts);
  };
  const add = ["XADD", "s", "MAXLEN", "10", "*", "f", "v"];
  assert.match(await talker.vainCommand(...add), /^\$\d+\r\n\d+-\d+\r\n$/u);
  assert.equal(submitted, 4);
  assert.match(await talker.vainCommand(...add), /^-LOADING /u);
});

test("an entry can be claimed as of any time", async () => {
  const [client] = clients(1);
  await ask(client, "XADD s 1-1 f v");
  await ask(client, "XGROUP CREATE s g 0");
  for (const time of [-Number.MAX_SAFE_INTEGER, Number.MAX_SAFE_INTEGER]) {
    const claimed = await ask(client, `XCLAIM s g c 0 1-1 TIME ${time} FORCE JUSTID`);
    assert.equal(claimed, "*1\r\n$3\r\n1-1\r\n");
  }
});

test("who waits for a stream at a node without the cluster is told to go elsewhere", async () => {
  const [reading, inGroup] = clients(2);
  assert(reading !== undefined && inGroup !== undefined);
  await ask(reading, "XGROUP CREATE s g $ MKSTREAM");
  const before = reading.sent.length;
  await ask(reading, "XREAD BLOCK 0 STREAMS s $");
  await ask(inGroup, "XREADGROUP GROUP g a BLOCK 0 STREAMS s >");
  reading.gateway.readOutcome = { kind: "refused", reason: "no-leader", leader: undefined };
  for (let checks = 0; checks < 2; checks += 1) {
    reading.clock.advance(5_000);
    await reading.say("");
  }
  assert.match(reading.sent.slice(before), /^-LOADING /u);
  assert.match(inGroup.sent, /^-LOADING /u);
});

test("XRANGE with a count of 0 tells an emptied stream from a missing one", async () => {
  const [one] = clients(1);
  assert.equal(await ask(one, "XRANGE s - + COUNT 0"), "*0\r\n");
  await ask(one, "XADD s MAXLEN 0 1-1 f v");
  assert.equal(await ask(one, "XRANGE s - + COUNT 0"), "*-1\r\n");
});
