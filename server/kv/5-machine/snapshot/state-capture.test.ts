import assert from "node:assert/strict";
import { test } from "node:test";
import { rangeOf } from "../../1-store/bytes/byte-range.ts";
import { HashSum } from "../../1-store/hashes/hash-sum.ts";
import { MemoryStore } from "../../1-store/memory/memory-store.ts";
import { PinnableMap } from "../../1-store/records/pinnable-map.ts";
import { Book } from "../../3-execution/coordination/book.ts";
import type { SessionMap } from "../../3-execution/sessions/sessions.ts";
import { CHUNK_BYTES, type StateSummary } from "./snapshot-format.ts";
import { KvStateCapture } from "./state-capture.ts";

const SUMMARY: StateSummary = {
  revision: 1,
  compactedRevision: 0,
  featureLevel: 0,
  clusterTime: 0,
  hash: { version: 1, value: "0000000000000000" },
};

/** Returns the chunks of a state whose last record has an expiry that a snapshot cannot store. */
function* chunksUpTo(badExpiry: number): IterableIterator<Uint8Array> {
  const records = new MemoryStore(new HashSum());
  const value = rangeOf("v".repeat(1_000));
  const numbers = {
    type: "text",
    revision: 1,
    createRevision: 1,
    version: 1,
    lease: 0,
    expiresAt: 0,
    time: 0,
    principal: 0,
  } as const;
  for (let n = 1_000; n < 2_000; n += 1) {
    records.load(rangeOf(`key-${n}`), value, numbers);
  }
  records.load(rangeOf("last"), value, { ...numbers, expiresAt: badExpiry });
  records.begin(1);
  const held = records.hold(1);
  const none: SessionMap = new PinnableMap();
  const sessions = none.pin(0);
  const nothing = new Book().hold();
  const noLocks = { leases: nothing, book: nothing, leaseCount: 0, lockCount: 0 };
  const counted = { records: held, recordCount: records.size };
  const empty = noLocks.book;
  const noAnswers = { keyedAnswers: empty, keyedAnswerCount: 0, system: empty, systemCount: 0 };
  const noCollections = { heads: nothing, elements: nothing, elementCount: 0 };
  const others = { ...noLocks, ...noAnswers, ...noCollections };
  const state = { summary: SUMMARY, ...counted, sessions, ...others };
  yield* new KvStateCapture(state, () => {}).chunks();
}

test("each step of a capture reads only one chunk of the state", () => {
  const chunks = chunksUpTo(-1);
  for (let n = 0; n < 16; n += 1) {
    const { value } = chunks.next();
    assert.equal(value?.length, CHUNK_BYTES);
  }
  assert.throws(() => chunks.next(), /safe/, "only the next step comes to the last record");
});

test("a number that eight bytes cannot represent exactly is not written", () => {
  for (const version of [-1, 0.5, 2 ** 32 + 0.5, 2 ** 53, Number.NaN, Number.POSITIVE_INFINITY]) {
    assert.throws(() => [...chunksUpTo(version)], /safe/, String(version));
  }
});
