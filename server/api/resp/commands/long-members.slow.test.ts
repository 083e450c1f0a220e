/** Members of sorted sets whose keys have only the first 900 bytes of their names. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import { LEVEL_12 } from "../../../kv/testing/levels.ts";
import { encode, Talker } from "../testing/talker.ts";

const P = "x".repeat(900);
const SHARED = "s".repeat(300);
/** In their order. Some share much more than the prefix, and some are the prefix of others. */
const NAMES = [
  "a",
  P,
  ...["\x00", "0", "00", "1", "2", "3"].map((end) => P + end),
  ...["", "a", `a${SHARED}1`, `a${SHARED}2`, `a${SHARED}3`, "b"].map((end) => P + SHARED + end),
  P + "\xff".repeat(40),
  `${P.slice(1)}y`,
  `${P.slice(1)}y1`,
  ...["1", "2", "3"].map((end) => `${P.slice(1)}\xff${end}`),
  "y",
];
const BOUNDS = [P, `${P}1`, `${P}25`, `${P}${SHARED}a${SHARED}2`, `${P.slice(1)}\xff2`];

/** Reads outside the log, in the log, and on the draft of a script. */
const WAYS: Readonly<Record<string, (words: readonly string[]) => string>> = {
  alone: encode,
  "in a transaction": (words) => `MULTI\r\nINCR n\r\n${encode(words)}EXEC\r\n`,
  "in a script": (words) => encode(["EVAL", "return redis.call(unpack(ARGV))", "0", ...words]),
};

async function filled(talker = new Talker()): Promise<Talker> {
  await talker.command("ZADD", "z", ...NAMES.flatMap((name) => ["0", name]));
  return talker;
}

/** The positions in `NAMES` of the members of a reply. */
function placesIn(reply: string): readonly number[] {
  assert.doesNotMatch(reply, /^-/mu);
  return reply.split("\r\n").flatMap((line) => (NAMES.includes(line) ? NAMES.indexOf(line) : []));
}

const ALL = NAMES.map((_, at) => at);

function between(min: string, max: string): readonly number[] {
  const isAbove = (name: string) => (min[0] === "[" ? name >= min.slice(1) : name > min.slice(1));
  const isBelow = (name: string) => (max[0] === "[" ? name <= max.slice(1) : name < max.slice(1));
  return NAMES.flatMap((name, at) => (isAbove(name) && isBelow(name) ? at : []));
}

const RANGES = BOUNDS.flatMap((min) =>
  BOUNDS.flatMap((max) => [[`[${min}`, `(${max}`] as const, [`(${min}`, `[${max}`] as const]),
);

for (const [way, encoded] of Object.entries(WAYS)) {
  test(`Long members are read in the order of their bytes, ${way}`, async () => {
    const talker = await filled();
    const ask = (...words: readonly string[]) => talker.say(encoded(words));
    const places = async (...words: readonly string[]) => placesIn(await ask(...words));
    const number = async (...words: readonly string[]) =>
      Number(/:(\d+)\r\n$/u.exec(await ask(...words))?.[1]);
    const reversed = [...ALL].reverse();
    for (const [at, name] of NAMES.entries()) {
      assert.deepEqual(await places("ZRANGE", "z", `${at}`, `${at + 2}`), ALL.slice(at, at + 3));
      assert.deepEqual(await places("ZREVRANGE", "z", `${at}`, "-1"), reversed.slice(at));
      const limit = ["LIMIT", `${at}`, "2"];
      assert.deepEqual(
        await places("ZRANGEBYSCORE", "z", "0", "0", ...limit),
        ALL.slice(at, at + 2),
      );
      assert.equal(await number("ZRANK", "z", name), at);
      assert.equal(await number("ZREVRANK", "z", name), reversed[at]);
    }
    for (const [min, max] of RANGES) {
      const inside = between(min, max);
      const limit = ["LIMIT", "2", "99"];
      assert.deepEqual(await places("ZRANGEBYLEX", "z", min, max), inside);
      assert.deepEqual(await places("ZRANGEBYLEX", "z", min, max, ...limit), inside.slice(2));
      const back = [...inside].reverse().slice(2);
      assert.deepEqual(await places("ZREVRANGEBYLEX", "z", max, min, ...limit), back);
      assert.equal(await number("ZLEXCOUNT", "z", min, max), inside.length);
    }
  });

  test(`Long members are removed in the order of their bytes, ${way}`, async () => {
    const talker = new Talker();
    const removals = [
      ...RANGES.map(
        ([min, max]) => [["ZREMRANGEBYLEX", "z", min, max], between(min, max)] as const,
      ),
      [["ZREMRANGEBYRANK", "z", "4", "10"], ALL.slice(4, 11)],
      [["ZPOPMIN", "z", "5"], ALL.slice(0, 5)],
      [["ZPOPMAX", "z", "2"], ALL.slice(-2)],
    ] as const;
    for (const [words, removed] of removals) {
      await filled(talker);
      await talker.say(encoded(words));
      const left = ALL.filter((at) => !removed.includes(at));
      assert.deepEqual(placesIn(await talker.command("ZRANGE", "z", "0", "-1")), left);
    }
  });
}

