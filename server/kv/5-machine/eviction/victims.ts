/**
 * Chooses the victims of one quota. A hand sweeps its values and then its collections, and takes
 * each key that is among the coldest of those that it has passed (docs/design/eviction.md).
 */
import type { StoredRecord } from "../../1-store/records/record-store.ts";
import type { KeyStores } from "../../3-execution/collections/collections.ts";
import { isProtected, type LiveQuota, type RecordRole } from "../../3-execution/system/usage.ts";
import { hashOf } from "./cache-use.ts";
import { Hand, type Walk } from "./hand.ts";
import { READS_MAX, type Sketch } from "./sketch.ts";

/** The part of the keys that a round evicts. A smaller part is more exact, and costs more time. */
const COLD_PART = 1 / 10;
/** Between one and two such parts of the keys are young. */
const YOUNG_PART = 1 / 20;
/** Added to the score of a young key, which so ranks above all others. */
const YOUNG_SCORE = READS_MAX + 1;
/** As how many reads it counts that a key was written again. */
const REWRITTEN_READS = 2;
/** Until the hand has passed this many keys, it takes only those that nobody has read. */
const FIRST_KEYS = 16_384;
/** A round that meets a smaller part of the unprotected keys has skipped too much. */
const MET_PART_MIN = 3 / 4;

export interface Search extends Walk {
  /** Returns false if the key is a victim already. */
  take(record: StoredRecord, role: RecordRole): boolean;
}

/** The revisions at the beginning of the current period and of the one before it. */
class Periods {
  previous: number;
  #current: number;

  constructor(revision: number) {
    this.previous = revision;
    this.#current = revision;
  }

  begin(revision: number): void {
    this.previous = this.#current;
    this.#current = revision;
  }
}

export class Victims {
  readonly #quota: LiveQuota;
  readonly #hands: Readonly<Record<RecordRole, Hand>>;
  #role: RecordRole = "value";
  /** For each score, how many of the passed keys had it. Earlier keys weigh less. */
  readonly #passed = new Float64Array(2 * YOUNG_SCORE);
  #passedTotal: number;
  readonly #rounds: Periods;
  /** A generation ends when `YOUNG_PART` of the keys has been evicted. */
  readonly #generations: Periods;
  #takenInGeneration = 0;
  #metInRound = 0;
  #keysBeforeRound: number;

  constructor(quota: LiveQuota, revision: number) {
    this.#quota = quota;
    this.#hands = { value: new Hand(quota.prefix), head: new Hand(quota.prefix) };
    const keys = this.#keys;
    this.#rounds = new Periods(revision - keys);
    this.#generations = new Periods(revision - YOUNG_PART * keys);
    this.#keysBeforeRound = keys;
    this.#passedTotal = COLD_PART * Math.min(keys, FIRST_KEYS);
    this.#passed[0] = this.#passedTotal;
  }

  /** The number of keys that can be evicted. */
  get #keys(): number {
    return this.#quota.keys - this.#quota.protectedKeys;
  }

  /** Offers victims to `search` until it is done, or may examine no more keys. */
  find({ records, collections }: KeyStores, sketch: Sketch, search: Search): void {
    const { revision } = records;
    const visit = (record: StoredRecord): boolean => {
      const { key } = record;
      if (isProtected(this.#quota, key, record, this.#role)) return false;
      this.#metInRound += 1;
      const score = this.#scoreOf(record, sketch.estimate(hashOf(key)));
      if (this.#isCold(score)) {
        // Earlier victims must not count as passed, or they could remain the only cold keys.
        if (!search.take(record, this.#role)) return true;
        this.#taken(revision);
      }
      this.#pass(score);
      return true;
    };
    while (search.keysLeft > 0 && !search.isDone) {
      // A walk that meets no key must also use up the search.
      search.keysLeft -= 1;
      const store = this.#role === "value" ? records : collections.heads;
      if (!this.#hands[this.#role].advance(store, search, visit)) continue;
      if (this.#role === "head") this.#endRound(revision);
      this.#role = this.#role === "value" ? "head" : "value";
    }
  }

  #scoreOf({ revision, createRevision }: StoredRecord, reads: number): number {
    const isRewritten = revision !== createRevision && revision > this.#rounds.previous;
    const uses = Math.min(READS_MAX, reads + (isRewritten ? REWRITTEN_READS : 0));
    return revision > this.#generations.previous ? YOUNG_SCORE + uses : uses;
  }

  #isCold(score: number): boolean {
    let room = COLD_PART * this.#passedTotal;
    for (let lower = 0; lower < score && room >= 0; lower += 1) room -= this.#passed[lower] ?? 0;
    return room >= 0;
  }

  #pass(score: number): void {
    this.#passed[score] = (this.#passed[score] ?? 0) + 1;
    this.#passedTotal += 1;
    if (this.#passedTotal <= 2 * this.#keys) return;
    this.#passedTotal /= 2;
    for (const [at, count] of this.#passed.entries()) this.#passed[at] = count / 2;
  }

  #taken(revision: number): void {
    this.#takenInGeneration += 1;
    if (this.#takenInGeneration < YOUNG_PART * this.#keys) return;
    this.#takenInGeneration = 0;
    this.#generations.begin(revision);
  }

  #endRound(revision: number): void {
    if (this.#metInRound < MET_PART_MIN * Math.min(this.#keysBeforeRound, this.#keys)) {
      for (const hand of Object.values(this.#hands)) hand.forgetStretches();
    }
    this.#metInRound = 0;
    this.#keysBeforeRound = this.#keys;
    this.#rounds.begin(revision);
  }
}
