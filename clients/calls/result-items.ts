/** Finds the work that a function of the user has returned, and not awaited. */

/**
 * Returns the objects in nested lists, and in the values of `Promise.allSettled`. Other containers
 * stay closed, since `cache.set(key, promise)` returns a whole cache. `seen` ends a cycle.
 */
export function itemsIn(result: unknown, seen = new Set<unknown>()): readonly unknown[] {
  const items: unknown[] = [];
  const left = [result];
  for (const item of left) {
    if (Object(item) !== item || seen.has(item)) continue;
    seen.add(item);
    if (Array.isArray(item)) for (const inner of item) left.push(inner);
    else if (Object.hasOwn(Object(item), "status") && Object(item).status === "fulfilled")
      left.push(Object(item).value);
    else items.push(item);
  }
  return items;
}
