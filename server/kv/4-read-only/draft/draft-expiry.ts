/**
 * Keeps due fields, and the due keys of ranges, from a draft. The stores
 * of a draft hide single due keys by themselves (draft-store.ts).
 *
 * The log executes the effects later, when more may be due. So the effects name what was due here:
 * fields in steps that remove them, and keys in conditions. If that is too much, the draft stops,
 * and the log must remove it before the script runs again.
 */

import { type ByteRange, keyRangeOf } from "../../1-store/bytes/byte-range.ts";
import { ALL_DATABASES, keyIn, nameOf } from "../../1-store/records/database.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import type { DueScope } from "../../2-commands/command/due-scope.ts";
import type { Operation } from "../../2-commands/command/operation.ts";
import { encodeExpiry } from "../../2-commands/command/wide-command.ts";
import { findDue, isAnyDue, type KeyScope } from "../../3-execution/collections/due-search.ts";
import { namesOfDueFields } from "../../3-execution/collections/field-deadlines.ts";
import type { RecordExecutor } from "../../3-execution/transaction/executor.ts";
import type { Meter } from "../dry-run/meter.ts";
import type { KeyReader } from "../reader/reader.ts";

/** How many due keys or fields one command of a script may meet without a wait. */
const HANDLED_MAX = 1_000;
/** The removals count against the script's budget, of which they may take only this part. */
const BUDGET_PART = 1 / 16;
const OVER = { kind: "ttl", ttlMs: 0 } as const;

export class DraftExpiry {
  /** The command that the log must apply first. The draft has stopped if there is one. */
  awaited: Buffer | undefined;
  /** Whether any key or field of the state is due. Otherwise nothing here need be called. */
  readonly isNeeded: boolean;
  /** Whether any hash may have a due field. */
  readonly mayMeetFields: boolean;
  readonly #base: RecordExecutor;
  readonly #draft: RecordExecutor;
  readonly #meter: Meter;
  readonly #now: number;
  /** The number of fields that were removed since `restart`. */
  #removed = 0;

  constructor(base: RecordExecutor, draft: RecordExecutor, meter: Meter) {
    const now = draft.moment.time;
    this.#base = base;
    this.#draft = draft;
    this.#meter = meter;
    this.#now = now;
    this.isNeeded = isAnyDue(base, now);
    this.mayMeetFields = this.isNeeded && (base.collections.deadlines.next ?? Infinity) <= now;
  }

  /** Begins the next script. */
  restart(): void {
    this.awaited = undefined;
    this.#removed = 0;
  }

  get #handledMax(): number {
    return Math.min(HANDLED_MAX, Math.ceil(BUDGET_PART * this.#meter.budget.elementsMax));
  }

  /** Returns the operations that must precede a step with these scopes. */
  removalsFor(scopes: readonly DueScope[]): readonly Operation[] {
    return scopes.flatMap((scope) => {
      if (scope.kind === "range") {
        // A key that was looked up becomes a condition, so the log removes the key first.
        for (const { key } of this.#dueKeysIn(scope)) this.#draft.records.find(key);
      } else if (scope.kind !== "key" && this.mayMeetFields) {
        const [due] = findDue(this.#draft, [scope], this.#now).due;
        return due === undefined ? [] : this.#removalOf(due);
      }
      return [];
    });
  }

  #removalOf(due: KeyScope): readonly Operation[] {
    const { collections } = this.#draft;
    const { key } = due;
    const head = collections.headOf(key);
    if (head === undefined) return [];
    const most = this.#handledMax - this.#removed;
    const names: readonly ByteRange[] =
      due.kind === "fields"
        ? due.names
        : namesOfDueFields(collections.elements, head, this.#now, most + 1);
    if (names.length > most) {
      // The state has a hash that the draft has renamed or copied only under another key.
      const isInState = findDue(this.#base, [due], this.#now).due.length > 0;
      this.#await(isInState ? due : scopeOf(ALL_DATABASES.start, ALL_DATABASES.end, true));
      return [];
    }
    this.#removed += names.length;
    return [{ kind: "expire-fields", key, expiry: OVER, when: "always", names }];
  }

  /** Returns reads of ranges that neither count due keys nor skip very many of them. */
  guarding(reader: KeyReader): KeyReader {
    return {
      ...reader,
      countKeys: (start, end) => {
        // Only a whole database is counted without a look at each key.
        const isWhole = end === undefined && nameOf(start) === "";
        const hidden = isWhole ? this.#dueKeysIn(scopeOf(start, end)).length : 0;
        return reader.countKeys(start, end) - hidden;
      },
      list: (query) =>
        this.#maySkipDue(scopeOf(query.start, query.end))
          ? reader.list(query)
          : { items: [], groups: [], next: undefined },
      randomKey: (database, share) =>
        this.#maySkipDue(scopeOf(keyIn(database, ""), undefined))
          ? reader.randomKey(database, share)
          : undefined,
    };
  }

  /** Stops the draft if the range has too many due keys. */
  #maySkipDue(range: DueScope): boolean {
    const limits = { foundMax: HANDLED_MAX + 1 };
    if (findDue(this.#base, [range], this.#now, limits).due.length <= HANDLED_MAX) return true;
    this.#await(range);
    return false;
  }

  #dueKeysIn(range: DueScope): readonly KeyScope[] {
    const limits = { foundMax: this.#handledMax };
    const { due, rest } = findDue(this.#base, [range], this.#now, limits);
    if (rest.length > 0) this.#await(range);
    return due;
  }

  #await(scope: DueScope): void {
    this.awaited ??= encodeExpiry([scope]);
    this.#meter.stop ??= "long";
  }
}

function scopeOf(start: ByteString, end: ByteString | undefined, withFields = false): DueScope {
  return { kind: "range", ...keyRangeOf(start, end), withFields };
}
