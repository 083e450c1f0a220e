/**
 * The durable engines of a data directory: the one in use, the one that an earlier process saved,
 * and their numbers.
 *
 *     state-N    the saved state of engine N (kept-file.ts)
 *     trial-N    the same, while a process that uses it has not verified the whole file yet
 *     N/         the file of engine N, or a temporary one (spilled-layer.ts)
 *
 * - `state-N` decides which engine is valid: when an engine is removed, this file is removed first,
 *   durably.
 * - Nothing here is the only copy of anything: without a saved state, a start reads the newest
 *   snapshot and the log.
 * - If a file is damaged, the process ends, and the next one does not use it. Some damage crashes a
 *   process that only reads the file. So a state has the name `trial-N` until the whole file was
 *   read, or until the process ends properly; a start that finds this mark ignores the state.
 */
import {
  type FileSystem,
  FileSystemError,
  type Identity,
  removeStateFileSync,
  type SnapshotDescription,
  type SpaceNeed,
  type StateFile,
} from "../../../../../storage/index.ts";
import { BlockFile, RottenFileError } from "./block-file.ts";
import type { DiskDone, DiskMap } from "./disk-map.ts";
import { DurableEngine, type Spilling } from "./durable-engine.ts";
import { type Kept, readChanges, readKept, saveKept } from "./kept-file.ts";
import { bytesOf, changesOf, DELETED, textOf } from "./layer.ts";
import { copyEntries, isWorthShrinking, requireRoomForCopy } from "./shrinking.ts";
import { SpilledLayer } from "./spilled-layer.ts";

/** The files of the engines. */
export interface EngineFiles {
  /** The numbers of the existing files. */
  readonly numbers: readonly number[];
  /** Creates or opens a file, or throws. An optional file leaves the space for starts alone. */
  open(number: number, need?: Extract<SpaceNeed, "start" | "optional">): DiskMap;
  remove(number: number): void;
}

export interface DurableOptions {
  readonly fileSystem: FileSystem;
  readonly directory: string;
  readonly writer: Identity;
  readonly files: EngineFiles;
  /** Returns a unique mark for an engine. */
  readonly mintMark: () => string;
  /** A file with at most this many blocks is completely read before it is used. */
  readonly blocksAtStart?: number;
  readonly spilling: Omit<Spilling, "open">;
  /** Reports why a saved state is not used. */
  readonly onPassedOver: (reason: string) => void;
  /** Reports an attempt to shrink a file of this size. After an error, the old file is used. */
  readonly onShrunk?: (fileBytes: number, error: unknown) => void;
  /** The file in use was damaged and has been removed. The process must end and start again. */
  readonly fail: (error: Error) => void;
}

interface Current {
  readonly number: number;
  readonly mark: string;
  readonly file: BlockFile;
  readonly engine: DurableEngine;
  isFlushed: boolean;
}

interface Found extends Kept {
  readonly number: number;
  /** The open file. */
  readonly file: BlockFile;
}

/** After all keys of a store: the mark of this engine, and the last complete list in it. */
const MARK_KEY = Buffer.of(255);
const DONE_KEY = Buffer.of(255, 1);
const NOT_DONE = [textOf(DONE_KEY), DELETED] as const;
const KEPT_NAME = /^(state|trial)-(\d+)$/u;
/** About twenty milliseconds. */
const BLOCKS_AT_START = 4_000;

export class DurableEngines {
  readonly #options: DurableOptions;
  #kept: Found | undefined;
  #newest = 0;
  #current: Current | undefined;
  /** The numbers of the temporary files. */
  readonly #temporaries = new Set<number>();
  /** The number of the engine whose file is not verified yet. */
  #unverified: number | undefined;
  /** The whole file was verified, but this is not recorded yet. */
  #isProven = false;
  #isKeeping = false;
  #isClosing = false;
  #isHurried = false;
  #steps = 0;
  #onRest: () => void = () => {};

