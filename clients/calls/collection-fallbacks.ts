/**
 * Keeps an update from storing a schema's fallback, such as that of zod's `catch`, in place of a
 * value that the schema does not accept. The update is refused, since nothing shows whether its
 * function has left the fallback alone, or has chosen the same value.
 *
 * No standard shows a fallback. Unlike a conversion, it is also what the schema makes of nonsense.
 */
import { differenceOf } from "../encoding/difference.ts";
import { InvalidArgumentError } from "../errors.ts";
import { agrees, type ItemUpdate, isRecord } from "./collection-fields.ts";

type Path = readonly (string | number)[];
type Parse = ItemUpdate["parse"];

/** A stored value for which the schema gives a fallback. */
export interface Fallback {
  readonly path: Path;
  readonly matches: (value: unknown) => boolean;
}

/** A stored value that differs from the schema's `output` for it. */
interface Changed {
  readonly holder: object;
  readonly name: string | number;
  readonly path: Path;
  readonly output: unknown;
}

/** Must run before the function of the update, which may change `output`. */
export async function fallbacksIn(
  stored: unknown,
  output: unknown,
  parse: Parse,
): Promise<readonly Fallback[]> {
  const root = { value: stored };
  const tests = new Map<string, Fallback["matches"]>();
  const found: Fallback[] = [];
  for (const changed of changedIn(root, "value", output, [], [])) {
    const { path } = changed;
    // All items of a list have one schema.
    const place = JSON.stringify(path.map((part) => (typeof part === "string" ? part : 0)));
    const matches = tests.get(place) ?? (await testAt(changed, () => parse(root.value)));
    tests.set(place, matches);
    if (matches(changed.output)) found.push({ path, matches });
  }
  return found;
}

/** `output` is the schema's for the new value. */
export function refuseFallbacks(fallbacks: readonly Fallback[], output: unknown): void {
  const kept = fallbacks.find(({ path, matches }) => valuesAt(output, path).some(matches));
  if (kept === undefined) return;
  throw new InvalidArgumentError(
    `the update would replace the stored ${kept.path.join(".") || "item"}, which the schema does not accept, with a fallback; extend the schema, or use put`,
  );
}

function* changedIn(
  holder: object,
  name: string | number,
  output: unknown,
  path: Path,
  above: readonly unknown[],
): Generator<Changed, void, undefined> {
  const stored: unknown = Reflect.get(holder, name);
  // A serializer may return a cyclic value.
  if (stored === undefined || stored === output || above.includes(stored)) return;
  if (
    !(isRecord(stored) && isRecord(output)) &&
    !(Array.isArray(stored) && Array.isArray(output))
  ) {
    if (differenceOf(stored, output) !== undefined) yield { holder, name, path, output };
    return;
  }
  const names = Array.isArray(stored) ? [...stored.keys()] : Object.keys(stored);
  const known = names.filter((part) => Object.hasOwn(output, part));
  const parents = [...above, stored];
  const inner = known.flatMap((part) => [
    ...changedIn(stored, part, Reflect.get(output, part), [...path, part], parents),
  ]);
  yield* inner;
  // An object that has only gained defaults has lost nothing.
  if (inner.length > 0 || known.length < names.length) yield { holder, name, path, output };
}

/** Returns a test for the fallback of a place. Without a fallback, no value passes it. */
async function testAt(
  { holder, name, path }: Changed,
  parse: () => ReturnType<Parse>,
): Promise<Fallback["matches"]> {
  const stored: unknown = Reflect.get(holder, name);
  const outputs: unknown[] = [];
  // The second run shows what is random. A schema that coerces tells the third from the first.
  for (const nonsense of [Number.NaN, Number.NaN, Symbol("nonsense")]) {
    Reflect.set(holder, name, nonsense);
    const parsed = await parse().catch(() => "it throws");
    Reflect.set(holder, name, stored);
    if (typeof parsed === "string") return () => false;
    outputs.push(path.reduce((value, part) => Object(value)[part], parsed.value));
  }
  const [first, second, third] = outputs;
  return (value) => agrees(third, first, second) && agrees(value, first, second);
}

/** An item may have moved to any place in its list. */
function valuesAt(value: unknown, [name, ...rest]: Path): readonly unknown[] {
  if (name === undefined) return [value];
  if (Array.isArray(value)) return value.flatMap((item) => valuesAt(item, rest));
  return isRecord(value) ? valuesAt(value[name], rest) : [];
}
