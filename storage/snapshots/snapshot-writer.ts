/**
 * Writes one snapshot into a temporary file and reads it back before it is used. Only one write is
 * in progress at a time, so that the few threads of the pool stay available for the log.
 */
import type { Clock } from "../../raft/index.ts";
import type { Identity, SnapshotDescription } from "../contract.ts";
import { ByteWriter } from "../encoding/byte-writer.ts";
import { StateGivenUpError } from "../errors.ts";
import type { File, FileSystem } from "../file-system/file-system.ts";
import { FrameWriter } from "./frame-writer.ts";
import { type DescribedSnapshot, encodeDescription } from "./snapshot-codec.ts";
import { parseFailure, SnapshotParser } from "./snapshot-parser.ts";

/** Written pages are flushed in steps, so that the last sync does not delay the log's. */
const SYNC_STEP_BYTES = 8 * 1024 * 1024;
/** The size of a chunk. If its records are small, restoring it takes a whole step. */
const READ_BYTES = 64 * 1024;
/** A start reads more at once, so that few frames are cut and have to be copied. */
const START_READ_BYTES = 1024 * 1024;
/** The checksums of so many bytes take about as long as a step of writing. */
const STEP_BYTES_MAX = 2 * 1024 * 1024;
/**
 * Each step waits for a pass of the event loop, and a busy loop has few of them. The state keeps
 * all versions until its snapshot is written, and the next start replays what was logged meanwhile.
 * So a step writes several chunks, but begins none after this time.
 */
const STEP_MS = 2;
const STEP_CHUNKS_MAX = 10;
/**
 * After a long wait for its write, a step is up to so many times longer: a third of the wait. With
 * the chunk that passes this time, a step still ends within 20 ms.
 */
const STEP_TIMES_MAX = 8;
export const SNAPSHOT_STEP_MS_MAX = STEP_TIMES_MAX * STEP_MS;
const WAIT_MS_PER_TIME = 3 * STEP_MS;
/** An empty chunk only offers a pause. */
const STEP_PAUSES_MAX = 32;

type Written = (error: Error | undefined, byteLength: number) => void;

export interface NewSnapshot {
  readonly fileSystem: FileSystem;
  readonly path: string;
  readonly writer: Identity;
  /** False for a file that nothing relies on. */
  readonly isReadBack?: boolean;
  /** Without a clock, each step writes one chunk. */
  readonly clock?: Pick<Clock, "now">;
}

/** `isCancelled` is called before each step, and before each piece that is read back. */
export function writeSnapshot(
  { fileSystem, path, writer, isReadBack = true, clock }: NewSnapshot,
  description: SnapshotDescription,
  chunks: IterableIterator<Uint8Array>,
  isCancelled: () => boolean,
  done: Written,
): void {
  fileSystem.open(path, { access: "create" }, (error, file) => {
    if (file === undefined) done(error, 0);
    else {
      const first = encodeDescription(description, writer);
      const source = { chunks, isCancelled, clock };
      new SnapshotWriter(file, source, isReadBack, done).start(first);
    }
  });
}

interface Source {
  readonly chunks: IterableIterator<Uint8Array>;
  readonly isCancelled: () => boolean;
  readonly clock: Pick<Clock, "now"> | undefined;
}

class SnapshotWriter {
  readonly #file: File;
  readonly #source: Source;
  readonly #isReadBack: boolean;
  readonly #done: Written;
  readonly #frames = new FrameWriter();
  /** The frames of one step. All steps share its memory, because new buffers cause collections. */
  readonly #step = new ByteWriter();
  #at = 0;
  #syncedTo = 0;
  /** How long the last write took, including the wait for the event loop. */
  #waitedMs = 0;

  constructor(file: File, source: Source, isReadBack: boolean, done: Written) {
    this.#file = file;
    this.#source = source;
    this.#isReadBack = isReadBack;
    this.#done = done;
  }

  start(description: Uint8Array): void {
    this.#step.raw(this.#frames.description(description));
    this.#write(() => this.#next());
  }

