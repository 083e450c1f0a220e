/**
 * Lets a schema decide the type of a stored integer beyond 2^53 that prints like a double, as about
 * one 64-bit id in 300 does. A read gives it as a number, of which `BigInt` makes other digits.
 */
import { partsOf } from "../encoding/difference.ts";

/** A string says why the schema refuses the value. */
export type Outcome<Output> = { readonly value: Output } | string;

type Parse<Output> = (value: unknown) => Outcome<Output> | Promise<Outcome<Output>>;

/** Runs the schema on parsed JSON, and again with bigints if it refuses or converts the numbers. */
export function parseWithDigits<Output>(
  json: unknown,
  parse: Parse<Output>,
): ReturnType<Parse<Output>> {
  const large = largeNumbersIn(json, []);
  return large.length === 0 ? parse(json) : parseLarge(json, large, parse);
}

async function parseLarge<Output>(
  json: unknown,
  large: readonly number[],
  parse: Parse<Output>,
): Promise<Outcome<Output>> {
  const first = await parse(json);
  const made = new Set(typeof first === "string" ? large.map(BigInt) : partsOf(first.value));
  const wanted = large.filter((number) => made.has(BigInt(number)));
  if (wanted.length === 0) return first;
  const second = await parse(withBigints(json, new Set(wanted)));
  if (typeof second !== "string") return second;
  if (typeof first === "string") return first;
  const rounded = wanted.find((number) => String(BigInt(number)) !== String(number));
  return rounded === undefined ? first : `the schema rounds ${rounded}; let it accept a bigint`;
}

/** A larger number prints with an exponent. */
const DIGITS_BELOW = 1e21;

function largeNumbersIn(json: unknown, found: number[]): readonly number[] {
  if (typeof json === "object" && json !== null) {
    for (const part of Object.values(json)) largeNumbersIn(part, found);
  } else if (typeof json === "number") {
    const size = Math.abs(json);
    if (size > Number.MAX_SAFE_INTEGER && size < DIGITS_BELOW) found.push(json);
  }
  return found;
}

function withBigints(json: unknown, wanted: ReadonlySet<unknown>): unknown {
  if (wanted.has(json)) return BigInt(String(json));
  if (typeof json !== "object" || json === null) return json;
  if (Array.isArray(json)) return json.map((item) => withBigints(item, wanted));
  const fields = Object.entries(json).map(([name, part]) => [name, withBigints(part, wanted)]);
  return Object.fromEntries(fields);
}
