/**
 * BITFIELD: integers of any number of bits within a value. Writes replace only the bytes that they
 * concern, if the value has not changed meanwhile.
 */

import type { ByteString } from "../../../kv/index.ts";
import { VALUE_BYTES_CEILING } from "../../../platform/limits.ts";
import { progressed } from "../../../platform/progress.ts";
import {
  type Action,
  beyondLimit,
  fail,
  NOT_AN_INTEGER,
  SYNTAX_ERROR,
  TOO_MUCH_TO_READ,
} from "../action.ts";
import { integer, safeInteger } from "../wire/numbers.ts";
import type { Reply } from "../wire/reply.ts";
import type { Commands } from "./command.ts";
import { toWrite, unchanged, valuesIn, writeIf } from "./derived.ts";
import { TOO_LONG } from "./strings.ts";

type Overflow = "WRAP" | "SAT" | "FAIL";

interface Field {
  readonly isSigned: boolean;
  readonly bits: number;
  /** In bits. */
  readonly offset: number;
}

type Part = Field &
  (
    | { readonly kind: "get" }
    | { readonly kind: "set" | "add"; readonly value: bigint; readonly overflow: Overflow }
  );

/** The limit of Redis. Values here are much shorter. */
const OFFSET_MAX = 2 ** 32 - 1;
const BAD_OFFSET = fail("ERR bit offset is not an integer or out of range");
const BAD_TYPE = fail(
  "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 " +
    "is.",
);
const READ_ONLY = fail("ERR BITFIELD_RO only supports the GET subcommand");

function fieldOf(type: ByteString | undefined, place: ByteString | undefined): Field | Action {
  const [, sign, size] = /^([iu])(\d{1,2})$/u.exec(type ?? "") ?? [];
  const isSigned = sign === "i";
  const bits = Number(size ?? 0);
  if (bits < 1 || bits > (isSigned ? 64 : 63)) return BAD_TYPE;
  const isCounted = place?.startsWith("#") === true;
  const amount = safeInteger(isCounted ? place?.slice(1) : place);
  if (amount === undefined) return BAD_OFFSET;
  const offset = isCounted ? amount * bits : amount;
  return offset < 0 || offset + bits - 1 > OFFSET_MAX ? BAD_OFFSET : { isSigned, bits, offset };
}

function parse(words: readonly ByteString[], isReadOnly: boolean): readonly Part[] | Action {
  const parts: Part[] = [];
  let overflow: Overflow = "WRAP";
  for (let at = 0; at < words.length; ) {
    const name = words[at]?.toUpperCase() ?? "";
    if (name === "OVERFLOW" && at + 1 < words.length) {
      const chosen = words[at + 1]?.toUpperCase();
      if (chosen !== "WRAP" && chosen !== "SAT" && chosen !== "FAIL") {
        return fail("ERR Invalid OVERFLOW type specified");
      }
      overflow = chosen;
      at += 2;
      continue;
    }
    const length = name === "GET" ? 3 : name === "SET" || name === "INCRBY" ? 4 : 0;
    if (length === 0 || at + length > words.length) return SYNTAX_ERROR;
    const field = fieldOf(words[at + 1], words[at + 2]);
    if ("kind" in field) return field;
    progressed();
    // A spread would give each part a table of properties, which is several times as large.
    const { isSigned, bits, offset } = field;
    if (name === "GET") parts.push({ isSigned, bits, offset, kind: "get" });
    else {
      const value = integer(words[at + 3]);
      if (value === undefined) return NOT_AN_INTEGER;
      parts.push({ isSigned, bits, offset, kind: name === "SET" ? "set" : "add", value, overflow });
    }
    at += length;
  }
  return isReadOnly && parts.some(({ kind }) => kind !== "get") ? READ_ONLY : parts;
}

/** Returns the integer in a field. Beyond the value, all bits are 0. */
function read(bytes: Buffer, { isSigned, bits, offset }: Field): bigint {
  const first = Math.floor(offset / 8);
  const last = Math.floor((offset + bits - 1) / 8);
  let all = 0n;
  for (let at = first; at <= last; at += 1) all = (all << 8n) | BigInt(bytes[at] ?? 0);
  const value = all >> BigInt(8 * (last + 1) - offset - bits);
  return isSigned ? BigInt.asIntN(bits, value) : BigInt.asUintN(bits, value);
}

