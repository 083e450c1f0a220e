/**
 * Removes the due keys and fields that a command touches, before the command and in a revision of
 * their own (docs/design/kv.md). What a command names is removed at once, unless the state has an
 * index. Other work is limited for each entry, and the command is deferred while any remains.
 */
import { isEqual } from "../1-store/bytes/byte-range.ts";
import type { Command } from "../2-commands/command/command-decoder.ts";
import type { DueScope } from "../2-commands/command/due-scope.ts";
import type { Block, Operation, Step } from "../2-commands/command/operation.ts";
import { NEEDS_LONG_ENTRY, NEEDS_NEXT_ENTRY } from "../2-commands/results/deferrals.ts";
import type { Deferred } from "../2-commands/results/result.ts";
import { removeDue } from "../3-execution/collections/due-removal.ts";
import { EXAMINED_MAX, findDue, isAnyDue } from "../3-execution/collections/due-search.ts";
import { WORK } from "../3-execution/limits/work.ts";
import type { RecordExecutor } from "../3-execution/transaction/executor.ts";
import {
  scopesOfNested,
  scopesOfOperation,
  scopesOfPart,
  scopesOfTransaction,
} from "../3-execution/transaction/scopes.ts";

/** How many keys and fields an entry removes from ranges and whole hashes; fewer with indexes. */
const REMOVED_PER_ENTRY = 2_000;
const REMOVED_PER_LONG_ENTRY = 50_000;
/** A command may remove this many even in a full entry, so that each attempt makes progress. */
const REMOVED_MIN = 16;
/** After an entry has examined this many keys, further ranges wait for the next entry. */
const EXAMINED_PER_ENTRY = 8 * EXAMINED_MAX;

export class DueRemovals {
  readonly #state: { readonly executor: RecordExecutor };
  #removed = 0;
  #examined = 0;

  constructor(state: { readonly executor: RecordExecutor }) {
    this.#state = state;
  }

  /** Ends an entry. Returns the work of its searches and removals. */
  endEntry(): number {
    const work = this.#removed * WORK.change + this.#examined;
    this.#removed = 0;
    this.#examined = 0;
    return work;
  }

  /** Returns the number of removed keys and fields. */
  expire(scopes: readonly DueScope[]): number {
    return this.#remove(scopes, false).count;
  }

  /** Returns a deferral if the command cannot be executed yet. */
  before(command: Command, isLong: boolean): Deferred | undefined {
    if (!this.#isNeeded) return undefined;
    switch (command.kind) {
      case "put":
      case "delete":
        return this.#clear(scopesOfOperation(command), isLong);
      case "operation":
        return this.beforePart(command, isLong);
      case "transaction":
        return this.#clear(scopesOfTransaction(command.transaction), isLong);
      case "nested":
        return this.#clear(scopesOfNested(command.transaction), isLong);
      default:
        // A run asks for each of its parts, and no other command looks at a key that can be due.
        return undefined;
    }
  }

  beforePart(part: Step | Block, isLong: boolean): Deferred | undefined {
    if (!this.#isNeeded) return undefined;
    const only = part.kind === "operation" ? part.operation : undefined;
    return this.#clear(scopesOfPart(part), isLong, only);
  }

  /**
   * The effects of scripts are never deferred, and lose only due keys. Their steps remove the
   * fields that were due in the draft, and their conditions name the due keys of ranges
   * (4-read-only/draft/draft-expiry.ts).
   */
  beforeEffects(part: Step | Block): void {
    if (!this.#isNeeded) return;
    const keys = scopesOfPart(part).flatMap((scope): readonly DueScope[] =>
      scope.kind === "range" ? [] : [{ kind: "key", key: scope.key }],
    );
    this.#remove(keys, false, true);
  }

  get #isNeeded(): boolean {
    const { executor } = this.#state;
    return isAnyDue(executor, executor.moment.time) && executor.features.hasRemovalOnUse;
  }

  /** `only` is the operation that the scopes belong to, if the command has no other. */
  #clear(scopes: readonly DueScope[], isLong: boolean, only?: Operation): Deferred | undefined {
    const wasFull = this.#examined >= EXAMINED_PER_ENTRY;
    const { count, isMore, rest } = this.#remove(scopes, isLong);
    if (isMore) return NEEDS_NEXT_ENTRY;
    if (rest.every((scope) => this.#endsBefore(only, scope))) return undefined;
    // Without a removal, the next short entry would give up at the same place.
    return count > 0 || wasFull || isLong ? NEEDS_NEXT_ENTRY : NEEDS_LONG_ENTRY;
  }

  /** Whether an operation reaches its limit before the part of its range that was not searched. */
  #endsBefore(operation: Operation | undefined, rest: DueScope): boolean {
    if (operation === undefined || !("start" in operation) || rest.kind !== "range") return false;
    const { start, limit } = operation;
    if (start.database !== rest.start.database || isEqual(start, rest.start)) return false;
    return this.#state.executor.records.count({ start, end: rest.start }) > limit;
  }

  #remove(scopes: readonly DueScope[], isLong: boolean, isWhole = false) {
    const { executor } = this.#state;
    const { weightMax } = executor.indexes;
    const { moment } = executor;
    const most = isLong ? REMOVED_PER_LONG_ENTRY : REMOVED_PER_ENTRY;
    const allowed = Math.ceil(most / weightMax);
    const foundMax = Math.max(REMOVED_MIN, allowed - this.#removed);
    const ofShort = this.#examined < EXAMINED_PER_ENTRY ? EXAMINED_MAX : 0;
    const limits = { foundMax, examinedMax: isLong ? Infinity : ofShort };
    const { due, rest, examined } = findDue(executor, scopes, moment.time, limits);
    const first = isWhole || weightMax === 1 ? due : due.slice(0, foundMax);
    const { count, expiredKeys, isMore } = removeDue(executor, first, moment, foundMax);
    if (count > 0) executor.noteExpired(expiredKeys, first.length);
    this.#removed += count;
    this.#examined += examined;
    return { count, isMore: isMore || first.length < due.length, rest };
  }
}
