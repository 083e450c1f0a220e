/**
 * A Map and a Set for strings that clients choose. V8 hashes a string of 16,384 characters or more
 * by its length alone, so each look-up would compare it with all others of that length. Such a
 * string is stored under its SHA-256 instead.
 */
import { createHash } from "node:crypto";

const HASHED_LENGTH_MAX = 16_383;
/** A lone surrogate, which neither a byte string nor decoded text has. */
const DIGEST_MARK = "\ud800";
const REMEMBERED_LENGTH_MAX = 256 * 1024;

/** One command looks up the same key several times, and a script is sent again and again. */
let last = { text: "", digest: "" };

function storedAs(text: string): string {
  if (text.length <= HASHED_LENGTH_MAX) return text;
  if (text === last.text) return last.digest;
  const digest = DIGEST_MARK + createHash("sha256").update(text).digest("base64");
  if (text.length <= REMEMBERED_LENGTH_MAX) last = { text, digest };
  return digest;
}

export class TextMap<Value> extends Map<string, Value> {
  /** The long keys, by their digests. */
  #long: Map<string, string> | undefined;

  constructor(entries?: Iterable<readonly [string, Value]>) {
    super();
    if (entries !== undefined) for (const [key, value] of entries) this.set(key, value);
  }

  override set(key: string, value: Value): this {
    if (key.length <= HASHED_LENGTH_MAX) return super.set(key, value);
    const digest = storedAs(key);
    this.#long ??= this.#beginLongKeys();
    this.#long.set(digest, key);
    return super.set(digest, value);
  }

  /** Until its first long key, the map can use the look-ups of Map, which cost no further call. */
  #beginLongKeys(): Map<string, string> {
    const long = new Map<string, string>();
    this.get = (key) => super.get(storedAs(key));
    this.has = (key) => super.has(storedAs(key));
    this.delete = (key) => {
      const stored = storedAs(key);
      long.delete(stored);
      return super.delete(stored);
    };
    this.clear = () => {
      long.clear();
      super.clear();
    };
    return long;
  }

  override *keys(): MapIterator<string> {
    for (const stored of super.keys()) yield this.#long?.get(stored) ?? stored;
  }

  override *[Symbol.iterator](): MapIterator<[string, Value]> {
    for (const [stored, value] of super.entries()) yield [this.#long?.get(stored) ?? stored, value];
  }

  override entries(): MapIterator<[string, Value]> {
    return this[Symbol.iterator]();
  }

  override forEach(visit: (value: Value, key: string, map: this) => void): void {
    for (const [key, value] of this) visit(value, key, this);
  }
}

export class TextSet implements Iterable<string> {
  /** A field, since every command asks whether its connection has subscriptions. */
  size = 0;
  readonly #texts = new Map<string, string>();

  constructor(texts?: Iterable<string>) {
    if (texts !== undefined) for (const text of texts) this.add(text);
  }

  has(text: string): boolean {
    return this.#texts.has(storedAs(text));
  }

  add(text: string): this {
    this.size = this.#texts.set(storedAs(text), text).size;
    return this;
  }

  delete(text: string): boolean {
    const wasThere = this.#texts.delete(storedAs(text));
    this.size = this.#texts.size;
    return wasThere;
  }

  clear(): void {
    this.#texts.clear();
    this.size = 0;
  }

  [Symbol.iterator](): MapIterator<string> {
    return this.#texts.values();
  }
}
