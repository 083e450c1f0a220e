/**
 * Which parts of a value this store cannot hold. An import names such keys before it writes any,
 * and RESTORE must not meet a refusal half-way.
 */
import { FIELD_TTL_MS_MAX } from "../contract/element-deadline.ts";
import type { Part } from "./part.ts";

export const STREAM_LIMITS = { nameBytesMax: 900, groupsMax: 1_000, consumersMax: 20_000 } as const;

/** Checks the parts of one value, in their order. */
export class ValueCheck {
  readonly #valueBytesMax: number;
  readonly #nowMs: () => number;
  #groups = 0;
  /** Of the current group. */
  #consumers = 0;

  constructor(valueBytesMax: number, nowMs: () => number) {
    this.#nowMs = nowMs;
    this.#valueBytesMax = valueBytesMax;
  }

  /** Returns what the value is, if it cannot be stored because of this part. */
  unsupported(part: Part): string | undefined {
    const { nameBytesMax, groupsMax, consumersMax } = STREAM_LIMITS;
    switch (part.part) {
      case "unsupported":
        return part.what;
      case "string":
        return beyond(part.value.length, this.#valueBytesMax, "a string of", "bytes");
      case "element":
        if (part.endsAtMs !== undefined && part.endsAtMs - this.#nowMs() > FIELD_TTL_MS_MAX) {
          return "a hash with a field that expires in more than 4,000 years";
        }
        return this.#ofElement(part.name.length + part.value.length);
      case "entry":
        return this.#ofElement(
          part.fields.reduce((sum, { length }) => sum + lengthBytes(length) + length, 0),
        );
      case "group":
        this.#groups = this.#groups + 1;
        this.#consumers = 0;
        return (
          beyond(this.#groups, groupsMax, "a stream with", "groups") ??
          beyond(part.name.length, nameBytesMax, "a stream with a name of", "bytes")
        );
      case "consumer":
        this.#consumers += 1;
        return (
          beyond(this.#consumers, consumersMax, "a stream with", "consumers in a group") ??
          beyond(part.name.length, nameBytesMax, "a stream with a name of", "bytes")
        );
      case "state":
      case "pending":
        return undefined;
    }
  }

  #ofElement(bytes: number): string | undefined {
    return beyond(bytes, this.#valueBytesMax, "a collection with an element of", "bytes");
  }
}

function beyond(amount: number, most: number, what: string, unit: string): string | undefined {
  return amount > most ? `${what} more than ${most} ${unit}` : undefined;
}

/** An entry has the length before each of its texts, seven bits in a byte. */
export function lengthBytes(length: number): number {
  return length < 2 ** 7 ? 1 : length < 2 ** 14 ? 2 : length < 2 ** 21 ? 3 : 4;
}
