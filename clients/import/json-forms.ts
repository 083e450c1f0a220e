/**
 * Recognizes the store of a JSON record by its fields. Consul and etcd write values in base64,
 * which must not be stored as text.
 */

import { wallTimeMs } from "../clock.ts";
import type { ImportFormat } from "../contract/import-formats.ts";
import { fromBase64 } from "../encoding/bytes.ts";
import type { CollectionPiece } from "./piece.ts";
import {
  databaseOf,
  type Fields,
  type Given,
  hasLease,
  invalid,
  isCollection,
  type LeftOut,
  OWN_FORM,
  readOwn,
  textOrBytes,
  typedValue,
} from "./record.ts";
import { fromExactBase64 } from "./unmarked-base64.ts";

export interface JsonForm {
  readonly name: string;
  /** Undefined for a record that did not exist any more during the export. */
  readonly read: (record: Fields, json: string) => Given | CollectionPiece | LeftOut | undefined;
  /** Returns the value, if the record does not say for sure whether it is base64. */
  readonly untyped?: (record: Fields) => string | undefined;
  /** `read` takes such a value as base64. */
  readonly decodes?: boolean;
  /** Whether the field is read, or is only the old store's bookkeeping, such as a revision. */
  readonly covers: (field: string, record: Fields) => boolean;
}

function among(names: string): (field: string) => boolean {
  const known = new Set(names.split(" "));
  return (field) => known.has(field);
}

const isOfEveryKey = among(
  "key keyEncoding type database ttl ttlMs expiresAt lease leaseId piece more",
);
const isOfValue = among("value text");
export const isOfCollection = among(
  "elements stream groups consumers pending origins limits grouped",
);
const isOfExport = among("revision createRevision version time principal bytes length");
const isOfConsulHttp = among("Key Value CreateIndex ModifyIndex LockIndex");
const isOfRedisDump = among("db key ttl type value size");

const OWN: JsonForm = {
  name: OWN_FORM,
  read: readOwn,
  untyped: ({ type, value }) => {
    // Consul has null for an empty value.
    const text = value ?? "";
    return type === undefined && typeof text === "string" ? text : undefined;
  },
  covers: (field, record) =>
    isOfEveryKey(field) ||
    (isCollection(record) ? isOfCollection(field) : isOfValue(field)) ||
    // In a file from elsewhere, a `time` or a `version` is data.
    ("createRevision" in record && isOfExport(field)),
};

const isOfCloudflare = among("base64 expiration expiration_ttl");

/** Its plain records look like our own, so this form is never recognized, only chosen. */
const CLOUDFLARE: JsonForm = {
  name: "a bulk file of Cloudflare KV",
  read: fromCloudflare,
  covers: (field) => field === "key" || field === "value" || isOfCloudflare(field),
};

/** With `@base64d`, jq decodes the values, and keeps the fields by which Consul is recognized. */
const PERHAPS_DECODED = {
  untyped: (record: Fields): string => String(record["value"] ?? record["Value"] ?? ""),
  decodes: true,
};

const CONSUL: JsonForm = {
  ...PERHAPS_DECODED,
  name: "consul kv export",
  // `consul kv import` takes the names in either case.
  read: (record) =>
    formOf(record) === ETCD
      ? invalid("it is a record of etcd, whose key is base64, too; use --format etcd")
      : fromConsul(record["key"] ?? record["Key"], record["value"] ?? record["Value"]),
  covers: (field, record) =>
    /^(?:[Kk]ey|[Vv]alue)$/u.test(field) || (/^[Ff]lags$/u.test(field) && record[field] === 0),
};

/** The HTTP answer of Consul: GET /v1/kv/?recurse. */
const CONSUL_HTTP: JsonForm = {
  ...PERHAPS_DECODED,
  name: "Consul's GET /v1/kv",
  read: (record) => fromConsul(record["Key"], record["Value"]),
  covers: (field, record) => isOfConsulHttp(field) || (field === "Flags" && record[field] === 0),
};

const ETCD: JsonForm = {
  name: "etcdctl get -w json",
  read: ({ key, value, lease }) => {
    if (hasLease("lease", lease)) return "leased";
    return { key: textOrBytes(decoded(key, "key")), ...decodedValue(value) };
  },
  covers: among("key value lease create_revision mod_revision createRevision modRevision version"),
};

/** A different form for each database, because keys of two databases must not be mixed. */
function redisDump(database: unknown): JsonForm {
  const read = (record: Fields): Given | undefined => {
    const given = fromRedisDump(record);
    return given && { ...given, db: database === 0 ? undefined : databaseOf({ database }) };
  };
  return { name: `redis-dump of database ${database}`, read, covers: isOfRedisDump };
}

