import assert from "node:assert/strict";
import { test } from "node:test";
import { rangeOf, textOf } from "../bytes/byte-range.ts";
import { HashSum } from "../hashes/hash-sum.ts";
import { ChangeHolder } from "./held-changes.ts";
import { STORES } from "./testing/run-model.ts";

const PLAIN = { type: "text", lease: 0, expiresAt: 0, time: 0, principal: 0 } as const;

for (const [name, open] of Object.entries(STORES)) {
  test(`held changes, including deletions, stay readable after a compaction: ${name}`, () => {
    const store = open(new HashSum());
    store.put(rangeOf("a"), rangeOf("1"), { ...PLAIN, revision: 1 });
    const held = new ChangeHolder(store, 1, () => {});
    store.put(rangeOf("b"), rangeOf("2"), { ...PLAIN, revision: 2 });
    store.remove(rangeOf("a"), 3);
    store.remove(rangeOf("b"), 4);
    store.compact(4);
    store.trim(100);
    const changes: string[] = [];
    held.changesAfter(1, ({ kind, key, revision }) => {
      return changes.push(`${revision} ${kind} ${textOf(key)}`) > 0;
    });
    assert.deepEqual(changes, ["2 put b", "3 delete a", "4 delete b"]);
    held.release();
  });
}
