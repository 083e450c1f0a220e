/**
 * A result as a session remembers it: the fields of result-codec.ts as plain numbers, without
 * records. See session.ts for the limits.
 */
import { assert, InvariantError } from "../../../../raft/index.ts";
import type { Reader, Writer } from "../../1-store/bytes/format.ts";
import type { OperationResult, TransactionDone } from "../../2-commands/results/result.ts";
import { isWriteResult, readResult, writeResult } from "../../2-commands/results/result-codec.ts";

/** Results of commands that may change something. Others are not remembered. */
export type WriteResult = OperationResult | TransactionDone;

export function toNumbers(result: WriteResult): readonly number[] {
  const writer = new NumberWriter();
  writeResult(writer, withoutFailed(withoutRecords(result)));
  return writer.numbers;
}

export function fromNumbers(numbers: readonly number[]): WriteResult {
  const result = readResult(new NumberReader(numbers));
  assert(isWriteResult(result), "a write's result is remembered");
  return result;
}

export function withoutRecords(result: WriteResult): WriteResult {
  if (result.kind === "condition-failed") {
    return { ...result, current: result.current === undefined ? undefined : "omitted" };
  }
  if (result.kind === "refused" && result.violation !== undefined) {
    return { kind: "refused", reason: result.reason, at: result.at };
  }
  if (result.kind === "transaction") return { ...result, results: "omitted" };
  if (result.kind === "record") return result.record === undefined ? result : OMITTED_RECORD;
  if (HAVE_OTHERS.has(result.kind)) return OMITTED_RECORD;
  if (!("previous" in result)) return result;
  const { previous: _previous, ...rest } = result;
  return rest;
}

export function withoutFailed(result: WriteResult): WriteResult {
  if (!("failed" in result)) return result;
  const { failed: _failed, ...rest } = result;
  return rest;
}

/** Results that contain more than a single record. */
const HAVE_OTHERS: ReadonlySet<WriteResult["kind"]> = new Set(["range", "described", "elements"]);
const OMITTED_RECORD: WriteResult = { kind: "record", record: "omitted" };

class NumberWriter implements Writer {
  readonly numbers: number[] = [];

  u8(value: number): void {
    this.numbers.push(value);
  }

  uint(value: number): void {
    this.numbers.push(value);
  }

  int(): void {
    throw new InvariantError("a remembered result has no record");
  }

  latin1(): void {
    throw new InvariantError("a remembered result has no text");
  }
}

class NumberReader implements Reader {
  readonly #numbers: readonly number[];
  #at = 0;

  constructor(numbers: readonly number[]) {
    this.#numbers = numbers;
  }

  uint(): number {
    const number = this.#numbers[this.#at];
    assert(number !== undefined, "a remembered result is as long as its kind says");
    this.#at += 1;
    return number;
  }

  choice<Value>(values: readonly (Value | undefined)[]): Value {
    const value = values[this.uint()];
    assert(value !== undefined, "a remembered result holds what was written");
    return value;
  }

  int(): number {
    throw new InvariantError("a remembered result has no record");
  }

  latin1(): string {
    throw new InvariantError("a remembered result has no text");
  }
}
