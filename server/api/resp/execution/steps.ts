/**
 * Answers with many elements, in steps between which the node does other work (large-reads.ts). An
 * answer to results that have no further pages is written at once, as those of writes are.
 */
import {
  type ByteString,
  type ElementOf,
  ITEM_BYTES,
  type PagedElements,
  type Steps,
} from "../../../kv/index.ts";

/** What remains to be done of an answer. */
// biome-ignore lint/suspicious/noConfusingVoidType: most answers are complete and return nothing.
export type Rest = Steps | void;

type Element = ElementOf<ByteString>;
export type Items = Pick<PagedElements, "items" | "rest">;

/** Yielded by work that keeps nothing from its earlier steps. */
export const NOTHING_KEPT = Number.NEGATIVE_INFINITY;

const STEP_ITEMS = 256;
export const STEP_BYTES = 64 * 1024;

/** Does all steps at once. */
export function finish<Result>(steps: Steps<Result>): Result;
export function finish(steps: Rest): void;
export function finish(steps: Steps<unknown> | Rest): unknown {
  if (steps === undefined) return undefined;
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

export function* stepsOf<Result extends object>(work: Result | Steps<Result>): Steps<Result> {
  return isSteps(work) ? yield* work : work;
}

/** Gives the result of the steps to `take`. */
export function* passing<Result>(steps: Steps<Result>, take: (result: Result) => void): Steps {
  take(yield* steps);
}

function isSteps<Result extends object>(work: Result | Steps<Result>): work is Steps<Result> {
  return "next" in work;
}

export function sizeOf({ items, rest }: Items): number {
  return items.length + (rest?.count ?? 0);
}

/** Visits each item; a name without an element is visited as undefined. */
export function eachItem({ items, rest }: Items, visit: (item: Element | undefined) => void): Rest {
  for (const item of items) visit(item);
  return rest && eachOfPages(rest.pages, visit);
}

export function eachElement(found: Items, visit: (element: Element) => void): Rest {
  return eachItem(found, (item) => item && visit(item));
}

function* eachOfPages<Item>(pages: Iterable<readonly Item[]>, visit: (item: Item) => void): Steps {
  for (const page of pages) {
    for (const item of page) visit(item);
    yield 0;
  }
}

export function* pagesIn({ items, rest }: Items): Iterable<Items["items"]> {
  yield items;
  yield* rest?.pages ?? [];
}

/** Visits the elements. `visit` returns whether it keeps one in memory. */
export function* keepSome(found: Items, visit: (element: Element) => boolean): Steps {
  for (const page of pagesIn(found)) {
    let bytes = 0;
    for (const item of page) {
      if (item !== undefined && visit(item))
        bytes += ITEM_BYTES + item.name.length + item.value.length;
    }
    yield bytes;
  }
}

export function* collect(found: Items): Steps<readonly Element[]> {
  const elements: Element[] = [];
  yield* keepSome(found, (element) => elements.push(element) > 0);
  return elements;
}

/** Visits what is in memory already. `visit` returns the size of what it has handled. */
export function* eachOf<Item>(items: Iterable<Item>, visit: (item: Item) => number): Steps {
  let count = 0;
  let bytes = 0;
  for (const item of items) {
    if (count >= STEP_ITEMS || bytes >= STEP_BYTES) {
      count = 0;
      bytes = 0;
      yield 0;
    }
    count += 1;
    bytes += visit(item);
  }
}

/** A merge sort of runs that are sorted in one step each. */
export function* sorted<Item extends object>(
  items: readonly Item[],
  compare: (one: Item, other: Item) => number,
): Steps<readonly Item[]> {
  if (items.length <= STEP_ITEMS) return items.toSorted(compare);
  const half = items.length >>> 1;
  const left = yield* sorted(items.slice(0, half), compare);
  const right = yield* sorted(items.slice(half), compare);
  const merged: Item[] = [];
  for (let from = 0, to = 0; ; ) {
    const one = left[from];
    const other = right[to];
    if (one !== undefined && (other === undefined || compare(one, other) <= 0)) {
      merged.push(one);
      from += 1;
    } else if (other !== undefined) {
      merged.push(other);
      to += 1;
    } else return merged;
    if (merged.length % STEP_ITEMS === 0) yield 0;
  }
}
