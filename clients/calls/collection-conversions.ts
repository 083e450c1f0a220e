/** Finds the values of a stored item, also absent ones, for which its schema gives another. */
import { isSame } from "../encoding/difference.ts";
import { type ItemUpdate, isRecord, type Path } from "./collection-fields.ts";

export interface Conversion {
  readonly path: Path;
  /** Equal for all items of a list, which have one schema. */
  readonly place: string;
  readonly stored: unknown;
  readonly output: unknown;
  /** Whether this is an object or a list that differs only in its parts. */
  readonly isParent: boolean;
  /** Whether this is a list that the schema shortens. */
  readonly dropsItems: boolean;
  /** Returns the schema's output here for another stored value, or undefined if it is refused. */
  readonly outputFor: (other: unknown) => Promise<{ readonly value: unknown } | undefined>;
}

/** Must run before the function of an update, which may change `output`. */
export function conversionsIn(
  item: unknown,
  itemOutput: unknown,
  parse: ItemUpdate["parse"],
): readonly Conversion[] {
  const root = { value: item };
  const found: Conversion[] = [];
  // A serializer may return a cyclic value.
  const above = new Set<unknown>();
  function visit(holder: object, name: string | number, output: unknown, path: Path): void {
    const stored: unknown = Object.hasOwn(holder, name) ? Reflect.get(holder, name) : undefined;
    if (stored === output || above.has(stored)) return;
    const isParent = isRecord(stored) ? isRecord(output) : [stored, output].every(Array.isArray);
    if (isParent ? !visitParts(Object(stored), Object(output), path) : isSame(stored, output))
      return;
    const outputFor: Conversion["outputFor"] = async (other) => {
      if (other !== undefined) Reflect.set(holder, name, other);
      const parsed = await parse(root.value).catch(() => "it throws");
      if (stored === undefined) Reflect.deleteProperty(holder, name);
      else Reflect.set(holder, name, stored);
      if (typeof parsed === "string") return undefined;
      return { value: path.reduce((value, part) => Object(value)[part], parsed.value) };
    };
    const place = JSON.stringify(path.map((part) => (typeof part === "string" ? part : 0)));
    const dropsItems = isParent && Array.isArray(stored) && stored.length > Object(output).length;
    found.push({ path, place, stored, output, isParent, dropsItems, outputFor });
  }
  /** Returns whether a part differs or is missing. One that is added, as a default, is no loss. */
  function visitParts(stored: object, output: object, path: Path): boolean {
    const before = found.length;
    above.add(stored);
    // A list has no absent items, and a test with one would make it longer.
    const names = namesIn(output).slice(0, Array.isArray(stored) ? stored.length : undefined);
    for (const name of names) visit(stored, name, Reflect.get(output, name), [...path, name]);
    above.delete(stored);
    const isChanged = found.slice(before).some((part) => part.stored !== undefined);
    return isChanged || namesIn(stored).some((name) => !Object.hasOwn(output, name));
  }
  visit(root, "value", itemOutput, []);
  return found;
}

function namesIn(value: object): readonly (string | number)[] {
  return Array.isArray(value) ? [...value.keys()] : Object.keys(value);
}
