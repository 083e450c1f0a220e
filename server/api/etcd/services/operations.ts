/** Checks what a client asks for, and converts it to the operations of the store. */
import {
  type NestedCompare,
  type NestedOperation,
  type NestedTransaction,
  rangeOf,
  typeOfBytes,
  wholeOf,
} from "../../../kv/index.ts";
import {
  EMPTY_KEY,
  INVALID_SORTING,
  KEY_NOT_FOUND,
  LEASE_PROVIDED,
  type Status,
  TOO_MANY_OPERATIONS,
  VALUE_PROVIDED,
} from "../status.ts";
import type {
  CompareRequest,
  DeleteRequest,
  PutRequest,
  RangeRequest,
  RequestOperation,
  TransactionRequest,
} from "../wire/kv-messages.ts";
import { type Keys, keysOf, refusalOfKey } from "./keys.ts";
import { isKnownSorting, neededRecords, ORDER, VALUE } from "./sorting.ts";

/** Both in the order of etcd's numbers. */
const OPERATORS = ["=", ">", "<", "!="] as const;
const TARGETS = ["version", "create-revision", "revision", "value", "lease"] as const;
/** A command has four bytes for the limit of a range. */
const LIMIT_MAX = 2 ** 32 - 1;

export function refusalOfPut(request: PutRequest): Status | undefined {
  const { value, lease, ignore_value: keepsValue, ignore_lease: keepsLease } = request;
  const refusal = refusalOfKey(request);
  if (refusal !== undefined) return refusal;
  if (keepsValue && value !== "") return VALUE_PROVIDED;
  return keepsLease && lease !== 0 ? LEASE_PROVIDED : undefined;
}

export function refusalOfRange(request: RangeRequest): Status | undefined {
  if (request.key === "") return EMPTY_KEY;
  return isKnownSorting(request) ? undefined : INVALID_SORTING;
}

/** Returns why the request is invalid, in the order in which etcd looks. */
export function refusalOf(request: TransactionRequest, operationsMax: number): Status | undefined {
  const { compare, success, failure } = request;
  const most = Math.max(compare.length, success.length, failure.length);
  if (most > operationsMax) return TOO_MANY_OPERATIONS;
  for (const compared of compare) {
    const refusal = refusalOfKey(compared);
    if (refusal !== undefined) return refusal;
  }
  for (const operation of [...success, ...failure]) {
    const refusal = refusalOfOperation(operation, operationsMax - most);
    if (refusal !== undefined) return refusal;
  }
  return undefined;
}

function refusalOfOperation(operation: RequestOperation, left: number): Status | undefined {
  const { request_range, request_put, request_delete_range, request_txn } = operation;
  if (request_range !== undefined) {
    return refusalOfRange(request_range) ?? refusalOfKey(request_range);
  }
  if (request_put !== undefined) return refusalOfPut(request_put);
  if (request_delete_range !== undefined) return refusalOfKey(request_delete_range);
  return request_txn === undefined ? KEY_NOT_FOUND : refusalOf(request_txn, left);
}

export function isSerializable({ success, failure }: TransactionRequest): boolean {
  return [...success, ...failure].every(({ request_range }) => request_range?.serializable);
}

export function transactionOf({
  compare,
  success,
  failure,
}: TransactionRequest): NestedTransaction {
  return {
    compares: compare.map(compareOf),
    whenMet: success.flatMap(operationOf),
    otherwise: failure.flatMap(operationOf),
  };
}

function compareOf(compared: CompareRequest): NestedCompare {
  const keys = bytesOf(keysOf(compared));
  const operator = OPERATORS[compared.result] ?? "=";
  const target = TARGETS[compared.target] ?? "version";
  switch (target) {
    case "value":
      return { target, operator, keys, operand: rangeOf(compared.value) };
    case "version":
      return { target, operator, keys, operand: compared.version };
    case "create-revision":
      return { target, operator, keys, operand: compared.create_revision };
    case "revision":
      return { target, operator, keys, operand: compared.mod_revision };
    case "lease":
      return { target, operator, keys, operand: compared.lease };
  }
}

/** Returns no operation for an empty request, which was refused before. */
function operationOf(request: RequestOperation): readonly NestedOperation[] {
  const { request_range, request_put, request_delete_range, request_txn } = request;
  if (request_range !== undefined) return [readOf(request_range)];
  if (request_put !== undefined) return [putOf(request_put)];
  if (request_delete_range !== undefined) return [deletionOf(request_delete_range)];
  if (request_txn === undefined) return [];
  return [{ kind: "transaction", transaction: transactionOf(request_txn) }];
}

export function putOf(request: PutRequest): NestedOperation {
  const { key, value, lease, prev_kv: wantPrevious, ignore_value, ignore_lease } = request;
  const bytes = typeof value === "string" ? rangeOf(value) : wholeOf(value);
  return {
    kind: "put",
    key: rangeOf(key),
    value: ignore_value ? undefined : bytes,
    type: typeOfBytes(value),
    lease: ignore_lease ? "keep" : lease,
    wantPrevious,
  };
}

export function deletionOf(request: DeleteRequest): NestedOperation {
  return { kind: "delete", keys: bytesOf(keysOf(request)), wantPrevious: request.prev_kv };
}

/** What the store cannot sort is read whole, and arranged afterwards. */
function readOf(request: RangeRequest): NestedOperation {
  const { revision, count_only, keys_only, sort_order, sort_target } = request;
  const needed = sort_order === ORDER.descending ? 0 : neededRecords(request);
  const keysOnly = keys_only && sort_target !== VALUE;
  return {
    kind: "read",
    keys: bytesOf(keysOf(request)),
    revision: Math.max(0, revision),
    limit: needed > LIMIT_MAX ? 0 : needed,
    wants: count_only ? "count" : keysOnly ? "keys" : "records",
  };
}

function bytesOf(keys: Keys): NestedCompare["keys"] {
  if ("key" in keys) return { key: rangeOf(keys.key) };
  const { start, end } = keys;
  return { start: rangeOf(start), end: end === undefined ? undefined : rangeOf(end) };
}
