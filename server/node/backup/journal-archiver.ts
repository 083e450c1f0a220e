/**
 * Writes the journal of a cluster to the place of its backups, one file at a time. It continues
 * where the last file ends, also after a restart, and refuses entries that do not follow.
 */
import {
  entriesIn,
  follows,
  JournalParser,
  journalFile,
  journalName,
  type Position,
  piecesOf,
  positionAt,
  positionOf,
} from "./journal.ts";
import type { Place } from "./place.ts";
import { readBackup } from "./source.ts";

export class JournalArchiver {
  readonly #place: Place;
  readonly #cluster: string;
  /** The position of the last entry in a file. */
  #kept: Position;
  /** The position of the last received entry. */
  #last: Position;
  #runs: Uint8Array[] = [];
  #bytes = 0;

  private constructor(place: Place, cluster: string, kept: Position) {
    this.#place = place;
    this.#cluster = cluster;
    this.#kept = kept;
    this.#last = kept;
  }

  /** Continues after the last entry in the place, or after a newer backup. */
  static async open(place: Place, cluster: string, backupIndex: number): Promise<JournalArchiver> {
    const newest = piecesOf(cluster, await place.list()).at(-1);
    let kept = positionAt(backupIndex);
    if (newest !== undefined) {
      const found = await lastOf(place.addressOf(newest.name));
      if (found !== undefined) kept = found;
    }
    return new JournalArchiver(place, cluster, kept);
  }

  /** The next entries to request are those after this one. */
  get after(): number {
    return this.#last.index;
  }

  /** The size of the entries that are not in a file yet. */
  get bytes(): number {
    return this.#bytes;
  }

  add(run: Uint8Array): void {
    let last = this.#last;
    for (const entry of entriesIn(run)) {
      if (!follows(entry, last)) {
        throw new Error(`entry ${entry.index} does not follow the previous one`);
      }
      last = positionOf(entry);
    }
    if (last === this.#last) return;
    this.#last = last;
    this.#runs.push(run);
    this.#bytes += run.length;
  }

  /** Continues after this backup, because the log no longer has the entries before it. */
  skipTo(backupIndex: number): void {
    if (backupIndex <= this.#last.index) return;
    this.#last = positionAt(backupIndex);
    this.#kept = this.#last;
    this.#forget();
  }

  /** Writes the new entries to a durable file. After a failure it can be repeated. */
  async publish(): Promise<void> {
    if (this.#runs.length === 0) return;
    const runs = [...this.#runs];
    const last = this.#last;
    const { index } = this.#kept;
    const sink = await this.#place.create(journalName(this.#cluster, index));
    try {
      for (const bytes of journalFile(this.#cluster, index, runs)) await sink.write(bytes);
      await sink.publish();
    } catch (error) {
      await sink.abandon();
      throw error;
    }
    this.#kept = last;
    this.#forget();
  }

  #forget(): void {
    this.#runs = [];
    this.#bytes = 0;
  }
}

async function lastOf(address: string): Promise<Position | undefined> {
  let last: Position | undefined;
  const parser = new JournalParser(address, (entries) => {
    const entry = entries.at(-1);
    if (entry !== undefined) last = positionOf(entry);
  });
  for await (const piece of readBackup(address)) parser.feed(piece);
  parser.end();
  return last;
}
