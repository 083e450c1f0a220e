/**
 * Ranges in which an engine has no key. A deleted key stays in the file or in an older layer until
 * the next save. Without these ranges, each pop of a queue would pass over all earlier ones.
 */
import type { TextRange } from "./layer.ts";

/** Each write is compared with all of them. */
const GAPS_MAX = 8;

interface Gap {
  readonly start: string;
  readonly end: string;
}

export class Gaps {
  /** The newest first. */
  #gaps: readonly Gap[] = [];

  /** Returns the range without the gap in which a scan of it would begin. */
  narrow(range: TextRange): TextRange {
    for (const { start, end } of this.#gaps) {
      if (range.reverse) {
        if (start < range.end && range.end <= end) return { ...range, end: start };
      } else if (start <= range.start && range.start < end) return { ...range, start: end };
    }
    return range;
  }

  /** `first` is the first key that a scan of the range found, if any. */
  note({ start, end, reverse }: TextRange, first: string | undefined): void {
    const gap = reverse
      ? { start: first === undefined ? start : `${first}\0`, end }
      : { start, end: first ?? end };
    const others = this.#gaps.filter((one) => one.start < gap.start || one.end > gap.end);
    this.#gaps = [gap, ...others].slice(0, GAPS_MAX);
  }

  written(key: string): void {
    const isHit = ({ start, end }: Gap): boolean => start <= key && key < end;
    if (this.#gaps.some(isHit)) this.#gaps = this.#gaps.filter((gap) => !isHit(gap));
  }
}
