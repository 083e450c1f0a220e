/**
 * Computes an upper bound for the size of a block's answers and writes, before its first step. If
 * the answers would not fit, the block is not executed at all.
 *
 * Lengths are tracked from step to step, as if each step had its largest effect. So a block
 * slightly below the limit may be refused, but none above it is executed.
 */

import { type ByteRange, lengthOf, textOf } from "../../1-store/bytes/byte-range.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import type { Operation, Step } from "../../2-commands/command/operation.ts";
import type { KeyStores } from "../collections/collections.ts";
import type { CommandLimits } from "../limits/limits.ts";
import { rowOf } from "../operations/table.ts";
import { mayShowRecord } from "../operations/values.ts";
import { bytesUpTo } from "../values/value-sizes.ts";

/** The maximum length of a decimal number, including fractions. */
const NUMBER_BYTES_MAX = 160;

export class BlockSize {
  /** The size of the values that the block may return. */
  answeredBytes = 0;
  /** The size of the values that the block may create from stored ones. */
  writtenBytes = 0;
  /** How many elements of collections the block may write or remove. */
  elements = 0;
  /** How many items of lists the block may compare with a value. */
  compared = 0;
  readonly #keys: KeyStores;
  readonly #limits: CommandLimits;
  /** The value lengths of the keys that the steps so far may have changed. */
  readonly #lengths = new Map<ByteString, number>();

  constructor(keys: KeyStores & { readonly limits: CommandLimits }, steps: readonly Step[]) {
    this.#limits = keys.limits;
    this.#keys = keys;
    for (const step of steps) this.add(step);
  }

  add(step: Step): void {
    if (step.kind === "operation") this.#add(step.operation);
    else {
      for (const operation of step.transaction.whenMet) this.#add(operation);
      for (const operation of step.transaction.otherwise) this.#add(operation);
    }
  }

  #add(operation: Operation): void {
    const { cost } = rowOf(operation);
    const { collections } = this.#keys;
    this.compared += cost.compared(collections, operation, this.#limits);
    // Counting elements takes time, so stop once the block is known to be too large.
    if (!this.#isTooLarge) {
      this.elements += cost.changed(collections, operation, this.#limits);
      this.writtenBytes += cost.copiedBytes(collections, operation, this.#limits);
      this.answeredBytes += cost.takenBytes(collections, operation, this.#limits);
    }
    if ("key" in operation) this.#addValues(operation, operation.key);
  }

  /** No operation of a later level can be in such a block, so this list is complete. */
  #addValues(operation: Operation, key: ByteRange): void {
    const { kind } = operation;
    if (kind === "put" || kind === "delete") {
      if (mayShowRecord(operation)) this.answeredBytes += this.#lengthOf(key);
      const length = kind === "put" ? lengthOf(operation.value) : 0;
      this.#becomes(key, length, operation.condition.kind === "none");
    } else if (kind === "copy" || kind === "rename") {
      const { to, isReplacing } = operation;
      const length = this.#lengthOf(key);
      this.writtenBytes += length;
      if (!isReplacing) this.answeredBytes += this.#lengthOf(to);
      this.#becomes(to, length, isReplacing);
      if (kind === "rename") this.#becomes(key, 0, isReplacing);
    } else if (kind === "set-expiry") {
      this.writtenBytes += this.#lengthOf(key);
      if (operation.when !== "always") this.answeredBytes += this.#lengthOf(key);
    } else if (kind === "get") this.answeredBytes += this.#lengthOf(key);
    else if (kind === "add" || kind === "add-decimal") this.#grows(key, NUMBER_BYTES_MAX);
    else if (kind === "append") this.#grows(key, this.#lengthOf(key) + lengthOf(operation.value));
    else if (kind === "set-range") this.#grows(key, operation.offset + lengthOf(operation.value));
    else if (kind === "set-bit") this.#grows(key, bytesUpTo(operation.offset));
  }

  get #isTooLarge(): boolean {
    const { answerBytesMax, comparedMax, elementsMax, writtenBytesMax } = this.#limits;
    const isLong = this.answeredBytes > answerBytesMax || this.writtenBytes > writtenBytesMax;
    return isLong || this.compared > comparedMax || this.elements > elementsMax;
  }

  /** The answer contains the new value. A value that would be too long does not change. */
  #grows(key: ByteRange, length: number): void {
    const most = Math.max(this.#lengthOf(key), Math.min(length, this.#limits.valueBytesMax));
    this.writtenBytes += most;
    this.answeredBytes += most;
    this.#becomes(key, most, true);
  }

  /** Returns the length that the value of a key may have after the steps so far. */
  #lengthOf(key: ByteRange): number {
    const known = this.#lengths.size === 0 ? undefined : this.#lengths.get(textOf(key));
    if (known !== undefined) return known;
    const value = this.#keys.records.find(key)?.valueBytes;
    return value === undefined ? 0 : value.to - value.from;
  }

  /** Without `isSure`, the value may also stay as it is. */
  #becomes(key: ByteRange, length: number, isSure: boolean): void {
    this.#lengths.set(textOf(key), isSure ? length : Math.max(length, this.#lengthOf(key)));
  }
}
