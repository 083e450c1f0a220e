/**
 * The nodes of a tree of pieces (piece-tree.ts) in memory. A node computes its checksum on first
 * use, because a dry run needs none, and never again, so that a snapshot reveals later damage.
 *
 * - Sibling pieces that were written together lie in one buffer, their block. A tree has all pieces
 *   of a block or none, so no piece keeps memory alive that is not counted.
 * - The blocks of a value may be views of its log entry. They become copies before an edit or a
 *   response takes some of them, so a part of a value never keeps the whole entry alive.
 * - The bytes of a piece never change, so a response may hold them for any time.
 */
import { progressed, stepsFor } from "../../../platform/progress.ts";
import { ownCopyOf } from "../bytes/bytes.ts";
import { type Checksum, checksumOfPiece, joinChecksums } from "./checksum.ts";
import { joinTransitions, type Transitions, transitionsOf } from "./utf8-transitions.ts";

/** With LMDB's header, a piece fills two pages. An engine's file depends on this size. */
export const PIECE_BYTES = 8_160;

export interface PieceNode {
  readonly length: number;
  readonly checksum: Checksum;
  readonly transitions: Transitions;
  /** Empty for a leaf. */
  readonly children: readonly PieceNode[];
  /** Only a leaf has a piece. The piece of an engine is valid until the engine's next write. */
  readonly piece: Buffer;
  /** Set while all pieces below this node lie in one buffer, which only this node may keep. */
  readonly block?: Buffer | undefined;
  /** Set for a node in an engine, which creates a new object for each read. */
  readonly id?: number;
}

export const NO_CHILDREN: readonly PieceNode[] = [];
export const NO_BYTES = Buffer.alloc(0);

/** The places of a leaf's numbers. Neither a factor nor transitions can be 0. */
const CRC = 0;
const FACTOR = 1;
const TRANSITIONS = 2;
const NUMBERS_PER_LEAF = 3;
const UNKNOWN = 0;

function unknownNumbers(leafCount: number): number[] {
  return new Array<number>(NUMBERS_PER_LEAF * leafCount).fill(UNKNOWN);
}

export class Leaf implements PieceNode {
  readonly length: number;
  readonly children = NO_CHILDREN;
  readonly piece: Buffer;
  /** The leaves of a block share this array, which outlives them. */
  readonly #numbers: number[];
  readonly #at: number;

  constructor(piece: Buffer, numbers = unknownNumbers(1), place = 0) {
    this.length = piece.length;
    this.piece = piece;
    this.#numbers = numbers;
    this.#at = NUMBERS_PER_LEAF * place;
  }

  get checksum(): Checksum {
    const numbers = this.#numbers;
    const factor = numbers[this.#at + FACTOR] ?? UNKNOWN;
    if (factor !== UNKNOWN) return { crc: numbers[this.#at + CRC] ?? 0, factor };
    progressed();
    const checksum = checksumOfPiece(this.piece);
    numbers[this.#at + CRC] = checksum.crc;
    numbers[this.#at + FACTOR] = checksum.factor;
    return checksum;
  }

  get transitions(): Transitions {
    const transitions = this.#numbers[this.#at + TRANSITIONS] || transitionsOf(this.piece);
    this.#numbers[this.#at + TRANSITIONS] = transitions;
    return transitions;
  }
}

abstract class InnerNode implements PieceNode {
  readonly length: number;
  readonly piece = NO_BYTES;
  #checksum: Checksum | undefined;
  #transitions: Transitions | undefined;

  constructor(length: number) {
    this.length = length;
  }

  abstract get children(): readonly PieceNode[];

  get checksum(): Checksum {
    this.#checksum ??= joinChecksums(this.children);
    return this.#checksum;
  }

  get transitions(): Transitions {
    this.#transitions ??= joinTransitions(this.children);
    return this.#transitions;
  }
}

export class Branch extends InnerNode {
  readonly children: readonly PieceNode[];

  constructor(length: number, children: readonly PieceNode[]) {
    super(length);
    this.children = children;
  }
}

/**
 * A node of height 1 that was written as a whole. Until its first edit, it creates its leaves for
 * each use: every full collection of garbage would otherwise visit them all.
 */
export class BlockNode extends InnerNode {
  /** Undefined once the leaves have buffers of their own. */
  block: Buffer | undefined;
  #ownLeaves = NO_CHILDREN;
  readonly #numbers: number[];
  /** All nodes of the value, while their blocks are views of its entry. */
  #ofEntry: BlockNode[] | undefined;

  /** With `ofEntry`, the node joins that list, and does not copy the bytes. */
  constructor(bytes: Buffer, ofEntry?: BlockNode[]) {
    super(bytes.length);
    progressed(stepsFor(bytes.length));
    this.block = ofEntry === undefined ? ownCopyOf(bytes) : bytes;
    this.#numbers = unknownNumbers(Math.ceil(bytes.length / PIECE_BYTES));
    this.#ofEntry = ofEntry;
    ofEntry?.push(this);
  }

  get children(): readonly PieceNode[] {
    const { block } = this;
    if (block === undefined) return this.#ownLeaves;
    const leaves: Leaf[] = [];
    for (let at = 0; at < block.length; at += PIECE_BYTES) {
      leaves.push(new Leaf(block.subarray(at, at + PIECE_BYTES), this.#numbers, leaves.length));
    }
    return leaves;
  }

  /** Gives each block of the value a buffer of its own. */
  leaveEntry(): void {
    for (const node of this.#ofEntry ?? []) {
      progressed(stepsFor(node.length));
      node.block &&= ownCopyOf(node.block);
      node.#ofEntry = undefined;
    }
  }

  /** Must be called before another node shares some of the leaves. */
  split(): void {
    if (this.block === undefined) return;
    progressed(stepsFor(this.length));
    const numbers = this.#numbers;
    this.#ownLeaves = this.children.map(({ piece }, at) => new Leaf(ownCopyOf(piece), numbers, at));
    this.block = undefined;
  }
}
