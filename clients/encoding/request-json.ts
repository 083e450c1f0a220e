/** Encodes keys, ranges and values as members of a JSON object, in the format of POST /v1/txn. */

import { InvalidArgumentError } from "../errors.ts";
import type { PutOptions, Range, Value } from "../options.ts";
import { isBytes, refuseValue } from "./any-value.ts";
import { type Key, keyBytes, wellFormed } from "./key.ts";

export function keyMember(key: Key): string {
  if (typeof key === "string") return `"key":${JSON.stringify(wellFormed(key))}`;
  return `"key":"${toBase64(keyBytes(key))}","keyEncoding":"base64"`;
}

/** Both ends of the range have the same encoding. */
export function rangeMembers({ prefix, start, end }: Range): string {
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
    // A byte order mark is part of a text, but JSON may not have one.
    const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: type !== "json" });
    return valueMembers(decoder.decode(value), type);
  }
  if (type === "binary") return valueMembers(keyBytes(value));
  if (type !== "json") return `"value":${JSON.stringify(wellFormed(value))}`;
  checkJson(value);
  return `"value":${value},"type":"json"`;
}

/** Checks the text, because it becomes part of a larger JSON text. */
function checkJson(text: string): void {
  try {
    JSON.parse(text);
  } catch (cause) {
    throw new InvalidArgumentError("the value is not JSON", cause);
  }
}

export function toBase64(bytes: Uint8Array): string {
  let binary = "";
  // In pieces, because the number of arguments of a call is limited. Spreading is far slower.
  for (let at = 0; at < bytes.length; at += 8_192) {
    binary += Reflect.apply(String.fromCharCode, undefined, bytes.subarray(at, at + 8_192));
  }
  return btoa(binary);
}
