import assert from "node:assert/strict";
import { test } from "node:test";
import { SeenKeys } from "./seen-keys.ts";

test("each key keeps its first place while the table grows", () => {
  const seen = new SeenKeys();
  const places = Array.from({ length: 4_000 }, (_, at) => at + 1);
  const earlier = (offset: number) => places.map((place) => seen.add(`k${place}`, offset + place));
  assert.deepEqual(new Set(earlier(0)), new Set([undefined]));
  assert.deepEqual(earlier(places.length), places);
});
