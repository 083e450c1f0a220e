/**
 * Finds the elements that an operation picks (2-commands/command/collection-operation.ts). The
 * store in memory finds a rank or a count without visiting the preceding elements.
 */
import { unreachable } from "../../../../raft/index.ts";
import { type ByteRange, compareRanges, copyOf } from "../../1-store/bytes/byte-range.ts";
import type { KeyRange, RecordStore, StoredRecord } from "../../1-store/records/record-store.ts";
import type {
  ElementPick,
  ElementsOperation,
  RankOperation,
} from "../../2-commands/command/collection-operation.ts";
import type { Element } from "../../2-commands/results/result.ts";
import {
  type ElementRecord,
  elementByScore,
  elementOf,
  keysOfElement,
} from "../formats/element.ts";
import {
  boundOfScore,
  keyBehind,
  keyByName,
  type Order,
  rangeFrom,
  rangeOfCollection,
  withWholeName,
} from "../formats/element-key.ts";
import { type Head, recordsPerElement } from "../formats/head.ts";
import type { CommandLimits } from "../limits/limits.ts";
import { BLANK_ELEMENT } from "../limits/result-room.ts";
import type { Collections } from "./collections.ts";
import { drawRanks } from "./draw.ts";
import { type ElementOrder, type Grouped, LongNames } from "./long-names.ts";

type Drawn = Extract<ElementPick<ByteRange>, { readonly by: "random" }>;
type Elements = Pick<RecordStore, "count" | "find" | "isUncounted" | "nth" | "scan">;

type Stored =
  | Pick<Collections, "elements" | "hasWholeNameOrder" | "orderOf">
  | { readonly elements: Collections["elements"]; readonly hasWholeNameOrder: false };

/** A contiguous range of elements. */
interface Span {
  readonly order: Order;
  readonly range: KeyRange;
  /** How many of them are skipped. */
  readonly offset: number;
  readonly count: number;
}

/** Returns false to stop. Must not write to the store. */
type Visit = (element: Element | undefined) => boolean;

/** Visits copies of the picked elements. Passes undefined for a name that does not exist. */
export function visitPicked(
  stored: Stored,
  head: Head,
  pick: ElementPick<ByteRange>,
  limits: CommandLimits,
  copied: "all" | "names" | "nothing",
  visit: Visit,
): void {
  const { id } = head;
  const { elements } = stored;
  const copy = (record: ElementRecord): Element =>
    copied === "nothing" ? BLANK_ELEMENT : elementOf(elements, head, record, copied === "all");
  if (pick.by === "name") {
    for (const name of pick.names) {
      const record = elements.find(keyByName(id, name));
      const element = record === undefined ? undefined : copy(record);
      if (!visit(element)) return;
    }
    return;
  }
  if (pick.by === "random" && !isOfAll(head, pick)) {
    const ranks = [...drawRanks(pick, head.length, limits)];
    const find = finderOf(elements, rangeOfCollection(id, "name"), head, ranks);
    for (const rank of ranks) {
      const record = find(rank);
      if (record !== undefined && !visit(copy(record))) return;
    }
    return;
  }
  const order = orderIn(stored, head, pick.by);
  const span = spanOf(head, pick.by === "random" ? ALL : pick, order);
  const isByScore = span.order === "score" && !(order.hasWholeNames && copied === "nothing");
  visitSpan(order, span, (record) =>
    visit(isByScore ? elementByScore(elements, id, record, copied !== "nothing") : copy(record)),
  );
}

/** Whether the result depends on the order of long names. A scan and a draw promise no order. */
export function needsWholeNames(head: Head, by: ElementPick<ByteRange>["by"]): boolean {
  return head.kind === "sorted-set" && (by === "rank" || by === "score" || by === "lex");
}

export function orderIn(
  stored: Stored,
  head: Head,
  by: ElementPick<ByteRange>["by"],
): ElementOrder {
  const { elements } = stored;
  if (!stored.hasWholeNameOrder || !needsWholeNames(head, by)) return elements;
  const grouped: Grouped = { elements: () => elements, orderOf: (group) => stored.orderOf(group) };
  return new LongNames(head.id, grouped, elements);
}

/** On an engine, one lookup by name takes as long as comparing this many items of a list. */
const COMPARED_PER_NAME = 20;
/** A count or a search for a rank may visit a hundred other elements at both ends. */
const COMPARED_PER_COUNT = 100;
/** Drawing and removing one element takes as long as writing this many. */
const ELEMENTS_PER_DRAWN = 5;

