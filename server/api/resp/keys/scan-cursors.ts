/**
 * The cursors of SCAN. Each stands for the next key: a node remembers the keys of its own cursors,
 * and finds others by searching for a key with that number, so a client can continue at another
 * node.
 */
import { crc32 } from "node:zlib";
import type { ByteString } from "../../../kv/index.ts";

const REMEMBERED_MAX = 10_000;
const REMEMBERED_BYTES_MAX = 10 * 1024 * 1024;
const FNV_START = 0x811c9dc5;
const FNV_PRIME = 0x01000193;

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
    return this.#keys.get(cursor);
  }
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
