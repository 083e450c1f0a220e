/**
 * Decodes a snapshot of Redis or Valkey, which comes from `redis-cli --rdb FILE` or a server. Its
 * checksum comes last, so no part is certain before the end.
 */

import { latin1Of } from "../encoding/bytes.ts";
import type { Part, ValueKind } from "./part.ts";
import { type ByteString, type Decoding, damaged, RdbError, type Source } from "./source.ts";
import { templateIn } from "./templates.ts";
import { encodingOf, passOverModule, passOverModuleFields } from "./value.ts";

/** It comes before the parts of its value. */
export interface KeyPart {
  readonly part: "key";
  readonly key: Uint8Array;
  readonly database: number;
  /** In wall-clock time. */
  readonly endsAtMs: number | undefined;
  readonly kind: ValueKind | undefined;
}

/** The file is the beginning of an append-only log, so it has old values. */
export class AppendOnlyError extends RdbError {}

/** Value types are at most this number; higher codes have other meanings. */
const TYPE_LAST = 0x7f;
/** Redis Enterprise notes the memory of the next key, with a code that is among the types. */
const MEMORY_NOTE = 107;
const TEMPLATE = 0xf2;
/** What modules have attached to the next key, since Redis 8.6. */
const KEY_NOTES = 0xf3;
/** The number of keys in each slot of a cluster, since Redis 8. */
const SLOT_SIZES = 0xf4;
const FUNCTION = 0xf5;
/** What a module keeps outside of keys, such as the definitions of indexes. */
const MODULE_DATA = 0xf7;
const IDLE = 0xf8;
const FREQUENCY = 0xf9;
const AUX = 0xfa;
const SIZES = 0xfb;
const ENDS_AT_MS = 0xfc;
const ENDS_AT_S = 0xfd;
const DATABASE = 0xfe;
const END = 0xff;

export const HEADER_BYTES = 9;
const CHECKSUM_BYTES = 8;
/** Earlier versions of the format have no checksum. */
const CHECKSUM_VERSION = 5;
const NEWER = "which a Redis or Valkey writes that is newer than this program";

export function isSnapshot(beginning: string): boolean {
  return /^(?:REDIS|VALKEY)0/u.test(beginning);
}

/** Yields each key, the parts of its value, and then `end`. */
export function* fileParts(source: Source): Decoding<KeyPart | Part | "end"> {
  const header = latin1Of(yield* source.whole(() => source.take(HEADER_BYTES)));
  const version = Number(header.replace(/^[A-Z]+/u, ""));
  if (!(version > 0)) damaged();
  // Valkey gives the newest codes other meanings.
  const isOfRedis = header.startsWith("REDIS");
  let database = 0;
  let endsAtMs: number | undefined;
  const templates = new Map<number, readonly ByteString[]>();
  const byte = () => source.byte();
  const string = () => source.string();
  for (let code = yield* source.whole(byte); code !== END; code = yield* source.whole(byte)) {
    if (code === DATABASE) database = yield* source.whole(() => source.length());
    else if (code === ENDS_AT_MS) endsAtMs = Number(yield* source.whole(() => source.integer(8)));
    else if (code === ENDS_AT_S) {
      endsAtMs = (Number(yield* source.whole(() => source.integer(4))) >>> 0) * 1_000;
    } else if (code === MODULE_DATA) yield* passOverModule(source);
    else if (code === TEMPLATE && isOfRedis) templates.set(...(yield* templateIn(source)));
    else if (code === KEY_NOTES && isOfRedis) yield* passOverKeyNotes(source);
    else if (code === MEMORY_NOTE) yield* source.whole(() => source.length());
    else if (code > TYPE_LAST) yield* source.whole(() => passOverNote(code, source));
    else {
      const key = yield* source.whole(string);
      const encoding = encodingOf(code, version);
      if (encoding === undefined) {
        const name = new TextDecoder().decode(key.subarray(0, 100));
        throw new RdbError(`the snapshot is damaged, or ${name} has the type ${code}, ${NEWER}`);
      }
      yield { part: "key", key, database, endsAtMs, kind: encoding.kind };
      endsAtMs = undefined;
      yield* encoding.parts(source, templates);
      yield "end";
    }
  }
  if (version >= CHECKSUM_VERSION) yield* checkSum(source);
}

/** Each note has a name of four bytes, and the fields of a module. */
function* passOverKeyNotes(source: Source): Decoding<never> {
  for (let left = yield* source.whole(() => source.length()); left > 0; left -= 1) {
    yield* source.whole(() => source.take(4));
    yield* passOverModuleFields(source);
  }
}

/** Passes over a part of the file that is neither a key nor its expiry. */
function passOverNote(code: number, source: Source): void {
  if (code === AUX) {
    const name = source.text();
    const value = source.text();
    // Since Redis 7, the later writes are in other files, so this one looks complete.
    if (name === "aof-base" && value === "1") {
      throw new AppendOnlyError("this is the base of an append-only log of Redis");
    }
  } else if (code === FREQUENCY) source.byte();
  else if (code === IDLE) source.length();
  else if (code === FUNCTION) source.string();
  else if (code === SIZES || code === SLOT_SIZES) {
    for (let count = code === SIZES ? 2 : 3; count > 0; count -= 1) source.length();
  } else throw new RdbError(`the snapshot is damaged, or has the code ${code}, ${NEWER}`);
}

/** A server with `rdbchecksum no` writes zeros. */
function* checkSum(source: Source): Decoding<never> {
  const { sum } = source;
  const stored = BigInt.asUintN(64, yield* source.whole(() => source.integer(CHECKSUM_BYTES)));
  if (stored !== 0n && stored !== sum)
    throw new RdbError("the snapshot is damaged: its checksum is wrong");
}
