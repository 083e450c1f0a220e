/**
 * Sorts slots by their keys. Comparing two keys costs as much as several passes of a radix sort do
 * for each. So a radix sort orders the slots by the first six bytes in which the keys differ, and
 * only keys that are equal in these bytes are looked at again.
 */
import { progressed } from "../../../platform/progress.ts";
import { compareRanges, sharedLength } from "../bytes/byte-range.ts";
import type { KeyOfSlot } from "./slots.ts";

const DIGITS = 6;
/** Fewer keys are sorted faster by comparing them. */
const COMPARED_MAX = 12;
/** Keys that are prefixes of each other would need a round for every six bytes. */
const ROUNDS_MAX = 8;

/** Returns the slots from `first` up to `end`, in the order of their keys. */
export function sortedSlots(first: number, end: number, keys: KeyOfSlot): Int32Array {
  const slots = new Int32Array(end - first).map((_, at) => first + at);
  if (!isSorted(slots, keys)) new SlotSort(slots, keys).sort(0, slots.length, ROUNDS_MAX);
  return slots;
}

function isSorted(slots: Int32Array, keys: KeyOfSlot): boolean {
  let before = keys.keyOf(slots[0] ?? 0);
  for (let at = 1; at < slots.length; at += 1) {
    const key = keys.keyOf(slots[at] ?? 0);
    if (compareRanges(before, key) > 0) return false;
    before = key;
  }
  return true;
}

/** Each method works on the slots at the places from `from` up to `to`. */
class SlotSort {
  readonly #slots: Int32Array;
  readonly #keys: KeyOfSlot;
  readonly #first: number;
  /** The current six bytes of each key, by its slot. Missing bytes count as zeros. */
  readonly #digits: Uint8Array;
  readonly #moved: Int32Array;
  readonly #places = new Int32Array(256);

  constructor(slots: Int32Array, keys: KeyOfSlot) {
    this.#slots = slots;
    this.#keys = keys;
    this.#first = slots[0] ?? 0;
    this.#digits = new Uint8Array(DIGITS * slots.length);
    this.#moved = new Int32Array(slots.length);
  }

  sort(from: number, to: number, roundsLeft: number): void {
    progressed(to - from);
    if (to - from <= COMPARED_MAX) this.#sortByInsertion(from, to);
    else if (roundsLeft === 0) this.#sortByComparing(from, to);
    else {
      this.#readDigits(from, to, this.#sharedLength(from, to));
      for (let digit = DIGITS - 1; digit >= 0; digit -= 1) this.#sortByDigit(from, to, digit);
      this.#sortTies(from, to, roundsLeft - 1);
    }
  }

  #sharedLength(from: number, to: number): number {
    const first = this.#keys.keyOf(this.#slotAt(from));
    let shared = first.to - first.from;
    for (let at = from + 1; at < to && shared > 0; at += 1) {
      shared = sharedLength(first, this.#keys.keyOf(this.#slotAt(at)), shared);
    }
    return shared;
  }

  #readDigits(from: number, to: number, skipped: number): void {
    for (let at = from; at < to; at += 1) {
      const key = this.#keys.keyOf(this.#slotAt(at));
      const digitsAt = this.#digitsAt(at);
      for (let digit = 0; digit < DIGITS; digit += 1) {
        const byteAt = key.from + skipped + digit;
        this.#digits[digitsAt + digit] = byteAt < key.to ? (key.bytes[byteAt] ?? 0) : 0;
      }
    }
  }

  /** A counting sort, which keeps the order of slots with equal digits. */
  #sortByDigit(from: number, to: number, digit: number): void {
    this.#countDigits(from, to, digit);
    countsToPlaces(this.#places, from);
    this.#moveToPlaces(from, to, digit);
    this.#slots.set(this.#moved.subarray(from, to), from);
  }

  #countDigits(from: number, to: number, digit: number): void {
    const counts = this.#places.fill(0);
    for (let at = from; at < to; at += 1) {
      const value = this.#digits[this.#digitsAt(at) + digit] ?? 0;
      counts[value] = (counts[value] ?? 0) + 1;
    }
  }

  #moveToPlaces(from: number, to: number, digit: number): void {
    for (let at = from; at < to; at += 1) {
      const value = this.#digits[this.#digitsAt(at) + digit] ?? 0;
      const place = this.#places[value] ?? 0;
      this.#moved[place] = this.#slotAt(at);
      this.#places[value] = place + 1;
    }
  }

  #sortTies(from: number, to: number, roundsLeft: number): void {
    let tieFrom = from;
    for (let at = from + 1; at <= to; at += 1) {
      if (at < to && this.#haveSameDigits(tieFrom, at)) continue;
      if (at - tieFrom > 1) this.sort(tieFrom, at, roundsLeft);
      tieFrom = at;
    }
  }

  #haveSameDigits(one: number, other: number): boolean {
    const oneAt = this.#digitsAt(one);
    const otherAt = this.#digitsAt(other);
    for (let digit = DIGITS - 1; digit >= 0; digit -= 1) {
      if (this.#digits[oneAt + digit] !== this.#digits[otherAt + digit]) return false;
    }
    return true;
  }

  #sortByInsertion(from: number, to: number): void {
    for (let next = from + 1; next < to; next += 1) {
      const slot = this.#slotAt(next);
      let at = next;
      for (; at > from && this.#compare(this.#slotAt(at - 1), slot) > 0; at -= 1) {
        this.#slots[at] = this.#slotAt(at - 1);
      }
      this.#slots[at] = slot;
    }
  }

  #sortByComparing(from: number, to: number): void {
    this.#slots.subarray(from, to).sort((one, other) => {
      progressed();
      return this.#compare(one, other);
    });
  }

  #compare(slot: number, other: number): number {
    return compareRanges(this.#keys.keyOf(slot), this.#keys.keyOf(other));
  }

  #slotAt(at: number): number {
    return this.#slots[at] ?? 0;
  }

  #digitsAt(at: number): number {
    return (this.#slotAt(at) - this.#first) * DIGITS;
  }
}

/** Replaces the count of each value by the place of the first slot with that value. */
function countsToPlaces(counts: Int32Array, from: number): void {
  let place = from;
  for (let value = 0; value < counts.length; value += 1) {
    const count = counts[value] ?? 0;
    counts[value] = place;
    place += count;
  }
}
