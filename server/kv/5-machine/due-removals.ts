/** Removes the due keys and fields in the scopes of commands, and limits that work for each entry. */
import type { DueScope } from "../2-commands/command/due-scope.ts";
import { removeDue } from "../3-execution/collections/due-removal.ts";
import { findDue } from "../3-execution/collections/due-search.ts";
import { WORK } from "../3-execution/limits/work.ts";
import type { RecordExecutor } from "../3-execution/transaction/executor.ts";

/** How many keys and fields an entry removes from ranges and whole hashes. */
const REMOVED_PER_ENTRY = 2_000;
/** A command may remove this many even in a full entry, so that each attempt makes progress. */
const REMOVED_MIN = 16;

export class DueRemovals {
  readonly #state: { readonly executor: RecordExecutor };
  #removed = 0;

  constructor(state: { readonly executor: RecordExecutor }) {
    this.#state = state;
  }

  /** Ends an entry. Returns the work of its removals. */
  endEntry(): number {
    const work = this.#removed * WORK.change;
    this.#removed = 0;
    return work;
  }

  /** Returns the number of removed keys and fields. */
  expire(scopes: readonly DueScope[]): number {
    const { executor } = this.#state;
    const most = Math.max(REMOVED_MIN, REMOVED_PER_ENTRY - this.#removed);
    const { due } = findDue(executor, scopes, executor.moment.time, { foundMax: most });
    const { count, expiredKeys } = removeDue(executor, due, executor.moment, most);
    executor.expiredCount += expiredKeys;
    this.#removed += count;
    return count;
  }
}
