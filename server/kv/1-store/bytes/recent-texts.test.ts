import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import { recentText } from "./recent-texts.ts";

test("a cached text has the given bytes, even if hashes collide (seed 1)", () => {
  const random = new SeededRandom(1);
  for (let left = 5_000; left > 0; left -= 1) {
    const length = random.below(2) === 0 ? random.below(4) : 62 + random.below(5);
    const bytes = Buffer.alloc(length + 1);
    bytes[random.below(bytes.length)] = 255 * random.below(2);
    assert.equal(recentText(bytes, 1, bytes.length), bytes.toString("latin1", 1));
  }
});
