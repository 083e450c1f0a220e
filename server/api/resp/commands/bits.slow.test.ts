/** BITCOUNT, BITPOS and BITOP work on words. These tests compare them with plain loops. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import { KvStateMachine } from "../../../kv/index.ts";
import { COUNTED_STORES } from "../../../kv/testing/counted-stores.ts";
import { FakeGateway } from "../../http/testing/fake-gateway.ts";
import { Talker } from "../testing/talker.ts";

/** Around the ends of words, and large enough for a value in pieces. */
const LENGTHS = [1, 3, 4, 5, 11, 12, 13, 25, 1_001, 300_003];

async function withValues(random: SeededRandom, talker = new Talker()) {
  const values = LENGTHS.map((length) => Buffer.alloc(length).map(() => random.below(256)));
  for (const [at, value] of values.entries())
    await talker.command("SET", `k${at}`, Buffer.from(value).toString("latin1"));
  // An edit splits one block of the large value into its pieces.
  const large = values.at(-1) ?? assert.fail();
  large[250_000] = 0x41;
  await talker.command("SETRANGE", `k${values.length - 1}`, "250000", "A");
  return { talker, values };
}

test("BITCOUNT counts each span of bits or bytes", async () => {
  const random = new SeededRandom(3);
  const { talker, values } = await withValues(random);
  for (const [at, value] of values.entries()) {
    const bits = 8 * value.length;
    const before = new Int32Array(bits + 1);
    for (let bit = 0; bit < bits; bit += 1)
      before[bit + 1] = (before[bit] ?? 0) + (((value[bit >> 3] ?? 0) >> (7 - (bit & 7))) & 1);
    const ones = (from: number, end: number) => `:${(before[end] ?? 0) - (before[from] ?? 0)}\r\n`;
    assert.equal(await talker.command("BITCOUNT", `k${at}`), ones(0, bits));
    for (let round = 0; round < 20; round += 1) {
      const from = random.below(bits);
      const to = from + random.below(round % 2 === 0 ? bits - from : Math.min(9, bits - from));
      const line = `BITCOUNT k${at} ${from} ${to} BIT\r\nBITCOUNT k${at} ${from >> 3} ${to >> 3}\r\n`;
      assert.equal(
        await talker.say(line),
        ones(from, to + 1) + ones(from & ~7, (to | 7) + 1),
        line,
      );
    }
  }
});

test("BITPOS finds the only such bit from each place before it, and from none behind it", async () => {
  const talker = new Talker();
  for (const [bit, filling] of ["\xff", "\0"].entries()) {
    for (const place of [0, 7, 31, 32, 95, 99, 8 * 195_840 - 1, 8 * 195_840, 8 * 250_001 + 3]) {
      await talker.command("SET", "k", filling.repeat(place < 100 ? 13 : 250_003));
      await talker.command("SETBIT", "k", `${place}`, `${bit}`);
      const ranges = [
        ["", place],
        [`${Math.max(0, place - 33)} ${place} BIT`, place],
        [`${place} -1 BIT`, place],
        [`${place + 1} -1 BIT`, -1],
        ...(place > 0 ? [[`0 ${place - 1} BIT`, -1]] : []),
      ];
      for (const [range, expected] of ranges)
        assert.equal(
          await talker.say(`BITPOS k ${bit} ${range}\r\n`),
          `:${expected}\r\n`,
          `${range}`,
        );
    }
  }
});

const OPERATIONS: Readonly<Record<string, (bytes: readonly number[]) => number>> = {
  AND: (bytes) => bytes.reduce((one, other) => one & other),
  OR: (bytes) => bytes.reduce((one, other) => one | other),
  XOR: (bytes) => bytes.reduce((one, other) => one ^ other),
  NOT: ([byte = 0]) => ~byte,
};

const TALKERS = {
  "in memory": () => new Talker(),
  "in an engine": () => {
    const openStore = COUNTED_STORES.engine({ records: 0 });
    return new Talker(new FakeGateway(new KvStateMachine({ openStore })));
  },
};