  #next(): void {
    const { clock, isCancelled } = this.#source;
    if (isCancelled()) {
      this.#finish(cancelled());
      return;
    }
    const times = Math.min(Math.max(1, this.#waitedMs / WAIT_MS_PER_TIME), STEP_TIMES_MAX);
    const endMs = (clock?.now() ?? 0) + times * STEP_MS;
    let chunks = 0;
    let pauses = 0;
    const hasRoom = (): boolean =>
      chunks < times * STEP_CHUNKS_MAX && pauses < times * STEP_PAUSES_MAX;
    do {
      const chunk = this.#nextChunk();
      if (chunk instanceof Error) {
        this.#finish(chunk);
        return;
      }
      if (chunk === undefined) {
        this.#end();
        return;
      }
      this.#step.raw(this.#frames.chunkHeader(chunk));
      this.#step.raw(chunk);
      if (chunk.length === 0) pauses += 1;
      else chunks += 1;
    } while (hasRoom() && clock !== undefined && clock.now() < endMs);
    this.#write(() => this.#next());
  }

  /** Returns undefined after the last one. */
  #nextChunk(): Uint8Array | StateGivenUpError | undefined {
    try {
      const { value, done } = this.#source.chunks.next();
      return done === true ? undefined : value;
    } catch (error) {
      if (error instanceof StateGivenUpError) return error;
      throw error;
    }
  }

  #end(): void {
    this.#step.raw(this.#frames.footer());
    this.#write(() => {
      this.#file.sync((error) => {
        if (error !== undefined || !this.#isReadBack) this.#finish(error);
        else this.#readBack();
      });
    });
  }

  #write(next: () => void): void {
    const bytes = this.#step.take();
    const { clock } = this.#source;
    const sinceMs = clock?.now() ?? 0;
    this.#file.write(bytes, this.#at, (error) => {
      this.#waitedMs = (clock?.now() ?? 0) - sinceMs;
      this.#at += bytes.length;
      this.#step.truncate(0);
      if (error !== undefined) this.#finish(error);
      else if (this.#at - this.#syncedTo < SYNC_STEP_BYTES) next();
      else {
        this.#syncedTo = this.#at;
        this.#file.sync((syncError) => {
          if (syncError !== undefined) this.#finish(syncError);
          else next();
        });
      }
    });
  }

  #readBack(): void {
    const parser = new SnapshotParser(this.#file.path, () => {});
    const { isCancelled } = this.#source;
    readSnapshotBytes(this.#file, parser, { isCancelled }, (error) => this.#finish(error));
  }

  #finish(error: Error | undefined): void {
    this.#source.chunks.return?.();
    this.#file.close((closeError) => this.#done(error ?? closeError, this.#at));
  }
}

/**
 * Passes a whole file to a parser. Any damage is reported as the error. With a clock, a step takes
 * no further chunk after its time, and the next one reads twice the bytes that were used.
 */
export function readSnapshotBytes(
  file: File,
  parser: SnapshotParser,
  { isCancelled, clock }: Pick<Source, "isCancelled"> & Partial<Pick<Source, "clock">>,
  done: (error: Error | undefined) => void,
): void {
  const buffer = Buffer.allocUnsafeSlow(STEP_BYTES_MAX);
  /** Returns how many bytes it has used. */
  const feed = (bytes: Buffer): number => {
    const endMs = (clock?.now() ?? 0) + STEP_MS;
    let used = 0;
    do {
      const slice = clock === undefined ? bytes : bytes.subarray(used, used + READ_BYTES);
      parser.feed(slice);
      used += slice.length;
    } while (used < bytes.length && clock !== undefined && clock.now() < endMs);
    return used;
  };
  const more = (at: number, stepBytes: number): void => {
    if (isCancelled()) {
      done(cancelled());
      return;
    }
    file.read(buffer.subarray(0, stepBytes), at, (error, bytesRead) => {
      let used = 0;
      const isEnd = (): boolean => used === bytesRead && bytesRead < stepBytes;
      const failed =
        error ??
        parseFailure(() => {
          used = feed(buffer.subarray(0, bytesRead));
          if (isEnd()) parser.end();
        });
      if (failed !== undefined || isEnd()) done(failed);
      else more(at + used, Math.min(2 * used, STEP_BYTES_MAX));
    });
  };
  more(0, STEP_BYTES_MAX);
}

/** The synchronous version for starts. Throws errors. */
export function readSnapshotBytesSync(file: File, parser: SnapshotParser): DescribedSnapshot {
  feedSync(file, parser, START_READ_BYTES, () => false);
  return parser.end();
}

/** Reads only the description. Throws errors. */
export function readDescriptionSync(file: File, parser: SnapshotParser): DescribedSnapshot {
  feedSync(file, parser, READ_BYTES, () => parser.description !== undefined);
  return parser.description ?? parser.end();
}

function feedSync(
  file: File,
  parser: SnapshotParser,
  stepBytes: number,
  isEnough: () => boolean,
): void {
  const buffer = Buffer.allocUnsafeSlow(stepBytes);
  for (let at = 0; !isEnough(); at += stepBytes) {
    const bytesRead = file.readSync(buffer, at);
    parser.feed(buffer.subarray(0, bytesRead));
    if (bytesRead < stepBytes) break;
  }
}

function cancelled(): Error {
  return new Error("the storage is being closed");
}
