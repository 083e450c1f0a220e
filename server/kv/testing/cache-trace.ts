/** Reads for measuring a cache, and the exact LRU with which its hit ratio is compared. */
import type { SeededRandom } from "../../../raft/index.ts";

/** Returns keys whose popularity follows Zipf's law. */
export function zipfTrace(random: SeededRandom, keys: number, reads: number): readonly string[] {
  const sums = new Float64Array(keys);
  let total = 0;
  for (let rank = 0; rank < keys; rank += 1) {
    total += (rank + 1) ** -EXPONENT;
    sums[rank] = total;
  }
  return Array.from({ length: reads }, () => {
    const wanted = (random.below(2 ** 30) / 2 ** 30) * total;
    let from = 0;
    let to = keys - 1;
    while (from < to) {
      const middle = (from + to) >>> 1;
      if ((sums[middle] ?? 0) < wanted) from = middle + 1;
      else to = middle;
    }
    return keyOfRank(from);
  });
}

/** Returns keys from a window of half of `entries`, which moves by one key in five reads. */
export function slidingTrace(
  random: SeededRandom,
  entries: number,
  reads: number,
): readonly string[] {
  return Array.from({ length: reads }, (_, at) =>
    keyOfRank(Math.floor(at / 5) + random.below(entries / 2)),
  );
}

/** A key's name does not show its rank. */
export function keyOfRank(rank: number): string {
  return `page:${(Math.imul(rank + 1, 0x9e37_79b1) >>> 0).toString(16)}`;
}

const EXPONENT = 0.9;

/** The first half of a trace only warms the cache up. */
export function ratioOf(hits: readonly boolean[]): number {
  const counted = hits.slice(hits.length / 2);
  return counted.filter(Boolean).length / counted.length;
}

export function ratioOfLru(trace: readonly string[], entries: number): number {
  const cache = new Set<string>();
  const oldest = cache.values();
  const hits = trace.map((key) => {
    const isHit = cache.delete(key);
    cache.add(key);
    if (cache.size > entries) cache.delete(oldest.next().value ?? "");
    return isHit;
  });
  return ratioOf(hits);
}
