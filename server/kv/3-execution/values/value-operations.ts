/**
 * Executes the operations on values at a given revision.
 *
 * - An operation that cannot be executed changes nothing and returns the reason.
 * - A record that is written without an expiry has none from then on.
 */

import { isUtf8 } from "node:buffer";
import { unreachable } from "../../../../raft/index.ts";
import type { Int64 } from "../../../../storage/index.ts";
import {
  type ByteRange,
  copyOf,
  copyRange,
  lengthOf,
  rangeOf,
  textOf,
  wholeOf,
} from "../../1-store/bytes/byte-range.ts";
import type { Edit } from "../../1-store/pieces/piece-tree.ts";
import {
  editedValue,
  inPieces,
  keptValueOf,
  partsOfValue,
  sliceOf,
} from "../../1-store/pieces/pieced-value.ts";
import { isText } from "../../1-store/pieces/utf8-transitions.ts";
import { nameOf } from "../../1-store/records/database.ts";
import { surplusBytesOf } from "../../1-store/records/key-length.ts";
import { keysToRemove } from "../../1-store/records/keys-to-remove.ts";
import { costOfEdit, LARGE_VALUE_BYTES } from "../../1-store/records/large-value.ts";
import type { ValueType } from "../../1-store/records/record.ts";
import type {
  KeyedRecord,
  RecordStore,
  Removal,
  StoredRecord,
} from "../../1-store/records/record-store.ts";
import {
  type AddDecimalOperation,
  type AddOperation,
  type AppendOperation,
  type CombineBitsOperation,
  type CopyOperation,
  type DeleteOperation,
  type DeleteRangeOperation,
  type Expiry,
  type GetOperation,
  isOver,
  NO_LIMIT,
  type PutOperation,
  type RangeOperation,
  type RateLimitOperation,
  type SetBitOperation,
  type SetExpiryOperation,
  type SetRangeOperation,
} from "../../2-commands/command/operation.ts";
import type { AnsweredRecord, OperationResult, Refused } from "../../2-commands/results/result.ts";
import type { Collections, KeyStores } from "../collections/collections.ts";
import { WholeKeys } from "../collections/whole-keys.ts";
import { deadlineOf, isChanging } from "../expiry/expiry-change.ts";
import { describe } from "../formats/described.ts";
import { recordsOf } from "../formats/head.ts";
import { boundsOfPart, resultOfPart } from "../formats/value-part.ts";
import type { Allowance } from "../limits/allowance.ts";
import type { Leases } from "../limits/coordination-limits.ts";
import type { Moment } from "../limits/moment.ts";
import { BLANK_RECORD, keeps, keptItem, keptRecord } from "../limits/result-room.ts";
import { addDecimals } from "../numbers/decimal.ts";
import { combinedBits } from "./combined-bits.ts";
import { isMet } from "./compare.ts";
import { allows, isForeign, rateResult, windowIn } from "./rate-window.ts";
import {
  appendRefusal,
  bytesUpTo,
  type EditedStore,
  lengthsOfSources,
  setBitRefusal,
  setRangeRefusal,
  sumOf,
} from "./value-sizes.ts";

/** A key has a value, a collection or nothing. */
interface Found {
  readonly current: StoredRecord | undefined;
  readonly head: StoredRecord | undefined;
}

export class ValueOperations {
  /** Its features follow the feature level. */
  readonly #store: KeyStores & EditedStore;
  readonly #records: RecordStore;
  readonly #collections: Collections;
  readonly #leases: Leases;
  readonly #left: Allowance;
  readonly #whole: WholeKeys;
  #moment: Moment = { time: 0, wallMs: 0, index: 0, author: 0 };

  constructor(keys: KeyStores & EditedStore, leases: Leases, allowance: Allowance) {
    this.#store = keys;
    this.#records = keys.records;
    this.#collections = keys.collections;
    this.#leases = leases;
    this.#left = allowance;
    this.#whole = new WholeKeys(keys);
  }

  /** Begins a command. */
  begin(moment: Moment): void {
    this.#moment = moment;
  }

