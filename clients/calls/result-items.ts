/** Finds the work that a function of the user has returned, and not awaited. */

/**
 * Returns the items of nested lists, sets and maps, and the values of `Promise.allSettled`. Other
 * objects stay closed, since one may pass a promise on on purpose. `seen` ends a cycle.
 */
export function itemsIn(result: unknown, seen = new Set<unknown>()): readonly unknown[] {
  const items: unknown[] = [];
  const left = [result];
  for (const item of left) {
    if (Object(item) !== item || seen.has(item)) continue;
    seen.add(item);
    if (Array.isArray(item) || item instanceof Set || item instanceof Map)
      for (const inner of item.values()) left.push(inner);
    else if (Object.hasOwn(Object(item), "status") && Object(item).status === "fulfilled")
      left.push(Object(item).value);
    else items.push(item);
  }
  return items;
}
