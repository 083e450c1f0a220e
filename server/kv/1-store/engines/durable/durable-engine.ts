/**
 * An engine whose data survives the process, even after a crash.
 *
 * Its file has an older state; newer writes are in layers in memory. To save the current state, the
 * newest layer is closed and a new one begins. The closed layers are written durably to a list
 * beside the file (kept-file.ts), and only then to the file. So after a crash during this, applying
 * the list again completes the file.
 *
 * - Before the first save, layers are written to the file as soon as they are large enough, without
 *   waiting for the disk, because no later process uses such a file.
 * - The list contains everything that the file may lack: layers are removed only when the file has
 *   them durably.
 * - A layer that outgrows the memory moves to a temporary file (spilled-layer.ts).
 */
import { InvariantError } from "../../../../../raft/index.ts";
import type { Engine, EngineRange, PassingBytes, VisitEntry } from "../engine.ts";
import { type BlockFile, RottenFileError } from "./block-file.ts";
import { GapFinder, Gaps } from "./gaps.ts";
import {
  bytesOf,
  type Change,
  changesOf,
  DELETED,
  engineRange,
  Layer,
  LayersScan,
  type ReadableLayer,
  type TextRange,
  textOf,
  textRange,
} from "./layer.ts";
import { SpilledLayer } from "./spilled-layer.ts";

const LOADED_BYTES = 1024 * 1024;
/**
 * A busy event loop has few passes, in which a save of fixed steps would fall behind the writes. So
 * its steps grow with what was written since it began.
 */
const BYTES_PER_PACE = 4 * 1024 * 1024;
const PACE_MAX = 6;

export interface Spilling {
  /** The size at which the newest layer leaves the memory. */
  readonly layerBytesMax: number;
  readonly open: () => SpilledLayer;
  /** Called if the disk takes no layer. The next attempt follows after another `layerBytesMax`. */
  readonly onFailed: (error: unknown) => void;
}

export class DurableEngine implements Engine {
  readonly #file: BlockFile;
  readonly #remove: () => void;
  /** Sorted from the newest, which receives writes. */
  #layers: readonly [Layer, ...ReadableLayer[]] = [new Layer()];
  readonly #spilling: Spilling | undefined;
  /** The second layer, if it is spilled and no save is reading it. */
  #spilled: SpilledLayer | undefined;
  /** The size of the newest layer when spilling or loading it failed. */
  #unspilledBytes = 0;
  readonly #gaps = new Gaps();
  #isLoading: boolean;
  /** The size of what was written to the file before the first save. */
  #loadedBytes = 0;

  /** `isKept`: an earlier process saved the file. `remove` deletes all files. */
  constructor(file: BlockFile, isKept: boolean, remove: () => void, spilling?: Spilling) {
    this.#file = file;
    this.#isLoading = !isKept;
    this.#remove = remove;
    this.#spilling = spilling;
  }

  /** The size of the writes that were not saved yet. */
  get unkeptBytes(): number {
    return this.#layers.reduce((sum, { byteCount }) => sum + byteCount, this.#loadedBytes);
  }

  /** The part of `unkeptBytes` that is in memory. */
  get unkeptMemoryBytes(): number {
    const inMemory = this.#layers.filter((layer) => layer instanceof Layer);
    return inMemory.reduce((sum, { byteCount }) => sum + byteCount, 0);
  }

  get(key: PassingBytes): Uint8Array | undefined {
    const text = textOf(key);
    for (const layer of this.#layers) {
      const value = layer.get(text);
      if (value !== undefined) return value === DELETED ? undefined : value;
    }
    return this.#file.get(key);
  }

  put(key: PassingBytes, value: PassingBytes): void {
    this.#set(key, value, false);
  }

  putImmutable(key: PassingBytes, value: Uint8Array): void {
    this.#set(key, value, true);
  }

  delete(key: PassingBytes): void {
    this.#set(key, DELETED, false);
  }

  scan(range: EngineRange, visit: VisitEntry): void {
    const whole = textRange(range);
    const finder = new GapFinder(this.#gaps, whole);
    for (const part of this.#gaps.partsOf(whole)) {
      finder.begun(part);
      if (part.start === part.end) continue;
      if (!this.#scanPart(part, part === whole ? range : engineRange(part), finder, visit)) return;
    }
    finder.found(undefined);
  }

  /** Returns false if the visitor ended the scan. `bytes` is the same range as `part`. */
  #scanPart(part: TextRange, bytes: EngineRange, finder: GapFinder, visit: VisitEntry): boolean {
    const written = new LayersScan(this.#layers, part);
    const hasDeletions = this.#layers.some((layer) => layer.hasDeletions);
    let goesOn = true;
    const meet = (text: string, value: Uint8Array | undefined, key?: Uint8Array): void => {
      if (value === undefined) finder.deleted(text);
      else {
        finder.found(text);
        goesOn = visit(key ?? bytesOf(text), value);
      }
    };
    this.#file.scan(bytes, (key, value) => {
      if (written.next === undefined && !hasDeletions) {
        goesOn = visit(key, value);
        return goesOn;
      }
      const text = textOf(key);
      for (let { next } = written; goesOn && next !== undefined; { next } = written) {
        if (part.reverse ? next < text : next > text) break;
        meet(next, written.take(next));
        if (next === text) return goesOn;
      }
      if (goesOn) meet(text, this.#hasDeleted(text) ? undefined : value, key);
      return goesOn;
    });
    for (let { next } = written; goesOn && next !== undefined; { next } = written) {
      meet(next, written.take(next));
    }
    return goesOn;
  }

  /** Whether a key of the file was deleted since, so it has no value in any layer. */
  #hasDeleted(key: string): boolean {
    return this.#layers.some((layer) => layer.hasDeleted(key));
  }

