/**
 * Random values for the tests that pin formats with digests. The digests depend on every number
 * that is drawn, so a change here or in the samples built on it invalidates them.
 */
import { createHash } from "node:crypto";
import { SeededRandom } from "../../../raft/index.ts";
import { type ByteRange, textOf } from "../1-store/bytes/byte-range.ts";

export class Samples extends SeededRandom {
  of<const Values extends readonly unknown[]>(...values: Values): Values[number] {
    return values[this.below(values.length)];
  }

  /** Calls one of the functions, chosen at random. */
  either<Value>(...draws: readonly (() => Value)[]): Value {
    return this.of(...draws)();
  }

  flag(): boolean {
    return this.below(2) === 1;
  }

  maybe<Value>(value: Value): Value | undefined {
    return this.flag() ? value : undefined;
  }

  some<Value>(draw: () => Value, most = 3): Value[] {
    return Array.from({ length: this.below(most + 1) }, draw);
  }

  /** Most numbers are small, so that commands often refer to what earlier commands wrote. */
  u32(): number {
    return this.below(8) === 0 ? this.of(300, 70_000, 2 ** 32 - 1) : this.below(6);
  }

  uint(): number {
    return this.below(16) === 0 ? 2 ** 40 + this.u32() : this.u32();
  }

  text(): string {
    return this.of("", "a", "b", "7", "-1.5", "\0\xff", "longer than a loop copies".repeat(2));
  }

  /** Returns copies that are cut off, too long, or have one byte changed. */
  damaged(bytes: Buffer): readonly Buffer[] {
    const changed = [this.below(256), this.below(8), this.below(40), 255].map((byte) => {
      const copy = Buffer.from(bytes);
      copy[this.below(copy.length)] = byte;
      return copy;
    });
    const longer = Buffer.concat([bytes, Buffer.of(this.below(2))]);
    return [...changed, bytes.subarray(0, this.below(bytes.length)), longer];
  }
}

/** Returns what `work` returns or throws, as text that does not depend on the order of fields. */
export function outcomeOf(work: () => unknown): string {
  try {
    return JSON.stringify(work(), canonical);
  } catch (error) {
    return error instanceof Error ? error.name : String(error);
  }
}

function canonical(name: string, value: unknown): unknown {
  // Only for `previous` does undefined differ from an absent field.
  if (value === undefined) return name === "previous" ? null : undefined;
  if (typeof value === "bigint") return `${value}n`;
  if (typeof value === "number") return Number.isFinite(value) ? value : String(value);
  if (typeof value !== "object" || value === null || Array.isArray(value)) return value;
  if ("bytes" in value && "from" in value) return textOf(value as ByteRange);
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
}

export function digestOf(parts: readonly (Uint8Array | string)[]): string {
  const hash = createHash("sha256");
  for (const part of parts) hash.update(part);
  return hash.digest("hex").slice(0, 16);
}
