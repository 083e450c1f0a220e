/** Finds the stored values of an item for which its schema gives another value. */
import { differenceOf } from "../encoding/difference.ts";
import { type ItemUpdate, isRecord, type Path } from "./collection-fields.ts";

export interface Conversion {
  readonly path: Path;
  /** Equal for all items of a list, which have one schema. */
  readonly place: string;
  readonly stored: unknown;
  readonly output: unknown;
  /** Whether this is an object or a list that differs only in its parts. */
  readonly isParent: boolean;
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
    const stored: unknown = Reflect.get(holder, name);
    if (stored === undefined || stored === output || above.has(stored)) return;
    const isParent = isRecord(stored) ? isRecord(output) : [stored, output].every(Array.isArray);
    if (isParent ? !visitParts(Object(stored), Object(output), path) : isSame(stored, output))
      return;
    const outputFor: Conversion["outputFor"] = async (other) => {
      Reflect.set(holder, name, other);
      const parsed = await parse(root.value).catch(() => "it throws");
      Reflect.set(holder, name, stored);
      if (typeof parsed === "string") return undefined;
      return { value: path.reduce((value, part) => Object(value)[part], parsed.value) };
    };
    const place = JSON.stringify(path.map((part) => (typeof part === "string" ? part : 0)));
    found.push({ path, place, stored, output, isParent, outputFor });
  }
  /** Returns whether a part differs or is missing. One that is added, as a default, is no loss. */
  function visitParts(stored: object, output: object, path: Path): boolean {
    const names = Array.isArray(stored) ? [...stored.keys()] : Object.keys(stored);
    const known = names.filter((name) => Object.hasOwn(output, name));
    const before = found.length;
    above.add(stored);
    for (const name of known) visit(stored, name, Reflect.get(output, name), [...path, name]);
    above.delete(stored);
    return found.length > before || known.length < names.length;
  }
  visit(root, "value", itemOutput, []);
  return found;
}

function isSame(one: unknown, other: unknown): boolean {
  return differenceOf(one, other) === undefined;
}
