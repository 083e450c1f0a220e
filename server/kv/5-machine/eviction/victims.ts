/**
 * Chooses the victims of one quota. A hand sweeps its values and then its collections, and takes
 * each key that is cold (docs/design/kv.md#eviction).
 */
import type { ByteRange } from "../../1-store/bytes/byte-range.ts";
import type { StoredRecord } from "../../1-store/records/record-store.ts";
import type { KeyStores } from "../../3-execution/collections/collections.ts";
import { isProtected, type LiveQuota, type RecordRole } from "../../3-execution/system/usage.ts";
import { hashOf } from "./cache-use.ts";
import { Hand, type Walk } from "./hand.ts";
import { Ranking } from "./ranking.ts";
import { mixed, type UseTable } from "./use-table.ts";

/** The ranking is reviewed after the eviction of this part of the keys. */
const TAKEN_PART = 1 / 10;
/** It is also reviewed after so many uses for each key, since all keys have aged by then. */
const USES_PER_KEY = 4;
/** And once the hand has passed a round, or so many keys, in vain. */
const PASSED_MAX = 16_384;
/** So many keys for each victim are not passed in vain. */
const PASSED_PER_VICTIM_MAX = 64;
/** A new leader takes this part of the keys for recently written. */
const NEW_PART = 1 / 20;
/** With fewer reads and rewrites while all keys are replaced, the hand takes all but new keys. */
const REUSES_PER_KEY_MIN = 1 / 50;
/** A key is new if it was written within so many reviews. */
const NEW_REVIEWS = 4;
/** A round that meets a smaller part of the unprotected keys has skipped too much. */
const MET_PART_MIN = 3 / 4;

export interface Search extends Walk {
  /** Returns false if the key is a victim already. */
  take(record: StoredRecord, role: RecordRole): boolean;
}

/** The beginning of a round, in the store and in the table of uses. */
interface Beginning {
  readonly revision: number;
  readonly time: number;
}

export class Victims {
  readonly #quota: LiveQuota;
  readonly #uses: UseTable;
  readonly #ranking: Ranking;
  readonly #hands: Readonly<Record<RecordRole, Hand>>;
  #role: RecordRole = "value";
  #round: Beginning;
  #previousRound: Beginning;
  /** The revisions at the last reviews, the oldest first. */
  readonly #reviewRevisions: number[];
  /** The number of reads, and of keys that were written again. Earlier ones weigh less. */
  #reuses = 0;
  #readsSeen = 0;
  #takenSinceReview = 0;
  #passedInVain = 0;
  #metInRound = 0;
  #keysBeforeRound: number;

  constructor(quota: LiveQuota, uses: UseTable, revision: number) {
    this.#quota = quota;
    this.#uses = uses;
    this.#ranking = new Ranking(uses);
    this.#hands = { value: new Hand(quota.prefix), head: new Hand(quota.prefix) };
    this.#round = { revision, time: uses.now };
    this.#previousRound = { revision: revision - NEW_PART * this.#keys, time: 0 };
    this.#reviewRevisions = [this.#previousRound.revision];
    this.#keysBeforeRound = this.#keys;
  }

  /** The number of keys that can be evicted. */
  get #keys(): number {
    return this.#quota.keys - this.#quota.protectedKeys;
  }

  /** Offers victims to `search` until it is done, or may examine no more keys. */
  find({ records, collections }: KeyStores, search: Search): void {
    const keys = this.#keys;
    const { revision } = records;
    const { now, reads } = this.#uses;
    this.#reuses += reads - this.#readsSeen;
    this.#readsSeen = reads;
    if (now - this.#ranking.reviewedAt > USES_PER_KEY * keys) this.#review(revision);
    const visit = (record: StoredRecord): boolean => {
      const { key } = record;
      if (isProtected(this.#quota, key, record, this.#role)) return false;
      this.#metInRound += 1;
      if (!this.#isCold(record, key, keys)) {
        this.#passedInVain += 1;
        if (this.#passedInVain >= Math.min(keys, PASSED_MAX)) this.#review(revision, true);
      } else if (search.take(record, this.#role)) {
        this.#passedInVain = Math.max(0, this.#passedInVain - PASSED_PER_VICTIM_MAX);
        this.#takenSinceReview += 1;
        if (this.#takenSinceReview >= TAKEN_PART * keys) this.#review(revision);
      }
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

  #isCold(record: StoredRecord, key: ByteRange, keys: number): boolean {
    const uses = this.#uses;
    const { revision } = record;
    // Where next to nothing is used twice, a ranking would only cost time.
    const isUnranked =
      this.#reuses < REUSES_PER_KEY_MIN * keys && revision === record.createRevision;
    if (isUnranked && revision > (this.#reviewRevisions[0] ?? revision)) return false;
    const hash = mixed(hashOf(key));
    let slot = uses.find(hash);
    if (isUnranked && uses.countAt(slot) <= 1) return true;
    // A write counts as a use when the hand finds it, unless the key was used about then.
    const since = this.#previousRound;
    if (revision > since.revision && uses.ageAt(slot) >= uses.now - since.time) {
      slot = uses.add(hash);
      if (revision !== record.createRevision) this.#reuses += 1;
    }
    return this.#ranking.offer(hash, slot, keys);
  }

  #review(revision: number, lacksVictims = false): void {
    this.#takenSinceReview = 0;
    this.#passedInVain = 0;
    this.#reuses *= 1 - TAKEN_PART;
    this.#reviewRevisions.push(revision);
    if (this.#reviewRevisions.length > NEW_REVIEWS) this.#reviewRevisions.shift();
    this.#ranking.review(lacksVictims);
  }

  #endRound(revision: number): void {
    if (this.#metInRound < MET_PART_MIN * Math.min(this.#keysBeforeRound, this.#keys)) {
      for (const hand of Object.values(this.#hands)) hand.forgetStretches();
    }
    this.#metInRound = 0;
    this.#keysBeforeRound = this.#keys;
    this.#previousRound = this.#round;
    this.#round = { revision, time: this.#uses.now };
  }
}
