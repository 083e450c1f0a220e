/** The code handles four registers at once. These tests compare it with plain loops. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import { Talker } from "../testing/talker.ts";
import { cachedCount, decodeInto, EMPTY, encode, isDense, raiseDense } from "./format.ts";
import { murmurOf } from "./murmur.ts";
import { mergeInto, placeOf, REGISTER_COUNT, type Registers } from "./registers.ts";

const RANK_MAX = 63;

function drawn(random: SeededRandom, count: number, rankMax: number): Registers {
  const registers = new Uint8Array(REGISTER_COUNT);
  for (let left = count; left > 0; left -= 1) {
    // The first and the last registers are where a loop over words could go wrong.
    const index = [0, 3, REGISTER_COUNT - 1][left - 1] ?? random.below(REGISTER_COUNT);
    registers[index] = 1 + random.below(rankMax);
  }
  return registers;
}

function decoded(value: string): Registers {
  const registers = new Uint8Array(REGISTER_COUNT).fill(9);
  assert.ok(decodeInto(registers, value));
  return registers;
}

test("both encodings give the same registers back, whatever was encoded before", () => {
  const random = new SeededRandom(1);
  for (const count of [50_000, 0, 1, 2, 3, 40, 700, 5_000, 10]) {
    for (const rankMax of [1, 32, RANK_MAX]) {
      const registers = drawn(random, count, rankMax);
      for (const mayBeSparse of [false, true]) {
        const value = encode(registers, EMPTY, mayBeSparse);
        assert.deepEqual(decoded(value), registers, `${count} up to ${rankMax}`);
        if (count <= 700 && rankMax <= 32) assert.equal(isDense(value), !mayBeSparse);
      }
    }
  }
});

test("a sparse value whose runs are cut off or too long is refused", () => {
  for (const value of [EMPTY.slice(0, -1), EMPTY.slice(0, -2), `${EMPTY}\0`, `${EMPTY}\x7f`])
    assert.equal(decodeInto(new Uint8Array(REGISTER_COUNT), value), false);
});

test("a union has the higher of any two ranks, at each place of a word", () => {
  const own = Uint8Array.from({ length: REGISTER_COUNT }, (_, at) => (at >> 2) % 64);
  const other = own.map((_, at) => ((at >> 8) + 17 * at) % 64);
  const expected = own.map((rank, at) => Math.max(rank, other[at] ?? 0));
  mergeInto(own, other);
  assert.deepEqual(own, expected);
});

test("the changed part of a dense value raises its registers, and makes its count stale", () => {
  const random = new SeededRandom(2);
  const registers = drawn(random, 20_000, 8);
  let value = encode(registers, EMPTY, false);
  for (let round = 0; round < 200; round += 1) {
    if (round % 10 === 0) value = `${value.slice(0, 15)}\0${value.slice(16)}`;
    const indexes = [round % 3 === 0 ? REGISTER_COUNT - 1 : round, random.below(REGISTER_COUNT)];
    const places = indexes.map((index) => ({ index, rank: 1 + random.below(2 + (round >> 2)) }));
    const isRaising = places.some(({ index, rank }) => rank > (registers[index] ?? 0));
    for (const { index, rank } of places) registers[index] = Math.max(rank, registers[index] ?? 0);
    const part = raiseDense(value, places);
    assert.equal(part !== undefined, isRaising);
    if (part === undefined) continue;
    value = value.slice(0, part.offset) + part.value + value.slice(part.offset + part.value.length);
    assert.deepEqual([decoded(value), cachedCount(value)], [registers, undefined]);
  }
});

function plainHashOf(text: string): bigint {
  const multiplied = (value: bigint): bigint => BigInt.asUintN(64, value * 0xc6a4a7935bd1e995n);
  const mixed = (value: bigint): bigint => value ^ (value >> 47n);
  const words = Buffer.from(text.padEnd(8 * Math.ceil(text.length / 8), "\0"), "latin1");
  let hash = 0xadc83b19n ^ multiplied(BigInt(text.length));
  for (let at = 0; at < text.length; at += 8) {
    const word = words.readBigUInt64LE(at);
    hash = multiplied(hash ^ (at + 8 > text.length ? word : multiplied(mixed(multiplied(word)))));
  }
  return mixed(multiplied(mixed(hash)));
}

test("an element has the hash and the place that bigints give", () => {
  const random = new SeededRandom(5);
  const texts = Array.from({ length: 5_000 }, (_, at) =>
    String.fromCharCode(...Array.from({ length: at % 41 }, () => random.below(256))),
  );
  // One element in 262,144 has a rank that depends on the high word.
  let rare = 0;
  while (murmurOf(`${rare}`).low >>> 14 !== 0) rare += 1;
  for (const text of [...texts, `${rare}`]) {
    const hash = plainHashOf(text);
    const { high, low } = murmurOf(text);
    assert.equal((BigInt(high >>> 0) << 32n) | BigInt(low >>> 0), hash);
    const rank = /10*$/u.exec((hash >> 14n).toString(2))?.[0].length;
    assert.deepEqual(placeOf(text), { index: Number(hash % 16_384n), rank });
  }
});

test("a repeated count follows each change of its key", async () => {
  const talker = new Talker();
  const exchanges = [
    ["PFADD a 1 2 3", 3],
    ["PFADD a 4", 4],
    ["PFADD b 5 6", 4],
    ["PFMERGE a b", 6],
    ["RENAME b a", 2],
    ["SELECT 1", 0],
    ["SELECT 0", 2],
    ["DEL a", 0],
  ] as const;
  for (const [line, count] of exchanges) {
    await talker.say(`${line}\r\n`);
    assert.equal(await talker.say("PFCOUNT a\r\nPFCOUNT a\r\n"), `:${count}\r\n`.repeat(2), line);
  }
  assert.match(await talker.say("SET a text\r\nPFCOUNT a\r\n"), /^\+OK\r\n-WRONGTYPE /u);
});
