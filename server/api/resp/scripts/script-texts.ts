/** The scripts that a node knows, by the SHA-1 hash of their text. */

import { createHash } from "node:crypto";
import type { ByteString } from "../../../kv/index.ts";
import { TextMap } from "../../../platform/text-map.ts";
import { ownCopyOf } from "../wire/own-copy.ts";

/** Beyond these limits, the scripts of a kind that were not used for longest are forgotten. */
export const KEPT_SCRIPTS = { loadedMax: 50_000, evaluatedMax: 5_000, bytesMax: 16 * 1024 * 1024 };
/** The size of the texts whose hash need not be computed again, with an overhead for each. */
const HASHED_BYTES_MAX = 2 * 1024 * 1024;
const HASHED_OVERHEAD_BYTES = 1024;

/** Neither string is a slice of a request, which would keep the whole request in memory. */
interface Script {
  readonly sha: string;
  readonly text: ByteString;
}

/** Scripts in the order of their last use. */
class RecentScripts {
  readonly bySha = new Map<string, Script>();
  evictions = 0;
  readonly #countMax: number;
  #bytes = 0;

  constructor(countMax: number) {
    this.#countMax = countMax;
  }

  /** Makes this script the newest one, which stays whatever its size. */
  use(script: Script): void {
    this.delete(script.sha);
    this.bySha.set(script.sha, script);
    this.#bytes += script.text.length;
    const { bytesMax } = KEPT_SCRIPTS;
    while (this.bySha.size > this.#countMax || (this.#bytes > bytesMax && this.bySha.size > 1)) {
      const [oldest = script.sha] = this.bySha.keys();
      this.delete(oldest);
      this.evictions += 1;
    }
  }

  delete(sha: string): void {
    this.#bytes -= this.bySha.get(sha)?.text.length ?? 0;
    this.bySha.delete(sha);
  }
}

export class ScriptTexts {
  #evaluated = new RecentScripts(KEPT_SCRIPTS.evaluatedMax);
  /** A program relies on what it has loaded, so the scripts of EVAL must not push these out. */
  #loaded = new RecentScripts(KEPT_SCRIPTS.loadedMax);
  readonly #hashed = new TextMap<Script>();
  #hashedBytes = 0;
  /** The script that was used last. Calls of one script come in a row. */
  #newest: Script | undefined;

  /** Since the last SCRIPT FLUSH. */
  get evictions(): number {
    return this.#evaluated.evictions + this.#loaded.evictions;
  }

  /** For EVAL. Returns the hash of the text. */
  add(text: ByteString): string {
    const script = this.#scriptOf(text);
    if (!this.has(script.sha)) this.#use(this.#evaluated, script);
    return script.sha;
  }

  /** For SCRIPT LOAD. Returns the hash of the text. */
  load(text: ByteString): string {
    const script = this.#scriptOf(text);
    this.#evaluated.delete(script.sha);
    this.#use(this.#loaded, script);
    return script.sha;
  }

  #use(scripts: RecentScripts, script: Script): void {
    scripts.use(script);
    this.#newest = script;
  }

  #scriptOf(text: ByteString): Script {
    const known = this.#hashed.get(text);
    if (known !== undefined) return known;
    const script = {
      sha: createHash("sha1").update(text, "latin1").digest("hex"),
      text: ownCopyOf(text),
    };
    if (this.#hashedBytes >= HASHED_BYTES_MAX) this.#forgetHashes();
    this.#hashed.set(script.text, script);
    this.#hashedBytes += HASHED_OVERHEAD_BYTES + text.length;
    return script;
  }

  #forgetHashes(): void {
    this.#hashed.clear();
    this.#hashedBytes = 0;
  }

  has(sha: string): boolean {
    if (sha === this.#newest?.sha) return true;
    const lower = sha.toLowerCase();
    return this.#loaded.bySha.has(lower) || this.#evaluated.bySha.has(lower);
  }

  find(sha: string): ByteString | undefined {
    if (sha === this.#newest?.sha) return this.#newest.text;
    const lower = sha.toLowerCase();
    const scripts = this.#loaded.bySha.has(lower) ? this.#loaded : this.#evaluated;
    const script = scripts.bySha.get(lower);
    if (script !== undefined) this.#use(scripts, script);
    return script?.text;
  }

  get size(): number {
    return this.#loaded.bySha.size + this.#evaluated.bySha.size;
  }

  clear(): void {
    this.#evaluated = new RecentScripts(KEPT_SCRIPTS.evaluatedMax);
    this.#loaded = new RecentScripts(KEPT_SCRIPTS.loadedMax);
    this.#newest = undefined;
    this.#forgetHashes();
  }
}
