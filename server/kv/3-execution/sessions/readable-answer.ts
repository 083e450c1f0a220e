/**
 * Keeps remembered values from a caller that may not read them. A fingerprint is only a CRC, so a
 * "retry" may be another token's write that was made to collide.
 *
 * The rights for a command were checked before it reached the log. So a retry gets a record only if
 * its own command needs the right to read that record's key. Otherwise it gets the answer without
 * records. The same holds for failed conditions. Nothing here changes the state, so releases may
 * differ in it without a feature level.
 */
import { isDeepStrictEqual } from "node:util";
import { type ByteRange, rangeOf, textOf } from "../../1-store/bytes/byte-range.ts";
import { databaseOf, keyIn, nameOf } from "../../1-store/records/database.ts";
import type { ByteString, KvRecord } from "../../1-store/records/record.ts";
import type { RecordStore, StoredRecord } from "../../1-store/records/record-store.ts";
import type { Command } from "../../2-commands/command/command-decoder.ts";
import type { Operation } from "../../2-commands/command/operation.ts";
import type { OperationResult, RateResult } from "../../2-commands/results/result.ts";
import { rightsOf } from "../operations/table.ts";
import { keysComparedBy } from "../values/compare.ts";
import { bareRateResult } from "../values/rate-window.ts";
import { type WriteResult, withoutFailed, withoutRecords } from "./remembered-result.ts";

/** The keys that the first write has read (shown-keys.ts). Sessions do not remember them. */
export interface FirstKeys {
  readonly keys: readonly ByteString[];
  readonly database: number;
}

type Records = Pick<RecordStore, "at" | "compactedRevision">;

export function readableAnswer(
  remembered: WriteResult,
  retry: Command,
  records: Records,
  first?: FirstKeys,
): WriteResult {
  if (remembered.kind === "rate") return readableRate(remembered, retry, records, first);
  const answer = comparesTheSame(retry, remembered) ? remembered : withoutFailed(remembered);
  const results = answer.kind === "transaction" ? answer.results : [answer];
  if (results === "omitted") return answer;
  const operations = operationsOf(retry, answer);
  const isReadable = results.every((result, at) =>
    recordsIn(result).every(({ name, record }) => {
      const key = keyReadBy(operations[at], name);
      if (key === undefined) return false;
      const isFirstKey =
        first !== undefined && key === keyIn(first.database, name ?? first.keys[at] ?? "");
      return isFirstKey || hasHad(records, key, record);
    }),
  );
  return isReadable ? answer : withoutRecords(answer);
}

/** The numbers of a rate limit tell the value and the expiry of its counter. */
function readableRate(
  answer: RateResult,
  retry: Command,
  records: Records,
  first: FirstKeys | undefined,
): RateResult {
  const { allowed, counterRevision: revision } = answer;
  const operation = retry.kind === "operation" ? retry.operation : undefined;
  if (operation?.kind !== "rate-limit") return bareRateResult(allowed);
  const { key } = operation;
  const isReadable =
    first === undefined
      ? revision === 0 || versionAt(records, key, revision) !== undefined
      : textOf(key) === keyIn(first.database, first.keys[0] ?? "");
  return isReadable ? answer : bareRateResult(allowed);
}

/** Whether the retry's conditions read the keys of all failed conditions in the answer. */
function comparesTheSame(retry: Command, answer: WriteResult): boolean {
  const failed = answer.kind === "transaction" ? (answer.failed ?? []) : [];
  const compares = retry.kind === "transaction" ? retry.transaction.compares : [];
  return failed.every(({ at, keys }) => {
    const compare = compares[at];
    return compare !== undefined && isDeepStrictEqual(keysComparedBy(compare), keys);
  });
}

/** Returns the operations of the retry that correspond to the results in the answer. */
function operationsOf(retry: Command, answer: WriteResult): readonly Operation<ByteRange>[] {
  if (answer.kind === "transaction") {
    if (retry.kind !== "transaction") return [];
    return answer.succeeded ? retry.transaction.whenMet : retry.transaction.otherwise;
  }
  if (retry.kind === "put" || retry.kind === "delete") return [retry];
  return retry.kind === "operation" ? [retry.operation] : [];
}

interface Shown {
  /** Only the result of a range names its keys. */
  readonly name?: ByteString;
  readonly record: KvRecord;
}

/** No remembered answer has a previous record, and HTTP shows no remembered value of an element. */
function recordsIn(result: OperationResult): readonly Shown[] {
  if (result.kind === "range")
    return result.items.map(({ key, record }) => ({ name: key, record }));
  if (result.kind !== "record" && result.kind !== "condition-failed") return [];
  const record = result.kind === "record" ? result.record : result.current;
  return typeof record === "object" ? [{ record }] : [];
}

/** Returns the one key that the operation may read, or the key with this name in its range. */
function keyReadBy(
  operation: Operation<ByteRange> | undefined,
  name: ByteString | undefined,
): ByteString | undefined {
  const keys = operation && rightsOf(operation).findLast(({ right }) => right === "read")?.keys;
  if (keys === undefined) return undefined;
  if ("key" in keys) return name === undefined ? textOf(keys.key) : undefined;
  const start = textOf(keys.start);
  if (name === undefined || name < nameOf(start)) return undefined;
  const isBelowEnd = keys.end === undefined || name < nameOf(textOf(keys.end));
  return isBelowEnd ? keyIn(databaseOf(start), name) : undefined;
}

/** Whether the key has this record, or had it within the history that is kept. */
function hasHad(records: Records, key: ByteString, { revision, value }: KvRecord): boolean {
  const found = versionAt(records, rangeOf(key), revision);
  return found !== undefined && String(found.copy().value) === String(value);
}

function versionAt(records: Records, key: ByteRange, revision: number): StoredRecord | undefined {
  const found = records.at(Math.max(revision, records.compactedRevision)).find(key);
  return found?.revision === revision ? found : undefined;
}
