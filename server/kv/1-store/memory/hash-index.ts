/**
 * Finds the slot of a key in one step: open-addressing tables with linear probing that store hash
 * and slot next to each other, so that a search usually reads no other key than the right one.
 *
 * - The index consists of several tables, so that a resize blocks the event loop only for a part
 *   of the keys.
 */

import { assert } from "../../../../raft/index.ts";
import { type ByteRange, isEqual } from "../bytes/byte-range.ts";
import { adoptHashSecret, type HashSecret, hashSecret, keyedHash } from "../hashes/keyed-hash.ts";
import { type ImageParts, type ImageReader, numbersPart } from "../image/image-parts.ts";
import type { KeyOfSlot } from "./slots.ts";

const TABLE_BITS = 6;

const PLACES_MIN = 16;
/** A table is doubled if more than three quarters of its places would be used. */
const TAKEN_QUARTERS_MAX = 3;
/**
 * A table is halved only if less than an eighth is used, so that it is not resized back and forth.
 */
const PLACES_PER_KEY_MAX = 8;

/**
 * Caches the last hash: a key is looked up among the values and among the heads of collections, and
 * may then be added.
 */
let lastKey: ByteRange | undefined;
let lastSecret: HashSecret | undefined;
let lastHash = 0;

function hashOnce(key: ByteRange, secret: HashSecret): number {
  if (key !== lastKey || secret !== lastSecret) lastHash = keyedHash(key, secret);
  lastKey = key;
  lastSecret = secret;
  return lastHash;
}

/** Releases the buffer of the last key, which may be a large command. */
export function forgetHash(): void {
  lastKey = undefined;
}

export class HashIndex {
  readonly #keys: KeyOfSlot;
  #secret = hashSecret();
  readonly #tables = Array.from({ length: 2 ** TABLE_BITS }, () => new SlotTable());

  constructor(keys: KeyOfSlot) {
    this.#keys = keys;
  }

  /** The total distance of the keys from their ideal places, with which tests check the hash. */
  get displacement(): number {
    return this.#tables.reduce((sum, table) => sum + table.displacement, 0);
  }

  /** Returns the slot of the key; 0 for none. */
  find(key: ByteRange): number {
    const hash = hashOnce(key, this.#secret);
    return this.#table(hash).find(hash, key, this.#keys);
  }

  /** Adds a key that is not in the index yet. */
  add(key: ByteRange, slot: number): void {
    const hash = hashOnce(key, this.#secret);
    this.#table(hash).add(hash, slot);
  }

  remove(key: ByteRange, slot: number): void {
    const hash = keyedHash(key, this.#secret);
    this.#table(hash).remove(hash, slot);
  }

  *image(): ImageParts {
    yield numbersPart([this.#secret.low, this.#secret.high]);
    for (const table of this.#tables) yield* table.image();
  }

  resume(image: ImageReader): void {
    const [low = 0, high = 0] = image.numbers();
    this.#secret = adoptHashSecret(low, high);
    for (const table of this.#tables) table.resume(image);
  }

  /** Chooses a table by the highest bits of the hash, since the tables use the lowest bits. */
  #table(hash: number): SlotTable {
    const table = this.#tables[hash >>> (32 - TABLE_BITS)];
    assert(table !== undefined, "six bits name one of 64 tables");
    return table;
  }
}

/** The hash for a set of keys that lives only during a call. */
export function hashOf(key: ByteRange): number {
  return keyedHash(key, hashSecret());
}

/**
 * - A place is free if its hash is 0, and at least a quarter of the places are free.
 * - There is no free place between a key's ideal place and its actual one.
 */
export class SlotTable {
  #pairs = NO_PAIRS;
  /**
   * The number of places minus one. The number of places is a power of two, so the lowest bits of a
   * hash are the ideal place.
   */
  #mask = PLACES_MIN - 1;
  #taken = 0;

  get places(): number {
    return this.#mask + 1;
  }

  /** The total distance of the keys from their ideal places. */
  get displacement(): number {
    let sum = 0;
    for (let at = 0; at < this.places; at += 1) {
      const hash = this.#hashAt(at);
      if (hash !== 0) sum += this.#distance(hash, at);
    }
    return sum;
  }

  find(hash: number, key: ByteRange, keys: KeyOfSlot): number {
    const mask = this.#mask;
    for (let at = hash & mask; ; at = (at + 1) & mask) {
      const found = this.#hashAt(at);
      if (found === 0) return 0;
      if (found !== hash) continue;
      const slot = this.#slotAt(at);
      if (isEqual(keys.keyOf(slot), key)) return slot;
    }
  }

  add(hash: number, slot: number): void {
    assert(hash !== 0 && slot !== 0, "0 marks a free place");
    if (this.#pairs === NO_PAIRS) this.#pairs = pairsOf(PLACES_MIN);
    if (4 * (this.#taken + 1) > TAKEN_QUARTERS_MAX * this.places) this.#resize(2 * this.places);
    this.#put(this.#freePlace(hash), hash, slot);
    this.#taken += 1;
  }

  /** Shifts the following keys back towards their ideal places, so that no tombstone is needed. */
  remove(hash: number, slot: number): void {
    const mask = this.#mask;
    let free = hash & mask;
    while (this.#slotAt(free) !== slot) {
      assert(this.#hashAt(free) !== 0, "a key that is removed is here");
      free = (free + 1) & mask;
    }
    for (let at = (free + 1) & mask; ; at = (at + 1) & mask) {
      const other = this.#hashAt(at);
      if (other === 0) break;
      if (this.#distance(other, at) < this.#distance(other, free)) continue;
      this.#put(free, other, this.#slotAt(at));
      free = at;
    }
    this.#put(free, 0, 0);
    this.#taken -= 1;
    const isEmptied = this.places > PLACES_MIN && this.#taken * PLACES_PER_KEY_MAX < this.places;
    if (isEmptied) this.#resize(this.places / 2);
  }

  *image(): ImageParts {
    yield numbersPart([this.#taken]);
    if (this.#taken > 0) yield { bytes: new Uint8Array(this.#pairs.buffer) };
  }

  resume(image: ImageReader): void {
    const [taken = 0] = image.numbers();
    if (taken === 0) return;
    this.#taken = taken;
    this.#pairs = image.words();
    this.#mask = this.#pairs.length / 2 - 1;
  }

  #freePlace(hash: number): number {
    const mask = this.#mask;
    let at = hash & mask;
    while (this.#hashAt(at) !== 0) at = (at + 1) & mask;
    return at;
  }

  #resize(places: number): void {
    const old = this.#pairs;
    this.#pairs = pairsOf(places);
    this.#mask = places - 1;
    for (let at = 0; at < old.length; at += 2) {
      const hash = old[at] ?? 0;
      if (hash !== 0) this.#put(this.#freePlace(hash), hash, old[at + 1] ?? 0);
    }
  }

  #hashAt(place: number): number {
    return this.#pairs[2 * place] ?? 0;
  }

  #slotAt(place: number): number {
    return this.#pairs[2 * place + 1] ?? 0;
  }

  #put(place: number, hash: number, slot: number): void {
    this.#pairs[2 * place] = hash;
    this.#pairs[2 * place + 1] = slot;
  }

  /** Returns the distance from the ideal place of this hash to `at`. */
  #distance(hash: number, at: number): number {
    return (at - hash) & this.#mask;
  }
}

function pairsOf(places: number): Int32Array {
  return new Int32Array(2 * places);
}

/** Shared by all tables without keys, because a store has hundreds of them. */
const NO_PAIRS = pairsOf(PLACES_MIN);
