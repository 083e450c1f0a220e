/**
 * The steps of a draft, encoded for the log. Each step is encoded once, and the draft executes the
 * step that it decodes from these bytes, so that the draft cannot diverge from the replicas.
 */

import type { ByteRange, Bytes } from "../../1-store/bytes/byte-range.ts";
import { FieldReader, FieldWriter } from "../../1-store/bytes/bytes.ts";
import type { Step } from "../../2-commands/command/operation.ts";
import { LEVEL_FLAGS } from "../../2-commands/command/operation-encodings.ts";
import { type EncodedSteps, STEP } from "../../2-commands/command/transaction-codec.ts";
import { levelFlagsOf } from "../../2-commands/command/wide-command.ts";

const CAPACITY_MIN = 1_024;
const CAPACITY_MAX = 64 * 1_024;

/** Consecutive drafts have similar sizes, and each growth of the buffer costs an allocation. */
let lastLength = 0;

export class DraftSteps implements EncodedSteps {
  count = 0;
  levelFlags = 0;
  readonly #writer = new FieldWriter(Math.min(CAPACITY_MIN + 2 * lastLength, CAPACITY_MAX));
  readonly #reader = new FieldReader();
  /** The size of the added steps. A step that is written but not yet added may follow them. */
  #length = 0;
  #kept = { count: 0, levelFlags: 0, length: 0 };

  constructor() {
    this.#reader.isOfLevel6 = true;
    this.#reader.isOfLevel8 = true;
  }

  get bytes(): ByteRange {
    lastLength = this.#length;
    this.#writer.truncate(this.#length);
    return this.#writer.since(0);
  }

  /** The position of the next step. */
  get offset(): number {
    return this.#length;
  }

  /** Encodes the next step, and returns its size. */
  write(step: Step<Bytes>): number {
    const writer = this.#writer;
    writer.truncate(this.#length);
    writer.isOfLevel6 = false;
    writer.hasLongKeys = false;
    STEP.write(writer, step);
    return writer.length - this.#length;
  }

  /** Returns a step as replicas would read it. Its bytes are valid until the next `write`. */
  read(offset: number): Step {
    const { bytes, from, to } = this.#writer.since(offset);
    this.#reader.reset(bytes, from, to);
    return STEP.read(this.#reader);
  }

  /** Adds the step that was written last. Returns its size. */
  add(step: Step<Bytes>): number {
    const { length, isOfLevel6, hasLongKeys } = this.#writer;
    const size = length - this.#length;
    this.#length = length;
    this.count += 1;
    this.levelFlags |= levelFlagsOf(step) | (isOfLevel6 ? LEVEL_FLAGS[6] : 0);
    if (hasLongKeys) this.levelFlags |= LEVEL_FLAGS[8];
    return size;
  }

  keep(): void {
    this.#kept = { count: this.count, levelFlags: this.levelFlags, length: this.#length };
  }

  undo(): void {
    this.count = this.#kept.count;
    this.levelFlags = this.#kept.levelFlags;
    this.#length = this.#kept.length;
  }
}
