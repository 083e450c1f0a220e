/**
 * The definition of an index as a record of the system space: `index/NAME`, or `index3/NAME` for
 * database 3, with JSON as its value. A record is never changed, only written again, which begins
 * a new build under a new id.
 */
import type { IndexDefinition } from "../../../../clients/contract.ts";
import { databaseOf, keyIn, nameOf } from "../../1-store/records/database.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import { bytesOf, textOf } from "../../1-store/text/utf8.ts";
import type { SystemRecord } from "../system/system-space.ts";

export const ALL_INDEXES = "index";

export interface Declaration {
  /** Carries its database, as a key does. */
  readonly name: ByteString;
  /** The definition's prefix as the beginning of a key. */
  readonly prefix: ByteString;
  readonly definition: IndexDefinition;
}

export function indexToName(name: ByteString): ByteString {
  return `${ALL_INDEXES}${databaseOf(name) || ""}/${nameOf(name)}`;
}

/** Equal definitions give equal values. */
export function indexToValue({ prefix, on, unique, optional }: IndexDefinition): ByteString {
  return bytesOf(JSON.stringify({ prefix, on, unique, optional }));
}

export function declarationIn({ name, value }: Pick<SystemRecord, "name" | "value">): Declaration {
  const slashAt = name.indexOf("/");
  const database = Number(name.slice(ALL_INDEXES.length, slashAt));
  const definition: IndexDefinition = JSON.parse(textOf(value));
  const prefix = keyIn(database, bytesOf(definition.prefix));
  return { name: keyIn(database, name.slice(slashAt + 1)), prefix, definition };
}

/** Returns the largest number of these prefixes that one key can have. */
export function overlapOf(prefixes: readonly ByteString[]): number {
  const around = (inner: ByteString): number =>
    prefixes.filter((outer) => inner.startsWith(outer)).length;
  return Math.max(0, ...prefixes.map(around));
}
