/** Examines values whose type is unknown, as callers in plain JavaScript may pass them. */
import { InvalidArgumentError } from "../errors.ts";

/** Recognises arrays of another realm, too, such as a frame of a page or a test runner. */
export function isBytes(value: unknown): value is Uint8Array {
  return Object.prototype.toString.call(value) === "[object Uint8Array]";
}

/** Returns a short text for an error message, safe for a terminal. */
export function shown(value: unknown): string {
  if (typeof value === "string") return JSON.stringify(value.slice(0, 40));
  if (typeof value === "object" && value !== null) return value.constructor?.name ?? "an object";
  // The text of a function is its source, or whatever it converts itself to.
  if (typeof value === "function") return "a function";
  return String(value);
}

export function refuseValue(value: unknown): never {
  const advice = 'for JSON, use putJson, or JSON.stringify and { type: "json" }';
  throw new InvalidArgumentError(
    `a value must be a string or a Uint8Array, not ${shown(value)}; ${advice}`,
  );
}
