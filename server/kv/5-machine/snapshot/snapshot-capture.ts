/**
 * The state that is pinned for a snapshot of the replica. Unlike a backup, a snapshot is not given
 * up when writes leave too many old versions, because only a snapshot shortens the log. Instead it
 * reports `isBehind`, and the replica throttles writes (server/replica/snapshots/write-pace.ts).
 */
import type { HeldState } from "../../4-read-only/reader/reader.ts";

/** Half a minute by default. Ticks do not count while the node is in long work. */
const STUCK_TICKS = 3_000;

export interface CaptureSizes {
  /** About how much the snapshot has to write. */
  readonly stateBytes: number;
  /** By how much the old versions may grow until the snapshot is complete. */
  readonly roomBytes: number;
  /** By how much the old versions can grow before the node's memory is in danger. */
  readonly spareBytes: number;
  /** Returns a measure of the size of all old versions. Only its differences are used. */
  readonly oldBytes: () => number;
}

export class SnapshotCapture implements HeldState {
  readonly summary: Uint8Array;
  readonly #held: HeldState;
  readonly #sizes: CaptureSizes;
  /** The lowest `oldBytes` so far. It may fall while an earlier snapshot's versions are removed. */
  #leastOldBytes: number;
  #writtenBytes = 0;
  #idleTicks = 0;

  constructor(held: HeldState, sizes: CaptureSizes) {
    this.summary = held.summary;
    this.#held = held;
    this.#sizes = sizes;
    this.#leastOldBytes = sizes.oldBytes();
  }

  /** Writes get half of the room at once, and the other half as the snapshot advances. */
  get isBehind(): boolean {
    const { stateBytes, spareBytes, oldBytes } = this.#sizes;
    const roomBytes = Math.min(this.#sizes.roomBytes, spareBytes);
    const progress = Math.min(1, this.#writtenBytes / Math.max(1, stateBytes));
    return oldBytes() - this.#leastOldBytes > (roomBytes * (1 + progress)) / 2;
  }

  get isShortOfMemory(): boolean {
    const { spareBytes, oldBytes } = this.#sizes;
    return oldBytes() - this.#leastOldBytes > spareBytes / 2 && this.isBehind;
  }

  *chunks(): IterableIterator<Uint8Array> {
    for (const chunk of this.#held.chunks()) {
      this.#writtenBytes += chunk.length;
      this.#idleTicks = 0;
      yield chunk;
    }
  }

  /** A snapshot whose file hangs must neither fill the memory nor slow the writes down for ever. */
  tick(): void {
    this.#leastOldBytes = Math.min(this.#leastOldBytes, this.#sizes.oldBytes());
    if (this.isBehind && ++this.#idleTicks > STUCK_TICKS) {
      this.giveUp("the disk took no more of the snapshot");
    }
  }

  giveUp(reason: string): void {
    this.#held.giveUp(reason);
  }

  release(): void {
    this.#held.release();
  }
}
