/**
 * Whether a nested transaction would write a key twice, by the rules of etcd, on which its clients
 * rely: the branches of one transaction exclude each other, deletions may overlap, and a deletion
 * in a later inner transaction may follow a put in an earlier one.
 */
import { TextSet } from "../../../platform/text-map.ts";
import { textOf } from "../../1-store/bytes/byte-range.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import type { Keys, NestedOperation, NestedTransaction } from "./nested-transaction.ts";

interface Written {
  readonly puts: TextSet;
  readonly deleted: Spans;
}

export function writesTwice({ whenMet, otherwise }: NestedTransaction): boolean {
  return writtenBy(whenMet) === undefined || writtenBy(otherwise) === undefined;
}

/** Returns undefined if these operations write a key twice. */
function writtenBy(operations: readonly NestedOperation[]): Written | undefined {
  const puts = new TextSet();
  const deleted = new Spans();
  for (const operation of operations) {
    if (operation.kind === "delete") deleted.add(spanOf(operation.keys));
  }
  for (const operation of operations) {
    if (operation.kind !== "transaction") continue;
    const first = writtenBy(operation.transaction.whenMet);
    const second = writtenBy(operation.transaction.otherwise);
    if (first === undefined || second === undefined) return undefined;
    const inner = new TextSet([...first.puts, ...second.puts]);
    for (const key of inner) if (puts.has(key) || deleted.has(key)) return undefined;
    for (const key of inner) puts.add(key);
    deleted.addAll(first.deleted);
    deleted.addAll(second.deleted);
  }
  for (const operation of operations) {
    if (operation.kind !== "put") continue;
    const key = textOf(operation.key);
    if (puts.has(key) || deleted.has(key)) return undefined;
    puts.add(key);
  }
  return { puts, deleted };
}

interface Span {
  readonly start: ByteString;
  /** Exclusive; undefined for "to the last key". */
  readonly end: ByteString | undefined;
}

function spanOf(keys: Keys): Span {
  if ("key" in keys) return { start: textOf(keys.key), end: `${textOf(keys.key)}\0` };
  return { start: textOf(keys.start), end: keys.end && textOf(keys.end) };
}

/** A set of keys as ranges that are sorted and do not touch. */
class Spans {
  readonly #spans: Span[] = [];

  has(key: ByteString): boolean {
    const span = this.#spans[this.#countUpTo(key) - 1];
    return span !== undefined && (span.end === undefined || key < span.end);
  }

  add({ start, end }: Span): void {
    if (end !== undefined && end <= start) return;
    let first = this.#countUpTo(start);
    const before = this.#spans[first - 1];
    if (before !== undefined && (before.end === undefined || before.end >= start)) first -= 1;
    const last = end === undefined ? this.#spans.length : this.#countUpTo(end);
    const touching = this.#spans.slice(first, last);
    const firstStart = touching[0]?.start ?? start;
    const lastEnd = touching.length === 0 ? end : touching.at(-1)?.end;
    const isLonger = end !== undefined && (lastEnd === undefined || lastEnd > end);
    this.#spans.splice(first, last - first, {
      start: firstStart < start ? firstStart : start,
      end: isLonger ? lastEnd : end,
    });
  }

  addAll(others: Spans): void {
    for (const span of others.#spans) this.add(span);
  }

  /** Returns how many ranges start at this key or before it. */
  #countUpTo(key: ByteString): number {
    let low = 0;
    let high = this.#spans.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#spans[middle]?.start ?? "") <= key) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
