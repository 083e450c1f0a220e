/**
 * The cursors of SCAN. Each stands for the next key: a node remembers the keys of its own cursors,
 * and finds others by searching for a key with that number, so a client can continue at another
 * node.
 */
import { crc32 } from "node:zlib";
import type { ByteString } from "../../../kv/index.ts";
import { integer } from "../wire/numbers.ts";

const REMEMBERED_MAX = 10_000;
const REMEMBERED_BYTES_MAX = 10 * 1024 * 1024;
const FNV_START = 0x811c9dc5;
const FNV_PRIME = 0x01000193;
/** Lua writes 14 digits of a number, so it rounds a cursor of 15 digits to a multiple of ten. */
const ROUNDED_MIN = 1e14;
const ROUNDED_TEXT = /^\d(?:\.\d{1,13})?e\+0?14$/u;
const ROUNDING_MAX = 5;

export class ScanCursors {
  readonly #keys = new Map<number, ByteString>();
  #bytes = 0;

  cursorFor(key: ByteString): number {
    const cursor = cursorOf(key);
    this.#forget(cursor);
    this.#keys.set(cursor, key);
    this.#bytes += key.length;
    while (this.#keys.size > REMEMBERED_MAX || this.#bytes > REMEMBERED_BYTES_MAX) {
      const [oldest = cursor] = this.#keys.keys();
      this.#forget(oldest);
    }
    return cursor;
  }

  #forget(cursor: number): void {
    this.#bytes -= this.#keys.get(cursor)?.length ?? 0;
    this.#keys.delete(cursor);
  }

  find(cursor: number): ByteString | undefined {
    const slack = slackOf(cursor);
    let key = this.#keys.get(cursor);
    for (let off = 1; key === undefined && off <= slack; off += 1) {
      key = this.#keys.get(cursor - off) ?? this.#keys.get(cursor + off);
    }
    return key;
  }
}

/** Returns undefined if the text is no cursor. */
export function parseCursor(text: ByteString | undefined): number | undefined {
  if (text !== undefined && ROUNDED_TEXT.test(text)) return Number(text);
  const cursor = integer(text);
  return cursor === undefined || cursor < 0n ? undefined : Number(cursor);
}

export function isCursorOf(key: ByteString, cursor: number): boolean {
  return Math.abs(cursorOf(key) - cursor) <= slackOf(cursor);
}

/** How far a client may have moved this cursor by rounding it. */
function slackOf(cursor: number): number {
  return cursor >= ROUNDED_MIN && cursor % 10 === 0 ? ROUNDING_MAX : 0;
}

/**
 * Returns 48 bits, which every client supports, and never 0, which means the beginning. The second
 * hash has another method, because keys of the same length with the same CRC have the same value of
 * every CRC.
 */
export function cursorOf(key: ByteString): number {
  let hash = FNV_START;
  for (let at = 0; at < key.length; at += 1) {
    hash = Math.imul(hash ^ key.charCodeAt(at), FNV_PRIME);
  }
  return crc32(Buffer.from(key, "latin1")) * 2 ** 16 + ((hash ^ (hash >>> 16)) & 0xffff) || 1;
}
