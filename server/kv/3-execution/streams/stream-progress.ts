/**
 * Computes a group's `entries-read`, counted over all entries ever added, and from that its lag. As
 * in Redis, both are unknown after entries were deleted ahead of the group.
 */
import type { EntryId } from "../../2-commands/command/stream-operation.ts";
import { ZERO_ID } from "../formats/stream-id.ts";
import type { GroupState, StreamState } from "../formats/stream-records.ts";

export interface Progressing extends Pick<StreamState, "added" | "deleted" | "last"> {
  /** The number of entries. */
  readonly length: number;
  /** The id of the oldest entry. */
  readonly first: EntryId;
}

/** Whether an entry with this id or a higher one was deleted. */
function hasGaps({ length, deleted }: Progressing, id: EntryId): boolean {
  return length > 0 && deleted !== ZERO_ID && id <= deleted;
}

/** Whether all entries follow this id, without a gap between them. */
export function isBeforeAll({ length, first, deleted }: Progressing, id: EntryId): boolean {
  return length === 0 || (id < first && deleted < first);
}

/** Returns how many entries were ever added up to this id; undefined if that is unknown. */
function readUpTo(stream: Progressing, id: EntryId): number | undefined {
  const { added, length, last, first, deleted } = stream;
  if (added === 0) return 0;
  if (length === 0 && id <= last) return added;
  if (id === last) return added;
  if (id > last) return undefined;
  if (deleted !== ZERO_ID && deleted >= first) return undefined;
  if (id < first) return added - length;
  return id === first ? added - length + 1 : undefined;
}

/** Returns a group's number of read entries after it gets the entry `id`. */
export function readWith(
  stream: Progressing,
  read: number | undefined,
  id: EntryId,
): number | undefined {
  if (read !== undefined && !hasGaps(stream, id)) return read + 1;
  return stream.added === 0 ? read : readUpTo(stream, id);
}

/** Returns how many entries a group has not read. */
export function lagOf(
  stream: Progressing,
  { read, last }: Pick<GroupState, "last" | "read">,
): number | undefined {
  // The counter of the group knows nothing of entries that were trimmed.
  if (isBeforeAll(stream, last)) return stream.length;
  const known = read !== undefined && !hasGaps(stream, last) ? read : readUpTo(stream, last);
  return known === undefined ? undefined : stream.added - known;
}