  close(): void {
    this.#drop(this.#layers);
    this.#file.close();
    this.#remove();
  }

  /** Closes the current layer. Returns the layers that the file may lack, newest first. */
  beginKeeping(): readonly ReadableLayer[] {
    const closed = this.#layers;
    this.#isLoading = false;
    this.#loadedBytes = 0;
    this.#spilled = undefined;
    this.#unspilledBytes = 0;
    this.#layers = [new Layer(), ...closed];
    return closed;
  }

  /**
   * The save has failed: the last closed layer gets the writes again. Otherwise each attempt would
   * leave another layer in memory, which is too small to be spilled.
   */
  reopen(closed: readonly ReadableLayer[]): void {
    const [newest, second] = this.#layers;
    const [last, ...older] = closed;
    // A layer that was spilled meanwhile lies between the two.
    if (second !== last || !(last instanceof Layer)) return;
    for (const [key, value] of newest.changes()) last.set(key, value);
    this.#layers = [last, ...older];
    this.#spilled = older[0] instanceof SpilledLayer ? older[0] : undefined;
    if (this.#spilling !== undefined) this.#spillIfDue(last, this.#spilling);
  }

  /** For the first save: makes the contents of the file durable. */
  flush(done: (error: Error | undefined) => void): void {
    this.#file.flush(done);
  }

  /**
   * The list of these layers is durable: writes them to the file, with `last` at the end, and
   * removes them from memory.
   */
  absorb(
    closed: readonly ReadableLayer[],
    last: Change,
    isCancelled: () => boolean,
    done: (error: Error | undefined) => void,
  ): void {
    const absorbed = (error: Error | undefined): void => {
      if (error === undefined) this.#drop(closed);
      done(error);
    };
    const pace = (): number =>
      Math.min(PACE_MAX, 1 + Math.floor(this.#layers[0].byteCount / BYTES_PER_PACE));
    this.#file.absorb(withLast(changesOf(closed), last), isCancelled, absorbed, pace);
  }

  /** Too much data is in memory: uses larger steps and waits for the disk. */
  hurry(): void {
    this.#file.hurry();
  }

  #set(key: PassingBytes, value: Uint8Array, isImmutable: boolean): void {
    const [newest] = this.#layers;
    const text = textOf(key);
    newest.set(text, value, isImmutable);
    if (value !== DELETED) this.#gaps.written(text);
    if (this.#isLoading) this.#loadIfDue(newest);
    else if (this.#spilling !== undefined) this.#spillIfDue(newest, this.#spilling);
  }

  #loadIfDue(newest: Layer): void {
    if (newest.byteCount < 2 * this.#unspilledBytes + LOADED_BYTES) return;
    try {
      this.#file.load(newest.changes());
    } catch (error) {
      // A full disk must not end the node, unless the layer outgrows the memory.
      if (error instanceof RottenFileError || error instanceof InvariantError) throw error;
      if (newest.byteCount >= (this.#spilling?.layerBytesMax ?? 0)) throw error;
      this.#unspilledBytes = newest.byteCount;
      this.#spilling?.onFailed(error);
      return;
    }
    this.#unspilledBytes = 0;
    this.#loadedBytes += newest.byteCount;
    this.#layers = [new Layer()];
  }

  #spillIfDue(newest: Layer, { layerBytesMax, open, onFailed }: Spilling): void {
    if (newest.byteCount < this.#unspilledBytes + layerBytesMax) return;
    try {
      if (this.#spilled === undefined) {
        this.#spilled = open();
        this.#layers = [newest, this.#spilled, ...this.#layers.slice(1)];
      }
      this.#spilled.add(newest);
      this.#layers = [new Layer(), ...this.#layers.slice(1)];
      this.#unspilledBytes = 0;
    } catch (error) {
      // A full disk must not end the node: the newest layer still has all of its changes.
      if (error instanceof RottenFileError || error instanceof InvariantError) throw error;
      this.#unspilledBytes = newest.byteCount;
      onFailed(error);
    }
  }

  /** Removes these layers, except for the newest. */
  #drop(layers: readonly ReadableLayer[]): void {
    const [newest, ...older] = this.#layers;
    this.#layers = [newest, ...older.filter((layer) => !layers.includes(layer))];
    for (const layer of older) if (layers.includes(layer)) layer.release?.();
  }
}

/** This entry proves that all others are in the file. */
function* withLast(changes: IterableIterator<Change>, last: Change): IterableIterator<Change> {
  yield* changes;
  yield last;
}
