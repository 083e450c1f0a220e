/**
 * Parses the query of a URL. Unknown, repeated and malformed parameters are refused by name,
 * because ignoring one could change the meaning of a request.
 *
 * Values become byte strings: `%` escapes and `+` (a space, as in forms) are decoded once and never
 * interpreted as UTF-8, so that `?key=` can contain any key.
 */
import { A_DURATION, durationMs, durationText } from "../../../../clients/contract.ts";
import { type ByteString, DATABASE_COUNT } from "../../../kv/index.ts";
import { badRequest, type RequestRefusal } from "../response/refusal.ts";

export type Query = ReadonlyMap<string, ByteString>;

export const NO_QUERY: Query = new Map();

/** What Consul calls so, whose paths are the same. */
const ELSEWHERE: ReadonlyMap<string, string> = new Map([
  ["recurse", "GET or DELETE /v1/kv?prefix="],
  ["keys", "GET /v1/kv?prefix=PREFIX&keys=true&delimiter=/"],
  ["separator", "delimiter"],
  ["cas", 'the header If-Match: "REVISION", or If-None-Match: * for a new key'],
  ["index", "GET /v1/watch?key=KEY&from=REVISION&wait=30s"],
  ["acquire", "POST /v1/locks/NAME, and the header If-Lock for writes under it"],
  ["release", "DELETE /v1/locks/NAME?token=TOKEN"],
  ["consistent", "how every read is, unless it says consistency=stale"],
  ["stale", "consistency=stale"],
]);

const SAFE_NAME = /^[\w.-]{1,32}$/;

/**
 * Returns the parameters of `target`, which must be among `allowed`. Those in `lists` may be
 * repeated, and all their values are added there.
 */
export function parseQuery(
  target: string,
  allowed: ReadonlySet<string>,
  lists?: ReadonlyMap<string, ByteString[]>,
): Query | RequestRefusal {
  const questionMark = target.indexOf("?");
  if (questionMark === -1 || questionMark === target.length - 1) return NO_QUERY;
  const query = new Map<string, ByteString>();
  for (const part of target.slice(questionMark + 1).split("&")) {
    if (part === "") continue;
    const equals = part.indexOf("=");
    const name = equals === -1 ? part : part.slice(0, equals);
    if (!allowed.has(name)) return unknownParameter(name, allowed);
    const list = lists?.get(name);
    if (list === undefined && query.has(name)) {
      return badRequest(`The parameter ${name} is given twice.`);
    }
    const value = equals === -1 ? "" : decodeParameter(part.slice(equals + 1));
    if (value === undefined) return badRequest(`The parameter ${name} has an invalid % escape.`);
    list?.push(value);
    query.set(name, value);
  }
  return query;
}

function unknownParameter(name: string, allowed: ReadonlySet<string>): RequestRefusal {
  const shown = SAFE_NAME.test(name) ? name : encodeURIComponent(name).slice(0, 64);
  const known = allowed.size === 0 ? "none" : [...allowed].join(", ");
  const meant = ELSEWHERE.get(name);
  const advice = meant === undefined ? "" : ` Here it is ${meant}.`;
  return badRequest(`Unknown parameter ${shown}. Known here: ${known}.${advice}`);
}

function decodeParameter(text: string): ByteString | undefined {
  const spaced = text.includes("+") ? text.replaceAll("+", " ") : text;
  if (!spaced.includes("%")) return spaced;
  let isValid = true;
  const decoded = spaced.replace(/%(..?)?/g, (_escape, digits: string | undefined) => {
    if (digits !== undefined && /^[\da-fA-F]{2}$/.test(digits)) {
      return String.fromCharCode(Number.parseInt(digits, 16));
    }
    isValid = false;
    return "";
  });
  return isValid ? decoded : undefined;
}

/** `?raw`, `?raw=true` and `?raw=1` are true; a missing parameter, `false` and `0` are not. */
export function booleanParameter(
  query: Query,
  name: string,
  absent: boolean,
): boolean | RequestRefusal {
  const text = query.get(name);
  switch (text) {
    case undefined:
      return absent;
    case "":
    case "1":
    case "true":
      return true;
    case "0":
    case "false":
      return false;
    default:
      return badRequest(`The parameter ${name} must be true or false.`);
  }
}

export interface IntegerBounds {
  readonly absent: number;
  readonly min: number;
  readonly max: number;
}

export function integerParameter(
  query: Query,
  name: string,
  bounds: IntegerBounds,
): number | RequestRefusal {
  const text = query.get(name);
  if (text === undefined) return bounds.absent;
  const value = parseDigits(text);
  if (value === undefined || value < bounds.min || value > bounds.max) {
    return badRequest(
      `The parameter ${name} must be an integer from ${bounds.min} to ${bounds.max}.`,
    );
  }
  return value;
}

const DATABASE_BOUNDS = { absent: 0, min: 0, max: DATABASE_COUNT - 1 } as const;

export function databaseParameter(query: Query): number | RequestRefusal {
  return integerParameter(query, "db", DATABASE_BOUNDS);
}

/** Parses `ttl=30s`, or `ttlMs=30000`. A number without a unit is only allowed in the latter. */
export function timeParameter(
  query: Query,
  name: "ttl" | "wait" | "visibility",
  bounds: IntegerBounds,
): number | RequestRefusal {
  const text = query.get(name);
  if (text === undefined) return integerParameter(query, `${name}Ms`, bounds);
  if (query.has(`${name}Ms`)) return badRequest(`Use either ${name} or ${name}Ms, not both.`);
  const ms = durationMs(text);
  if (ms === undefined) {
    return badRequest(
      `The parameter ${name} must be ${A_DURATION}. For milliseconds, use ${name}Ms.`,
    );
  }
  if (ms >= bounds.min && ms <= bounds.max) return ms;
  const [least, most] = [durationText(bounds.min), durationText(bounds.max)];
  return badRequest(`The parameter ${name} must be a time from ${least} to ${most}.`);
}

/**
 * Accepts only decimal digits: no sign, exponent, fraction or leading zero, and no inexact number.
 */
export function parseDigits(text: string): number | undefined {
  if (!/^(?:0|[1-9]\d{0,15})$/.test(text)) return undefined;
  const value = Number(text);
  return Number.isSafeInteger(value) ? value : undefined;
}
