/**
 * Keys, and the choice of a key for each request. The choice depends on a seed, so that a run can
 * be repeated.
 */

/** Mulberry32. Returns numbers from 0 up to, but not including, 1. */
export function seededRandom(seed: number): () => number {
  let state = seed >>> 0;
  return () => {
    state = (state + 0x6d2b79f5) >>> 0;
    let t = state;
    t = Math.imul(t ^ (t >>> 15), t | 1);
    t ^= t + Math.imul(t ^ (t >>> 7), t | 61);
    return ((t ^ (t >>> 14)) >>> 0) / 4294967296;
  };
}

/**
 * The exponent that YCSB uses. Of 100,000 keys, the first hundred get over a third of the requests.
 */
const SKEW = 0.99;

/** Returns a function that chooses key indexes below `count`. */
export function keyChooser(isSkewed: boolean, count: number, random: () => number): () => number {
  if (!isSkewed) return () => Math.floor(random() * count);
  const sums = new Float64Array(count);
  let sum = 0;
  for (let index = 0; index < count; index += 1) {
    sum += 1 / (index + 1) ** SKEW;
    sums[index] = sum;
  }
  return () => firstAbove(sums, random() * sum);
}

function firstAbove(sorted: Float64Array, value: number): number {
  let low = 0;
  let high = sorted.length - 1;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((sorted[middle] ?? 0) > value) high = middle;
    else low = middle + 1;
  }
  return low;
}

/**
 * Returns a key of 16 bytes in the format of redis-benchmark, so that all clients use the same
 * keys.
 */
export function keyName(index: number): string {
  return `key:${String(index).padStart(12, "0")}`;
}
