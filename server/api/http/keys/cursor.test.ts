import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import { decodeCursor, encodeCursor, type Listing } from "./cursor.ts";

const PLAIN = { reverse: false, grouping: undefined, revision: 0 } as const;
const WAYS: readonly Omit<Listing, "start" | "end">[] = [
  PLAIN,
  { ...PLAIN, revision: Number.MAX_SAFE_INTEGER },
  { reverse: true, grouping: { delimiter: "/", sharedLength: 2 }, revision: 7 },
  { reverse: false, grouping: { delimiter: "\u0000:2", sharedLength: 0 }, revision: 0 },
];

test("a cursor gives back the listing it was made of", () => {
  const keys = ["a", "\u0000", "\u00ff".repeat(1024), "a/b", "", "<1,2,3,4:"];
  for (const way of WAYS) {
    for (const start of keys) {
      for (const end of [...keys, undefined]) {
        const listing = { start, end, ...way };
        assert.deepEqual(decodeCursor(encodeCursor(listing)), listing);
      }
    }
  }
});

test("a plain listing goes on at a node that knows the first version only", () => {
  const cursor = encodeCursor({ start: "key", end: "kez", ...PLAIN });
  assert.equal(cursor, Buffer.from("\u0001\u0001\u0000\u0003keykez").toString("base64url"));
});

test("what is not a cursor is told from one", () => {
  const good = encodeCursor({ start: "key", end: "kez", ...PLAIN });
  const parts = [
    "\u0003\u0000\u0000\u0001a",
    "\u0001\u0000\u0000\u0009a",
    "\u0001\u0000\u0000\u0001ab",
    "2>0,0,0,1.a",
    "2>7,0,0,1.ab",
    "2>7,3,0,1.a",
    "2>07,0,0,1.a",
    "2>7,0,1,1.a",
  ];
  const wrong = parts.map((part) => Buffer.from(part, "latin1").toString("base64url"));
  for (const text of ["", "!", `${good}=`, ` ${good}`, "AQ", ...wrong, "A".repeat(10_000)]) {
    assert.equal(decodeCursor(text), undefined, Buffer.from(text, "base64url").toString("latin1"));
  }
});

test("a damaged cursor is refused or is still a listing, and never throws", () => {
  const seed = 20240607;
  const random = new SeededRandom(seed);
  for (let round = 0; round < 4_000; round++) {
    const way = WAYS[round % WAYS.length] ?? PLAIN;
    const good = encodeCursor({ start: "some/key", end: "some/kez", ...way });
    const at = random.below(good.length);
    const damaged =
      good.slice(0, at) + String.fromCharCode(32 + random.below(95)) + good.slice(at + 1);
    const listing = decodeCursor(damaged);
    if (listing !== undefined) assert.equal(encodeCursor(listing), damaged, `seed ${seed}`);
  }
});
