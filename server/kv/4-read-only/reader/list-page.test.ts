import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import { rangeOf } from "../../1-store/bytes/byte-range.ts";
import { HashSum } from "../../1-store/hashes/hash-sum.ts";
import { MemoryStore } from "../../1-store/memory/memory-store.ts";
import type { RecordView } from "../../1-store/records/record-store.ts";
import { countPage, listPage } from "./list-page.ts";
import type { ListQuery, WalkQuery } from "./reader.ts";

const WRITTEN = { type: "text", lease: 0, expiresAt: 0, time: 0, principal: 0 } as const;

function storeOf(keys: readonly string[]): MemoryStore {
  const store = new MemoryStore(new HashSum());
  for (const key of keys) {
    store.put(rangeOf(key), rangeOf(`of ${key}`), { revision: store.revision + 1, ...WRITTEN });
  }
  return store;
}

/** Returns the query for the remaining keys, from the position that a page returned. */
function restOf<Query extends WalkQuery>(query: Query, next: string): Query {
  return query.reverse ? { ...query, end: `${next}\0` } : { ...query, start: next };
}

function inOrder(texts: readonly string[]): string[] {
  return [...texts].sort((a, b) => (a < b ? -1 : 1));
}

/**
 * Returns the elements of a list, calculated in a simple way. A group is at the position of its
 * first key.
 */
function elementsOf(keys: readonly string[], query: WalkQuery): string[] {
  const { start, end, reverse, grouping } = query;
  const inRange = inOrder(keys.filter((key) => key >= start && (end === undefined || key < end)));
  const elements = inRange.map((key) => {
    const at = grouping === undefined ? -1 : key.indexOf(grouping.delimiter, grouping.sharedLength);
    return at === -1 ? key : `group ${key.slice(0, at + (grouping?.delimiter.length ?? 0))}`;
  });
  return [...new Set(reverse ? elements.reverse() : elements)];
}

function listed(store: RecordView, query: ListQuery): string[] {
  const { items, groups } = listPage(store, query);
  const keys = items.map(({ key, record }) => {
    assert.equal(record.value, query.keysOnly ? "" : `of ${key}`);
    return key;
  });
  return inOrder([...keys, ...groups.map((group) => `group ${group}`)]);
}

function randomKey(random: SeededRandom): string {
  const length = 1 + random.below(6);
  return Array.from({ length }, () => "ab//\xff\0"[random.below(6)]).join("");
}

test("consecutive pages form the whole list, in either order, with and without groups", () => {
  for (let seed = 1; seed <= 300; seed += 1) {
    const random = new SeededRandom(seed);
    const keys = [...new Set(Array.from({ length: random.below(60) }, () => randomKey(random)))];
    const store = storeOf(keys);
    const grouping = { delimiter: ["/", "a", "//"][random.below(3)] ?? "", sharedLength: 0 };
    let query: ListQuery = {
      start: random.below(2) === 0 ? "" : randomKey(random),
      end: random.below(2) === 0 ? undefined : randomKey(random),
      reverse: random.below(2) === 0,
      grouping: random.below(3) === 0 ? undefined : grouping,
      limit: 1 + random.below(7),
      bytesMax: random.below(2) === 0 ? 1_000 : 1 + random.below(20),
      keysOnly: random.below(2) === 0,
    };
    const expected = elementsOf(keys, query);
    const everything = { ...query, limit: 1_000 };
    assert.deepEqual(countPage(store, everything), { count: expected.length, next: undefined });
    for (let at = 0; ; ) {
      const page = listed(store, query);
      assert.deepEqual(page, inOrder(expected.slice(at, at + page.length)), `seed ${seed}`);
      at += page.length;
      const { next } = listPage(store, query);
      if (query.bytesMax === 1_000) {
        assert.deepEqual(countPage(store, query), { count: page.length, next }, `seed ${seed}`);
      }
      if (next === undefined) {
        assert.equal(at, expected.length, `seed ${seed}`);
        break;
      }
      assert(page.length > 0, "each page has something");
      query = restOf(query, next);
    }
  }
});

test("a delimiter only counts after the prefix that all keys share", () => {
  const store = storeOf(["a/b", "a/b/1", "a/b/2", "a/c"]);
  const range = { start: "a/", end: "a0", limit: 9, bytesMax: 999 };
  const query = { ...range, grouping: { delimiter: "/", sharedLength: 2 } };
  assert.deepEqual(listed(store, query), ["a/b", "a/c", "group a/b/"]);
});

test("a group costs the same however many keys are in it", () => {
  const store = storeOf(Array.from({ length: 3_000 }, (_, at) => `${at % 3}/${at}`));
  let visited = 0;
  const counting: Pick<RecordView, "scan"> = {
    scan: (range, visit) =>
      store.scan(range, (record) => {
        visited += 1;
        return visit(record);
      }),
  };
  const query = { start: "", end: undefined, grouping: { delimiter: "/", sharedLength: 0 } };
  for (const reverse of [false, true]) {
    assert.equal(countPage(counting, { ...query, reverse, limit: 10 }).count, 3);
  }
  assert.equal(visited, 6);
});

test("a page of an old revision ends after many newer keys, and can be continued", () => {
  const later = Array.from({ length: 12_000 }, (_, at) => `k${at + 10_000}`);
  const store = storeOf(["a", "z", ...later]);
  const past = store.at(2);
  for (const reverse of [false, true]) {
    let query: ListQuery = { start: "", end: undefined, limit: 100, reverse, bytesMax: 1_000 };
    const pages: string[][] = [];
    for (let next: string | undefined = ""; next !== undefined; ) {
      const page = listPage(past, query);
      pages.push(page.items.map(({ key }) => key));
      assert.equal(countPage(past, query).next, page.next);
      next = page.next;
      if (next !== undefined) query = restOf(query, next);
    }
    assert.deepEqual(pages, reverse ? [["z"], [], ["a"]] : [["a"], [], ["z"]]);
  }
});
