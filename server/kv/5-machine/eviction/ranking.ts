/**
 * Decides which keys of one quota are cold, and learns from a sample of the keys how much the
 * number of uses should count beside the time of the last one (docs/design/kv.md#eviction).
 */
import { COUNT_MAX, type UseTable } from "./use-table.ts";

/** A key's coldness is its age divided by a power of its count. The exponent 0 gives LRU. */
const EXPONENTS = [0, 1, 3];
const SAMPLE_MAX = 2_048;
/** This part of the kept keys is cold, and a policy is judged by the later uses of that part. */
const COLD_PART = 1 / 6;
/** A smaller part is more exact, and costs more time. It is taken if the other is much used. */
const NARROW_COLD_PART = 1 / 25;
/** Much used: this part of the cold keys is used between two reviews. */
const USED_PART_MAX = 1 / 15;
/** How much of its regret a policy keeps at a review. */
const REGRET_KEPT = 0.9;

interface Policy {
  /** For each count, by what the age is divided. */
  readonly divisors: readonly number[];
  /** The hashes of the keys that the policy found coldest at the last review. */
  judged: number[];
  /** How many such keys were used before the next review. Earlier reviews weigh less. */
  regret: number;
}

function policyOf(exponent: number): Policy {
  const divisors = Array.from({ length: COUNT_MAX + 1 }, (_, count) => (count || 1) ** exponent);
  return { divisors, judged: [], regret: 0 };
}

export class Ranking {
  readonly #uses: UseTable;
  readonly #policies = EXPONENTS.map(policyOf);
  #chosen = this.#policies.at(-1) ?? policyOf(0);
  /** The hashes of keys that the hand has kept, evenly spread over its last round. */
  readonly #sample: number[] = [];
  #nextInSample = 0;
  /** Until the hand lacks victims, only keys without a known use are cold. */
  #coldFrom = Number.POSITIVE_INFINITY;
  /** The time of the table at the last review. */
  reviewedAt: number;

  constructor(uses: UseTable) {
    this.#uses = uses;
    this.reviewedAt = uses.now;
  }

  /** Returns whether a key is cold. If it is not, it may join the sample of the quota's `keys`. */
  offer(hash: number, slot: number, keys: number): boolean {
    const divisor = this.#chosen.divisors[this.#uses.countAt(slot)] ?? 1;
    if ((1 + this.#uses.ageAt(slot)) / divisor >= this.#coldFrom) return true;
    const size = Math.min(SAMPLE_MAX, keys);
    if (this.#nextInSample >= size) {
      this.#sample.length = Math.min(this.#sample.length, size);
      this.#nextInSample = 0;
    }
    this.#sample[Math.floor(this.#nextInSample)] = hash;
    this.#nextInSample += size / keys;
    return false;
  }

  /** Chooses the policy, and the coldness from which a key is a victim. */
  review(lacksVictims: boolean): void {
    this.#choose();
    // The first keys that are kept may be the only hot ones.
    if (!lacksVictims && this.#coldFrom === Number.POSITIVE_INFINITY) return;
    const uses = this.#uses;
    const sample = this.#sample;
    const ages = new Float64Array(sample.length);
    const counts = new Uint8Array(sample.length);
    for (let at = 0; at < sample.length; at += 1) {
      const slot = uses.find(sample[at] ?? 0);
      ages[at] = 1 + uses.ageAt(slot);
      counts[at] = uses.countAt(slot);
    }
    const coldness = new Float64Array(sample.length);
    for (const policy of this.#policies) {
      for (let at = 0; at < sample.length; at += 1) {
        coldness[at] = (ages[at] ?? 0) / (policy.divisors[counts[at] ?? 0] ?? 1);
      }
      const sorted = coldness.toSorted();
      const judgedFrom = leastOfTop(sorted, COLD_PART);
      if (policy === this.#chosen) {
        const isMuchUsed = policy.regret * (1 - REGRET_KEPT) > USED_PART_MAX * policy.judged.length;
        this.#coldFrom = isMuchUsed ? leastOfTop(sorted, NARROW_COLD_PART) : judgedFrom;
      }
      policy.judged = [];
      for (let at = 0; at < sample.length; at += 1) {
        if ((coldness[at] ?? 0) >= judgedFrom) policy.judged.push(sample[at] ?? 0);
      }
    }
  }

  #choose(): void {
    const uses = this.#uses;
    const elapsed = uses.now - this.reviewedAt;
    this.reviewedAt = uses.now;
    for (const policy of this.#policies) {
      policy.regret *= REGRET_KEPT;
      for (const hash of policy.judged) {
        if (uses.ageAt(uses.find(hash)) < elapsed) policy.regret += 1;
      }
    }
    const best = this.#policies.reduce((one, other) => (other.regret < one.regret ? other : one));
    const { regret } = this.#chosen;
    // A lead within one standard deviation may be chance.
    if (regret - best.regret > Math.sqrt(regret)) this.#chosen = best;
  }
}

/** Returns the least number in the highest part of an ascending list. */
function leastOfTop(sorted: Float64Array, part: number): number {
  return sorted.at(-Math.ceil(part * sorted.length)) ?? Number.POSITIVE_INFINITY;
}
