/** The scripts that a node knows, by the SHA-1 hash of their text. */
import { createHash } from "node:crypto";
import type { ByteString } from "../../../kv/index.ts";

/** Beyond these limits, the scripts that were not used for the longest time are forgotten. */
const SCRIPTS_MAX = 5_000;
const BYTES_MAX = 16 * 1024 * 1024;
/** Texts whose hash need not be computed again. */
const HASHED_MAX = 500;

export class ScriptTexts {
  readonly #texts = new Map<string, ByteString>();
  readonly #hashes = new Map<ByteString, string>();
  #bytes = 0;
  /** The last one in `#texts`. Calls of one script come in a row. */
  #newest: { readonly sha: string; readonly text: ByteString } | undefined;

  /** Returns its hash. */
  add(text: ByteString): string {
    const sha = this.#hashOf(text);
    if (this.#texts.has(sha)) return sha;
    this.#texts.set(sha, text);
    this.#newest = { sha, text };
    this.#bytes += text.length;
    for (const [oldest, { length }] of this.#texts) {
      if (this.#texts.size <= SCRIPTS_MAX && this.#bytes <= BYTES_MAX) break;
      if (oldest === sha) break;
      this.#texts.delete(oldest);
      this.#bytes -= length;
    }
    return sha;
  }

  #hashOf(text: ByteString): string {
    const known = this.#hashes.get(text);
    if (known !== undefined) return known;
    const sha = createHash("sha1").update(text, "latin1").digest("hex");
    if (this.#hashes.size >= HASHED_MAX) this.#hashes.clear();
    this.#hashes.set(text, sha);
    return sha;
  }

  has(sha: string): boolean {
    return sha === this.#newest?.sha || this.#texts.has(sha.toLowerCase());
  }

  find(sha: string): ByteString | undefined {
    if (sha === this.#newest?.sha) return this.#newest.text;
    const lower = sha.toLowerCase();
    const text = this.#texts.get(lower);
    if (text === undefined) return undefined;
    this.#texts.delete(lower);
    this.#texts.set(lower, text);
    this.#newest = { sha: lower, text };
    return text;
  }

  get size(): number {
    return this.#texts.size;
  }

  clear(): void {
    this.#texts.clear();
    this.#newest = undefined;
    this.#hashes.clear();
    this.#bytes = 0;
  }
}
