/**
 * Executes the operations that read a collection outside the log. The results are the same as in
 * the log, but have no size limit: items beyond the first page are read later (pages.ts).
 */

import { type ByteRange, lengthOf, textOf } from "../../1-store/bytes/byte-range.ts";
import type { RecordView } from "../../1-store/records/record-store.ts";
import type {
  ElementPick,
  ElementsOperation,
  RankOperation,
} from "../../2-commands/command/collection-operation.ts";
import type { ReadStreamOperation } from "../../2-commands/command/stream-operation.ts";
import type { Refused } from "../../2-commands/results/result.ts";
import { drawAll, numbersFrom } from "../../3-execution/collections/draw.ts";
import {
  type ElementOrder,
  type Grouped,
  LongNames,
  type Ranks,
} from "../../3-execution/collections/long-names.ts";
import {
  countInOrder,
  needsWholeNames,
  rankOf,
  spanOf,
} from "../../3-execution/collections/picked.ts";
import {
  deadlineOfField,
  type ElementRecord,
  elementByScore,
  elementOf,
  scoreOf,
  valueIn,
} from "../../3-execution/formats/element.ts";
import { keyByName, rangeFrom, rangeOfCollection } from "../../3-execution/formats/element-key.ts";
import { type Head, isOfKind } from "../../3-execution/formats/head.ts";
import { groupKey } from "../../3-execution/formats/stream-key.ts";
import { elementsOf } from "../../3-execution/streams/executed.ts";
import { scanOfPart, singleOfPart } from "../../3-execution/streams/stream-reads.ts";
import {
  ITEM_BYTES,
  type Item,
  type PagedElements,
  pagesOf,
  type Room,
  type Source,
  type Steps,
  scanOf,
  spend,
} from "./pages.ts";

/** The results of `elements` and `ranks` are only valid until the next pause. */
export interface OpenCollection extends Grouped {
  readonly head: Head;
  readonly limits: Readonly<Record<"cursorPageBytes" | "pageBytes", number>>;
  readonly elements: () => RecordView;
  readonly pausedMs: number;
  readonly hasWholeNameOrder: boolean;
  readonly ranks: () => Steps<Ranks>;
}

type Read = ElementsOperation<ByteRange>;
type Picked<By> = Extract<ElementPick<ByteRange>, { readonly by: By }>;
type Result = PagedElements | Refused["reason"];

/** `open` is undefined for an absent key. */
export function* readCollection(
  operation: Read | RankOperation<ByteRange> | ReadStreamOperation<ByteRange>,
  open: OpenCollection | undefined,
  room: Room,
): Steps<Result> {
  const wanted = operation.kind === "read-stream" ? "stream" : operation.of;
  if (open !== undefined && !isOfKind(wanted, open.head)) return "wrong-type";
  if (operation.kind === "read-stream") return yield* readStream(operation, open, room);
  if (open === undefined) return absent(operation);
  if (operation.kind === "rank") return yield* readRank(operation, open);
  const { pick, shows } = operation;
  if (shows === "count") {
    return elementsOf(open.head.length, yield* count(pick, open));
  }
  if (pick.by === "name") return yield* readNamed(pick, open, shows === "all", room);
  const itemOf = itemsOf(open, shows === "all");
  if (pick.by === "random") return yield* readDrawn(pick, open, itemOf, room);
  return yield* readSpan(pick, open, itemOf, room);
}

function absent(operation: Read | RankOperation<ByteRange>): PagedElements {
  const pick = operation.kind === "elements" && operation.shows !== "count" && operation.pick;
  const items = pick !== false && pick.by === "name" ? pick.names.map(() => undefined) : [];
  return { ...elementsOf(0, 0), items };
}

type ItemOf = (record: ElementRecord) => Item;

/** The items of a list are stored under internal names (3-execution/formats/place.ts). */
function itemsOf({ head, elements }: OpenCollection, hasValues: boolean): ItemOf {
  if (head.kind !== "list") return (record) => elementOf(elements(), head, record, hasValues);
  return ({ valueBytes }) => ({ name: "", value: hasValues ? textOf(valueBytes) : "", score: 0 });
}

/** Returns undefined if the order of the stored keys will do. */
function longNamesOf(
  open: OpenCollection,
  by: Read["pick"]["by"],
  ranks?: Ranks,
): ElementOrder | undefined {
  const isNeeded = open.hasWholeNameOrder && needsWholeNames(open.head, by);
  return isNeeded ? new LongNames(open.head.id, open, ranks) : undefined;
}

function* ranksInOrder(
  open: OpenCollection,
  by: Read["pick"]["by"],
): Steps<Omit<ElementOrder, "scan">> {
  const ranks = yield* open.ranks();
  return longNamesOf(open, by, ranks) ?? ranks;
}

function* count(pick: Read["pick"], open: OpenCollection): Steps<number> {
  const order = pick.by === "rank" ? undefined : yield* ranksInOrder(open, pick.by);
  const elements = open.elements();
  return countInOrder(elements, order ?? elements, open.head, pick);
}

function* readRank(
  { name, reverse }: RankOperation<ByteRange>,
  open: OpenCollection,
): Steps<Result> {
  const { head } = open;
  const record = open.elements().find(keyByName(head.id, name));
  if (record === undefined) return elementsOf(head.length, 0);
  const score = head.kind === "sorted-set" ? scoreOf(record) : 0;
  const rank = rankOf(yield* ranksInOrder(open, "rank"), head, { name, reverse }, score);
  return elementsOf(head.length, rank, [{ name: textOf(name), value: "", score }]);
}

