/**
 * The body of a generator runs only when its loop begins, and by then the caller may have changed
 * the arguments. So a method that returns an iterator reads them in a plain function.
 */
import { InvalidArgumentError } from "../errors.ts";

export type Iteration<Item> = AsyncGenerator<Item, void, undefined>;

/**
 * Calls `prepare` at once. Its error is thrown in the loop, like all others of the call. But a
 * caller whose arguments, `given`, have a callback will begin no loop.
 */
export function prepared<Item>(
  given: readonly unknown[],
  prepare: () => Iteration<Item>,
): Iteration<Item> {
  if (given.some((argument) => typeof argument === "function"))
    throw new InvalidArgumentError("this call takes no callback; read its result with for await");
  try {
    return prepare();
  } catch (error) {
    return failing(error);
  }
}

async function* failing(error: unknown): Iteration<never> {
  yield await Promise.reject(error);
}

export async function* mapped<From, To>(
  items: AsyncIterable<From>,
  convert: (item: From) => Promise<To>,
): Iteration<To> {
  for await (const item of items) yield await convert(item);
}