  constructor(options: DurableOptions) {
    this.#options = options;
    const { fileSystem, directory, files } = options;
    fileSystem.makeDirectorySync(directory);
    const names = fileSystem.listSync(directory);
    for (const name of names) {
      if (name.endsWith(".tmp")) fileSystem.unlinkSync(`${directory}/${name}`);
    }
    const kept = names.flatMap((name) => {
      const [, kind, number] = KEPT_NAME.exec(name) ?? [];
      return kind === undefined ? [] : { number: Number(number), isUnverified: kind === "trial" };
    });
    this.#newest = Math.max(0, ...files.numbers, ...kept.map(({ number }) => number));
    for (const { number, isUnverified } of kept.sort((a, b) => b.number - a.number)) {
      if (isUnverified)
        options.onPassedOver("the process that used its file ended before all was read");
      else if (this.#kept === undefined) this.#kept = this.#open(number);
      if (this.#kept?.number !== number) this.#forget(number);
    }
    for (const number of files.numbers) {
      if (number !== this.#kept?.number) files.remove(number);
    }
  }

  /** The saved state of an earlier process; undefined if there is none. */
  get found(): SnapshotDescription | undefined {
    return this.#kept?.description;
  }

  /** The size of the writes that were not saved yet. */
  get unkeptBytes(): number {
    return this.#current?.engine.unkeptBytes ?? 0;
  }

  /** The part of them that is in memory. */
  get unkeptMemoryBytes(): number {
    return this.#current?.engine.unkeptMemoryBytes ?? 0;
  }

  /** Counts the steps of all saves. */
  get steps(): number {
    return this.#steps;
  }

  /** Creates an empty engine. */
  open(): DurableEngine {
    this.#newest += 1;
    const number = this.#newest;
    const mark = this.#options.mintMark();
    const file = this.#fileOf(number);
    file.load([[textOf(MARK_KEY), Buffer.from(mark, "latin1")] as const].values());
    return this.#use(number, mark, file, false);
  }

  /** Returns the saved engine. */
  resume(): { engine: DurableEngine; state: readonly Uint8Array[] } {
    const kept = this.#kept;
    if (kept === undefined) throw new Error("an engine was found");
    this.#kept = undefined;
    const { number, mark, file, state } = kept;
    const engine = this.#use(number, mark, file, true);
    const isOver = (): boolean => this.#isClosing || this.#current?.number !== number;
    if (this.#unverified === number) file.prove(isOver, () => this.#markVerified());
    return { engine, state };
  }

  /** Removes the saved state, because it is not used. */
  discard(): void {
    const kept = this.#kept;
    this.#kept = undefined;
    kept?.file.close();
    if (kept !== undefined) this.#remove(kept.number);
  }

  /** Saves the current engine together with the rest of the state. Only one call at a time. */
  keep(
    description: SnapshotDescription,
    state: IterableIterator<Uint8Array>,
    tell: (error: Error | undefined) => void,
  ): void {
    const current = this.#current;
    if (current === undefined) throw new Error("an engine is in use");
    this.#isKeeping = true;
    const { engine, mark, number } = current;
    const closed = engine.beginKeeping();
    const done = (error: Error | undefined): void => {
      this.#isKeeping = false;
      const isInUse = this.#current === current && !this.#isClosing;
      if (error !== undefined && isInUse) engine.reopen(closed);
      if (this.#isProven) this.#markVerified();
      tell(error);
      this.#onRest();
    };
    // Asked before each step.
    const isCancelled = (): boolean => {
      this.#steps += 1;
      return this.#isClosing || this.#current !== current;
    };
    const mustHurry = (): boolean => {
      const isHurried = this.#isHurried;
      this.#isHurried = false;
      return isHurried;
    };
    const save = (): void => {
      const keeping = { description, mark, state, changes: changesOf(closed), mustHurry };
      saveKept(this.#stateFile(number), this.#options.writer, keeping, isCancelled, (error) => {
        if (error === undefined && this.#current !== current) {
          // Another engine has replaced this one meanwhile.
          this.#forget(number);
          done(new Error("the state was replaced"));
        } else if (error === undefined) {
          const last = [textOf(DONE_KEY), bytesOf(nameOf({ description }))] as const;
          engine.absorb(closed, last, isCancelled, done);
        } else done(error);
      });
    };
    const prepared = (error: Error | undefined): void => {
      if (error !== undefined) {
        done(error);
        return;
      }
      current.isFlushed = true;
      save();
    };
    if (!current.isFlushed) this.#flush(current, prepared);
    else if (!hasAbsorbed(current.file, { description })) save();
    // A start could not tell a second list of this name from the first, so it must apply either.
    else current.file.absorb([NOT_DONE].values(), isCancelled, prepared);
  }

  /** After a failed fsync, the kernel may drop the pages, and report success for the next one. */
  #flush({ engine, number }: Current, done: DiskDone): void {
    engine.flush((error) => {
      if (error !== undefined && "syscall" in error && error.syscall === "fdatasync") {
        this.#onDamage(number, error);
      }
      done(error);
    });
  }

  /** Too much data is in memory: waits until the disk has some of it. */
  hurry(): void {
    this.#isHurried = true;
    this.#current?.engine.hurry();
  }

  /** Removes the saved state of the current engine, because this process may have wrong data. */
  distrust(): void {
    if (this.#current !== undefined) this.#remove(this.#current.number);
  }

  /** Abandons work in progress and then calls `done`. The saved state is kept. */
  close(done: () => void): void {
    this.#isClosing = true;
    this.#kept?.file.close();
    const rest = (): void => {
      this.#markVerified();
      // The files stay open, since the last answers may still read them.
      for (const number of this.#temporaries) this.#removeTemporary(number);
      done();
    };
    if (this.#isKeeping) this.#onRest = rest;
    else rest();
  }

  /**
   * Returns the saved state of an engine; undefined if its file is missing, damaged, or another
   * one.
   */
  #open(number: number): Found | undefined {
    const kept = readKept(this.#stateFile(number));
    if (kept === undefined || !this.#options.files.numbers.includes(number)) {
      this.#options.onPassedOver("a part of it is missing or damaged");
      return undefined;
    }
    let file: BlockFile | undefined;
    try {
      this.#rename("state", "trial", number);
      this.#unverified = number;
      file = this.#fileOf(number);
      const mark = file.get(MARK_KEY);
      if (mark === undefined || textOf(mark) !== kept.mark) throw new Error("it is another one");
      if (!hasAbsorbed(file, kept)) this.#complete(file, number);
      const shrunk = isWorthShrinking(file.space) ? this.#shrink(file, number) : undefined;
      if (shrunk !== undefined) return { ...kept, ...shrunk };
      const { blocksAtStart = BLOCKS_AT_START } = this.#options;
      if (file.isProvenWithin(blocksAtStart)) this.#markVerified();
      return { ...kept, number, file };
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      this.#options.onPassedOver(`its file cannot be used: ${reason}`);
      file?.close();
      return undefined;
    }
  }

  /**
   * The list moves to a copy once that is durable. A start removes the file without a list, which
   * is the copy before that moment, and the old file after it.
   */
  #shrink(old: BlockFile, oldNumber: number): Pick<Found, "number" | "file"> | undefined {
    const { files, onShrunk } = this.#options;
    const { space } = old;
    this.#newest += 1;
    const number = this.#newest;
    let map: DiskMap | undefined;
    let file: BlockFile;
    try {
      requireRoomForCopy(space);
      map = files.open(number, "optional");
      file = this.#fileOf(number, map);
      copyEntries(old, file);
    } catch (error) {
      map?.close();
      if (error instanceof RottenFileError) throw error;
      onShrunk?.(space.fileBytes, error);
      return undefined;
    }
    this.#rename("trial", "state", oldNumber, number);
    old.close();
    onShrunk?.(space.fileBytes, undefined);
    return { number, file };
  }

  /** Applies the list whose changes the file may lack. */
  #complete(file: BlockFile, number: number): void {
    readChanges(this.#stateFile(number), (changes) => file.absorbSync(changes.values()));
  }

  #spilledLayerOf(engineNumber: number): SpilledLayer {
    this.#newest += 1;
    const number = this.#newest;
    const { files } = this.#options;
    const remove = (): void => this.#removeTemporary(number);
    this.#temporaries.add(number);
    let map: DiskMap | undefined;
    try {
      map = files.open(number, "optional");
      return new SpilledLayer(this.#fileOf(engineNumber, map), remove);
    } catch (error) {
      map?.close();
      remove();
      throw error;
    }
  }

  #removeTemporary(number: number): void {
    if (this.#temporaries.delete(number)) this.#options.files.remove(number);
  }

  #fileOf(number: number, map: DiskMap = this.#options.files.open(number)): BlockFile {
    return new BlockFile(map, (error) => this.#onDamage(number, error));
  }

  #onDamage(number: number, error: Error): void {
    // A start passes over a damaged file that is not in use yet.
    if (this.#current?.number !== number) return;
    this.#remove(number);
    this.#options.fail(error);
  }

  #use(number: number, mark: string, file: BlockFile, isKept: boolean): DurableEngine {
    const spilling = { ...this.#options.spilling, open: () => this.#spilledLayerOf(number) };
    const engine = new DurableEngine(file, isKept, () => this.#remove(number), spilling);
    this.#current = { number, mark, file, engine, isFlushed: isKept };
    return engine;
  }

  /**
   * The whole file was verified, or never will be. If this cannot be recorded now, it is recorded
   * later.
   */
  #markVerified(): void {
    const number = this.#unverified;
    if (number === undefined) return;
    this.#isProven = true;
    // The list being written has the other name.
    if (this.#isKeeping) return;
    try {
      this.#rename("trial", "state", number);
    } catch (error) {
      if (error instanceof FileSystemError) return;
      throw error;
    }
    this.#unverified = undefined;
  }

  #rename(from: "state" | "trial", to: "state" | "trial", number: number, toNumber = number): void {
    const { fileSystem, directory } = this.#options;
    fileSystem.renameSync(`${directory}/${from}-${number}`, `${directory}/${to}-${toNumber}`);
    fileSystem.syncDirectorySync(directory);
  }

  #remove(number: number): void {
    this.#forget(number);
    this.#options.files.remove(number);
  }

  #forget(number: number): void {
    const { fileSystem, directory } = this.#options;
    for (const kind of ["state", "trial"]) {
      removeStateFileSync({ fileSystem, directory, name: `${kind}-${number}` });
    }
    if (this.#unverified === number) this.#unverified = undefined;
  }

  #stateFile(number: number): StateFile {
    const { fileSystem, directory } = this.#options;
    const kind = this.#unverified === number ? "trial" : "state";
    return { fileSystem, directory, name: `${kind}-${number}` };
  }
}

function hasAbsorbed(file: BlockFile, list: Pick<Kept, "description">): boolean {
  const last = file.get(DONE_KEY);
  return last !== undefined && textOf(last) === nameOf(list);
}

/** Returns the name of a list, which only a list of the same entry shares. */
function nameOf({ description: { metadata } }: Pick<Kept, "description">): string {
  return `${metadata.term}-${metadata.index}`;
}
