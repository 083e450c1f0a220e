/**
 * Estimates how often each key was read recently: a count-min sketch with counters of four bits,
 * which are halved regularly, as in TinyLFU (Einziger, Friedman and Manes, 2017).
 */

export const READS_MAX = 15;
const COUNTERS_PER_KEY = 16;
const COUNTERS_PER_WORD = 8;
const WORDS_MIN = 512;
/** 16 MiB. */
const WORDS_MAX = 4 * 1024 * 1024;
const ROWS = 3;
/** The counters are halved after this many reads for each key. */
const PERIOD_PER_KEY = 10;
const PERIOD_MIN = 1_000;

export class Sketch {
  #words = new Uint32Array(WORDS_MIN);
  #period = PERIOD_MIN;
  #reads = 0;

  get byteCount(): number {
    return this.#words.byteLength;
  }

  /** Adapts the sketch to the number of keys. It never shrinks. */
  fit(keys: number): void {
    const wanted = Math.min(WORDS_MAX, (keys * COUNTERS_PER_KEY) / COUNTERS_PER_WORD);
    const old = this.#words;
    if (wanted > old.length) {
      this.#words = new Uint32Array(2 ** Math.ceil(Math.log2(wanted)));
      // A place keeps its low bits, so copies of the old counters keep every estimate.
      for (let at = 0; at < this.#words.length; at += old.length) this.#words.set(old, at);
    }
    // More reads than counters would make all keys look alike.
    const counters = this.#words.length * COUNTERS_PER_WORD;
    this.#period = Math.min(Math.max(PERIOD_MIN, PERIOD_PER_KEY * keys), counters);
  }

  estimate(hash: number): number {
    let least = READS_MAX;
    for (let row = 0; row < ROWS; row += 1) {
      least = Math.min(least, this.#counterAt(this.#placeOf(hash, row)));
    }
    return least;
  }

  /** Raises only the lowest counters of the key, since the others also count other keys. */
  add(hash: number): void {
    const least = this.estimate(hash);
    for (let row = 0; row < ROWS && least < READS_MAX; row += 1) {
      const place = this.#placeOf(hash, row);
      if (this.#counterAt(place) > least) continue;
      this.#words[place >>> 3] = (this.#words[place >>> 3] ?? 0) + 2 ** (4 * (place & 7));
    }
    this.#reads += 1;
    if (this.#reads >= this.#period) this.#halve();
  }

  #halve(): void {
    const words = this.#words;
    for (let at = 0; at < words.length; at += 1) words[at] = ((words[at] ?? 0) >>> 1) & 0x7777_7777;
    this.#reads = 0;
  }

  #counterAt(place: number): number {
    return ((this.#words[place >>> 3] ?? 0) >>> (4 * (place & 7))) & READS_MAX;
  }

  /** Mixes with the finalizer of MurmurHash3. */
  #placeOf(hash: number, row: number): number {
    let mixed = (hash + Math.imul(row, 0x9e37_79b9)) | 0;
    mixed = Math.imul(mixed ^ (mixed >>> 16), 0x85eb_ca6b);
    mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2_ae35);
    return (mixed ^ (mixed >>> 16)) & (this.#words.length * COUNTERS_PER_WORD - 1);
  }
}
