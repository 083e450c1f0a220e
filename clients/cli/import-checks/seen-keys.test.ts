import assert from "node:assert/strict";
import { test } from "node:test";
import { SeenKeys } from "./seen-keys.ts";

test("each key keeps its first place while the table grows", () => {
  const seen = new SeenKeys();
  const places = Array.from({ length: 4_000 }, (_, at) => at + 1);
  const earlier = (offset: number) =>
    places.map((place) => seen.add(0, `k${place}`, offset + place));
  assert.deepEqual(new Set(earlier(0)), new Set([undefined]));
  assert.deepEqual(earlier(places.length), places);
});

test("keys that differ only in their database, or in zero bytes, are different keys", () => {
  const seen = new SeenKeys();
  const keys = ["a", "\0a", "a\0", "\0", "\0\0", "abcd", "abcd\0", "abcd\0\0\0\0", "\xffbcd"];
  const add = (database: number) => keys.map((key, at) => seen.add(database, key, at + 1));
  assert.deepEqual(new Set([0, 1, 15].flatMap(add)), new Set([undefined]));
  assert.deepEqual(
    add(1),
    keys.map((_, at) => at + 1),
  );
});
