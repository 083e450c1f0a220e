/**
 * Reads entries of the log for programs that store them elsewhere, such as the journal of a backup.
 * Only applied entries are returned, because they cannot be replaced. The newest are in memory and
 * older ones on the disk; those that a snapshot covers are removed after a while.
 */
import type { Entry, LogIndex, RaftNode } from "../../../raft/index.ts";
import type { Storage } from "../../../storage/index.ts";

/** The maximum size of one answer, unless its first entry is larger. */
const ANSWER_BYTES_MAX = 1024 * 1024;

export type AppliedEntries = readonly Entry[] | "compacted";

export function appliedEntries(
  node: Pick<RaftNode, "entry" | "status">,
  storage: Pick<Storage, "readEntries">,
  from: LogIndex,
  done: (entries: AppliedEntries) => void,
): void {
  const { appliedIndex } = node.status();
  const inMemory = run(from, appliedIndex, (index) => node.entry(index));
  if (from > appliedIndex || inMemory.length > 0) {
    done(inMemory);
    return;
  }
  storage.readEntries(from, (read) => {
    const entries = run(from, appliedIndex, (index) => read[index - from]);
    done(entries.length === 0 ? "compacted" : entries);
  });
}

function run(
  from: LogIndex,
  last: LogIndex,
  entryAt: (index: LogIndex) => Entry | undefined,
): readonly Entry[] {
  const entries: Entry[] = [];
  let bytes = 0;
  for (let index = from; index <= last && bytes < ANSWER_BYTES_MAX; index += 1) {
    const entry = entryAt(index);
    if (entry?.encoded === undefined) break;
    entries.push(entry);
    bytes += entry.encoded.length;
  }
  return entries;
}
