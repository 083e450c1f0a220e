/** BITCOUNT and BITOP work on words and blocks. These tests compare them with loops over bytes. */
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
