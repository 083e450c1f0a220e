/**
 * Scans the records of a store together with the changes of a draft.
 *
 * A scan remembers each long run of records that the changes hide, and later scans jump over it.
 * Otherwise, a thousand pops would cost half a million visits.
 */
import { keyBehind } from "../collections/element-key.ts";
import { rangeOf, textOf } from "../store/byte-range.ts";
import type { ByteString } from "../store/record.ts";
import type { KeyRange, RecordView, StoredRecord, Visit } from "../store/record-store.ts";
import { type ChangeNode, firstAdded, lastAdded, type TextRange } from "./change-tree.ts";
import type { DraftChanges } from "./draft-changes.ts";

/** Passing fewer records costs less than beginning another scan. */
const JUMPED_MIN = 8;

/** From each of these changes up to the other one, every record of the store is hidden. */
type Jumps = Map<ChangeNode, ChangeNode>;

export class MergedScan {
  readonly #base: Pick<RecordView, "scan">;
  readonly #changes: DraftChanges;
  readonly #forward: Jumps = new Map();
  readonly #backward: Jumps = new Map();

  constructor(base: Pick<RecordView, "scan">, changes: DraftChanges) {
    this.#base = base;
    this.#changes = changes;
  }

  /** `visitStored` gets the records of the store, and `visit` those of the draft. */
  scan(range: KeyRange, visitStored: Visit, visit: Visit): void {
    const { tree } = this.#changes;
    const { start, end } = textRangeOf(range);
    const isReverse = range.reverse === true;
    let next = isReverse ? lastAdded(tree, end) : firstAdded(tree, start, false);
    let isOver = false;
    const visitAddedUpTo = (bound: ByteString | undefined): void => {
      while (!isOver && next?.record !== undefined) {
        const { key } = next;
        if (bound !== undefined && (isReverse ? key < bound : key >= bound)) return;
        isOver = !visit(next.record);
        if (!isOver) next = isReverse ? lastAdded(tree, key) : firstAdded(tree, key, true);
      }
    };
    this.#scanUnchanged(range, { start, end }, (stored, key) => {
      visitAddedUpTo(key);
      isOver ||= !visitStored(stored);
      return !isOver;
    });
    visitAddedUpTo(isReverse ? start : end);
  }

  #scanUnchanged(
    range: KeyRange,
    { start, end }: TextRange,
    visit: (stored: StoredRecord, key: ByteString) => boolean,
  ): void {
    const isReverse = range.reverse === true;
    const jumps = isReverse ? this.#backward : this.#forward;
    let run: ChangeNode[] = [];
    let hasJumped = false;
    let target: ChangeNode | undefined;
    const endRun = (): void => {
      const last = run.pop();
      if (last === undefined) return;
      if (hasJumped || run.length >= JUMPED_MIN) for (const one of run) jumps.set(one, last);
      run = [];
      hasJumped = false;
    };
    const pass = (stored: StoredRecord): boolean => {
      const key = textOf(stored.key);
      const change = this.#changes.find(key);
      if (change === undefined) {
        endRun();
        return visit(stored, key);
      }
      run.push(change);
      target = jumps.get(change);
      return target === undefined;
    };
    this.#base.scan(range, pass);
    while (target !== undefined) {
      const { key } = target;
      run.push(target);
      hasJumped = true;
      target = jumps.get(target);
      if (target !== undefined) continue;
      // An engine need not take an empty range.
      if (isReverse ? key <= start : end !== undefined && `${key}\0` >= end) break;
      const rest = isReverse
        ? { start: range.start, end: rangeOf(key), reverse: true }
        : { start: keyBehind(rangeOf(key)), end: range.end, reverse: false };
      this.#base.scan(rest, pass);
    }
    endRun();
  }
}

export function textRangeOf({ start, end }: KeyRange): TextRange {
  return { start: textOf(start), end: end && textOf(end) };
}
