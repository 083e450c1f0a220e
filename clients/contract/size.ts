/** Parses and formats sizes such as 65536, 64KiB and 1.5GiB. */
import { inLargestUnit } from "./units.ts";

const UNITS = { "": 1, KiB: 1024, MiB: 1024 ** 2, GiB: 1024 ** 3, TiB: 1024 ** 4 } as const;

/** Returns undefined if the text is no size. Only a number with a unit may have a fraction. */
export function sizeBytes(text: string): number | undefined {
  const [, count = "", fraction = "", unit = ""] = /^(\d+)(\.\d+)?\s*([a-z]*)$/iu.exec(text) ?? [];
  const [, size] = Object.entries(UNITS).find(([name]) => name === unit) ?? [];
  if (count === "" || size === undefined || (fraction !== "" && unit === "")) return undefined;
  const bytes = Math.round(Number(count + fraction) * size);
  return Number.isSafeInteger(bytes) ? bytes : undefined;
}

export function sizeText(bytes: number): string {
  return inLargestUnit(bytes, UNITS, "");
}
