/**
 * The id of an entry in a stream: milliseconds and a sequence number, each in eight bytes,
 * big-endian. So ids sort in byte order.
 */
import { viewOf, writeBytes } from "../../1-store/bytes/bytes.ts";
import { latin1Of } from "../../1-store/bytes/latin1.ts";
import type { EntryId, NewId } from "../../2-commands/command/stream-operation.ts";
import { setUint32, uint32At } from "../numbers/big-endian.ts";

const HALF_BYTES = 8;
const ZEROS = "\0".repeat(HALF_BYTES);
/** No entry has this id. */
export const ZERO_ID: EntryId = ZEROS + ZEROS;
export const LAST_ID: EntryId = "\xff".repeat(2 * HALF_BYTES);
/** The prefix of the last 2^32 ids. After any other id, no transaction can run out of ids. */
export const LAST_IDS = LAST_ID.slice(0, -4);

const TWO_32 = 2 ** 32;
const SCRATCH = Buffer.alloc(2 * HALF_BYTES);
const SCRATCH_WORDS = viewOf(SCRATCH);

/** Every read of a stream's head decodes two ids. */
export function idIn(bytes: Buffer, at: number): EntryId {
  return latin1Of(bytes, at, at + 2 * HALF_BYTES);
}

/** The next call uses the same buffer. */
function bytesOf(id: EntryId): Buffer {
  writeBytes(SCRATCH, id, 0);
  return SCRATCH;
}

/** Returns the next id, or undefined after the highest possible id. */
export function idBehind(id: EntryId): EntryId | undefined {
  const bytes = bytesOf(id);
  for (let at = bytes.length - 1; at >= 0; at -= 1) {
    const byte = (bytes[at] ?? 0) + 1;
    bytes[at] = byte;
    if (byte < 256) return idIn(bytes, 0);
  }
  return undefined;
}

export function idAt(ms: number): EntryId {
  setUint32(SCRATCH, 0, ms / TWO_32);
  setUint32(SCRATCH, 4, ms);
  for (let at = HALF_BYTES; at < SCRATCH.length; at += 1) SCRATCH[at] = 0;
  return idIn(SCRATCH, 0);
}

function msOf(id: EntryId): string {
  return id.slice(0, HALF_BYTES);
}

/** Returns the id for a new entry, or undefined if that id would not be higher than `last`. */
export function nextId(wanted: NewId, last: EntryId, wallMs: number): EntryId | undefined {
  switch (wanted.kind) {
    case "now": {
      const id = idAt(wallMs);
      return id > last ? id : idBehind(last);
    }
    case "next": {
      const isSame = msOf(wanted.id) === msOf(last);
      const id = isSame ? idBehind(last) : wanted.id;
      return id !== undefined && id > last && msOf(id) === msOf(wanted.id) ? id : undefined;
    }
    case "exact":
      return wanted.id > last ? wanted.id : undefined;
  }
}

const HALF_MAX = 2n ** 64n - 1n;
const DIGITS = /^\d{1,40}$/u;

function half(text: string): bigint | undefined {
  if (!DIGITS.test(text)) return undefined;
  const value = BigInt(text);
  return value > HALF_MAX ? undefined : value;
}

export function idOf(ms: bigint, sequence: bigint): EntryId {
  SCRATCH_WORDS.setBigUint64(0, ms);
  SCRATCH_WORDS.setBigUint64(HALF_BYTES, sequence);
  return idIn(SCRATCH, 0);
}

/** Parses `1700000000000-0`. `sequence` is the default if the client gives only milliseconds. */
export function idFrom(text: string | undefined, sequence = 0n): EntryId | undefined {
  const [first = "", second, ...more] = (text ?? "").split("-");
  const ms = half(first);
  const own = second === undefined ? sequence : half(second);
  return ms === undefined || own === undefined || more.length > 0 ? undefined : idOf(ms, own);
}

export function textOfId(id: EntryId): string {
  const bytes = bytesOf(id);
  return `${halfAt(bytes, 0)}-${halfAt(bytes, HALF_BYTES)}`;
}

export function millisecondsOf(id: EntryId): number {
  return Number(halfAt(bytesOf(id), 0));
}

function halfAt(bytes: Buffer, at: number): number | bigint {
  const value = uint32At(bytes, at) * TWO_32 + uint32At(bytes, at + 4);
  return Number.isSafeInteger(value) ? value : bytes.readBigUInt64BE(at);
}
