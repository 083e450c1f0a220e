/** The parts of a long command, put together a second time from what the log has. */

import { textOf } from "../../../../server/kv/1-store/bytes/byte-range.ts";
import type { Part } from "../../../../server/kv/2-commands/command/wide-command.ts";
import { require } from "../checks/violation.ts";

/** More than a snapshot needs for a part besides its bytes. */
const PART_BYTES = 100;

export class PlainStaging {
  #parts: string[] = [];
  #heaviestBytes = 0;

  get hasParts(): boolean {
    return this.#parts.length > 0;
  }

  get partCount(): number {
    return this.#parts.length;
  }

  /** No snapshot needs more for staged parts. */
  get heaviestBytes(): number {
    return this.#heaviestBytes;
  }

  drop(): void {
    this.#parts = [];
  }

  /** Returns the whole command if this is its last part. A leader never leaves a part out. */
  add({ offset, length, bytes }: Part): Uint8Array | undefined {
    if (offset === 0) this.drop();
    const before = this.#parts.join("");
    require(offset === before.length, () => `a part at ${offset} follows ${before.length} bytes`);
    const whole = before + textOf(bytes);
    if (whole.length >= length) {
      this.drop();
      return Buffer.from(whole, "latin1");
    }
    this.#parts.push(textOf(bytes));
    const weight = whole.length + this.#parts.length * PART_BYTES;
    this.#heaviestBytes = Math.max(this.#heaviestBytes, weight);
    return undefined;
  }
}