function write(bytes: Buffer, { bits, offset }: Field, value: bigint): void {
  let rest = BigInt.asUintN(bits, value);
  for (let at = offset + bits - 1; at >= offset; at -= 1) {
    const byte = at >> 3;
    const mask = 0x80 >> (at & 7);
    const before = bytes[byte] ?? 0;
    bytes[byte] = (rest & 1n) === 1n ? before | mask : before & ~mask;
    rest >>= 1n;
  }
}

/** Returns undefined if the value does not fit, and the command wants nothing else then. */
function fitting(field: Field, value: bigint, overflow: Overflow): bigint | undefined {
  const bits = BigInt(field.bits);
  const least = field.isSigned ? -(2n ** (bits - 1n)) : 0n;
  const most = field.isSigned ? 2n ** (bits - 1n) - 1n : 2n ** bits - 1n;
  if (value >= least && value <= most) return value;
  if (overflow === "FAIL") return undefined;
  if (overflow === "SAT") return value < least ? least : most;
  return field.isSigned ? BigInt.asIntN(field.bits, value) : BigInt.asUintN(field.bits, value);
}

/** Executes all parts in `bytes`, and returns what the reply contains. */
function execute(parts: readonly Part[], bytes: Buffer): readonly (bigint | undefined)[] {
  return parts.map((part) => {
    progressed();
    const before = read(bytes, part);
    if (part.kind === "get") return before;
    const { isSigned, value, overflow } = part;
    // Unsigned fields take a negative number as a very large one.
    const given = isSigned ? value : BigInt.asUintN(64, value);
    const after = fitting(part, part.kind === "set" ? given : before + value, overflow);
    if (after === undefined) return undefined;
    write(bytes, part, after);
    return part.kind === "set" ? before : after;
  });
}

function answerAll(numbers: readonly (bigint | undefined)[], reply: Reply): void {
  reply.list(numbers.length);
  for (const number of numbers) {
    if (number === undefined) reply.none();
    else reply.integer(number);
  }
}

function bytesOf(value: ByteString, end: number): Buffer {
  const bytes = Buffer.alloc(Math.max(end, value.length));
  bytes.write(value, "latin1");
  return bytes;
}

function bitfield(isReadOnly: boolean) {
  return ([key = "", ...words]: readonly ByteString[]): Action => {
    const parts = parse(words, isReadOnly);
    if ("kind" in parts) return parts;
    const writes = parts.filter(({ kind }) => kind !== "get");
    if (writes.length === 0) {
      const read = (value: ByteString) => execute(parts, Buffer.from(value, "latin1"));
      return {
        kind: "read",
        keys: [key],
        answer: ([record], reply) => answerAll(read(record?.value ?? ""), reply),
      };
    }
    const firstBit = writes.reduce((least, { offset }) => Math.min(least, offset), OFFSET_MAX);
    const endBit = writes.reduce((most, { offset, bits }) => Math.max(most, offset + bits), 0);
    const offset = Math.floor(firstBit / 8);
    const end = Math.ceil(endBit / 8);
    if (end > VALUE_BYTES_CEILING) return beyondLimit(TOO_LONG);
    return {
      kind: "derived",
      needs: toWrite(key),
      reads: [{ kind: "get", key }],
      then: (results, revision) => {
        const values = valuesIn(results);
        if (values === undefined) return (reply) => reply.error(TOO_MUCH_TO_READ);
        const bytes = bytesOf(values[0] ?? "", end);
        const numbers = execute(parts, bytes);
        const changed = bytes.toString("latin1", offset, end);
        const whenMet = [{ kind: "set-range", key, offset, value: changed }] as const;
        return writeIf(unchanged([key], revision), whenMet, (reply) => answerAll(numbers, reply));
      },
    };
  };
}

const bitmap = { group: "bitmap", keys: [1, 1, 1], arity: -2 } as const;

export const BITFIELD_COMMANDS: Commands = {
  bitfield: {
    ...bitmap,
    flags: ["write", "denyoom"],
    summary: "Reads, writes and adds to integers of any number of bits within a value.",
    compile: bitfield(false),
  },
  bitfield_ro: {
    ...bitmap,
    flags: ["readonly", "fast"],
    summary: "Reads integers of any number of bits within a value.",
    compile: bitfield(true),
  },
};
