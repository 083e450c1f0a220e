/**
 * Splits the query of a URL for the schema of its route. Unknown, repeated and malformed parameters
 * are refused by name, because ignoring one could change the meaning of a request.
 *
 * Values become byte strings: `%` escapes and `+` (a space, as in forms) are decoded once and never
 * interpreted as UTF-8, so that `?key=` can contain any key.
 */
import { type ByteString, percentDecoded } from "../../../kv/index.ts";
import { badRequest, type RequestRefusal } from "../response/refusal.ts";

type Allowed = ReadonlyMap<string, "one" | "list">;
type Query = Record<string, ByteString | ByteString[]>;

/** Consul's parameters, with advice on our equivalents. Consul has the same paths for keys. */
const ELSEWHERE: ReadonlyMap<string, string> = new Map([
  ["recurse", "Use GET or DELETE /v1/kv?prefix=PREFIX."],
  ["keys", "Use GET /v1/kv?prefix=PREFIX&keys=true&delimiter=/."],
  ["separator", "Use delimiter."],
  ["cas", 'Use the header If-Match: "REVISION", or If-None-Match: * for a new key.'],
  ["index", "Use GET /v1/watch?key=KEY&from=REVISION&wait=30s."],
  ["acquire", "Use POST /v1/locks/NAME, and the header If-Lock for writes under it."],
  ["release", "Use DELETE /v1/locks/NAME?token=TOKEN."],
  ["consistent", "Reads are linearizable by default."],
  ["stale", "Use consistency=stale."],
]);
/** jQuery and whatwg-fetch, which React Native uses, add this parameter to get past caches. */
const CACHE_BUSTER = "_";
const SAFE_NAME = /^[\w.-]{1,32}$/;

/** `text` follows the question mark. Only a list may be repeated. */
export function parseQuery(text: string, allowed: Allowed): Readonly<Query> | RequestRefusal {
  const query: Query = {};
  for (const part of text.split("&")) {
    if (part === "") continue;
    const equals = part.indexOf("=");
    const name = equals === -1 ? part : part.slice(0, equals);
    if (name === CACHE_BUSTER) continue;
    if (!allowed.has(name)) return unknownParameter(name, allowed);
    const before = query[name];
    if (typeof before === "string") return badRequest(`The parameter ${name} is given twice.`);
    const value = equals === -1 ? "" : decodeParameter(part.slice(equals + 1));
    if (value === undefined) return badRequest(`The parameter ${name} has an invalid % escape.`);
    if (before !== undefined) before.push(value);
    else query[name] = allowed.get(name) === "list" ? [value] : value;
  }
  return query;
}

function unknownParameter(name: string, allowed: Allowed): RequestRefusal {
  const shown = SAFE_NAME.test(name) ? name : encodeURIComponent(name).slice(0, 64);
  const known = allowed.size === 0 ? "none" : [...allowed.keys()].join(", ");
  const meant = ELSEWHERE.get(name);
  const advice = meant === undefined ? "" : ` ${meant}`;
  return badRequest(`Unknown parameter ${shown}. Known here: ${known}.${advice}`);
}

function decodeParameter(text: string): ByteString | undefined {
  return percentDecoded(text.includes("+") ? text.replaceAll("+", " ") : text);
}

/**
 * Accepts only decimal digits: no sign, exponent, fraction or leading zero, and no inexact number.
 */
export function parseDigits(text: string): number | undefined {
  if (!/^(?:0|[1-9]\d{0,15})$/.test(text)) return undefined;
  const value = Number(text);
  return Number.isSafeInteger(value) ? value : undefined;
}