for (const [where, open] of Object.entries(TALKERS)) {
  test(`BITOP combines values as if zeros followed the shorter ones, ${where}`, async () => {
    const random = new SeededRandom(4);
    const { talker, values } = await withValues(random, open());
    for (const [name, combine] of Object.entries(OPERATIONS)) {
      for (const first of values.keys()) {
        // The key behind the last one is absent.
        const others = [random.below(values.length + 1), random.below(values.length - 1)];
        const sources = name === "NOT" ? [first] : [first, ...others.slice(random.below(3))];
        const length = Math.max(...sources.map((at) => values[at]?.length ?? 0));
        const expected = Buffer.alloc(length);
        for (const byte of expected.keys())
          expected[byte] = combine(sources.map((at) => values[at]?.[byte] ?? 0));
        const words = ["BITOP", name, "to", ...sources.map((at) => `k${at}`)];
        assert.equal(await talker.command(...words), `:${length}\r\n`);
        const stored = talker.gateway.reader.get("to")?.value.toString();
        assert.ok(stored === expected.toString("latin1"), words.join(" "));
      }
    }
  });
}

test("the log gets the names of BITOP's keys, and not its result", async (t) => {
  const { talker } = await withValues(new SeededRandom(5));
  const { mock } = t.mock.method(talker.gateway, "submit");
  assert.equal(await talker.command("BITOP", "XOR", "to", "k9", "k8"), ":300003\r\n");
  assert.deepEqual(
    mock.calls.map(({ arguments: [{ command }] }) => command.length < 100),
    [true],
  );
});

test("BITOP sees the earlier writes of its script or transaction", async () => {
  const talker = new Talker();
  const lines = ["SET a 1", "SET b 2", "BITOP OR a a b", "SET b 4", "BITOP OR c b a"];
  const calls = lines.map((line) => `redis.call('${line.replaceAll(" ", "','")}')`);
  const script = `${calls.join(" ")} return redis.call('GET', 'c')`;
  assert.equal(await talker.command("EVAL", script, "0"), "$1\r\n7\r\n");
  assert.equal(await talker.say("GET c\r\nDEL a b c\r\n"), "$1\r\n7\r\n:3\r\n");
  const replies = await talker.say(`MULTI\r\n${lines.join("\r\n")}\r\nGET c\r\nEXEC\r\n`);
  assert.ok(replies.endsWith("*6\r\n+OK\r\n+OK\r\n:1\r\n+OK\r\n:1\r\n$1\r\n7\r\n"), replies);
});

test("a script's BITOP refuses a collection that the script has just written", async () => {
  const talker = new Talker();
  const writes = "for i = 1, 40 do redis.call('HSET', 'h', i, i) end";
  const script = `${writes} return redis.call('BITOP', 'NOT', 'to', 'h')`;
  assert.match(await talker.command("EVAL", script, "0"), /^-.*WRONGTYPE/u);
  const replacing = `redis.call('SET', 'a', 'x') ${writes} return redis.call('BITOP', 'OR', 'h', 'a')`;
  assert.equal(await talker.command("EVAL", replacing, "0"), ":1\r\n");
  assert.equal(await talker.command("GET", "h"), "$1\r\nx\r\n");
});

test("BITOP takes an expired source for absent, and leaves its result without expiry", async () => {
  const talker = new Talker();
  await talker.say("SET a 1 PX 10\r\nSET b 2\r\nSET to old EX 900\r\n");
  talker.gateway.clocks = { clusterTime: 1_020, wallTimeMs: talker.gateway.clocks.wallTimeMs + 20 };
  const replies = await talker.say("BITOP OR to a b\r\nGET to\r\nTTL to\r\n");
  assert.equal(replies, ":1\r\n$1\r\n2\r\n:-1\r\n");
});

test("BITOP reads no more than a reply may have, and then changes nothing", async () => {
  const talker = new Talker();
  await talker.command("SET", "k", "v".repeat(1024 * 1024));
  const combining = (to: string, count: number) => ["BITOP", "OR", to, ...Array(count).fill("k")];
  assert.equal(await talker.command(...combining("a", 128)), ":1048576\r\n");
  assert.match(await talker.command(...combining("b", 129)), /^-ERR .*more than 134217728 bytes/u);
  const lines = [combining("b", 100), combining("c", 100)].map((words) => words.join(" "));
  assert.match(await talker.say(`MULTI\r\n${lines.join("\r\n")}\r\nEXEC\r\n`), /QUEUED\r\n-/u);
  assert.equal(await talker.say("EXISTS b c\r\n"), ":0\r\n");
});
