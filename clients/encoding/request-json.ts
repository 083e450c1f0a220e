/** Encodes keys, ranges and values as members of a JSON object, in the format of POST /v1/txn. */

import { InvalidArgumentError } from "../errors.ts";
import type { PutOptions, Range, Value } from "../options.ts";
import { isBytes, refuseValue, requireObject } from "./any-value.ts";
import { toBase64 } from "./bytes.ts";
import { type Key, keyBytes, wellFormed } from "./key.ts";

export function keyMember(key: Key): string {
  if (typeof key === "string") return `"key":${JSON.stringify(wellFormed(key))}`;
  return `"key":"${toBase64(keyBytes(key))}","keyEncoding":"base64"`;
}

/** Both ends of the range have the same encoding. */
export function rangeMembers(range: Range): string {
  requireObject("a range", range);
  const { prefix, start, end } = range;
  const keys = Object.entries({ prefix, start, end });
  const isText = keys.every(([, key]) => key === undefined || typeof key === "string");
  const members = keys.flatMap(([name, key]) => {
    if (key === undefined) return [];
    const text = isText ? wellFormed(String(key)) : toBase64(keyBytes(key));
    return [`"${name}":${JSON.stringify(text)}`];
  });
  if (!isText) members.push('"keyEncoding":"base64"');
  if (members.length > 0) return members.join();
  throw new InvalidArgumentError("give a range as a prefix, or as start and end");
}

export function valueMembers(value: Value, type?: PutOptions["type"]): string {
  if (typeof value !== "string") {
    if (!isBytes(value)) refuseValue(value);
    if (type === undefined || type === "binary") {
      return `"value":"${toBase64(value)}","type":"binary"`;
    }
    return valueMembers(textOf(value, type), type);
  }
  if (type === "binary") return valueMembers(keyBytes(value));
  if (type !== "json") return `"value":${JSON.stringify(wellFormed(value))}`;
  // The text is checked, because it becomes part of a larger JSON text.
  return `"value":${jsonTextOf(value)},"type":"json"`;
}

function textOf(bytes: Uint8Array, type: "text" | "json"): string {
  try {
    // A byte order mark is part of a text, but JSON may not have one.
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: type !== "json" }).decode(bytes);
  } catch (cause) {
    throw new InvalidArgumentError(`a value of the type ${type} must be UTF-8`, cause);
  }
}

/** Returns the text of a value that must be JSON. */
export function jsonTextOf(value: Value, refusal = "the value is not JSON"): string {
  try {
    const text = typeof value === "string" ? value : textOf(value, "json");
    JSON.parse(text);
    return text;
  } catch (cause) {
    throw new InvalidArgumentError(refusal, cause);
  }
}
