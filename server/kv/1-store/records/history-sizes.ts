/**
 * Tracks the size of the history in parts, to find the revision up to which it must be compacted.
 */
import { assert } from "../../../../raft/index.ts";

const PART_BYTES = 64 * 1024;

export interface HistoryPart {
  readonly firstRevision: number;
  bytes: number;
}

export class HistorySizes {
  /** Sorted from the oldest. */
  readonly #parts: HistoryPart[];
  #total = 0;

  constructor(parts: readonly HistoryPart[] = []) {
    this.#parts = parts.map((part) => ({ ...part }));
    for (const { bytes } of parts) this.#total += bytes;
  }

  get parts(): readonly HistoryPart[] {
    return this.#parts;
  }

  get total(): number {
    return this.#total;
  }

  add(revision: number, bytes: number): void {
    let part = this.#parts.at(-1);
    if (part === undefined || (part.bytes >= PART_BYTES && part.firstRevision < revision)) {
      part = { firstRevision: revision, bytes: 0 };
      this.#parts.push(part);
    }
    part.bytes += bytes;
    this.#total += bytes;
  }

  /** Subtracts a change that was replaced by another change of the same revision. */
  takeBack(bytes: number): void {
    const part = this.#parts.at(-1);
    assert(part !== undefined, "what is taken back was counted");
    part.bytes -= bytes;
    this.#total -= bytes;
  }

  /** Subtracts the oldest change, which was trimmed. */
  pass(revision: number, bytes: number): void {
    while ((this.#parts[1]?.firstRevision ?? Number.POSITIVE_INFINITY) <= revision) {
      this.#parts.shift();
    }
    const [part] = this.#parts;
    assert(part !== undefined, "what is trimmed was counted");
    part.bytes -= bytes;
    this.#total -= bytes;
  }

  /**
   * Returns the oldest revision after which at most this many bytes followed; `last` if the newest
   * part alone is larger.
   */
  revisionBefore(bytes: number, last: number): number {
    let sum = 0;
    for (let index = this.#parts.length - 1; index >= 0; index -= 1) {
      sum += this.#parts[index]?.bytes ?? 0;
      if (sum <= bytes) continue;
      const next = this.#parts[index + 1];
      return next === undefined ? last : next.firstRevision - 1;
    }
    return 0;
  }
}
