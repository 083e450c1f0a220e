/** Reads the records of one answer, step by step. */
import { type ByteString, hasDroppedValue, type RevisionReader } from "../../../kv/index.ts";
import { ETCD_LIMITS } from "../limits.ts";
import { COMPACTED, type Status, TOO_MUCH_TO_ANSWER } from "../status.ts";
import type { KeyValue, RangeRequest } from "../wire/kv-messages.ts";
import { keysOf, keyValueOf } from "./keys.ts";
import { type Arranged, arranged, isInKeyOrder, neededRecords, ORDER, VALUE } from "./sorting.ts";

/** One step takes a few hundred microseconds. */
const RECORDS_PER_STEP = 250;
const BYTES_PER_STEP = 256 * 1024;

type Records = Pick<RevisionReader, "get" | "list" | "countKeys">;

export class RangeReading {
  readonly #request: RangeRequest;
  /** False: no record can be answered before all were read and sorted. */
  readonly #isInOrder: boolean;
  readonly #isReverse: boolean;
  readonly #wanted: number;
  #start: ByteString;
  #end: ByteString | undefined;
  #kvs: KeyValue[] = [];
  /** The number of records that `take` returned. */
  #taken = 0;
  #bytes = 0;
  #count = 0;
  #refusal: Status | undefined;

  constructor(request: RangeRequest) {
    this.#request = request;
    this.#isInOrder = isInKeyOrder(request);
    this.#isReverse = this.#isInOrder && request.sort_order === ORDER.descending;
    this.#wanted = neededRecords(request);
    const keys = keysOf(request);
    [this.#start, this.#end] = "key" in keys ? [keys.key, undefined] : [keys.start, keys.end];
  }

  /** Why there is no answer, if so. */
  get refusal(): Status | undefined {
    return this.#refusal;
  }

  /** The size of the records that were read so far. */
  get bytes(): number {
    return this.#bytes;
  }

  /** What was not taken. Complete once everything was read. */
  get rest(): Arranged {
    return arranged(this.#kvs, this.#count, this.#request, this.#taken);
  }

  /** Where the next step of an ascending range begins. */
  get start(): ByteString {
    return this.#start;
  }

  get hasFound(): boolean {
    return this.#count > 0;
  }

  /** Returns the records since the last call, if no later one can come before them. */
  take(): readonly KeyValue[] {
    if (!this.#isInOrder) return [];
    const kvs = this.#kvs;
    this.#kvs = [];
    this.#taken += kvs.length;
    return kvs;
  }

  /** Returns true when everything was read. */
  step(records: Records): boolean {
    if (this.#request.range_end === "") return this.#readOne(records);
    if (this.#end !== undefined && this.#end <= this.#start) return true;
    return this.#request.count_only ? this.#countAll(records) : this.#readSome(records);
  }

  #readOne(records: Records): true {
    const { key, count_only: countOnly } = this.#request;
    const record = records.get(key);
    if (record === undefined) return true;
    this.#count = 1;
    if (countOnly) return true;
    if (record.isDropped === true && !this.#request.keys_only) this.#refusal = COMPACTED;
    else this.#kvs.push(keyValueOf(key, record));
    this.#bytes = record.value.length;
    return true;
  }

  #readSome(records: Records): boolean {
    const left = this.#wanted - this.#taken - this.#kvs.length;
    const { items, next } = records.list({
      ...this.#rest,
      limit: Math.min(RECORDS_PER_STEP, left),
      bytesMax: BYTES_PER_STEP,
      keysOnly: this.#request.keys_only && this.#request.sort_target !== VALUE,
    });
    for (const { key, record } of items) {
      this.#kvs.push(keyValueOf(key, record));
      this.#bytes += key.length + record.value.length;
    }
    this.#count += items.length;
    if (this.#bytes > ETCD_LIMITS.answerBytesMax) this.#refusal = TOO_MUCH_TO_ANSWER;
    if (hasDroppedValue({ items })) this.#refusal = COMPACTED;
    if (this.#refusal !== undefined) return true;
    if (next === undefined) return true;
    if (items.length === left) return this.#countAll(records);
    if (this.#isReverse) this.#end = `${next}\0`;
    else this.#start = next;
    return false;
  }

  #countAll(records: Records): true {
    const keys = keysOf(this.#request);
    if ("start" in keys) this.#count = records.countKeys(keys.start, keys.end);
    return true;
  }

  get #rest() {
    return { start: this.#start, end: this.#end, reverse: this.#isReverse };
  }
}
