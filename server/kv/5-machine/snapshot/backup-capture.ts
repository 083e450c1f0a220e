/**
 * The state that is pinned for a backup. A client decides how fast a backup is read, so writes
 * never wait for one, and it is given up when it pins too many old versions. Before that it reports
 * `isBehind`, and gets more of the node's time (server/api/backup-pace.ts).
 */
import type { HeldBackup, HeldState } from "../../4-read-only/reader/reader.ts";

/**
 * The share of its usual room that a backup may pin at its start and at its end without being
 * behind. The ordinary history takes up to a quarter, and the last part is a margin for stalls.
 */
const FIRST_SHARE = 0.3;
const LAST_SHARE = 0.75;
const MIB = 1024 * 1024;

/** The room for the old versions that a backup pins. */
export interface BackupRoom {
  readonly usualBytes: number;
  /** For a backup that stays behind, because its client cannot read any faster. */
  readonly reserveBytes: () => number;
}

export interface BackupSizes extends BackupRoom {
  /** About how much the backup has to write. */
  readonly stateBytes: number;
  readonly pinsMoreThan: (bytes: number) => boolean;
}

export class BackupCapture implements HeldBackup {
  readonly summary: Uint8Array;
  givenUpFor: string | undefined;
  readonly #held: HeldState;
  readonly #sizes: BackupSizes;
  #writtenBytes = 0;

  constructor(held: HeldState, sizes: BackupSizes) {
    this.summary = held.summary;
    this.#held = held;
    this.#sizes = sizes;
  }

  get pinnedBytesMax(): number {
    return this.#sizes.usualBytes + this.#sizes.reserveBytes();
  }

  get isBehind(): boolean {
    const { stateBytes, usualBytes, pinsMoreThan } = this.#sizes;
    const progress = Math.min(1, this.#writtenBytes / Math.max(1, stateBytes));
    return pinsMoreThan(usualBytes * (FIRST_SHARE + progress * (LAST_SHARE - FIRST_SHARE)));
  }

  *chunks(): IterableIterator<Uint8Array> {
    for (const chunk of this.#held.chunks()) {
      this.#writtenBytes += chunk.length;
      yield chunk;
    }
  }

  giveUpIfOverrun(): void {
    const { pinnedBytesMax } = this;
    if (!this.#sizes.pinsMoreThan(pinnedBytesMax)) return;
    const limit = `${Math.ceil(pinnedBytesMax / MIB)} MiB`;
    this.giveUp(
      `clients wrote too much while the backup was read, and the node keeps only ${limit} of old versions for it; use a closer node, a faster destination or a quieter time`,
    );
  }

  giveUp(reason: string): void {
    this.givenUpFor ??= reason;
    this.#held.giveUp(this.givenUpFor);
  }

  release(): void {
    this.#held.release();
  }
}
