/** Converts what JSON lacks in the elements of collections: bytes, and infinite scores. */

import { InvalidArgumentError } from "../errors.ts";
import { isBytes } from "./any-value.ts";
import { fromBase64, toBase64 } from "./bytes.ts";
import { keyBytes } from "./key.ts";

/** Escapes can make a text six times as long, so that a large one would not fit into a request. */
const TEXT_LENGTH_MAX = 64 * 1024;

export function toJsonBytes(value: object): string {
  return JSON.stringify(value, function (this: Readonly<Record<string, unknown>>, name, plain) {
    // A Buffer has been through its toJSON already.
    const given = this[name];
    if (
      isBytes(given) ||
      (typeof given === "string" && given.length > TEXT_LENGTH_MAX && name !== "base64")
    ) {
      return { base64: toBase64(keyBytes(given)) };
    }
    if (given === Infinity || given === -Infinity) return given === Infinity ? "inf" : "-inf";
    if (typeof given === "bigint" || Number.isNaN(given))
      throw new InvalidArgumentError(`${name}: JSON cannot hold ${given}`);
    return plain;
  });
}

/** Takes JSON that a schema has accepted. */
export function fromJsonBytes(json: unknown, name?: string): unknown {
  if (name === "score" && typeof json === "string") return json === "inf" ? Infinity : -Infinity;
  if (typeof json !== "object" || json === null || isBytes(json)) return json;
  if (Array.isArray(json)) return json.map((item) => fromJsonBytes(item));
  if (!("base64" in json)) {
    return Object.fromEntries(
      Object.entries(json).map(([field, part]) => [field, fromJsonBytes(part, field)]),
    );
  }
  const bytes = fromBase64(String(json.base64));
  if (bytes === undefined) throw new InvalidArgumentError("it has invalid base64");
  return bytes;
}
