/**
 * Items in the order of their last use (an LRU list). All items have the same ttl, so the first
 * item expires first. Finding it, moving an item to the end and removing an item are O(1).
 *
 * The links are in the items, so that no look-up is needed. The items of a snapshot come in another
 * order. They are grouped by their time of last use while the snapshot is read, and the times are
 * sorted on the first access, because sorting and linking everything at once would block the loop.
 */
import { assert } from "../../../../raft/index.ts";

export interface Linked<Item> {
  readonly lastUse: number;
  before: Item | undefined;
  after: Item | undefined;
  /** Whether the item has not been used since it was restored. */
  isRestored: boolean;
}

export class LastUseOrder<Item extends Linked<Item>> {
  readonly #restored = new RestoredItems<Item>();
  #first: Item | undefined;
  #last: Item | undefined;

  /** The least recently used item; any of them in a tie. */
  get first(): Item | undefined {
    return this.#restored.first ?? this.#first;
  }

  /** All items, least recently used first. They must not change during the iteration. */
  *items(): Generator<Item, void, undefined> {
    yield* this.#restored.items();
    for (let item = this.#first; item !== undefined; item = item.after) yield item;
  }

  /** Adds an item of a snapshot, in any order. Must precede the first `append`. */
  restore(item: Item): void {
    item.isRestored = true;
    this.#restored.add(item);
  }

  /** Adds an item that was used now and is not in this order yet. */
  append(item: Item): void {
    const last = this.#last;
    assert(last === undefined || last.lastUse <= item.lastUse, "cluster time never runs back");
    item.before = last;
    if (last === undefined) this.#first = item;
    else last.after = item;
    this.#last = item;
  }

  delete(item: Item): void {
    if (item.isRestored) {
      this.#restored.delete(item);
      item.isRestored = false;
      return;
    }
    const { before, after } = item;
    if (before === undefined) this.#first = after;
    if (after === undefined) this.#last = before;
    unlink(item);
  }
}

/** The restored items, in one linked list for each time of last use. */
class RestoredItems<Item extends Linked<Item>> {
  readonly #usedAt = new Map<number, Item>();
  /** The times of last use, ascending; undefined until they are needed. */
  #moments: Float64Array | undefined;
  #next = 0;

  get first(): Item | undefined {
    if (this.#usedAt.size === 0) return undefined;
    const moments = this.#inOrder();
    for (; ; this.#next += 1) {
      const moment = moments[this.#next];
      assert(moment !== undefined, "an item was last used at one of the moments");
      const item = this.#usedAt.get(moment);
      if (item !== undefined) return item;
    }
  }

  *items(): Generator<Item, void, undefined> {
    if (this.#usedAt.size === 0) return;
    for (const moment of this.#inOrder().subarray(this.#next)) {
      for (let item = this.#usedAt.get(moment); item !== undefined; item = item.after) yield item;
    }
  }

  #inOrder(): Float64Array {
    this.#moments ??= Float64Array.from(this.#usedAt.keys()).sort(undefined);
    return this.#moments;
  }

  add(item: Item): void {
    const other = this.#usedAt.get(item.lastUse);
    item.after = other;
    if (other !== undefined) other.before = item;
    this.#usedAt.set(item.lastUse, item);
  }

  delete(item: Item): void {
    if (item.before === undefined) {
      if (item.after === undefined) this.#usedAt.delete(item.lastUse);
      else this.#usedAt.set(item.lastUse, item.after);
    }
    unlink(item);
  }
}

function unlink<Item extends Linked<Item>>(item: Item): void {
  const { before, after } = item;
  if (before !== undefined) before.after = after;
  if (after !== undefined) after.before = before;
  item.before = undefined;
  item.after = undefined;
}
