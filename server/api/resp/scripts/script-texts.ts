/** The scripts that a node knows, by the SHA-1 hash of their text. */

import { createHash } from "node:crypto";
import type { ByteString } from "../../../kv/index.ts";
import { TextMap } from "../../../platform/text-map.ts";

/** Beyond these limits, the scripts of a kind that were not used for longest are forgotten. */
export const KEPT_SCRIPTS = { loadedMax: 50_000, evaluatedMax: 5_000, bytesMax: 16 * 1024 * 1024 };
/** Texts whose hash need not be computed again. */
const HASHED_MAX = 500;

/** Scripts in the order of their last use. */
class RecentScripts {
  readonly texts = new Map<string, ByteString>();
  readonly #countMax: number;
  #bytes = 0;

  constructor(countMax: number) {
    this.#countMax = countMax;
  }

  /** Makes this script the newest one, which stays whatever its size. */
  use(sha: string, text: ByteString): void {
    this.delete(sha);
    this.texts.set(sha, text);
    this.#bytes += text.length;
    const { bytesMax } = KEPT_SCRIPTS;
    while (this.texts.size > this.#countMax || (this.#bytes > bytesMax && this.texts.size > 1)) {
      const [oldest = sha] = this.texts.keys();
      this.delete(oldest);
    }
  }

  delete(sha: string): void {
    this.#bytes -= this.texts.get(sha)?.length ?? 0;
    this.texts.delete(sha);
  }
}

export class ScriptTexts {
  #evaluated = new RecentScripts(KEPT_SCRIPTS.evaluatedMax);
  /** A program relies on what it has loaded, so the scripts of EVAL must not push these out. */
  #loaded = new RecentScripts(KEPT_SCRIPTS.loadedMax);
  readonly #hashes = new TextMap<string>();
  /** The script that was used last. Calls of one script come in a row. */
  #newest: { readonly sha: string; readonly text: ByteString } | undefined;

  /** For EVAL. Returns the hash of the text. */
  add(text: ByteString): string {
    const sha = this.#hashOf(text);
    if (!this.has(sha)) this.#use(this.#evaluated, sha, text);
    return sha;
  }

  /** For SCRIPT LOAD. Returns the hash of the text. */
  load(text: ByteString): string {
    const sha = this.#hashOf(text);
    this.#evaluated.delete(sha);
    this.#use(this.#loaded, sha, text);
    return sha;
  }

  #use(scripts: RecentScripts, sha: string, text: ByteString): void {
    scripts.use(sha, text);
    this.#newest = { sha, text };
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
    if (sha === this.#newest?.sha) return true;
    const lower = sha.toLowerCase();
    return this.#loaded.texts.has(lower) || this.#evaluated.texts.has(lower);
  }

  find(sha: string): ByteString | undefined {
    if (sha === this.#newest?.sha) return this.#newest.text;
    const lower = sha.toLowerCase();
    const scripts = this.#loaded.texts.has(lower) ? this.#loaded : this.#evaluated;
    const text = scripts.texts.get(lower);
    if (text !== undefined) this.#use(scripts, lower, text);
    return text;
  }

  get size(): number {
    return this.#loaded.texts.size + this.#evaluated.texts.size;
  }

  clear(): void {
    this.#evaluated = new RecentScripts(KEPT_SCRIPTS.evaluatedMax);
    this.#loaded = new RecentScripts(KEPT_SCRIPTS.loadedMax);
    this.#newest = undefined;
    this.#hashes.clear();
  }
}
