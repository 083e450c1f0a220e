/**
 * Checks the segments that a start from a saved state has skipped, as a start without that state
 * would. It reads them in pieces, so that the node serves meanwhile and needs little memory.
 */
import type { LogIndex } from "../../raft/index.ts";
import { isSameEntry } from "../encoding/entry-codec.ts";
import { CorruptionError } from "../errors.ts";
import type { File, FileSystem } from "../file-system/file-system.ts";
import { recordsOf, type SkippedSegment } from "./log-recovery.ts";
import { Replay } from "./log-replay.ts";
import type { LogStart } from "./record-codec.ts";
import { segmentName } from "./segment-header.ts";
import { firstPosition, type ScanPosition, scanPiece } from "./segment-scan.ts";

/** Checking this much takes a few milliseconds. */
const PIECE_BYTES = 256 * 1024;

export interface SkippedLog {
  /** The oldest comes first. */
  readonly segments: readonly SkippedSegment[];
  /** 0 without a snapshot. */
  readonly snapshotIndex: LogIndex;
  /** Set if the log that was read begins after the snapshot, so that entries must lie between. */
  readonly mustReach: LogStart | undefined;
  /** Whether a restart record has made the entries of the skipped segments void. */
  readonly isRestarted: boolean;
}

interface Place {
  readonly fileSystem: FileSystem;
  readonly directory: string;
}

type Done = (error: Error | undefined) => void;

/** A cancelled check ends early, and its outcome means nothing. */
export function checkSkippedLog(
  place: Place,
  log: SkippedLog,
  isCancelled: () => boolean,
  done: Done,
): void {
  new LogCheck(place, log, isCancelled).run(0, done);
}

class LogCheck {
  readonly #place: Place;
  readonly #log: SkippedLog;
  readonly #isCancelled: () => boolean;
  readonly #replay: Replay;
  #buffer = Buffer.alloc(0);

  constructor(place: Place, log: SkippedLog, isCancelled: () => boolean) {
    this.#place = place;
    this.#log = log;
    this.#isCancelled = isCancelled;
    // All entries count as applied, so that none stays in memory.
    this.#replay = new Replay(log.snapshotIndex, Number.POSITIVE_INFINITY);
  }

  run(position: number, done: Done): void {
    const segment = this.#log.segments[position];
    if (segment === undefined || this.#isCancelled()) {
      done(this.#gap());
      return;
    }
    const { fileSystem, directory } = this.#place;
    const path = `${directory}/${segmentName(segment.header.sequence)}`;
    fileSystem.open(path, { access: "read" }, (openError, file) => {
      if (file === undefined) done(openError);
      else
        this.#read(file, segment, firstPosition(segment.header), (error) => {
          file.close(() => (error === undefined ? this.run(position + 1, done) : done(error)));
        });
    });
  }

  #read(file: File, segment: SkippedSegment, from: ScanPosition, done: Done): void {
    const leftBytes = segment.header.segmentBytes - from.offset;
    if (leftBytes === 0 || this.#isCancelled()) {
      done(undefined);
      return;
    }
    const length = Math.min(leftBytes, Math.max(PIECE_BYTES, from.neededBytes));
    // One more byte shows whether the file ends where it should.
    if (this.#buffer.length <= length) this.#buffer = Buffer.allocUnsafeSlow(length + 1);
    file.read(this.#buffer.subarray(0, length + 1), from.offset, (readError, bytesRead) => {
      const next =
        readError ??
        (bytesRead === Math.min(leftBytes, length + 1)
          ? this.#scan(this.#buffer.subarray(0, length), file.path, segment, from)
          : new CorruptionError(file.path, from.offset + bytesRead, "the file changed its size"));
      if (next instanceof Error) done(next);
      else this.#read(file, segment, next, done);
    });
  }

  #scan(
    bytes: Buffer,
    path: string,
    segment: SkippedSegment,
    from: ScanPosition,
  ): ScanPosition | CorruptionError {
    try {
      const { batches, next } = scanPiece(bytes, path, segment, from);
      for (const batch of batches) {
        const { records, coveredThrough } = recordsOf(batch, path, this.#log.snapshotIndex);
        for (const record of records) this.#replay.apply(record, path, batch.offset);
        if (coveredThrough !== undefined) this.#replay.goOnAfter(coveredThrough);
      }
      return next;
    } catch (error) {
      if (error instanceof CorruptionError) return error;
      throw error;
    }
  }

  /** A lost snapshot, or a lost first segment, damages no file but leaves a gap. */
  #gap(): CorruptionError | undefined {
    const { snapshotIndex, mustReach, isRestarted } = this.#log;
    if (mustReach === undefined) return undefined;
    const { start, chain } = this.#replay;
    const reached = chain.at(mustReach.index);
    const isJoined = !isRestarted && reached !== undefined && isSameEntry(reached, mustReach);
    const { index } = (isJoined ? start : undefined) ?? mustReach;
    if (index <= snapshotIndex) return undefined;
    const reason = `no snapshot and no segment has the entries ${snapshotIndex + 1} to ${index}`;
    return new CorruptionError(this.#place.directory, 0, reason);
  }
}