test("Long members keep their order across the pages of a read, and within each score", async () => {
  const talker = new Talker();
  const names = Array.from({ length: 400 }, (_, at) => P + `${at}`.padStart(3, "0"));
  await talker.command("ZADD", "z", ...names.flatMap((name, at) => [at < 300 ? "2" : "1", name]));
  const ordered = [...names.slice(300), ...names.slice(0, 300)];
  assert.equal(await talker.command("ZRANGE", "z", "0", "-1"), encode(ordered));
  assert.equal(await talker.command("ZREVRANGE", "z", "0", "-1"), encode(ordered.reverse()));
});

test("An entry of level 12 removes long members in the order of their hashes", async () => {
  const talker = Talker.at(LEVEL_12);
  await talker.command("ZADD", "z", ...[..."0123456789"].flatMap((end) => ["0", P + end]));
  await talker.command("ZPOPMIN", "z", "3");
  const left = (await talker.command("ZRANGE", "z", "0", "-1")).match(/(?<=x)\d/gu);
  assert.equal(left?.join(""), "9231657");
});

test("A large group keeps its order while members come and go, also within one script", async (t) => {
  const seed = 1;
  t.diagnostic(`seed ${seed}`);
  const random = new SeededRandom(seed);
  const talker = new Talker();
  const scores = new Map<string, number>();
  const ordered = (): readonly string[] =>
    [...scores]
      .sort(([one, a], [other, b]) => a - b || (one < other ? -1 : 1))
      .map(([name]) => name);
  const draw = (): readonly [words: readonly string[], reply: string] => {
    // Small groups and short names lie before and behind the large groups.
    const name = `${["a", `${P.slice(1)}y`][random.below(20)] ?? P}${random.below(150)}`;
    const all = ordered();
    const at = random.below(all.length + 1);
    const kind = random.below(8);
    if (kind < 4) {
      const reply = `:${Number(!scores.has(name))}\r\n`;
      scores.set(name, random.below(2));
      return [["ZADD", "z", `${scores.get(name)}`, name], reply];
    }
    if (kind === 4) {
      const reply = `:${Number(scores.delete(all[at] ?? ""))}\r\n`;
      return [["ZREMRANGEBYRANK", "z", `${at}`, `${at}`], reply];
    }
    if (kind === 5) return [["ZREVRANGE", "z", "0", "-1"], encode(all.toReversed())];
    return [["ZRANGE", "z", `${at}`, `${at + 2}`], encode(all.slice(at, at + 3))];
  };
  for (let round = 0; round < 150; round += 1) {
    const drawn = Array.from({ length: 6 }, draw);
    const lines = drawn.map(([words]) => encode(words)).join("");
    // A script makes the leader execute the whole transaction on one draft.
    const first = ["", "INCR n\r\n", 'EVAL "return 1" 0\r\n'][round % 3];
    const replies = await talker.say(first ? `MULTI\r\n${first}${lines}EXEC\r\n` : lines);
    assert.ok(replies.endsWith(drawn.map(([, reply]) => reply).join("")), `round ${round}`);
  }
  assert.ok(scores.size > 80);
});
