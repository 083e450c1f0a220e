/**
 * An answer that is remembered completely, in the format of result-codec.ts. Previous records are
 * always omitted. An answer beyond ANSWER_BYTES_MAX keeps only its numbers, so that the remembered
 * size does not depend on the data that a command read. Omitted parts are marked.
 */
import { assert } from "../../../../raft/index.ts";
import { type ByteRange, rangeOf } from "../../1-store/bytes/byte-range.ts";
import { FieldReader, FieldWriter } from "../../1-store/bytes/bytes.ts";
import type { ByteString, KvRecord } from "../../1-store/records/record.ts";
import type {
  AnsweredRecord,
  KeyedAnswer,
  OperationResult,
} from "../../2-commands/results/result.ts";
import {
  isFate,
  isWriteResult,
  readResult,
  writeResult,
} from "../../2-commands/results/result-codec.ts";
import { type WriteResult, withoutFailed, withoutRecords } from "./remembered-result.ts";

/** The longest answer that is remembered with the records that it read. */
export const ANSWER_BYTES_MAX = 16 * 1024;

const reader = new FieldReader();
const writer = new FieldWriter(2 * ANSWER_BYTES_MAX);

/**
 * Returns undefined if the encoded result would exceed ANSWER_BYTES_MAX. If a transaction's results
 * and failed conditions do not fit together, it keeps the results, or else the conditions.
 */
export function encodeWhole(result: WriteResult): Buffer | undefined {
  const kept = withoutPrevious(result);
  const whole = encodeIfShort(kept);
  if (whole !== undefined || !("failed" in kept)) return whole;
  return encodeIfShort(withoutFailed(kept)) ?? encodeIfShort(withoutRecords(kept));
}

function encodeIfShort(kept: WriteResult): Buffer | undefined {
  // An answer may have 4 MiB, so its size is checked before it is encoded.
  if (valueBytesOf(kept) > ANSWER_BYTES_MAX) return undefined;
  writeResult(writer, kept);
  const bytes = writer.moveOut();
  return bytes.length > ANSWER_BYTES_MAX ? undefined : bytes;
}

/** Encodes the answer to any command, with only numbers if it would be too long. */
export function encodeAnswer(result: KeyedAnswer): Buffer {
  const whole = isWriteResult(result) ? encodeWhole(result) : undefined;
  if (whole !== undefined) return whole;
  writeResult(writer, isWriteResult(result) ? withoutFailed(withoutRecords(result)) : result);
  return writer.moveOut();
}

export function decodeWhole(bytes: ByteString): WriteResult {
  const result = decodeAnswer(rangeOf(bytes));
  assert(isWriteResult(result), "a write's result is remembered");
  return result;
}

export function decodeAnswer({ bytes, from, to }: ByteRange): KeyedAnswer {
  reader.reset(bytes, from, to);
  const result = readResult(reader);
  reader.end();
  assert(!isFate(result), "the answer to a write is remembered");
  return result;
}

function withoutPrevious(result: WriteResult): WriteResult {
  if (result.kind !== "transaction") return operationWithoutPrevious(result);
  if (result.results === "omitted") return result;
  return { ...result, results: result.results.map(operationWithoutPrevious) };
}

function operationWithoutPrevious(result: OperationResult): OperationResult {
  if (!("previous" in result) || result.previous === undefined) return result;
  return { ...result, previous: "omitted" };
}

function valueBytesOf(result: WriteResult): number {
  switch (result.kind) {
    case "transaction": {
      if (result.results === "omitted") return 0;
      return result.results.reduce((bytes, one) => bytes + valueBytesOf(one), 0);
    }
    case "record":
      return valueBytes(result.record);
    case "condition-failed":
      return valueBytes(result.current);
    case "range":
      return result.items.reduce(
        (bytes, { key, record }) => bytes + key.length + valueBytes(record),
        0,
      );
    case "elements":
      return result.items.reduce(
        (bytes, item) => bytes + (item === undefined ? 0 : item.name.length + item.value.length),
        0,
      );
    default:
      return 0;
  }
}

function valueBytes(record: AnsweredRecord | KvRecord): number {
  return typeof record === "object" ? record.value.length : 0;
}
