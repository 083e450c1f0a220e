/** Formats numbers with units. */

/** Uses the largest of `units` that leaves no remainder, or else `smallest`, which counts 1. */
export function inLargestUnit(
  amount: number,
  units: Readonly<Record<string, number>>,
  smallest: string,
): string {
  const found = Object.entries(units).findLast(([, size]) => amount % size === 0);
  const [unit, size] = found ?? [smallest, 1];
  return `${amount / size}${unit}`;
}
