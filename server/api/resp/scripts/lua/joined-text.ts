/** Collects a text from many short pieces. With `+=`, each would keep an object of 32 bytes. */
import type { ByteString } from "../../../../kv/index.ts";
import type { Lua } from "./lua.ts";

const PIECES_PER_PART = 1_024;

export class JoinedText {
  readonly #lua: Lua;
  #text = "";
  #pieces: ByteString[] = [];
  length = 0;

  constructor(lua: Lua) {
    this.#lua = lua;
  }

  /** Ends the script if the text needs too much memory. */
  add(piece: ByteString): void {
    this.length += piece.length;
    this.#lua.counter.hold(this.length);
    this.#lua.spend(0);
    if (this.#pieces.push(piece) < PIECES_PER_PART) return;
    this.#text += this.#pieces.join("");
    this.#pieces = [];
  }

  /** Returns the whole text, with this last piece. */
  end(piece: ByteString): ByteString {
    return this.length === 0 ? piece : this.#text + this.#pieces.join("") + piece;
  }
}
