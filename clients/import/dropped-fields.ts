/**
 * An import may drop descriptive metadata, but no field that gives a key's expiry, encoding or
 * database. Files spell these fields in many ways, so the words in a field's name are matched.
 */
import { invalid } from "./record.ts";

/** Each pattern sees the words of a name in lower case, with a space on both sides of each. */
const MEANINGS: readonly (readonly [meaning: string, pattern: RegExp, own: string])[] = [
  [
    "an expiry",
    /expir| p?ttl|ttl(?:ms|s|secs?|seconds)? | p?(?:ex|px|exp)(?:at|ms|time|date)? |(?:delete|end|remove)[sd]? (?:at|after) | until |deadline|life ?(?:time|span)|time ?to ?live|max ?age|valid ?(?:until|till|to|thru|through) | timeout | lease(?:id)? /u,
    "ttl, ttlMs or expiresAt",
  ],
  [
    "an encoding",
    /base ?64|b64|encod|charset|compress| (?:enc|hex|gzip|gzipped|(?:is)?binary) /u,
    '"type":"binary" for base64',
  ],
  ["a database", /database|namespace|keyspace| partition | db(?:id|index|num|name)? /u, "database"],
];
const ENCODING = /^(?:base64(?:url)?|binary|bytes|hex)$/iu;
const OF_CLOUDFLARE = /^(?:base64|expiration|expiration_ttl)$/u;

/** Throws if the key would be wrong without this field. */
export function requireHarmless(name: string, value: unknown, isOfCloudflare = false): void {
  if (value === null || value === false || value === "") return;
  const words = ` ${name.replaceAll(/(?<=[a-z])(?=[A-Z])|[^A-Za-z\d]+/gu, " ").toLowerCase()} `;
  // Consul Enterprise names these for every key.
  if (/^ (?:namespace|partition) $/u.test(words) && value === "default") return;
  const isEncoding = / (?:value ?)?(?:type|format) $/u.test(words) && ENCODING.test(String(value));
  const found = MEANINGS.find(([, pattern]) => pattern.test(isEncoding ? "encoding" : words));
  if (found === undefined) {
    // Only one level, as in `options.ttl`: deeper fields are the user's own metadata.
    const inner =
      typeof value === "object" && !name.includes(".") ? Object.entries(Object(value)) : [];
    for (const [field, part] of inner) requireHarmless(`${name}.${field}`, part);
    return;
  }
  const [meaning, , own] = found;
  const instead =
    isOfCloudflare && OF_CLOUDFLARE.test(name)
      ? "--format cloudflare reads it as Cloudflare KV does"
      : `records in JSON take ${own}`;
  invalid(
    `its field ${JSON.stringify(name)} names ${meaning}, which would be lost; ${instead}. ` +
      "If the field means something else, remove it",
  );
}
