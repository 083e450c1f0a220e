/**
 * Reads the history in portions. A portion may end within a revision, because a transaction can
 * change a million keys.
 */
import { type ByteRange, copyOf, type KvReader, type RecordChange } from "../../kv/index.ts";

export interface Place {
  /** All changes up to this revision have been read. */
  readonly revision: number;
  /** The key of the last change that was read of the next revision, if any. */
  readonly behind?: ByteRange | undefined;
}

export interface HistoryVisitor {
  /** Returns the length of the encoded change. It must be read at once. */
  change(change: RecordChange): number;
  /** Whether the portion ends before this change, with which the next portion then begins. */
  readonly endsBefore?: ((change: RecordChange) => boolean) | undefined;
  /** All changes of a revision have been visited. */
  endRevision(revision: number): void;
}

/** The limits of one portion, which takes a few hundred microseconds. */
const CHANGES_PER_PORTION = 500;
const LENGTH_PER_PORTION = 64 * 1024;

/**
 * Continues from a place that is not below the compacted revision. At the end, the returned place
 * is at the reader's revision.
 */
export function readOn(
  reader: Pick<KvReader, "revision" | "changesAfter">,
  from: Place,
  visitor: HistoryVisitor,
): Place {
  let current = from.behind === undefined ? undefined : from.revision + 1;
  let last = from.behind;
  let isFull = false;
  let next: Place | undefined;
  let changesLeft = CHANGES_PER_PORTION;
  let lengthLeft = LENGTH_PER_PORTION;
  const visit = (change: RecordChange): boolean => {
    const isWithin = change.revision === current;
    if (!isWithin && current !== undefined) visitor.endRevision(current);
    if (isFull || visitor.endsBefore?.(change) === true) {
      next = { revision: change.revision - 1, behind: isWithin ? last : undefined };
      return false;
    }
    current = change.revision;
    changesLeft -= 1;
    lengthLeft -= visitor.change(change);
    isFull = changesLeft <= 0 || lengthLeft <= 0;
    if (isFull || visitor.endsBefore !== undefined) last = copyOf(change.key);
    return true;
  };
  reader.changesAfter(from.revision, visit, { behind: from.behind });
  if (next !== undefined) return next;
  if (current !== undefined) visitor.endRevision(current);
  return { revision: reader.revision };
}
