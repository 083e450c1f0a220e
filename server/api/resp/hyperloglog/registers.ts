/**
 * The registers of a HyperLogLog, with the hash function and the estimator that Redis uses, so that
 * values can move in both directions and give the same counts.
 */
import type { ByteString } from "../../../kv/index.ts";

/** One byte per register: the highest rank among the elements whose hash chose that register. */
export type Registers = Uint8Array;

const INDEX_BITS = 14;
export const REGISTER_COUNT = 2 ** INDEX_BITS;
/** The rank of an element is the position of the lowest 1 among the other bits of its hash. */
const RANK_BITS = 64 - INDEX_BITS;

const SEED = 0xadc83b19n;
const MULTIPLIER = 0xc6a4a7935bd1e995n;
const SHIFT = 47n;

function multiplied(value: bigint): bigint {
  return BigInt.asUintN(64, value * MULTIPLIER);
}

function mixed(value: bigint): bigint {
  return value ^ (value >> SHIFT);
}

/** Austin Appleby's MurmurHash64A. */
function hashOf(element: ByteString): bigint {
  const { length } = element;
  const words = Buffer.from(element.padEnd(8 * Math.ceil(length / 8), "\0"), "latin1");
  let hash = SEED ^ multiplied(BigInt(length));
  for (let at = 0; at < length; at += 8) {
    const word = words.readBigUInt64LE(at);
    hash = multiplied(hash ^ (at + 8 > length ? word : multiplied(mixed(multiplied(word)))));
  }
  return mixed(multiplied(mixed(hash)));
}

/** Returns the register of an element, and the least value that it has with that element. */
export function placeOf(element: ByteString): { readonly index: number; readonly rank: number } {
  const hash = hashOf(element);
  const index = Number(BigInt.asUintN(INDEX_BITS, hash));
  let rank = 1;
  for (let rest = Number(hash >> BigInt(INDEX_BITS)); rest % 2 === 0; rest /= 2) {
    if (rank > RANK_BITS) break;
    rank += 1;
  }
  return { index, rank };
}

export function mergeInto(registers: Registers, other: Registers): void {
  for (let at = 0; at < REGISTER_COUNT; at += 1) {
    registers[at] = Math.max(registers[at] ?? 0, other[at] ?? 0);
  }
}

/** Otmar Ertl's improved raw estimator, with his series sigma and tau. */
export function estimate(registers: Registers): number {
  const counts = new Uint32Array(64);
  for (const rank of registers) counts[rank] = (counts[rank] ?? 0) + 1;
  const share = (rank: number): number => (counts[rank] ?? 0) / REGISTER_COUNT;
  let sum = tau(1 - share(RANK_BITS + 1));
  for (let rank = RANK_BITS; rank >= 1; rank -= 1) sum = (sum + share(rank)) / 2;
  return Math.round(REGISTER_COUNT / (2 * Math.LN2) / (sum + sigma(share(0))));
}

/** x + x^2 + 2 x^4 + 4 x^8 + … */
function sigma(x: number): number {
  if (x === 1) return Number.POSITIVE_INFINITY;
  let sum = x;
  for (let power = x * x, weight = 1; power > 0; power *= power, weight *= 2) {
    sum += power * weight;
  }
  return sum;
}

/** (1 - x - (1 - x^(1/2))^2 / 2 - (1 - x^(1/4))^2 / 4 - …) / 3 */
function tau(x: number): number {
  if (x === 0) return 0;
  let sum = 1 - x;
  for (let k = 1; k <= RANK_BITS; k += 1) sum -= (1 - x ** (2 ** -k)) ** 2 * 2 ** -k;
  return sum / 3;
}
