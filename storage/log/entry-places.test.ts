import assert from "node:assert/strict";
import { test } from "node:test";
import { type EntryPlace, EntryPlaces } from "./entry-places.ts";

const KIB = 1024;

function place(segment: number, firstIndex: number, lastIndex: number, at: number): EntryPlace {
  return { segment, firstIndex, lastIndex, offset: at * KIB, end: (at + 4) * KIB };
}

test("an entry is where it was written last", () => {
  const places = new EntryPlaces();
  places.add(place(1, 1, 10, 4));
  places.add(place(2, 8, 9, 4));
  assert.deepEqual(places.find(7), { ...place(1, 1, 10, 4), lastIndex: 7 }, "up to the cut");
  assert.deepEqual(places.find(8), place(2, 8, 9, 4));
  assert.equal(places.find(10), undefined, "it was cut off");
  places.add(place(2, 3, 3, 8));
  assert.equal(places.find(8), undefined);
});

test("small batches share a place of 256 KiB, within a segment", () => {
  const places = new EntryPlaces();
  for (let index = 1; index <= 100; index += 1) places.add(place(1, index, index, index * 4));
  assert.deepEqual(places.find(64), {
    segment: 1,
    firstIndex: 1,
    lastIndex: 64,
    offset: 4 * KIB,
    end: 260 * KIB,
  });
  assert.equal(places.find(65)?.firstIndex, 65);
  places.add(place(2, 101, 101, 4));
  assert.equal(places.find(101)?.segment, 2);
});

test("entries of dropped segments, and those before a restart, have no place", () => {
  const places = new EntryPlaces();
  places.add(place(1, 1, 5, 4));
  places.add(place(2, 6, 9, 4));
  places.keepSegments(2, 2);
  assert.equal(places.find(5), undefined);
  assert.equal(places.find(6)?.segment, 2);
  places.clear();
  assert.equal(places.find(6), undefined);
});

test("A long read joins places up to its size, and not beyond entries that were replaced", () => {
  const places = new EntryPlaces();
  for (let index = 1; index <= 300; index += 1) places.add(place(1, index, index, index * 4));
  assert.deepEqual(places.find(70, 512 * KIB), { ...place(1, 65, 192, 260), end: 772 * KIB });
  places.add(place(1, 250, 250, 1_204));
  assert.equal(places.find(70, 4_096 * KIB)?.lastIndex, 249);
});
