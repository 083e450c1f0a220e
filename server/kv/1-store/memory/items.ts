/**
 * Finds items by slot or position, and links the versions of a key.
 *
 * - The slot of a key leads to its newest version, and each version to the previous one, as long
 *   as the previous one can be read; `next` leads in the other direction. Milestones are skip
 *   pointers to older versions.
 */
import { assert } from "../../../../raft/index.ts";
import type { ByteRange } from "../bytes/byte-range.ts";
import { type Chunks, offsetOf } from "./chunk.ts";
import { Item } from "./item.ts";
import { MILESTONE_DISTANCE, Milestones } from "./milestones.ts";
import type { KeyOfSlot, Slots } from "./slots.ts";

export class Items implements KeyOfSlot {
  readonly #chunks: Chunks;
  readonly #slots: Slots;
  readonly #milestones = new Milestones();

  constructor(chunks: Chunks, slots: Slots) {
    this.#chunks = chunks;
    this.#slots = slots;
  }

  at(position: number): Item {
    const chunk = this.#chunks.chunkAt(position);
    const offset = offsetOf(position);
    assert(offset < chunk.used, "a position leads to an item");
    return new Item(chunk, offset);
  }

  newestOf(slot: number): Item {
    return this.at(this.#slots.positionOf(slot));
  }

  keyOf(slot: number): ByteRange {
    return this.newestOf(slot).key;
  }

  /** Returns the record of this key at `revision`, if it existed. */
  versionAt(slot: number, revision: number): Item | undefined {
    const item = this.itemAt(slot, revision);
    return item?.isDeletion === true ? undefined : item;
  }

  /** Like `versionAt`, but also returns a deletion. */
  itemAt(slot: number, revision: number): Item | undefined {
    let item = this.newestOf(slot);
    if (item.revision > revision) {
      if (item.previous === 0) return undefined;
      const milestone = this.#milestones.firstAfter(slot, revision);
      if (milestone !== 0) item = this.at(milestone);
    }
    while (item.revision > revision) {
      if (item.previous === 0) return undefined;
      item = this.at(item.previous);
    }
    return item;
  }

  previousOf(item: Item): Item | undefined {
    return item.previous === 0 ? undefined : this.at(item.previous);
  }

  /** Makes `item` the newest version of its key, after `previous`. */
  link(item: Item, previous: Item | undefined): void {
    if (previous !== undefined) {
      item.previous = previous.position;
      previous.next = item.position;
      item.distance = (previous.distance + 1) % MILESTONE_DISTANCE;
      if (item.distance === 0) this.#milestones.add(item.slot, item.revision, item.position);
    }
    this.#slots.move(item.slot, item.position);
  }

  /**
   * Removes the item from the milestones, because it was replaced or the versions before it are
   * compacted.
   */
  forgetMilestone(item: Item): void {
    if (item.distance !== 0) return;
    this.#milestones.drop(item.slot, item.position);
    item.distance = 1;
  }

  /** Called for the items of the log from an image, oldest first. */
  resumeMilestone(item: Item): void {
    if (item.distance === 0) this.#milestones.add(item.slot, item.revision, item.position);
  }

  get milestoneCount(): number {
    return this.#milestones.size;
  }

  /** Updates the one link to a settled item that was moved. */
  relink(moved: Item): void {
    assert(moved.previous === 0, "only settled items are moved");
    if (moved.next === 0) this.#slots.move(moved.slot, moved.position);
    else this.at(moved.next).previous = moved.position;
  }
}
