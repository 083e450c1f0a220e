/**
 * A key is a name in one of the databases 0 to 15. As a string, a key of database 0 is its name.
 * Any other key begins with a mark, a character above 255, so no client can send the mark, and keys
 * sort by database first. The mark is never stored: a `ByteRange` has the number beside the bytes
 * of the name.
 *
 * A key of database 3 is represented like this:
 *
 * - in the log: 3 in the five high bits of the key's length, in a command with the flag of level 6;
 * - in the store: its name, in the stores of database 3 for values and for heads;
 * - in a snapshot: its name, in the four sections of database 3;
 * - in the state's hash: the hash of the record with its name, multiplied by 2 * 3 + 1.
 */
import { LIMITS } from "../../../../clients/contract.ts";
import type { ByteString } from "./record.ts";

export const DATABASE_COUNT: number = LIMITS.databases;
export const DATABASES: readonly number[] = [...Array(DATABASE_COUNT).keys()];

/** Marks are unpaired surrogates, so no valid Unicode text begins with a mark, either. */
const MARKS = 0xdc00;

export function keyIn(database: number, name: ByteString): ByteString {
  return database === 0 ? name : String.fromCharCode(MARKS + database) + name;
}

export function databaseOf(key: ByteString): number {
  const database = key.length === 0 ? 0 : key.charCodeAt(0) - MARKS;
  return database > 0 && database <= DATABASE_COUNT ? database : 0;
}

export function nameOf(key: ByteString): ByteString {
  return databaseOf(key) === 0 ? key : key.slice(1);
}

/** The only range that is not within one database. It can only be deleted. */
export const ALL_DATABASES = { start: "", end: keyIn(DATABASE_COUNT, "") } as const;
