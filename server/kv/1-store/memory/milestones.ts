/**
 * Skip pointers to old versions of keys that are written often. Without them, a read of an old
 * value would pass all newer versions, which can be hundreds of thousands.
 *
 * - Each sixteenth version of a key is a milestone, as long as the previous one can be read.
 */
import { assert } from "../../../../raft/index.ts";

export const MILESTONE_DISTANCE = 16;

/** The milestones of one key, sorted from the oldest. */
interface Line {
  readonly revisions: number[];
  readonly positions: number[];
}

export class Milestones {
  readonly #lines = new Map<number, Line>();

  /** Adds the newest version of the key with this slot. */
  add(slot: number, revision: number, position: number): void {
    const line = this.#lines.get(slot);
    if (line === undefined) {
      this.#lines.set(slot, { revisions: [revision], positions: [position] });
      return;
    }
    line.revisions.push(revision);
    line.positions.push(position);
  }

  /** Removes the oldest milestone, which is compacted, or the newest, which was replaced. */
  drop(slot: number, position: number): void {
    const line = this.#lines.get(slot);
    assert(line !== undefined, "a milestone is known by its slot");
    const { positions, revisions } = line;
    if (positions[0] === position) {
      positions.shift();
      revisions.shift();
    } else {
      assert(positions.pop() === position, "milestones go from either end");
      revisions.pop();
    }
    if (positions.length === 0) this.#lines.delete(slot);
  }

  /** Returns the position of the key's oldest milestone after `revision`; 0 for none. */
  firstAfter(slot: number, revision: number): number {
    const line = this.#lines.get(slot);
    if (line === undefined) return 0;
    const { positions, revisions } = line;
    let from = 0;
    let to = revisions.length;
    while (from < to) {
      const middle = (from + to) >>> 1;
      if ((revisions[middle] ?? 0) > revision) to = middle;
      else from = middle + 1;
    }
    return positions[from] ?? 0;
  }

  /** The number of milestones of all keys. */
  get size(): number {
    let size = 0;
    for (const { positions } of this.#lines.values()) size += positions.length;
    return size;
  }
}
