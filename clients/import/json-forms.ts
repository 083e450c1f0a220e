/**
 * Recognizes the store of a JSON record by its fields. Consul and etcd write values in base64,
 * which must not be stored as text.
 */
import { fromBase64 } from "../entry.ts";
import type { CollectionPiece } from "./piece.ts";
import {
  type Fields,
  type Given,
  invalid,
  type LeftOut,
  OWN_FORM,
  readOwn,
  textOrBytes,
  typedValue,
} from "./record.ts";

export interface JsonForm {
  readonly name: string;
  /** Undefined for a record that did not exist any more during the export. */
  readonly read: (record: Fields, json: string) => Given | CollectionPiece | LeftOut | undefined;
}

const OWN: JsonForm = { name: OWN_FORM, read: readOwn };

const CONSUL: JsonForm = {
  name: "consul kv export",
  read: ({ key, value }) => fromConsul(key, value),
};

/** The HTTP answer of Consul: GET /v1/kv/?recurse. */
const CONSUL_HTTP: JsonForm = {
  name: "Consul's GET /v1/kv",
  read: (record) => fromConsul(record["Key"], record["Value"]),
};

const ETCD: JsonForm = {
  name: "etcdctl get -w json",
  read: ({ key, value, lease = 0 }) => {
    // In HTTP answers numbers are strings, and empty fields are omitted.
    if (String(lease) !== "0") return "leased";
    return { key: textOrBytes(decoded(key, "key")), ...decodedValue(value) };
  },
};

/** A different form for each database, because keys of two databases must not be mixed. */
function redisDump(database: unknown): JsonForm {
  return { name: `redis-dump of database ${database}`, read: fromRedisDump };
}

/** Returns the form of a record. Two records have the same form if its name is the same. */
export function formOf(record: Fields): JsonForm {
  if ("mod_revision" in record && "create_revision" in record) return ETCD;
  if ("flags" in record && "key" in record) return CONSUL;
  if ("Flags" in record && "Key" in record) return CONSUL_HTTP;
  if ("db" in record && "ttl" in record && "size" in record) return redisDump(record["db"]);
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

function decodedValue(value: unknown): Pick<Given, "value" | "type"> {
  return typedValue(decoded(value ?? "", "value"));
}

function decoded(text: unknown, what: string): Uint8Array {
  const bytes = typeof text === "string" ? fromBase64(text) : undefined;
  return bytes ?? invalid(`its ${what} is not base64`);
}