/**
 * Returns the cost of a read apart from its answer. The unit is one comparison of a list's item.
 */
export function effortOf(
  operation: ElementsOperation<ByteRange> | RankOperation<ByteRange>,
  head: Pick<Head, "length"> | undefined,
  limits: CommandLimits,
): number {
  if (head === undefined) return 0;
  if (operation.kind === "rank") return COMPARED_PER_COUNT;
  const { pick, shows } = operation;
  switch (pick.by) {
    case "name":
      return pick.names.length * COMPARED_PER_NAME;
    case "random":
      return drawnBy(pick, head, limits) * COMPARED_PER_COUNT;
    case "rank":
      return shows === "count" || pick.first === 0 ? 0 : COMPARED_PER_COUNT;
    case "after":
      return shows === "count" ? COMPARED_PER_COUNT : 0;
    case "score":
    case "lex":
      return shows === "count" || pick.offset > 0 ? COMPARED_PER_COUNT : 0;
    default:
      return unreachable(pick);
  }
}

/** Returns the cost of removing one picked element. The unit is the write of one record. */
export function weightOf(
  pick: ElementPick<ByteRange>,
  head: Pick<Head, "kind" | "length">,
  limits: CommandLimits,
): number {
  const isDrawn = pick.by === "random" && drawnBy(pick, head, limits) > 0;
  return isDrawn ? ELEMENTS_PER_DRAWN : recordsPerElement(head.kind);
}

function drawnBy(pick: Drawn, head: Pick<Head, "length">, limits: CommandLimits): number {
  return isOfAll(head, pick) ? 0 : Math.min(pick.count, limits.drawnMax);
}

const ALL = { by: "rank", first: 0, last: -1, reverse: false } as const;

/** Whether nothing has to be drawn, since all elements are wanted. */
function isOfAll({ length }: Pick<Head, "length">, { isDistinct, count }: Drawn): boolean {
  return isDistinct && count >= length;
}

/** On an engine, finding an element by its rank costs as much as scanning this many. */
const RANK_COST = 128;

/** An engine finds a few elements by their ranks, and many by one scan. */
function finderOf(
  elements: Elements,
  range: KeyRange,
  { length }: Head,
  ranks: readonly number[],
): (rank: number) => StoredRecord | undefined {
  const areMany = (ranks.length - 1) * RANK_COST > length;
  if (elements.isUncounted !== true || !areMany) return (rank) => elements.nth(range, rank);
  const wanted = new Set(ranks);
  const keys = new Map<number, ByteRange>();
  let rank = 0;
  elements.scan(range, ({ key }) => {
    if (wanted.has(rank)) keys.set(rank, copyOf(key));
    rank += 1;
    return keys.size < wanted.size;
  });
  return (one) => {
    const key = keys.get(one);
    return key === undefined ? undefined : elements.find(key);
  };
}

/** Returns how many elements are picked; for names, how many of them exist. */
export function countPicked(stored: Stored, head: Head, pick: ElementPick<ByteRange>): number {
  return countInOrder(stored.elements, orderIn(stored, head, pick.by), head, pick);
}

export function countInOrder(
  elements: Pick<Elements, "find">,
  order: Pick<ElementOrder, "count" | "hasWholeNames">,
  head: Head,
  pick: ElementPick<ByteRange>,
): number {
  switch (pick.by) {
    case "name":
      return pick.names.filter((name) => elements.find(keyByName(head.id, name)) !== undefined)
        .length;
    case "random":
      return pick.isDistinct ? Math.min(pick.count, head.length) : pick.count;
    case "rank":
      return spanOf(head, pick, order).count;
    default: {
      const { range, offset, count } = spanOf(head, pick, order);
      return count === 0 ? 0 : Math.max(0, Math.min(order.count(range) - offset, count));
    }
  }
}

/** Whether the pick removes all elements of a large collection, so dropping the head is enough. */
export function isDropped(
  head: Head,
  pick: ElementPick<ByteRange>,
  count: number,
  limits: CommandLimits,
): boolean {
  return isOnceEach(pick) && count === head.length && count > limits.fewElements;
}