/** Also takes the fields of Consul's HTTP answer, for which a refusal suggests this form. */
const PLAIN: JsonForm = {
  name: OWN_FORM,
  read: (record, json) => {
    if (formOf(record) !== CONSUL_HTTP) return readOwn(record, json);
    const value = record["Value"] ?? "";
    if (typeof value !== "string") return invalid("its Value is not a string");
    return readOwn({ key: record["Key"], value }, json);
  },
  covers: (field, record) =>
    (formOf(record) === CONSUL_HTTP ? CONSUL_HTTP : OWN).covers(field, record),
};

export const CHOSEN: Readonly<Record<ImportFormat, JsonForm>> = {
  cloudflare: CLOUDFLARE,
  consul: CONSUL,
  etcd: ETCD,
  plain: PLAIN,
};

/** Returns the form of a record. Two records have the same form if its name is the same. */
export function formOf(record: Fields): JsonForm {
  const has = (field: string): boolean => field in record;
  // Programs that print etcd's messages as JSON write `modRevision`.
  if (has("mod_revision") || has("create_revision") || has("modRevision")) return ETCD;
  if (has("flags") && has("key")) return CONSUL;
  if (has("Key") && (has("Flags") || has("ModifyIndex") || has("CreateIndex"))) return CONSUL_HTTP;
  if (has("db") && has("ttl") && has("size")) return redisDump(record["db"]);
  return OWN;
}

function fromConsul(key: unknown, value: unknown): Given {
  if (typeof key !== "string") return invalid("it has no key");
  return { key, ...decodedValue(value) };
}

function fromRedisDump({ key, value, type, ttl, size }: Fields): Given | undefined {
  // The key was deleted before its value was read.
  if (type === "none" || ttl === -2) return undefined;
  if (type !== "string" || typeof value !== "string") {
    return invalid(`it is a ${type}; select only the strings: grep '"type":"string"'`);
  }
  if (typeof key !== "string") return invalid("it has no key");
  const ttlMs = typeof ttl === "number" && ttl >= 0 ? ttl * 1000 : undefined;
  // `redis-dump --base64` does not mark encoded values, but contains their original size.
  const isEncoded = typeof size === "number" && [...value].length > size;
  return { key, ...(isEncoded ? decodedValue(value) : { value, type: "text" }), ttlMs };
}

function fromCloudflare(record: Fields): Given | LeftOut {
  const { key, value } = record;
  const isEncoded = record["base64"] ?? false;
  if (typeof key !== "string") return invalid("it has no key");
  if (typeof value !== "string") return invalid("its value is not a string");
  if (typeof isEncoded !== "boolean") return invalid("its base64 is not true or false");
  const bytes = isEncoded ? (fromBase64(value) ?? invalid("its value is not base64")) : undefined;
  const given: Given = { key, ...(bytes ? typedValue(bytes) : { value, type: "text" }) };
  // As at Cloudflare, `expiration` counts only without `expiration_ttl`.
  const ttlMs = secondsInMs(record, "expiration_ttl");
  const endsMs = ttlMs === undefined ? secondsInMs(record, "expiration") : undefined;
  if (endsMs === undefined) return { ...given, ttlMs };
  // Cloudflare takes a TTL from 60 seconds on, and a date only in the future.
  if (endsMs >= 60_000 && endsMs < 1e12)
    invalid(
      "its expiration is not in seconds since 1970; expiration_ttl takes a number of seconds",
    );
  const leftMs = endsMs - wallTimeMs();
  return leftMs > 0 ? { ...given, ttlMs: leftMs } : "expired";
}

/** In the year 2286. A larger date is one in milliseconds. */
const SECONDS_MAX = 1e10;

function secondsInMs(record: Fields, field: string): number | undefined {
  const seconds = record[field] ?? undefined;
  if (seconds === undefined) return undefined;
  const isValid = typeof seconds === "number" && seconds > 0 && seconds < SECONDS_MAX;
  return isValid
    ? Math.ceil(seconds * 1000)
    : invalid(`its ${field} is not a positive number of seconds`);
}

function decodedValue(value: unknown): Pick<Given, "value" | "type"> {
  return typedValue(decoded(value ?? "", "value"));
}

function decoded(text: unknown, what: string): Uint8Array {
  const bytes = typeof text === "string" ? fromExactBase64(text) : undefined;
  return bytes ?? invalid(`its ${what} is not base64; --format plain stores text as it is`);
}
