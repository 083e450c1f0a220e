/**
 * Reads the texts of Lua as strings, and keeps the short ones, since scripts pass the same names
 * again and again. Lua stores equal texts once and never moves them, so the address identifies a
 * text until it is collected. A flag in its header shows that it still is the same one: Lua does
 * not use this bit, and clears it in every new text.
 */
import type { ByteString } from "../../../../kv/index.ts";

/** Offsets in the C structure `TString` of Lua 5.1 with 32-bit pointers. */
export const STRING = { marked: 5, length: 12, bytes: 16 } as const;
const IS_KEPT = 0x80;
const KEPT_BYTES_MAX = 128;
const SLOTS = 4_096;

export class LuaTexts {
  readonly #addresses = new Int32Array(SLOTS);
  readonly #texts = Array.from({ length: SLOTS }, (): ByteString => "");

  at(memory: Buffer, address: number, length: number): ByteString {
    const slot = (address >> 4) & (SLOTS - 1);
    const flags = memory[address + STRING.marked] ?? 0;
    if ((flags & IS_KEPT) !== 0 && this.#addresses[slot] === address)
      return this.#texts[slot] ?? "";
    const from = address + STRING.bytes;
    const text = memory.toString("latin1", from, from + length);
    if (length > KEPT_BYTES_MAX) return text;
    memory[address + STRING.marked] = flags | IS_KEPT;
    this.#addresses[slot] = address;
    this.#texts[slot] = text;
    return text;
  }
}
