/**
 * The file of a durable engine: an ordered map of bytes that detects any damage of the file.
 * Entries are in blocks (block.ts), whose ranges follow each other from the lowest key to the
 * highest. Each block is checked on every read, and so is each separate value: an entry that exists
 * is what was written, and a missing one was never there.
 *
 *     0            the version of this format
 *     1 | key      the block whose range begins with this key
 *     2 | number   a long value
 */

import { checksum } from "../../../../../storage/index.ts";
import { progressed } from "../../../../platform/progress.ts";
import { asBuffer } from "../../bytes/bytes.ts";
import type { EngineRange, PassingBytes, VisitEntry } from "../engine.ts";
import { type ApartValue, type Block, encodeBlock, readBlock } from "./block.ts";
import { BlockMerge, type BlockSource, beginsIn, type Span } from "./block-merge.ts";
import type { DiskDone, DiskMap, DiskSpace } from "./disk-map.ts";
import type { Change } from "./layer.ts";
import { RecentBlocks } from "./recent-blocks.ts";

const FORMAT_KEY = Buffer.of(0);
const FORMAT = "blocks 1";
const BLOCK = 1;
const VALUE = 2;
const NUMBER_BYTES = 6;
const LOWEST = Buffer.alloc(0);
const BEHIND_VALUES = Buffer.of(VALUE + 1);

/** About a millisecond. */
const CHANGES_PER_TURN = 200;
/** The disk takes as long for little data as for much, so several steps share a write. */
const BLOCKS_PER_WRITE = 800;
/** More than one turn of a replica writes. */
const HURRIED_CHANGES = 10_000;
/** Used during a start, when no requests are served. */
const STARTING_CHANGES = 20_000;
/** The blocks of one write are in memory twice, and the write reports no progress. */
const LOADED_CHANGES = 10_000;
/** A tenth of the time, so that requests are served. */
const PROVEN_PER_TURN = 80;
const PROVING_PAUSE_MS = 4;
/** A block may have to be read from the disk. */
const STEPS_PER_BLOCK = 8;

/** Data in the file has changed or is missing. */
export class RottenFileError extends Error {
  override readonly name = "RottenFileError";
  readonly code = "ENGINE_FILE_DAMAGED";
}

export class BlockFile implements BlockSource {
  readonly #map: DiskMap;
  readonly #onRot: (error: RottenFileError) => void;
  /** They are often read again, because a write of a record reads several kinds of keys in turn. */
  #recent = new RecentBlocks();
  /** A write in the background may replace these blocks at any moment, so they are not cached. */
  #changing: Span | undefined;
  #newestNumber: number;
  #isHurried = false;

  /**
   * Creates an empty file if there is none. `onRot` is called before damage throws, because the
   * caller may catch the error and continue.
   */
  constructor(map: DiskMap, onRot: (error: RottenFileError) => void) {
    this.#map = map;
    this.#onRot = onRot;
    const format = map.get(FORMAT_KEY)?.toString("latin1");
    if (format === undefined && map.last(BEHIND_VALUES, true) === undefined) {
      const all = encodeBlock(LOWEST, undefined, []);
      const changes = [[FORMAT_KEY, Buffer.from(FORMAT, "latin1")] as const];
      map.writeSync([...changes, [this.keyOfBlock(LOWEST), all]], false);
    } else if (format !== FORMAT) this.#rot("it has another format");
    const newest = map.last(BEHIND_VALUES, true)?.key;
    this.#newestNumber = newest?.[0] === VALUE ? newest.readUIntBE(1, NUMBER_BYTES) : 0;
  }

  get space(): DiskSpace {
    return this.#map.space;
  }

  get(key: PassingBytes): Uint8Array | undefined {
    const sought = asBuffer(key);
    const block = this.blockOf(sought);
    const at = block.search(sought);
    return block.hasKeyAt(at, sought) ? this.#wholeValue(block.valueAt(at)) : undefined;
  }

  scan({ start, end, reverse }: EngineRange, visit: VisitEntry): void {
    const first = asBuffer(start);
    const behind = asBuffer(end);
    if (first.compare(behind) >= 0) return;
    if (reverse) this.#scanBack(first, behind, visit);
    else this.#scanOn(first, behind, visit);
  }

  /** Writes sorted changes. They are not durable before `flush`. */
  load(changes: Iterator<Change>): void {
    this.#absorbSync(changes, LOADED_CHANGES, false);
  }

  /** Writes sorted changes durably. */
  absorbSync(changes: Iterator<Change>): void {
    this.#absorbSync(changes, STARTING_CHANGES, true);
  }

