/** Keeps a schema's transforms from changing what the function of an update has not touched. */
import { isSame } from "../encoding/difference.ts";
import { InvalidArgumentError } from "../errors.ts";
import type { Conversion } from "./collection-conversions.ts";
import { type ItemUpdate, isRecord, type Path } from "./collection-fields.ts";

/** A stored output passes its schema whole, so such items are those of another writer. */
export function refuseDroppedItems(conversions: readonly Conversion[]): void {
  const path = conversions.find(({ dropsItems }) => dropsItems)?.path;
  if (path === undefined) return;
  throw new InvalidArgumentError(
    `the update would lose items of the stored ${path.join(".") || "list"}; extend the schema, or use put`,
  );
}

/**
 * With `storeParsed: false`, the function of an update gets a schema's output, and must return its
 * input. If both have one type, `{ ...item }` compiles, and each update would transform it again.
 */
export async function refuseSecondTransform(
  conversions: readonly Conversion[],
  { stored, input }: Pick<ItemUpdate, "stored" | "input">,
): Promise<void> {
  const newValues = new Map<string, ReadonlySet<unknown>>();
  for (const conversion of conversions) {
    const { place, path, output, isParent } = conversion;
    if (isParent) continue;
    const values = newValues.get(place) ?? newValuesAt(input, stored, path);
    newValues.set(place, values);
    if (!values.has(output)) continue;
    if (await changesAgain(conversion))
      throw new InvalidArgumentError(
        `the update would transform ${path.join(".") || "the item"} again; return the schema's input for it, or use put`,
      );
    // One test stands for all items of a list.
    newValues.set(place, new Set());
  }
}

/** The output for one item of a list may be the stored value of another. */
function newValuesAt(input: unknown, stored: unknown, path: Path): ReadonlySet<unknown> {
  const values = new Set(valuesAt(input, path));
  for (const value of valuesAt(stored, path)) values.delete(value);
  return values;
}

async function changesAgain({ stored, output, outputFor }: Conversion): Promise<boolean> {
  const twice = await outputFor(output);
  if (twice === undefined || isSame(twice.value, output)) return false;
  // What is random, or the time, changes at each read anyway.
  return isSame((await outputFor(stored))?.value, output);
}

/** An item may have moved to any place in its list. */
function valuesAt(value: unknown, [name, ...rest]: Path): readonly unknown[] {
  if (name === undefined) return [value];
  if (Array.isArray(value)) return value.flatMap((item) => valuesAt(item, rest));
  return isRecord(value) ? valuesAt(value[name], rest) : [];
}
