/**
 * Finds a schema's fallback, such as that of zod's `catch`, for a stored value that the schema does
 * not accept. An update is then refused, as it would be without the fallback: its function would
 * store the fallback, or something built on it, in place of that value.
 *
 * No standard shows a fallback. Unlike a conversion, it is also what the schema makes of nonsense.
 */
import { InvalidArgumentError } from "../errors.ts";
import type { Conversion } from "./collection-conversions.ts";
import { agrees } from "./collection-fields.ts";

type Test = (output: unknown) => boolean;

/** Must run before the function of the update, which may change the outputs. */
export async function refusalOfFallback(
  conversions: readonly Conversion[],
): Promise<InvalidArgumentError | undefined> {
  const tests = new Map<string, Test>();
  for (const conversion of conversions) {
    const { place, path, output } = conversion;
    if (losesNothing(conversion)) continue;
    const isFallback = tests.get(place) ?? (await testOf(conversion));
    tests.set(place, isFallback);
    if (isFallback(output))
      return new InvalidArgumentError(
        `the schema does not accept the stored ${path.join(".") || "item"}, and an update must not build on its fallback; extend the schema, or use put`,
      );
  }
  return undefined;
}

/** A valid value may be converted into the fallback, as "0" into 0. An absent one is no loss. */
function losesNothing({ stored, output }: Conversion): boolean {
  const spelt = (value: unknown): string => String(value).trim().toLowerCase();
  return stored === undefined || (typeof stored !== "object" && spelt(stored) === spelt(output));
}

/** Without a fallback, no value passes the test. */
async function testOf({ outputFor }: Conversion): Promise<Test> {
  const outputs: unknown[] = [];
  // The second run shows what is random. A schema that coerces tells the third from the first.
  for (const nonsense of [Number.NaN, Number.NaN, Symbol("nonsense")]) {
    const output = await outputFor(nonsense);
    if (output === undefined) return () => false;
    outputs.push(output.value);
  }
  const [first, second, third] = outputs;
  return (output) => agrees(third, first, second) && agrees(output, first, second);
}
