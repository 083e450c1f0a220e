/** What a read shows or counts. Every read of the present state says so (due-reads.ts). */
import {
  type ByteRange,
  type ByteString,
  DATABASES,
  type DueScope,
  type KvReader,
  keyIn,
  prefixEnd,
} from "../../kv/index.ts";
import { LINEARIZABLE, type ReadRequest } from "../../replica/outcome.ts";

export type Scope = DueScope<ByteString | ByteRange>;

interface KeyRange {
  readonly start: ByteString;
  readonly end: ByteString | undefined;
}

/** Called only if something in the store is due, within a granted read. */
export type Shown = (reader: KvReader) => readonly Scope[];

export interface ScopedRead extends ReadRequest {
  readonly shows: Shown;
}

/** Only a stale read and a read of the past may show a due key, so only these need no scope. */
export type ClientRead = ScopedRead | (ReadRequest & { readonly consistency: "stale" | "past" });

/**
 * For the system space, leases, locks and backups, and for a read that only awaits the log. The
 * keys of a lease have no deadlines of their own.
 */
export const NO_KEYS: Shown = () => [];

export const READ_OF_NO_KEYS: ScopedRead = readShowing(NO_KEYS);

export const EVERYTHING: Shown = () =>
  DATABASES.map((database) => prefixScope(keyIn(database, ""), true));

export function readShowing(shows: Shown): ScopedRead {
  const { consistency, minRevision, forward } = LINEARIZABLE;
  return { consistency, minRevision, forward, shows };
}

/** The existence, the type or the value of a key, but not the fields of a hash. */
export function keyScope(key: ByteString): Scope {
  return { kind: "key", key };
}

export function wholeKeyScope(key: ByteString): Scope {
  return { kind: "whole", key };
}

/** `withFields`: the read also shows or counts the fields of the hashes. */
export function rangeScope({ start, end }: KeyRange, withFields = false): Scope {
  return { kind: "range", start, end, withFields };
}

/** `prefix` carries its database. */
export function prefixScope(prefix: ByteString, withFields = false): Scope {
  return rangeScope({ start: prefix, end: prefixEnd(prefix) }, withFields);
}
