/** A queue whose operations take constant time. `shift` moves all items of a long array. */

interface Link<Item> {
  readonly item: Item;
  next: Link<Item> | undefined;
}

export class Fifo<Item> {
  #first: Link<Item> | undefined;
  #last: Link<Item> | undefined;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get first(): Item | undefined {
    return this.#first?.item;
  }

  push(item: Item): void {
    const link: Link<Item> = { item, next: undefined };
    if (this.#last === undefined) this.#first = link;
    else this.#last.next = link;
    this.#last = link;
    this.#size += 1;
  }

  shift(): Item | undefined {
    const link = this.#first;
    if (link === undefined) return undefined;
    this.#first = link.next;
    this.#size -= 1;
    if (link.next === undefined) this.#last = undefined;
    // A link in the old generation would keep all later ones alive until a full collection.
    link.next = undefined;
    return link.item;
  }
}
