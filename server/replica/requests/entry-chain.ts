/**
 * Encodes new entries. Each contains the term and the checksum of the previous one, so that the log
 * is a single chain across segments, members and snapshots.
 *
 * Invariant: the tail identifies the newest entry in this node's log.
 */
import type { Entry, RestoredState, SnapshotMetadata } from "../../../raft/index.ts";
import { encodeEntry, entryChecksum } from "../../../storage/index.ts";

export class EntryChain {
  #tail: { readonly term: number; readonly checksum: number };

  constructor({ entries, snapshot }: RestoredState) {
    const last = entries[entries.length - 1];
    this.#tail =
      last !== undefined && last.index > (snapshot?.index ?? 0)
        ? { term: last.term, checksum: entryChecksum(last) }
        : { term: snapshot?.term ?? 0, checksum: snapshot?.entryChecksum ?? 0 };
  }

  /** Entries from a leader are already encoded, and stay unchanged. */
  append(entries: readonly Entry[]): void {
    for (const entry of entries) {
      if (entry.encoded === undefined) encodeEntry(entry, this.#tail);
      this.#tail = { term: entry.term, checksum: entryChecksum(entry) };
    }
  }

  /** Restarts the chain after an installed snapshot. */
  restart(snapshot: SnapshotMetadata): void {
    this.#tail = { term: snapshot.term, checksum: snapshot.entryChecksum };
  }
}
