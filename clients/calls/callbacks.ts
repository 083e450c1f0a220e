/** Calls a function of the user that the client does not wait for. */

/**
 * Returns the result of `callback`, or undefined if it throws. `onFailure` also gets the reason of
 * a rejection, which would otherwise end the process.
 */
export function callSafely<Result>(
  callback: () => Result,
  onFailure: (error: unknown) => void,
): Result | undefined {
  try {
    const result = callback();
    Promise.resolve(result).catch(onFailure);
    return result;
  } catch (error) {
    onFailure(error);
    return undefined;
  }
}
