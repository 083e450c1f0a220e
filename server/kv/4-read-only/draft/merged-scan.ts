/**
 * Scans the records of the base store, merged with the changes of a draft.
 *
 * A scan remembers the stretches in which all records were hidden by changes, and later scans jump
 * over those stretches. Otherwise, a thousand pops would cost half a million visits.
 */
import { TextMap } from "../../../platform/text-map.ts";
import { pooledRangeOf, recentTextOf } from "../../1-store/bytes/byte-range.ts";
import { keyIn } from "../../1-store/records/database.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import type {
  KeyRange,
  RecordView,
  StoredRecord,
  Visit,
} from "../../1-store/records/record-store.ts";
import { firstAdded, lastAdded, type TextRange, unchangedPart } from "./change-tree.ts";
import type { DraftChanges } from "./draft-changes.ts";

/** Visiting fewer records than this is cheaper than beginning a new scan. */
const JUMPED_MIN = 8;

/** Maps a bound to a later one. Between the two, the draft hides every record of the base store. */
type Jumps = Map<ByteString, ByteString>;

export class MergedScan {
  readonly #base: Pick<RecordView, "scan">;
  readonly #changes: DraftChanges;
  readonly #forward: Jumps = new TextMap();
  readonly #backward: Jumps = new TextMap();

  constructor(base: Pick<RecordView, "scan">, changes: DraftChanges) {
    this.#base = base;
    this.#changes = changes;
  }

  /** `visitStored` gets the records of the base store, and `visit` those of the draft. */
  scan(range: KeyRange, visitStored: Visit, visit: Visit): void {
    const texts = textRangeOf(range);
    const tree = this.#changes.treeFor(texts);
    const isReverse = range.reverse === true;
    let next = isReverse ? lastAdded(tree, texts.end) : firstAdded(tree, texts.start, false);
    let isOver = false;
    const visitAddedUpTo = (bound: ByteString): boolean => {
      while (!isOver && next?.record !== undefined) {
        const { key } = next;
        if (isReverse ? key < bound : key >= bound) break;
        isOver = !visit(next.record);
        // A visitor that reads another range may have rotated the tree.
        const root = this.#changes.tree;
        if (!isOver) next = isReverse ? lastAdded(root, key) : firstAdded(root, key, true);
      }
      return !isOver;
    };
    this.#scanUnchanged(range, texts, visitAddedUpTo, (stored) => {
      isOver ||= !visitStored(stored);
      return !isOver;
    });
    visitAddedUpTo(isReverse ? texts.start : texts.end);
  }

  #scanUnchanged(
    range: KeyRange,
    { start, end }: TextRange,
    goesOnAt: (bound: ByteString) => boolean,
    visit: Visit,
  ): void {
    const reverse = range.reverse === true;
    const jumps = reverse ? this.#backward : this.#forward;
    const first = reverse ? end : start;
    // The bounds and hidden keys since the last unchanged record.
    let passed: ByteString[] = [];
    let isWorthJump = true;
    const arriveAt = (bound: ByteString): void => {
      if (!isWorthJump && passed.length < JUMPED_MIN) return;
      for (const one of passed) if (one !== bound) jumps.set(one, bound);
    };
    let next: ByteString | undefined = first;
    let unchanged = 0;
    const pass = (stored: StoredRecord): boolean => {
      const key = recentTextOf(stored.key);
      if (this.#changes.find(key) !== undefined) {
        unchanged = 0;
        passed.push(key);
        next = jumps.get(key);
        return next === undefined;
      }
      if (passed.length > 0) {
        arriveAt(reverse ? `${key}\0` : key);
        passed = [];
        isWorthJump = false;
      }
      if (!goesOnAt(key) || !visit(stored)) return false;
      // `#scanToChange` needs an end, and an open range has no end that a store would accept.
      if (range.end !== undefined) unchanged += 1;
      if (unchanged === JUMPED_MIN) next = reverse ? key : `${key}\0`;
      return next === undefined;
    };
    while (next !== undefined) {
      const bound: ByteString = next;
      // An engine may reject an empty range.
      const isBeyond = reverse ? bound <= start : bound >= end;
      isWorthJump = true;
      if (isBeyond) break;
      if (unchanged === JUMPED_MIN) {
        unchanged = 0;
        next = this.#scanToChange(
          reverse ? { start, end: bound } : { start: bound, end },
          reverse,
          visit,
        );
        continue;
      }
      passed.push(bound);
      next = jumps.get(bound);
      if (next !== undefined) continue;
      // After a push, the end of a list is in the draft, and the store need not be searched.
      if (!goesOnAt(bound)) {
        arriveAt(bound);
        return;
      }
      this.#base.scan(bound === first ? range : restOf(range, bound), pass);
    }
    arriveAt(next ?? (reverse ? start : end));
  }

  /**
   * Scans the base store up to the next change, without decoding keys. Returns the bound at which
   * to continue, or undefined if the visitor ended the scan.
   */
  #scanToChange(rest: TextRange, reverse: boolean, visit: Visit): ByteString | undefined {
    const { start, end } = unchangedPart(this.#changes.tree, rest, reverse);
    let goesOn = true;
    if (start < end) {
      this.#base.scan(
        { start: pooledRangeOf(start), end: pooledRangeOf(end), reverse },
        (stored) => {
          goesOn = visit(stored);
          return goesOn;
        },
      );
    }
    return goesOn ? (reverse ? start : end) : undefined;
  }
}

function restOf({ start, end, reverse = false }: KeyRange, bound: ByteString): KeyRange {
  return reverse
    ? { start, end: pooledRangeOf(bound), reverse }
    : { start: pooledRangeOf(bound), end, reverse };
}

export function textRangeOf({ start, end }: KeyRange): TextRange {
  const behind = end === undefined ? keyIn((start.database ?? 0) + 1, "") : recentTextOf(end);
  return { start: recentTextOf(start), end: behind };
}
