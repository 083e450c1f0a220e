/** Parses sizes such as 65536, 64KiB and 2MiB. */

import { inLargestUnit } from "../contract/units.ts";
import { UsageError } from "./arguments.ts";

const UNITS: Readonly<Record<string, number>> = { "": 1, KiB: 1_024, MiB: 1_024 * 1_024 };

export function byteCount(text: string): number {
  const [, count = "", unit = ""] = /^(\d{1,12})(|KiB|MiB)$/u.exec(text) ?? [];
  const bytes = Number(count) * (UNITS[unit] ?? 0);
  if (bytes > 0) return bytes;
  throw new UsageError(`a size must be like 65536, 64KiB or 2MiB, not ${text}`);
}

export function byteText(bytes: number): string {
  return inLargestUnit(bytes, UNITS, "");
}
