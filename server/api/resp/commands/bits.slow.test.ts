/** BITCOUNT, BITPOS and BITOP work on words. These tests compare them with plain loops. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import { Talker } from "../testing/talker.ts";

/** Around the ends of words, and large enough for a value in pieces. */
const LENGTHS = [1, 3, 4, 5, 11, 12, 13, 25, 1_001, 300_003];

async function withValues(random: SeededRandom) {
  const talker = new Talker();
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

test("BITOP combines values of any lengths, as if zeros followed the shorter ones", async () => {
  const random = new SeededRandom(4);
  const { talker, values } = await withValues(random);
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