  get({ key, part }: GetOperation<ByteRange>): OperationResult {
    const record = this.#records.find(key);
    if (part === undefined) return { kind: "record", record: this.#shown(record) };
    if (part === "length" || record === undefined) return resultOfPart(record, part);
    if (this.#left.answerBytes <= 0) return { kind: "record", record: "omitted" };
    const [from, to] = boundsOfPart(part, lengthOf(record.valueBytes));
    this.#left.answerBytes -= to - from;
    return keeps(to - from) ? resultOfPart(record, part) : { kind: "record", record: BLANK_RECORD };
  }

  put(operation: PutOperation<ByteRange>, revision: number): OperationResult {
    const { key, condition, wantPrevious } = operation;
    // Most writes overwrite unconditionally, and then the store searches for the key only once.
    if (condition.kind === "none" && !wantPrevious) return this.#write(operation, revision);
    const { current, head } = this.#at(key);
    if (!isMet(condition, current, head))
      return this.#conditionFailed({ current, head }, wantPrevious);
    if (wantPrevious && !this.#canShow(current)) return TOO_LARGE;
    const previous = wantPrevious ? this.#shown(current) : undefined;
    const result = this.#write(operation, revision);
    return wantPrevious && result.kind === "put" ? { ...result, previous } : result;
  }

  #write(
    {
      key,
      value,
      type,
      expiry,
      keepsExpiry,
    }: Pick<PutOperation<ByteRange>, "key" | "value" | "type" | "expiry" | "keepsExpiry">,
    revision: number,
    editBytes?: number,
  ): OperationResult {
    const chosen = keepsExpiry === true && this.#records.find(key) !== undefined ? KEEP : expiry;
    const ending = chosen.kind === "none" ? ENDLESS : this.#endingOf(key, chosen);
    if (typeof ending === "string") return { kind: "refused", reason: ending, at: 0 };
    const { wallMs: time, author: principal } = this.#moment;
    const { lease, expiresAt } = ending;
    const written = { type, revision, time, principal, lease, expiresAt, editBytes };
    this.#whole.remove(key, revision, { cause: "write", time, principal });
    const record = this.#records.put(key, value, written);
    const { createRevision, version } = record;
    return { kind: "put", revision, createRevision, version };
  }

  #endingOf(key: ByteRange, expiry: Expiry): Ending | Refused["reason"] {
    switch (expiry.kind) {
      case "none":
        return ENDLESS;
      case "keep": {
        const current = this.#records.find(key) ?? this.#collections.find(key);
        return current === undefined
          ? ENDLESS
          : { lease: current.lease, expiresAt: current.expiresAt };
      }
      case "ttl":
        return { lease: 0, expiresAt: deadlineOf(expiry, this.#moment.time) };
      case "lease": {
        const { lease } = expiry;
        const isNew = this.#records.find(key)?.lease !== lease;
        return this.#leases.refusalOf(lease, isNew ? 1 : 0) ?? { lease, expiresAt: 0 };
      }
      default:
        return unreachable(expiry);
    }
  }

  delete(operation: DeleteOperation<ByteRange>, revision: number): OperationResult {
    const { key, condition, wantPrevious } = operation;
    const records = this.#records;
    const { current, head } = this.#at(key);
    if (!isMet(condition, current, head))
      return this.#conditionFailed({ current, head }, wantPrevious);
    if (head !== undefined) {
      this.#whole.remove(key, revision, this.#removal());
      return { kind: "deleted", deleted: 1, revision };
    }
    if (current === undefined) return { kind: "deleted", deleted: 0, revision: records.revision };
    if (wantPrevious && !this.#canShow(current)) return TOO_LARGE;
    const previous = wantPrevious ? this.#shown(current) : undefined;
    this.#remove(key, revision);
    return wantPrevious
      ? { kind: "deleted", deleted: 1, revision, previous }
      : { kind: "deleted", deleted: 1, revision };
  }

  deleteRange(operation: DeleteRangeOperation<ByteRange>, revision: number): OperationResult {
    const { keysMax } = this.#left.limits;
    const limit = Math.min(operation.limit, keysMax);
    // Indexes shorten only a deletion whose caller repeats it. Any other gets a long entry.
    const isRepeated = !this.#left.isWhole && operation.limit !== NO_LIMIT;
    const indexes = isRepeated ? this.#records.indexes : undefined;
    let { keys, isMore } = keysToRemove(this.#records, operation, limit, keysMax, indexes);
    for (const key of keys) this.#remove(key, revision);
    let deleted = keys.length;
    if (operation.withCollections === true && !isMore) {
      const most = { limit: limit - deleted, weightMax: keysMax };
      const more = this.#whole.removeRange(operation, most, revision, this.#removal());
      deleted += more.deleted;
      isMore = more.isMore;
    }
    return { kind: "deleted", deleted, revision: this.#records.revision, isMore };
  }

  #remove(key: ByteRange, revision: number): void {
    this.#records.remove(key, revision, this.#removal());
  }

  #removal(): Removal {
    const { wallMs: time, author: principal } = this.#moment;
    return { cause: "write", time, principal };
  }

  range(operation: RangeOperation<ByteRange>): OperationResult {
    const limit = Math.min(operation.limit, this.#left.limits.keysMax);
    const items: KeyedRecord[] = [];
    let isMore = false;
    this.#records.scan(operation, (record) => {
      const hasRoom = items.length < limit && this.#takeAnswerBytes(record);
      isMore = !hasRoom;
      if (!hasRoom) return false;
      this.#left.answerBytes -= surplusBytesOf(record.key);
      items.push(withName(keptItem(record)));
      return true;
    });
    return { kind: "range", items, isMore };
  }

  add(operation: AddOperation<ByteRange>, revision: number): OperationResult {
    const { key } = operation;
    const sum = sumOf(this.#records, operation);
    if (typeof sum === "string") return { kind: "refused", reason: sum, at: 0 };
    const type = this.#records.find(key)?.type ?? "text";
    return this.#grow(key, rangeOf(String(sum)), type, revision);
  }

  /** A call that the limit does not allow changes nothing. */
  rateLimit(operation: RateLimitOperation<ByteRange>, revision: number): OperationResult {
    const { key, labelKey, cost, windowMs } = operation;
    const { time: now, wallMs: time, author: principal } = this.#moment;
    const window = windowIn(this.#store, operation);
    if (typeof window === "string") return { kind: "refused", reason: window, at: 0 };
    if (isForeign(window, operation, now))
      return { kind: "refused", reason: "not-a-window", at: 0 };
    if (!allows(window, operation)) return rateResult(false, window, operation, now);
    const count = window.count + cost;
    const { type = "text", expiresAt = now + windowMs } = window.counter ?? {};
    const counter = { type, revision, time, principal, lease: 0, expiresAt };
    this.#records.put(key, rangeOf(String(count)), counter);
    if (!window.isLabelled)
      this.#records.put(labelKey, rangeOf(String(windowMs)), { ...counter, type: "text" });
    return rateResult(true, { count, counter }, operation, now);
  }

  append(operation: AppendOperation<ByteRange>, revision: number): OperationResult {
    const reason = appendRefusal(this.#store, operation, this.#left.limits);
    if (reason !== undefined) return { kind: "refused", reason, at: 0 };
    if (this.#isFull()) return TOO_LARGE;
    const before = this.#valueOf(operation.key);
    return this.#writeBytes(operation, before, lengthOf(before), revision);
  }

  addDecimal(operation: AddDecimalOperation<ByteRange>, revision: number): OperationResult {
    const { key, by } = operation;
    const current = this.#records.find(key);
    const sum = addDecimals(current === undefined ? "0" : textOf(current.valueBytes), textOf(by));
    if (sum === undefined) return { kind: "refused", reason: "not-a-number", at: 0 };
    return this.#grow(key, rangeOf(sum), current?.type ?? "text", revision);
  }

  setRange(operation: SetRangeOperation<ByteRange>, revision: number): OperationResult {
    const reason = setRangeRefusal(this.#store, operation, this.#left.limits);
    if (reason !== undefined) return { kind: "refused", reason, at: 0 };
    if (this.#isFull()) return TOO_LARGE;
    return this.#writeBytes(operation, this.#valueOf(operation.key), operation.offset, revision);
  }

  #writeBytes(
    { key, value, onlyLength }: AppendOperation<ByteRange> | SetRangeOperation<ByteRange>,
    before: ByteRange,
    offset: number,
    revision: number,
  ): OperationResult {
    const length = this.#edit(key, before, { offset, bytes: value }, revision);
    if (onlyLength === true) return { kind: "number", value: length };
    return { kind: "record", record: this.#shown(this.#records.find(key)) };
  }

  /** A bit that has the right value already changes nothing. */
  setBit(operation: SetBitOperation<ByteRange>, revision: number): OperationResult {
    const { key, offset, bit } = operation;
    const reason = setBitRefusal(this.#store, operation, this.#left.limits);
    if (reason !== undefined) return { kind: "refused", reason, at: 0 };
    if (this.#isFull()) return TOO_LARGE;
    const before = this.#valueOf(key);
    const at = bytesUpTo(offset) - 1;
    const mask = 0x80 >> (offset % 8);
    const { bytes, from, to } = sliceOf(before, at, at + 1);
    const byte = from === to ? 0 : (bytes[from] ?? 0);
    const value = (byte & mask) === 0 ? 0 : 1;
    if (value !== bit || from === to) {
      const changed = wholeOf(Buffer.of(bit === 1 ? byte | mask : byte & ~mask));
      this.#edit(key, before, { offset: at, bytes: changed }, revision);
    }
    return { kind: "number", value };
  }

  /** The sources count like the values of an answer, which limits the work of a command. */
  combineBits(operation: CombineBitsOperation<ByteRange>, revision: number): OperationResult {
    const { key, how, sources } = operation;
    const { longest, total } = lengthsOfSources(this.#records, operation);
    if (longest > this.#left.limits.valueBytesMax || this.#isFull()) return TOO_LARGE;
    this.#left.answerBytes -= total;
    if (this.#left.answerBytes < 0) return TOO_LARGE;
    this.#left.writtenBytes -= longest;
    if (longest === 0) {
      this.delete(
        { kind: "delete", key, condition: { kind: "none" }, wantPrevious: false },
        revision,
      );
    } else {
      const bytes = combinedBits(how, sources, longest, (one) => partsOfValue(this.#valueOf(one)));
      const type = isUtf8(bytes) ? "text" : "binary";
      this.#write({ key, value: wholeOf(bytes), type, expiry: { kind: "none" } }, revision);
    }
    return { kind: "number", value: longest };
  }

  setExpiry(operation: SetExpiryOperation<ByteRange>, revision: number): OperationResult {
    const { key, expiry, when } = operation;
    const found = this.#at(key);
    const { head } = found;
    const current = found.current ?? head;
    const ending = this.#endingOf(key, expiry);
    if (typeof ending === "string") return { kind: "refused", reason: ending, at: 0 };
    const isCheap =
      found.current !== undefined && this.#isInPieces(lengthOf(found.current.valueBytes));
    if (current === undefined || !isChanging(when, current.expiresAt, ending.expiresAt)) {
      return this.#conditionFailed(found, false, isCheap);
    }
    const { createRevision, version, type } = current;
    if (head !== undefined) {
      const { wallMs: time, author: principal } = this.#moment;
      if (isOver(expiry)) this.#whole.remove(key, revision, this.#removal());
      else this.#whole.touch(head, ending.expiresAt, { revision, time, principal });
    } else if (isOver(expiry)) {
      this.#remove(key, revision);
    } else if (this.#isFull()) {
      return TOO_LARGE;
    } else {
      const { wallMs: time, author: principal } = this.#moment;
      const value = isCheap ? inPieces(current.valueBytes) : copyOf(current.valueBytes);
      const editBytes = costOfEdit(this.#records, lengthOf(value), 0, 0);
      this.#left.writtenBytes -= editBytes;
      const written = { type, revision, time, principal, isTouch: true, editBytes, ...ending };
      this.#records.put(key, value, written);
    }
    return { kind: "put", revision, createRevision, version };
  }

  copy(operation: CopyOperation<ByteRange>, revision: number): OperationResult {
    const { kind, key, to, isReplacing } = operation;
    if (this.#isFull()) return TOO_LARGE;
    const { current, head } = this.#at(key);
    const source = current && {
      ...describe(current, undefined),
      value: keptValueOf(current.valueBytes),
    };
    if (source === undefined && head === undefined) return NO_SUCH_KEY;
    const target = this.#at(to);
    const isTaken = target.current !== undefined || target.head !== undefined;
    if (isTaken && !isReplacing) return this.#conditionFailed(target, false);
    const { wallMs: time, author: principal } = this.#moment;
    const cause = this.#store.features.hasRenamedCause ? "renamed" : "write";
    if (head !== undefined) {
      if (kind === "copy") {
        // The meter counts both searches, so their number is part of the meaning of the log.
        this.#left.elements -= recordsOf(this.#collections.headOf(key));
        this.#left.writtenBytes -= this.#collections.headOf(key)?.bytes ?? 0;
      }
      return this.#whole.copy(
        operation,
        head,
        { revision, time, principal },
        { cause, time, principal },
      );
    }
    if (source === undefined) return NO_SUCH_KEY;
    this.#whole.remove(to, revision, this.#removal());
    if (kind === "rename") this.#records.remove(key, revision, { cause, time, principal });
    const { value, type, expiresAt } = source;
    // A lease has a limited number of keys, so a renamed key keeps its lease, and a copy has none.
    const lease = kind === "rename" ? source.lease : 0;
    const written = { type, revision, time, principal, lease, expiresAt };
    this.#left.writtenBytes -= lengthOf(value);
    const { createRevision, version } = this.#records.put(to, value, written);
    return { kind: "put", revision, createRevision, version };
  }

  /** Changes a value and keeps its expiry. */
  #grow(key: ByteRange, value: ByteRange, type: ValueType, revision: number): OperationResult {
    if (this.#isFull()) return TOO_LARGE;
    this.#replaceValue(key, value, type, revision, lengthOf(value));
    return { kind: "record", record: this.#shown(this.#records.find(key)) };
  }

  #valueOf(key: ByteRange): ByteRange {
    return this.#records.find(key)?.valueBytes ?? NO_VALUE;
  }

  #isInPieces(length: number): boolean {
    return this.#records.hasPieces === true && length > LARGE_VALUE_BYTES;
  }

  /** Returns the new length of the value. */
  #edit(key: ByteRange, before: ByteRange, edit: Edit, revision: number): number {
    const { offset, bytes } = edit;
    const length = Math.max(lengthOf(before), offset + lengthOf(bytes));
    const cost = costOfEdit(this.#records, lengthOf(before), offset, lengthOf(bytes));
    if (this.#isInPieces(length)) {
      const value = editedValue(before, edit);
      const type = isText(value.root.transitions) ? "text" : "binary";
      this.#replaceValue(key, value, type, revision, cost);
    } else {
      const whole = Buffer.alloc(length);
      copyRange(before, whole, 0);
      copyRange(bytes, whole, offset);
      this.#replaceValue(key, wholeOf(whole), isUtf8(whole) ? "text" : "binary", revision, cost);
    }
    return length;
  }

  #replaceValue(
    key: ByteRange,
    value: ByteRange,
    type: ValueType,
    revision: number,
    cost: number,
  ): void {
    this.#left.writtenBytes -= cost;
    this.#write({ key, value, type, expiry: { kind: "keep" } }, revision, cost);
  }

  /**
   * Checked before a value is built. Never true in a transaction, whose own check counts at least
   * as much, and refuses the whole transaction.
   */
  #isFull(): boolean {
    return this.#left.writtenBytes < 0;
  }

  /** Whether the answer has room for the previous value. If not, a write would lose the value. */
  #canShow(record: StoredRecord | undefined): boolean {
    return record === undefined || this.#left.answerBytes > 0;
  }

  #shown(record: StoredRecord | undefined): AnsweredRecord {
    if (record === undefined) return undefined;
    return this.#takeAnswerBytes(record) ? keptRecord(record) : "omitted";
  }

  /** The last value may exceed the limit, so a command's first read is always answered. */
  #takeAnswerBytes({ valueBytes }: StoredRecord): boolean {
    if (this.#left.answerBytes <= 0) return false;
    this.#left.answerBytes -= valueBytes.to - valueBytes.from;
    return true;
  }

  /** Most callers know no collections, so for a collection the record is reported as omitted. */
  #conditionFailed({ current, head }: Found, isAsked: boolean, isLarge = false): OperationResult {
    const currentRevision = (current ?? head)?.revision ?? 0;
    const { revision } = this.#records;
    const isWanted = current === undefined || isAsked || this.#left.showsUnasked;
    const shown = head === undefined && isWanted && !isLarge ? this.#shown(current) : "omitted";
    return { kind: "condition-failed", revision, currentRevision, current: shown };
  }

  #at(key: ByteRange): Found {
    const current = this.#records.find(key);
    return { current, head: current === undefined ? this.#collections.find(key) : undefined };
  }
}

/** Strips the database from the key, because the command already names the database. */
function withName({ key, record }: KeyedRecord): KeyedRecord {
  return { key: nameOf(key), record };
}

interface Ending {
  readonly lease: Int64;
  readonly expiresAt: number;
}

const NO_VALUE = rangeOf("");
const KEEP: Expiry = { kind: "keep" };
const ENDLESS: Ending = { lease: 0, expiresAt: 0 };
const NO_SUCH_KEY: Refused = { kind: "refused", reason: "no-such-key", at: 0 };
const TOO_LARGE: Refused = { kind: "refused", reason: "too-large", at: 0 };
