/** Ids of entries as clients write them: `1700000000000-0`. The store has them as 16 bytes. */
import {
  type ByteString,
  idFrom,
  idOf,
  LAST_ID,
  type NewId,
  textOfId,
  ZERO_ID,
} from "../../../kv/index.ts";
import { type Action, fail } from "../action.ts";
import type { Reply } from "../wire/reply.ts";

export const INVALID_ID = fail("ERR Invalid stream ID specified as stream command argument");
export { idFrom, LAST_ID, ZERO_ID };

const MAX = 2n ** 64n - 1n;
const HALF_BITS = 64n;

/** The id for a new entry: `*`, `ms-*`, or a whole one. */
export function newIdFrom(text: ByteString): NewId | undefined {
  if (text === "*") return { kind: "now" };
  const isPart = text.endsWith("-*");
  const id = idFrom(isPart ? text.slice(0, -2) : text);
  if (id === undefined || (isPart && text.slice(0, -2).includes("-"))) return undefined;
  return { kind: isPart ? "next" : "exact", id };
}

/** Returns the next or the previous id; undefined beyond all of them. */
function neighbour(id: ByteString, step: 1n | -1n): ByteString | undefined {
  const bytes = Buffer.from(id, "latin1");
  const whole = (bytes.readBigUInt64BE(0) << HALF_BITS) + bytes.readBigUInt64BE(8) + step;
  const ms = whole >> HALF_BITS;
  return whole < 0n || ms > MAX ? undefined : idOf(ms, whole & MAX);
}

/** Both ends are part of the range. */
export interface IdRange {
  readonly first: ByteString;
  readonly last: ByteString;
}

/** `-` and `+` are the ends of the stream, and `(` excludes an id. */
export function idRangeFrom(start: ByteString, end: ByteString): IdRange | Action {
  const first = boundFrom(start, 1n);
  const last = boundFrom(end, -1n);
  if (typeof first !== "string") return first;
  return typeof last === "string" ? { first, last } : last;
}

/** Undefined for anything but `-` and `+`. */
export function endFrom(text: ByteString | undefined): ByteString | undefined {
  return text === "-" ? ZERO_ID : text === "+" ? LAST_ID : undefined;
}

function boundFrom(text: ByteString, inwards: 1n | -1n): ByteString | Action {
  const end = endFrom(text);
  if (end !== undefined) return end;
  const isOpen = text.startsWith("(");
  const id = idFrom(isOpen ? text.slice(1) : text, inwards === 1n ? 0n : MAX);
  if (id === undefined) return INVALID_ID;
  if (!isOpen) return id;
  const what = inwards === 1n ? "start" : "end";
  return neighbour(id, inwards) ?? fail(`ERR invalid ${what} ID for the interval`);
}

export function bulkId(id: ByteString, reply: Reply): void {
  reply.bulk(textOfId(id));
}
