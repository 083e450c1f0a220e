/** The service KV. */
import { type Method, unary } from "../method.ts";
import {
  COMPACTION_REQUEST,
  DELETE_REQUEST,
  DELETE_RESPONSE,
  HEADER_ONLY,
  PUT_REQUEST,
  PUT_RESPONSE,
  RANGE_REQUEST,
  RANGE_RESPONSE,
  RANGE_STREAM_RESPONSE,
  TRANSACTION_REQUEST,
  TRANSACTION_RESPONSE,
} from "../wire/kv-messages.ts";
import { compact } from "./compaction.ts";
import { type RangeParts, range } from "./range.ts";
import { streamRange } from "./range-stream.ts";
import { writerOf } from "./submit.ts";
import { transact } from "./transaction.ts";
import { deleteRange, put } from "./writes.ts";

export function kvMethods(parts: RangeParts): Record<string, Method> {
  const { identity } = parts;
  return {
    Range: unary(RANGE_REQUEST, RANGE_RESPONSE, (visitor, asked, answer, long) =>
      range(parts, visitor, asked, answer, long),
    ),
    RangeStream: unary(RANGE_REQUEST, RANGE_STREAM_RESPONSE, (visitor, request, refuse, long) =>
      streamRange({ ...parts, ...long, visitor, request, refuse }),
    ),
    Put: unary(PUT_REQUEST, PUT_RESPONSE, (visitor, asked, answer, { caller }) =>
      put(identity, writerOf(visitor, caller), asked, answer),
    ),
    DeleteRange: unary(DELETE_REQUEST, DELETE_RESPONSE, (visitor, asked, answer, { caller }) =>
      deleteRange(parts, writerOf(visitor, caller), asked, answer),
    ),
    Txn: unary(TRANSACTION_REQUEST, TRANSACTION_RESPONSE, (visitor, asked, answer, { caller }) =>
      transact(parts, writerOf(visitor, caller), asked, answer),
    ),
    Compact: unary(COMPACTION_REQUEST, HEADER_ONLY, (visitor, asked, answer, { caller }) =>
      compact(identity, writerOf(visitor, caller), asked, answer),
    ),
  };
}
