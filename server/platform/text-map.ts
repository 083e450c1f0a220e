/**
 * A Map and a Set for strings that clients choose. V8 hashes a string of 16,384 characters or more
 * by its length alone, so each look-up would compare it with all others of that length. Such a
 * string is stored under its SHA-256 instead.
 */
import { createHash } from "node:crypto";

const HASHED_LENGTH_MAX = 16_383;
/** A lone surrogate, which neither a byte string nor decoded text has. */
const DIGEST_MARK = "\ud800";

function digestOf(text: string): string {
  return DIGEST_MARK + createHash("sha256").update(text).digest("base64");
}

export class TextMap<Value> extends Map<string, Value> {
  /** The long keys, by their digests. */
  #long: Map<string, string> | undefined;

  constructor(entries?: Iterable<readonly [string, Value]>) {
    super();
    if (entries !== undefined) for (const [key, value] of entries) this.set(key, value);
  }

  override get(key: string): Value | undefined {
    return super.get(key.length > HASHED_LENGTH_MAX ? digestOf(key) : key);
  }

  override has(key: string): boolean {
    return super.has(key.length > HASHED_LENGTH_MAX ? digestOf(key) : key);
  }

  override set(key: string, value: Value): this {
    if (key.length <= HASHED_LENGTH_MAX) return super.set(key, value);
    const digest = digestOf(key);
    this.#long ??= new Map();
    this.#long.set(digest, key);
    return super.set(digest, value);
  }

  override delete(key: string): boolean {
    const stored = key.length > HASHED_LENGTH_MAX ? digestOf(key) : key;
    this.#long?.delete(stored);
    return super.delete(stored);
  }

  override clear(): void {
    this.#long = undefined;
    super.clear();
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
  /** Each text under itself, or under its digest. */
  readonly #texts = new Map<string, string>();

  constructor(texts?: Iterable<string>) {
    if (texts !== undefined) for (const text of texts) this.add(text);
  }

  get size(): number {
    return this.#texts.size;
  }

  has(text: string): boolean {
    return this.#texts.has(text.length > HASHED_LENGTH_MAX ? digestOf(text) : text);
  }

  add(text: string): this {
    this.#texts.set(text.length > HASHED_LENGTH_MAX ? digestOf(text) : text, text);
    return this;
  }

  delete(text: string): boolean {
    return this.#texts.delete(text.length > HASHED_LENGTH_MAX ? digestOf(text) : text);
  }

  clear(): void {
    this.#texts.clear();
  }

  [Symbol.iterator](): MapIterator<string> {
    return this.#texts.values();
  }
}
