/**
 * Remembers how often and when each key was used, by its hash, also after its eviction. The table
 * is set-associative: a new key replaces the coldest of eight. Its time is the number of uses.
 */

export const COUNT_MAX = 15;
/** The slot of a key that the table lacks. */
const ABSENT = -1;
const WAYS = 8;
const SLOTS_PER_KEY = 3;
const SLOTS_MIN = 4_096;
/** 48 MiB. */
const SLOTS_MAX = 8 * 1024 * 1024;
/** Counts are halved after this many uses for each key, as in TinyLFU. */
const PERIOD_PER_KEY = 10;
const PERIOD_MIN = 1_000;

export class UseTable {
  /** How many of the uses were reads. */
  reads = 0;
  /** Twelve bits of the hash, and the count in the low four. An empty slot has 0. */
  #tags = new Uint16Array(SLOTS_MIN);
  #times = new Uint32Array(SLOTS_MIN);
  #period = PERIOD_MIN;
  #now = 0;

  get now(): number {
    return this.#now;
  }

  get byteCount(): number {
    return this.#tags.byteLength + this.#times.byteLength;
  }

  /** Adapts the table to the number of keys. It never shrinks. */
  fit(keys: number): void {
    this.#period = Math.max(PERIOD_MIN, PERIOD_PER_KEY * keys);
    const wanted = Math.min(SLOTS_MAX, SLOTS_PER_KEY * keys);
    if (wanted <= this.#tags.length) return;
    const slots = 2 ** Math.ceil(Math.log2(wanted));
    // A slot keeps its low bits, so every key is found in one of the copies.
    this.#tags = repeated(this.#tags, new Uint16Array(slots));
    this.#times = repeated(this.#times, new Uint32Array(slots));
  }

  /** Returns the slot of a key, for `countAt` and `ageAt`. It is valid until the next `add`. */
  find(hash: number): number {
    const tags = this.#tags;
    const first = Math.imul(hash, WAYS) & (tags.length - 1);
    for (let slot = first; slot < first + WAYS; slot += 1) {
      const tag = tags[slot] ?? 0;
      if (tag >>> 4 === hash >>> 20 && tag !== 0) return slot;
    }
    return ABSENT;
  }

  countAt(slot: number): number {
    return slot === ABSENT ? 0 : (this.#tags[slot] ?? 0) & COUNT_MAX;
  }

  /** Returns how many uses have followed the key's last one. */
  ageAt(slot: number): number {
    return slot === ABSENT ? Infinity : (this.#now - (this.#times[slot] ?? 0)) >>> 0;
  }

  /** Counts a use, and returns the key's slot. */
  add(hash: number): number {
    let slot = this.find(hash);
    let count = 0;
    if (slot === ABSENT) slot = this.#coldestBeside(hash);
    else {
      const before = this.#now - this.ageAt(slot);
      const halvings = Math.floor(this.#now / this.#period) - Math.floor(before / this.#period);
      count = this.countAt(slot) >>> Math.min(halvings, 4);
    }
    this.#now += 1;
    this.#tags[slot] = ((hash >>> 20) << 4) | Math.min(COUNT_MAX, count + 1);
    this.#times[slot] = this.#now;
    return slot;
  }

  #coldestBeside(hash: number): number {
    const tags = this.#tags;
    const first = Math.imul(hash, WAYS) & (tags.length - 1);
    let coldest = first;
    let most = 0;
    for (let slot = first; slot < first + WAYS; slot += 1) {
      const count = (tags[slot] ?? 0) & COUNT_MAX;
      if (count === 0) return slot;
      const coldness = ((this.#now - (this.#times[slot] ?? 0)) >>> 0) / count;
      if (coldness <= most) continue;
      most = coldness;
      coldest = slot;
    }
    return coldest;
  }
}

function repeated<Slots extends Uint16Array | Uint32Array>(old: Slots, larger: Slots): Slots {
  for (let at = 0; at < larger.length; at += old.length) larger.set(old, at);
  return larger;
}

/** The table needs hashes that were mixed with this finalizer of MurmurHash3. */
export function mixed(hash: number): number {
  const once = Math.imul(hash ^ (hash >>> 16), 0x85eb_ca6b);
  const twice = Math.imul(once ^ (once >>> 13), 0xc2b2_ae35);
  return twice ^ (twice >>> 16);
}
