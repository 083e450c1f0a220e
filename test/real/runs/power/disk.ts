/**
 * A disk with a volatile cache, which remembers its history. The writes between two flushes are a
 * window. A power cut in a window leaves all earlier windows, and any part of that one.
 */
import type { SeededRandom } from "../../../../raft/random.ts";
import { chance, pick } from "../../../../raft/testing/dice.ts";

export interface DiskWrite {
  readonly offset: number;
  readonly bytes: Buffer;
}

export type Window = readonly DiskWrite[];

/** Returns what a power cut leaves of a window. */
export type Loss = (window: Window) => Window;

const PAGE_BYTES = 4096;
const EMPTY_PAGE = Buffer.alloc(PAGE_BYTES);

export class Disk {
  readonly #flushed: Window[];
  readonly #cached: DiskWrite[] = [];
  /** Pages share their bytes with the history, so they are replaced and never changed. */
  readonly #pages = new Map<number, Buffer>();

  constructor(flushed: readonly Window[] = []) {
    this.#flushed = [...flushed];
    for (const write of flushed.flat()) this.#apply(write);
  }

  /** The number of the open window. */
  get now(): number {
    return this.#flushed.length;
  }

  get windows(): readonly Window[] {
    return [...this.#flushed, this.#cached];
  }

  read(offset: number, length: number): Buffer {
    const bytes = Buffer.alloc(length);
    for (const piece of split({ offset, bytes }, PAGE_BYTES)) {
      this.#pageAt(piece.offset).copy(piece.bytes, 0, piece.offset % PAGE_BYTES);
    }
    return bytes;
  }

  write(write: DiskWrite): void {
    this.#cached.push(write);
    this.#apply(write);
  }

  /** Returns the function that completes the flush. Writes between the two stay in the cache. */
  beginFlush(): () => void {
    const { now } = this;
    const covered = this.#cached.length;
    return () => {
      if (now !== this.now) throw new Error("two flushes overlap");
      this.#flushed.push(this.#cached.splice(0, covered));
    };
  }

  /** Returns the disk that a power cut in window `at` would have left. */
  afterCut(at: number, loss: Loss): Disk {
    const window = this.windows[at];
    if (window === undefined) throw new Error(`there is no window ${at}`);
    return new Disk([...this.#flushed.slice(0, at), loss(window)]);
  }

  #pageAt(offset: number): Buffer {
    return this.#pages.get(Math.floor(offset / PAGE_BYTES)) ?? EMPTY_PAGE;
  }

  #apply(write: DiskWrite): void {
    for (const { offset, bytes } of split(write, PAGE_BYTES)) {
      let page = bytes;
      if (bytes.length < PAGE_BYTES) {
        page = Buffer.from(this.#pageAt(offset));
        bytes.copy(page, offset % PAGE_BYTES);
      }
      this.#pages.set(Math.floor(offset / PAGE_BYTES), page);
    }
  }
}

export const loseAll: Loss = () => [];

/** Keeps nothing, or some of the requests, pages or sectors. It never tears a sector. */
export function randomLoss(random: SeededRandom, sectorBytes: number): Loss {
  if (chance(random, 0.25)) return loseAll;
  const pieceBytes = pick(random, [Number.POSITIVE_INFINITY, PAGE_BYTES, sectorBytes]);
  const share = pick(random, [0.5, 0.9]);
  return (window) =>
    window.flatMap((write) => split(write, pieceBytes)).filter(() => chance(random, share));
}

/** Splits a write wherever its position on the disk is a multiple of `pieceBytes`. */
function split({ offset, bytes }: DiskWrite, pieceBytes: number): readonly DiskWrite[] {
  const pieces: DiskWrite[] = [];
  for (let start = 0; start < bytes.length; ) {
    const end = start + pieceBytes - ((offset + start) % pieceBytes);
    pieces.push({ offset: offset + start, bytes: bytes.subarray(start, end) });
    start = end;
  }
  return pieces;
}
