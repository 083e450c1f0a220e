/**
 * Combines changes into messages, one for each revision, so that no watcher sees half a
 * transaction. A long revision is sent in several parts, and only the last one says that the
 * revision is complete.
 */
import type { ChangeText } from "./change-text.ts";
import {
  type Chunk,
  encodeMessage,
  type Format,
  type Json,
  joinSmall,
  lengthOf,
  PART_LENGTH_MAX,
} from "./format.ts";

export class Messages {
  readonly #format: Format;
  #revision = 0;
  #time = 0;
  #changes: Json[] = [];
  #length = 0;
  /** The number of completed parts of this revision. */
  #parts = 0;
  #finished: Chunk[] = [];

  constructor(format: Format) {
    this.#format = format;
  }

  /** Whether a part of a revision is complete, and others will follow. */
  get isWithinRevision(): boolean {
    return this.#parts > 0;
  }

  /** The length of the changes that are in no completed message yet. */
  get openLength(): number {
    return this.#length;
  }

  /** Returns the length of the encoded change. */
  add({ revision, time }: ChangeText, text: Json): number {
    const length = lengthOf(text);
    this.#revision = revision;
    this.#time = time;
    if (this.#length + length > PART_LENGTH_MAX) this.endPart();
    this.#changes.push(text);
    this.#length += length;
    return length;
  }

  /** Another change of the revision will be added, which does not fit into this part. */
  endPart(): void {
    if (this.#changes.length > 0) this.#finish(false);
  }

  /** All changes of the revision were added, if there were any. */
  endRevision(): void {
    if (this.#changes.length > 0) this.#finish(true);
    this.#parts = 0;
  }

  /** Returns the completed messages; undefined if there are none. */
  take(): readonly Chunk[] | undefined {
    if (this.#finished.length === 0) return undefined;
    const messages = joinSmall(this.#finished);
    this.#finished = [];
    return messages;
  }

  #finish(isLast: boolean): void {
    const isWhole = isLast && this.#parts === 0;
    this.#parts += 1;
    const part = isWhole ? "" : `,"part":${this.#parts},"last":${isLast}`;
    const head = `"revision":${this.#revision},"time":${this.#time}${part}`;
    const completed = isLast ? this.#revision : undefined;
    this.#finished.push(...encodeMessage(this.#format, completed, head, this.#changes));
    this.#changes = [];
    this.#length = 0;
  }
}
