/**
 * An atomic change of the system space, on the condition that the given records did not change. For
 * more than a plain overwrite, the caller reads, decides and writes, and repeats this if another
 * write came in between.
 */
import { type Format, list, STRING, struct, UINT } from "../../1-store/bytes/format.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import { LENIENT_FLAG, NAME, U16 } from "./field-formats.ts";

export interface SystemWrite {
  readonly compares: readonly SystemCompare[];
  readonly changes: readonly SystemChange[];
}

export interface SystemCompare {
  readonly name: ByteString;
  /** The expected revision of the record; 0 if it must not exist. */
  readonly revision: number;
}

export interface SystemChange {
  readonly name: ByteString;
  /** Undefined to delete the record. */
  readonly value: ByteString | undefined;
  /** The record's time to live, in cluster time; 0 for no expiry. */
  readonly ttlMs: number;
}

const COMPARE: Format<SystemCompare> = struct({ name: NAME, revision: UINT });

/** A deletion has only its name and a flag. */
const CHANGE: Format<SystemChange> = {
  write(writer, { name, value, ttlMs }) {
    NAME.write(writer, name);
    LENIENT_FLAG.write(writer, value === undefined);
    if (value === undefined) return;
    UINT.write(writer, ttlMs);
    STRING.write(writer, value);
  },
  read(reader) {
    const name = NAME.read(reader);
    if (LENIENT_FLAG.read(reader)) return { name, value: undefined, ttlMs: 0 };
    return { name, ttlMs: UINT.read(reader), value: STRING.read(reader) };
  },
};

export const SYSTEM_WRITE: Format<SystemWrite> = struct({
  compares: list(U16, COMPARE),
  changes: list(U16, CHANGE),
});
