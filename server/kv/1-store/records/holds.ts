/** Revisions that are still being read. The versions that they need are not removed. */
import { assert } from "../../../../raft/index.ts";

export class Holds {
  /** Ascending. */
  readonly #revisions: number[] = [];

  /** Infinity if nothing is held. */
  get oldest(): number {
    return this.#revisions[0] ?? Number.POSITIVE_INFINITY;
  }

  add(revision: number): void {
    const before = this.#revisions.findLastIndex((held) => held <= revision);
    this.#revisions.splice(before + 1, 0, revision);
  }

  remove(revision: number): void {
    const index = this.#revisions.indexOf(revision);
    assert(index !== -1, "what is released was held");
    this.#revisions.splice(index, 1);
  }
}
