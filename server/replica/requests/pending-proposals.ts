/**
 * Tracks which callers wait for which log entry, and for which of its commands. A proposal is
 * settled when an entry is applied at its index: with the results if the term is the same, and as
 * not applied if another leader's entry has replaced it (by Log Matching, ours can never commit
 * then). The loss of leadership settles nothing, because the entry may still commit. In most cases
 * the answer will be definite, at the latest when an entry of a newer term is applied. Only a
 * timeout, or a snapshot beyond the index, makes the outcome unknown.
 */
import { assert, type LogIndex, type Term } from "../../../raft/index.ts";
import type { WriteOutcome } from "../outcome.ts";
import { SlidingWindow } from "./sliding-window.ts";
import type { Waiter } from "./waiter.ts";

interface Pending<Result> {
  readonly term: Term;
  readonly deadlineMs: number;
  readonly bytes: number;
  /** The callers by the position of the command in the entry. */
  readonly waiters: readonly Waiter<Result>[];
}

export class PendingProposals<Result> {
  readonly #byIndex = new SlidingWindow<Pending<Result>>();
  /** No waiting proposal has a lower term. */
  #lowestTerm: Term = 0;
  #bytes = 0;
  readonly #settle: (waiter: Waiter<Result>, outcome: WriteOutcome<Result>) => void;

  constructor(settle: (waiter: Waiter<Result>, outcome: WriteOutcome<Result>) => void) {
    this.#settle = settle;
  }

  /** The number of entries with waiting callers. */
  get size(): number {
    return this.#byIndex.size;
  }

  /** The size of those entries. */
  get unappliedBytes(): number {
    return this.#bytes;
  }

  has(index: LogIndex): boolean {
    return this.#byIndex.get(index) !== undefined;
  }

  /** Whether this node has proposed entries in an earlier term whose outcome is not known yet. */
  awaitsFate(term: Term): boolean {
    return this.#byIndex.size > 0 && this.#lowestTerm < term;
  }

  add(
    index: LogIndex,
    term: Term,
    waiters: readonly Waiter<Result>[],
    deadlineMs: number,
    bytes = 0,
  ): void {
    // An earlier entry of this node at this index was removed, but another replica may still have
    // it.
    this.#end(index, LEADERSHIP_LOST);
    if (this.#byIndex.size === 0) this.#lowestTerm = term;
    this.#byIndex.add(index, { term, waiters, deadlineMs, bytes });
    this.#bytes += bytes;
  }

  /** Called when the command at this position of the entry was applied. */
  applied(index: LogIndex, term: Term, ordinal: number, result: Result): void {
    const waiter = this.take(index, term, ordinal);
    if (waiter !== undefined) this.#settle(waiter, { kind: "applied", result });
  }

  /** The same, but the caller answers the waiter. */
  take(index: LogIndex, term: Term, ordinal: number): Waiter<Result> | undefined {
    const pending = this.#byIndex.get(index);
    if (pending === undefined) return undefined;
    if (pending.term !== term) {
      this.#end(index, OVERWRITTEN);
      return undefined;
    }
    const waiter = pending.waiters[ordinal];
    assert(waiter !== undefined, "an entry carries the commands that were proposed with it");
    if (ordinal === pending.waiters.length - 1) {
      this.#byIndex.take(index);
      this.#bytes -= pending.bytes;
    }
    return waiter;
  }

  /**
   * Called when an entry without a command was applied, which replaced any proposal at its index.
   */
  replaced(index: LogIndex): void {
    this.#end(index, OVERWRITTEN);
  }

  /**
   * Called when an entry of `term` and all entries before it were applied. Terms never decrease
   * along a log, so a proposal of an older term after that entry can never commit.
   */
  overtaken(term: Term): void {
    if (term <= this.#lowestTerm) return;
    this.#lowestTerm = term;
    this.#endAll((_, pending) => pending.term < term, OVERWRITTEN);
  }

  /**
   * Called when a snapshot was installed: the entries up to its index are not known individually.
   */
  skipped(through: LogIndex): void {
    this.#endAll((index) => index <= through, LEADERSHIP_LOST);
  }

  expire(nowMs: number): void {
    this.#endAll((_, { deadlineMs }) => deadlineMs <= nowMs, TIMEOUT);
  }

  /** Called when the process ends, so that the remaining outcomes stay unknown. */
  abandon(): void {
    this.#endAll(() => true, LEADERSHIP_LOST);
  }

  #endAll(
    isOver: (index: LogIndex, pending: Pending<Result>) => boolean,
    outcome: WriteOutcome<Result>,
  ): void {
    this.#byIndex.forEach((index, pending) => {
      if (isOver(index, pending)) this.#end(index, outcome);
    });
  }

  #end(index: LogIndex, outcome: WriteOutcome<Result>): void {
    const pending = this.#byIndex.take(index);
    if (pending === undefined) return;
    this.#bytes -= pending.bytes;
    for (const waiter of pending.waiters) this.#settle(waiter, outcome);
  }
}

const OVERWRITTEN = { kind: "not-applied", reason: "no-leader", leader: undefined } as const;
const LEADERSHIP_LOST = { kind: "unknown", reason: "leadership-lost" } as const;
const TIMEOUT = { kind: "unknown", reason: "timeout" } as const;
