/** The order of an answer, its bounds on revisions, and its limit. */
import { compareByteStrings } from "../../../kv/index.ts";
import {
  type KeyValue,
  type RangeRequest,
  type RangeResponse,
  SORT_ORDERS,
  SORT_TARGETS,
} from "../wire/kv-messages.ts";

export const ORDER = { none: 0, ascending: 1, descending: 2 } as const;
/** The places of the targets in `SORT_TARGETS`. */
export const KEY = 0;
export const VALUE = 4;
const BY_TARGET: readonly ((a: KeyValue, b: KeyValue) => number)[] = [
  (a, b) => compareByteStrings(a.key, b.key),
  (a, b) => a.version - b.version,
  (a, b) => a.create_revision - b.create_revision,
  (a, b) => a.mod_revision - b.mod_revision,
  (a, b) => compareByteStrings(a.value.toString(), b.value.toString()),
];

export function isKnownSorting({ sort_order, sort_target }: RangeRequest): boolean {
  return SORT_ORDERS[sort_order] !== undefined && SORT_TARGETS[sort_target] !== undefined;
}

/** Whether the answer has the order in which the store reads, forwards or backwards. */
export function isInKeyOrder(request: RangeRequest): boolean {
  return request.sort_target === KEY && !hasBounds(request);
}

/**
 * Returns how many records must be read before they can be sorted. As in etcd, another target
 * without an order only sorts the first records by their keys, and one more.
 */
export function neededRecords(request: RangeRequest): number {
  const { limit, sort_order: order } = request;
  if (limit <= 0) return Number.POSITIVE_INFINITY;
  if (isInKeyOrder(request)) return limit;
  return order === ORDER.none && !hasBounds(request) ? limit + 1 : Number.POSITIVE_INFINITY;
}

export function hasBounds(request: RangeRequest): boolean {
  return (
    request.min_mod_revision !== 0 ||
    request.max_mod_revision !== 0 ||
    request.min_create_revision !== 0 ||
    request.max_create_revision !== 0
  );
}

export interface Arranged extends Pick<RangeResponse, "count" | "more"> {
  readonly kvs: readonly KeyValue[];
}

/**
 * Returns what was asked for among the records that were read, which are in the order of their
 * keys. As in etcd, neither the limit nor the bounds change `count`. `answered` records are already
 * part of the answer.
 */
export function arranged(
  read: readonly KeyValue[],
  count: number,
  request: RangeRequest,
  answered = 0,
): Arranged {
  const { limit, keys_only: keysOnly, count_only: countOnly } = request;
  if (countOnly) return { kvs: [], more: false, count };
  const bounded = hasBounds(request) ? read.filter((kv) => isWithinBounds(kv, request)) : read;
  const sorted = inOrder(bounded, request);
  const isCut = limit > 0 && sorted.length > limit;
  const kvs = isCut ? sorted.slice(0, limit) : sorted;
  const more = isCut || (isInKeyOrder(request) && answered + kvs.length < count);
  return { kvs: keysOnly ? kvs.map(withoutValue) : kvs, more, count };
}

function isWithinBounds(kv: KeyValue, request: RangeRequest): boolean {
  const {
    min_mod_revision: minModified,
    max_mod_revision: maxModified,
    min_create_revision: minCreated,
    max_create_revision: maxCreated,
  } = request;
  return (
    (maxModified === 0 || kv.mod_revision <= maxModified) &&
    (minModified === 0 || kv.mod_revision >= minModified) &&
    (maxCreated === 0 || kv.create_revision <= maxCreated) &&
    (minCreated === 0 || kv.create_revision >= minCreated)
  );
}

/** Another target than the key sorts upwards by default. Equal ones stay in the order of keys. */
function inOrder(kvs: readonly KeyValue[], request: RangeRequest): readonly KeyValue[] {
  const { sort_order: order, sort_target: target } = request;
  const compare = BY_TARGET[target];
  const isSorted = target === KEY && order !== ORDER.descending;
  if (compare === undefined || isSorted) return kvs;
  return kvs.toSorted(order === ORDER.descending ? (a, b) => compare(b, a) : compare);
}

function withoutValue(kv: KeyValue): KeyValue {
  return { ...kv, value: "" };
}