  /**
   * Writes sorted changes in the background, in steps. Until `done`, some of them may be missing.
   * Ends with an error if `isCancelled` returns true. `pace` multiplies the size of the steps.
   */
  absorb(
    changes: Iterator<Change>,
    isCancelled: () => boolean,
    done: DiskDone,
    pace = (): number => 1,
  ): void {
    const merge = new BlockMerge(this, changes);
    const turn = (): void => {
      if (isCancelled()) {
        done(new Error("the engine is given up"));
        return;
      }
      const isHurried = this.#isHurried;
      merge.work(isHurried ? HURRIED_CHANGES : pace() * CHANGES_PER_TURN);
      if (!merge.isDone && !isHurried && merge.unwritten < pace() * BLOCKS_PER_WRITE) {
        this.#map.after(0, turn);
        return;
      }
      this.#isHurried = false;
      this.#changing = merge.span;
      this.#recent = new RecentBlocks();
      this.#map.write(merge.take(), (error) => {
        this.#changing = undefined;
        if (error !== undefined || merge.isDone) done(error);
        else turn();
      });
    };
    turn();
  }

  /** Makes the next step a large one, and waits for the disk. */
  hurry(): void {
    this.#isHurried = true;
    this.#map.wait();
  }

  flush(done: DiskDone): void {
    this.#map.flush(done);
  }

  /** Reads up to this many blocks. Returns true if these were all, without a gap. */
  isProvenWithin(blocksMax: number): boolean {
    return this.#prove(LOWEST, blocksMax) === undefined;
  }

  /** Reads the whole file in the background. Throws if it is damaged. */
  prove(isCancelled: () => boolean, proven: () => void): void {
    this.#map.readThrough(isCancelled, (error) => {
      if (error !== undefined) this.#rot(error.message);
      const turn = (start: Buffer): void => {
        if (isCancelled()) return;
        const next = this.#prove(start, PROVEN_PER_TURN);
        if (next === undefined) proven();
        else this.#map.after(PROVING_PAUSE_MS, () => turn(next));
      };
      turn(LOWEST);
    });
  }

  close(): void {
    this.#map.close();
  }

  // ---- Blocks ----------------------------------------------------------------------------------

  blockOf(key: Buffer): Block {
    const recent = this.#recent.find(key);
    if (recent !== undefined) return recent;
    const found = this.#map.last(this.keyOfBlock(key), false);
    if (found?.key[0] !== BLOCK) return this.#rot("a block is missing");
    const block = this.#checked(found.key.subarray(1), found.value);
    if (!block.isBeforeEnd(key)) this.#rot("a block is missing");
    this.#remember(key, block);
    return block;
  }

  blockBehind({ end = LOWEST }: Block): Block {
    const block = this.#checked(end, this.#map.get(this.keyOfBlock(end)));
    this.#remember(end, block);
    return block;
  }

  keyOfBlock(start: Buffer): Buffer {
    const key = Buffer.allocUnsafe(1 + start.length);
    key[0] = BLOCK;
    key.set(start, 1);
    return key;
  }

  keyOfValue(number: number): Buffer {
    const key = Buffer.allocUnsafe(1 + NUMBER_BYTES);
    key[0] = VALUE;
    key.writeUIntBE(number, 1, NUMBER_BYTES);
    return key;
  }

  mintNumber(): number {
    this.#newestNumber += 1;
    return this.#newestNumber;
  }

  #checked(start: Buffer, bytes: Buffer | undefined): Block {
    progressed(STEPS_PER_BLOCK);
    if (bytes === undefined) return this.#rot("a block is missing");
    const block = readBlock(start, bytes);
    if (block === undefined) return this.#rot("a block is not what was written");
    return block;
  }

  #remember(key: Buffer, block: Block): void {
    if (this.#changing === undefined || !beginsIn(block, this.#changing))
      this.#recent.add(key, block);
  }

  #rot(what: string): never {
    const error = new RottenFileError(what);
    this.#onRot(error);
    throw error;
  }

  #wholeValue(value: Buffer | ApartValue): Buffer {
    if (value instanceof Uint8Array) return value;
    const bytes = this.#map.get(this.keyOfValue(value.number));
    if (bytes?.length === value.length && checksum(bytes) === value.checksum) return bytes;
    return this.#rot("a value is not what was written");
  }

  #scanOn(first: Buffer, behind: Buffer, visit: VisitEntry): void {
    let block = this.blockOf(first);
    for (let at = block.search(first); ; at = 0) {
      const isLast = block.isBeforeEnd(behind);
      for (; at < block.count; at += 1) {
        const key = block.keyAt(at);
        if (isLast && key.compare(behind) >= 0) return;
        if (!visit(key, this.#wholeValue(block.valueAt(at)))) return;
      }
      if (isLast || block.end === undefined) return;
      block = this.blockBehind(block);
    }
  }

  #scanBack(first: Buffer, behind: Buffer, visit: VisitEntry): void {
    let block = this.#blockBefore(behind);
    for (let end = block.search(behind); ; end = block.count) {
      const isLast = block.start.compare(first) <= 0;
      const from = isLast ? block.search(first) : 0;
      for (let at = end - 1; at >= from; at -= 1) {
        if (!visit(block.keyAt(at), this.#wholeValue(block.valueAt(at)))) return;
      }
      if (isLast) return;
      block = this.#blockBefore(block.start);
    }
  }

  /** Returns the block before this key, which must not be the lowest. */
  #blockBefore(key: Buffer): Block {
    const found = this.#map.last(this.keyOfBlock(key), true);
    if (found?.key[0] !== BLOCK) return this.#rot("a block is missing");
    const block = this.#checked(found.key.subarray(1), found.value);
    if (block.end !== undefined && block.end.compare(key) < 0) {
      this.#rot("a block is missing");
    }
    return block;
  }

  /** Returns the key to continue from; undefined at the end. */
  #prove(start: Buffer, blocksMax: number): Buffer | undefined {
    let block = this.blockOf(start);
    for (let left = blocksMax; left > 1 && block.end !== undefined; left -= 1) {
      block = this.blockBehind(block);
    }
    return block.end;
  }

  #absorbSync(changes: Iterator<Change>, countMax: number, isDurable: boolean): void {
    const merge = new BlockMerge(this, changes);
    while (!merge.isDone) {
      merge.work(countMax);
      this.#map.writeSync(merge.take(), isDurable);
      this.#recent = new RecentBlocks();
    }
  }
}