/** Reads the first page. `countAll` is only called if there are more pages. */
function* paged(
  { head, limits: { pageBytes } }: OpenCollection,
  source: Source,
  room: Room,
  countAll: number | (() => Steps<number>),
): Steps<PagedElements> {
  const items: Item[] = [];
  let isMore = source(items, room);
  while (isMore && items.length === 0) {
    yield 0;
    isMore = source(items, { bytes: pageBytes });
  }
  const { length } = head;
  if (!isMore) return { kind: "elements", length, count: items.length, items, isMore };
  const count = typeof countAll === "number" ? countAll : yield* countAll();
  const rest = { count: count - items.length, pages: pagesOf(source, pageBytes) };
  return { kind: "elements", length, count, items, isMore: false, rest };
}

/** The returned item has an empty name, because the caller knows the name. */
export function findItem(
  elements: RecordView,
  head: Head,
  name: ByteRange,
  hasValue: boolean,
): Item {
  const record = elements.find(keyByName(head.id, name));
  if (record === undefined) return undefined;
  if (head.kind === "sorted-set") return { name: "", value: "", score: scoreOf(record) };
  const value = hasValue ? textOf(valueIn(record)) : "";
  return { name: "", value, score: deadlineOfField(elements, head, record) };
}

function readNamed(
  { names }: Picked<"name">,
  open: OpenCollection,
  hasValues: boolean,
  room: Room,
) {
  let at = 0;
  const source: Source = (items, left) => {
    const elements = open.elements();
    for (let name = names[at]; name !== undefined; name = names[at]) {
      if (left.bytes <= 0 && items.length > 0) return true;
      const item = findItem(elements, open.head, name, hasValues);
      left.bytes -= lengthOf(name);
      items.push(item);
      spend(left, item);
      at += 1;
    }
    return false;
  };
  return paged(open, source, room, names.length);
}

function* readSpan(
  pick: Picked<"after" | "lex" | "rank" | "score">,
  open: OpenCollection,
  itemByName: ItemOf,
  room: Room,
): Steps<Result> {
  const { head, elements } = open;
  const longNames = longNamesOf(open, pick.by);
  const span = spanOf(head, pick, longNames ?? {});
  let { range } = span;
  if (span.offset > 0 && span.count > 0) {
    const first = (yield* ranksInOrder(open, pick.by)).nth(range, span.offset);
    if (first === undefined) return elementsOf(head.length, 0);
    range = rangeFrom(range, first.key);
  }
  const itemOf: ItemOf =
    span.order === "score" ? (record) => elementByScore(elements(), head.id, record) : itemByName;
  const source = scanOf<ElementRecord>(() => longNames ?? elements(), range, span.count, itemOf);
  if (pick.by !== "after") return yield* paged(open, source, room, () => count(pick, open));
  const items: Item[] = [];
  const isMore = source(items, { bytes: open.limits.cursorPageBytes });
  return { ...elementsOf(head.length, items.length), items, isMore };
}

/** The cost of finding an element by its rank, as a number of scanned elements. */
const RANK_COST = { counted: 8, uncounted: 128 } as const;

function* readDrawn(
  pick: Picked<"random">,
  open: OpenCollection,
  itemOf: ItemOf,
  room: Room,
): Steps<Result> {
  const { id, length } = open.head;
  const range = rangeOfCollection(id, "name");
  const wanted = pick.isDistinct ? Math.min(pick.count, length) : pick.count;
  const cost = RANK_COST[(yield* open.ranks()).isUncounted === true ? "uncounted" : "counted"];
  if (pick.isDistinct && wanted * cost > length) {
    // Selection sampling: each element is taken with the probability `missing / left`.
    const next = numbersFrom(pick.seed);
    let missing = wanted;
    let left = length + 1;
    const source = scanOf(open.elements, range, wanted, (record) => {
      left -= 1;
      if ((next() / 2 ** 32) * left >= missing) return undefined;
      missing -= 1;
      return itemOf(record);
    });
    return yield* paged(open, source, room, wanted);
  }
  const drawn = drawAll(pick, length)[Symbol.iterator]();
  let counting: Steps<Ranks> | undefined;
  const source: Source = (items, left) => {
    counting ??= open.ranks();
    const ranks = counting.next();
    if (ranks.done !== true) return true;
    counting = undefined;
    for (let rank = drawn.next(); rank.done !== true; rank = drawn.next()) {
      const record = ranks.value.nth(range, rank.value);
      const item = record && itemOf(record);
      items.push(item);
      spend(left, item);
      left.bytes -= (ITEM_BYTES * cost) / RANK_COST.counted;
      if (left.bytes <= 0) return true;
    }
    return false;
  };
  return yield* paged(open, source, room, wanted);
}

function* readStream(
  { part }: ReadStreamOperation<ByteRange>,
  open: OpenCollection | undefined,
  room: Room,
): Steps<Result> {
  if (open === undefined) return part.part === "state" ? elementsOf(0, 0) : "no-such-key";
  const { head, elements } = open;
  const find = (key: ByteRange) => elements().find(key);
  if ("group" in part && find(groupKey(head.id, part.group)) === undefined) return "no-such-group";
  if (part.part === "state" || part.part === "group") {
    const items = singleOfPart({ find }, head, part);
    return elementsOf(head.length, items.length, items);
  }
  const scan = scanOfPart({ find }, head.id, part, open.pausedMs);
  if (scan === undefined) return elementsOf(head.length, 0);
  const { range, limit, itemOf } = scan;
  return yield* paged(open, scanOf(elements, range, limit, itemOf), room, function* countAll() {
    return Math.min(limit, (yield* open.ranks()).count(range));
  });
}
