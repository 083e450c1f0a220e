/** Checks all items of a store and their links, for tests. */
import { assert } from "../../../../raft/index.ts";
import { assertIntact } from "../hashes/version-hash.ts";
import type { Chunks } from "./chunk.ts";
import { allItems } from "./item.ts";
import type { Items } from "./items.ts";
import type { Keys } from "./keys.ts";

/** Throws if an invariant does not hold. */
export function checkItems(chunks: Chunks, items: Items, keys: Keys): void {
  const keyCount = keys.check();
  let newest = 0;
  let milestones = 0;
  for (const item of allItems(chunks)) {
    if (item.isDead) continue;
    assertIntact(item);
    const { chunk, position, previous } = item;
    assert(previous === 0 || !chunk.isSettled, "a settled item has no older version");
    assert(previous === 0 || items.at(previous).next === position, "links lead both ways");
    if (item.next === 0) newest += 1;
    if (item.distance === 0) milestones += 1;
    const link = item.next === 0 ? items.newestOf(item.slot) : items.at(item.next);
    const linked = item.next === 0 ? link.position : link.previous;
    assert(linked === position, "a living version can be reached");
  }
  assert(newest === keyCount, "each key has one newest version");
  assert(milestones === items.milestoneCount, "a milestone is one in both places");
}