/** Whether the pick yields only existing elements, and none of them twice. */
export function isOnceEach(pick: ElementPick<ByteRange>): boolean {
  return pick.by === "random" ? pick.isDistinct : pick.by !== "name";
}

/**
 * Returns the item of a list with this rank. Looks from the nearer end, because an engine visits
 * all items in between.
 */
export function itemAt(
  elements: Pick<Elements, "nth">,
  { id, length }: Head,
  rank: number,
): StoredRecord | undefined {
  if (rank < 0 || rank >= length) return undefined;
  const reverse = rank >= length / 2;
  const { start, end } = rangeOfCollection(id, "name");
  const range = { start, end, reverse };
  return elements.nth(range, reverse ? length - 1 - rank : rank);
}

/** Returns the rank of an element, which must exist. */
export function rankOf(
  order: Pick<ElementOrder, "count" | "hasWholeNames">,
  head: Head,
  { name, reverse }: Pick<RankOperation<ByteRange>, "name" | "reverse">,
  score: number,
): number {
  const key = keysOfElement(head, name, score).at(-1) ?? name;
  const { start } = rangeOfCollection(head.id, orderOf(head));
  const before = order.count({ start, end: order.hasWholeNames ? withWholeName(key, name) : key });
  return reverse ? head.length - 1 - before : before;
}

function visitSpan(
  elements: ElementOrder,
  { range, offset, count }: Span,
  visit: (record: ElementRecord) => boolean,
): void {
  if (count <= 0) return;
  let rest = range;
  if (offset > 0) {
    const first = elements.nth(range, offset);
    if (first === undefined) return;
    rest = rangeFrom(range, first.key);
  }
  let left = count;
  elements.scan(rest, (record) => {
    left -= 1;
    return visit(record) && left > 0;
  });
}

/** Sorted sets are ordered by score, everything else by name. */
function orderOf({ kind }: Head): Order {
  return kind === "sorted-set" ? "score" : "name";
}

/** Makes an inverted range empty, because an engine need not accept one. */
function orNothing(span: Span): Span {
  const { start, end } = span.range;
  const isEmpty = end !== undefined && compareRanges(start, end) >= 0;
  return isEmpty ? { ...span, count: 0 } : span;
}

export function spanOf(
  head: Head,
  pick: Exclude<ElementPick<ByteRange>, { readonly by: "name" | "random" }>,
  { hasWholeNames }: Pick<ElementOrder, "hasWholeNames">,
): Span {
  const { id, length } = head;
  switch (pick.by) {
    case "rank": {
      const first = Math.max(0, rankFrom(pick.first, length));
      const last = Math.min(length - 1, rankFrom(pick.last, length));
      const order = orderOf(head);
      const { start, end } = rangeOfCollection(id, order);
      const range = { start, end, reverse: pick.reverse };
      return { order, range, offset: first, count: Math.max(0, last - first + 1) };
    }
    case "after": {
      const range = rangeOfCollection(id, "name");
      const start = pick.name === undefined ? range.start : keyBehind(keyByName(id, pick.name));
      return { order: "name", range: { ...range, start }, offset: 0, count: pick.limit };
    }
    case "score": {
      const { min, max, isMinOpen, isMaxOpen, reverse, offset, limit } = pick;
      const start = boundOfScore(id, min, isMinOpen);
      const end = boundOfScore(id, max, !isMaxOpen);
      const range = { start, end, reverse };
      return orNothing({ order: "score", range, offset, count: limit });
    }
    case "lex": {
      const { min, max, isMinOpen, isMaxOpen, reverse, offset, limit } = pick;
      const { start: first, end: last } = rangeOfCollection(id, "name");
      const keyOf = (name: ByteRange): ByteRange =>
        hasWholeNames ? withWholeName(keyByName(id, name), name) : keyByName(id, name);
      const start = min === undefined ? first : boundOfName(keyOf(min), isMinOpen);
      const end = max === undefined ? last : boundOfName(keyOf(max), !isMaxOpen);
      const range = { start, end, reverse };
      return orNothing({ order: "name", range, offset, count: limit });
    }
    default:
      return unreachable(pick);
  }
}

/** A negative rank counts from the end. */
function rankFrom(rank: number, length: number): number {
  const whole = Math.trunc(rank);
  return whole < 0 ? length + whole : whole;
}

function boundOfName(key: ByteRange, isBehind: boolean): ByteRange {
  return isBehind ? keyBehind(key) : key;
}
