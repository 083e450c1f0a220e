/** Converts commands and states to JSON with the client's check, so that no part is lost. */
import { toJsonWithoutBigints } from "../../../../clients/encoding/json-value.ts";

/** `what` begins the message of the error. */
export function exactJson(what: string, value: unknown): string {
  try {
    return toJsonWithoutBigints(value);
  } catch (cause) {
    const advice = "use plain objects, arrays, strings and finite numbers";
    throw new TypeError(`${what} is not JSON: ${Object(cause).message}; ${advice}`, { cause });
  }
}
