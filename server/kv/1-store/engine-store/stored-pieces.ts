/**
 * The trees of large values (pieces/piece-tree.ts) in an engine, with an entry for each node:
 *
 *     8 | id 6                   a piece, or a row for each child
 *     9 | revision 8 | id 6      size 4, then the ids of nodes that this revision replaced
 *     row:  id 6 | length 4 | CRC-32 4 | its factor 4 | transitions of UTF-8 4
 *
 * A version has the row of its root. Only successive versions of one key share nodes, so a node
 * that a write replaces belongs to no later version.
 */
import { assert } from "../../../../raft/index.ts";
import { progressed } from "../../../platform/progress.ts";
import { type ByteRange, wholeOf } from "../bytes/byte-range.ts";
import { asBuffer } from "../bytes/bytes.ts";
import type { Engine } from "../engines/engine.ts";
import { putImmutable } from "../engines/put-immutable.ts";
import type { Checksum } from "../pieces/checksum.ts";
import type { PieceNode } from "../pieces/piece-node.ts";
import { bytesOfNode, isSameNode, nodesNotIn, ROOT_HEIGHT } from "../pieces/piece-tree.ts";
import { type HistoryPart, HistorySizes } from "../records/history-sizes.ts";

const NODE = 8;
const REPLACED = 9;
const ID_BYTES = 6;
const REVISION_BYTES = 8;
const LENGTH = 6;
const CRC = 10;
const FACTOR = 14;
const TRANSITIONS = 18;
const ROW_BYTES = 22;
/** Freeing so many nodes takes about as long as trimming the versions of a tick. */
const IDS_PER_ENTRY = 256;
const SIZE_BYTES = 4;

class StoredNode implements PieceNode {
  readonly id: number;
  readonly length: number;
  readonly checksum: Checksum;
  readonly transitions: number;
  readonly #engine: Engine;
  #children: readonly PieceNode[] | undefined;

  constructor(engine: Engine, rows: Buffer, at: number) {
    this.#engine = engine;
    this.id = rows.readUIntBE(at, ID_BYTES);
    this.length = rows.readUInt32LE(at + LENGTH);
    this.checksum = { crc: rows.readInt32LE(at + CRC), factor: rows.readInt32LE(at + FACTOR) };
    this.transitions = rows.readInt32LE(at + TRANSITIONS);
  }

  get piece(): Buffer {
    const entry = this.#engine.get(nodeKey(this.id));
    assert(entry !== undefined, "a piece is there as long as its value can be read");
    return asBuffer(entry);
  }

  get children(): readonly PieceNode[] {
    if (this.#children !== undefined) return this.#children;
    const rows = this.piece;
    const children: PieceNode[] = [];
    for (let at = 0; at < rows.length; at += ROW_BYTES) {
      children.push(new StoredNode(this.#engine, rows, at));
    }
    this.#children = children;
    return children;
  }
}

export class StoredPieces {
  /** The sizes of the replaced nodes. */
  readonly replaced: HistorySizes;
  readonly #engine: Engine;
  /** Read from the engine at the first write. */
  #nextId: number | undefined;
  /** The oldest replaced nodes have this revision or a later one. */
  #oldestRevision = 0;
  /** The number of nodes that were replaced since the last `free`. */
  #newlyReplaced = 0;
  /** The revision of the last write, and the first id that it took. */
  #newest = { revision: 0, firstId: Number.POSITIVE_INFINITY };

  constructor(engine: Engine, replaced: readonly HistoryPart[] | undefined) {
    this.#engine = engine;
    this.replaced = new HistorySizes(replaced);
  }

  rootAt(row: Buffer, at: number): PieceNode {
    return new StoredNode(this.#engine, row, at);
  }

  /** Stores the nodes that the key's newest version, `before`, lacks. Returns the root's row. */
  write(root: PieceNode, before: PieceNode | undefined, revision: number): ByteRange {
    if (revision !== this.#newest.revision) this.#newest = { revision, firstId: this.#peekId() };
    const row = Buffer.allocUnsafe(ROW_BYTES);
    writeRow(row, 0, root, this.#write(root, before, ROOT_HEIGHT));
    return wholeOf(row);
  }

  /**
   * Notes the nodes of `before` that the key's next version does not share. Those that the same
   * revision wrote are deleted at once, since nobody can read them.
   */
  replace(before: PieceNode, after: PieceNode | undefined, revision: number): void {
    const firstId = revision === this.#newest.revision ? this.#newest.firstId : Infinity;
    const all = [...nodesNotIn(before, after)];
    for (const {
      node: { id = 0 },
    } of all)
      if (id >= firstId) this.#engine.delete(nodeKey(id));
    const nodes = all.filter(({ node: { id = 0 } }) => id < firstId);
    for (let from = 0; from < nodes.length; from += IDS_PER_ENTRY) {
      const some = nodes.slice(from, from + IDS_PER_ENTRY);
      const byteCount = some.reduce((sum, pair) => sum + bytesOfNode(pair), 0);
      const entry = Buffer.allocUnsafe(SIZE_BYTES + some.length * ID_BYTES);
      let at = entry.writeUInt32LE(byteCount, 0);
      for (const { node } of some) at = entry.writeUIntBE(node.id ?? 0, at, ID_BYTES);
      this.#engine.put(replacedKey(revision, entry.readUIntBE(SIZE_BYTES, ID_BYTES)), entry);
      this.replaced.add(revision, byteCount);
    }
    this.#newlyReplaced += nodes.length;
    this.#oldestRevision = Math.min(this.#oldestRevision, revision);
  }

  /**
   * Deletes some of the nodes that were replaced up to `revision`: at least `nodesMin`, and more
   * than were replaced meanwhile, so that they cannot pile up.
   */
  free(revision: number, nodesMin: number): void {
    let left = nodesMin + 2 * this.#newlyReplaced;
    this.#newlyReplaced = 0;
    while (left > 0 && this.#oldestRevision <= revision) {
      const [key, entry] = this.#outermost(REPLACED, false) ?? [];
      this.#oldestRevision = key === undefined ? Infinity : Number(key.readBigUInt64BE(1));
      if (key === undefined || entry === undefined || this.#oldestRevision > revision) return;
      for (let at = SIZE_BYTES; at < entry.length; at += ID_BYTES, left -= 1) {
        progressed();
        this.#engine.delete(nodeKey(entry.readUIntBE(at, ID_BYTES)));
      }
      this.#engine.delete(key);
      this.replaced.pass(this.#oldestRevision, entry.readUInt32LE(0));
    }
  }

  /** Returns the id of the node. */
  #write(node: PieceNode, before: PieceNode | undefined, height: number): number {
    if (node.id !== undefined && isSameNode(node, before)) return node.id;
    const entry = height === 0 ? node.piece : this.#writeChildren(node, before, height);
    const id = this.#peekId();
    progressed();
    if (height === 0 && node.id === undefined) putImmutable(this.#engine, nodeKey(id), entry);
    else this.#engine.put(nodeKey(id), entry);
    this.#nextId = id + 1;
    return id;
  }

  #peekId(): number {
    this.#nextId ??= (this.#outermost(NODE, true)?.[0].readUIntBE(1, ID_BYTES) ?? 0) + 1;
    return this.#nextId;
  }

  #writeChildren({ children }: PieceNode, before: PieceNode | undefined, height: number): Buffer {
    const rows = Buffer.allocUnsafe(children.length * ROW_BYTES);
    const others = before?.children;
    for (const [at, child] of children.entries()) {
      writeRow(rows, at * ROW_BYTES, child, this.#write(child, others?.[at], height - 1));
    }
    return rows;
  }

  /** Returns a copy of the first or the last entry of a kind. */
  #outermost(kind: number, reverse: boolean): readonly [key: Buffer, value: Buffer] | undefined {
    let found: readonly [Buffer, Buffer] | undefined;
    const range = { start: Buffer.of(kind), end: Buffer.of(kind + 1), reverse };
    this.#engine.scan(range, (key, value) => {
      found = [Buffer.from(key), Buffer.from(value)];
      return false;
    });
    return found;
  }
}

function writeRow(rows: Buffer, at: number, node: PieceNode, id: number): void {
  const { crc, factor } = node.checksum;
  rows.writeUIntBE(id, at, ID_BYTES);
  rows.writeUInt32LE(node.length, at + LENGTH);
  rows.writeInt32LE(crc, at + CRC);
  rows.writeInt32LE(factor, at + FACTOR);
  rows.writeInt32LE(node.transitions, at + TRANSITIONS);
}

function nodeKey(id: number): Buffer {
  const key = Buffer.allocUnsafe(1 + ID_BYTES);
  key[0] = NODE;
  key.writeUIntBE(id, 1, ID_BYTES);
  return key;
}

function replacedKey(revision: number, firstId: number): Buffer {
  const key = Buffer.allocUnsafe(1 + REVISION_BYTES + ID_BYTES);
  key[0] = REPLACED;
  key.writeBigUInt64BE(BigInt(revision), 1);
  key.writeUIntBE(firstId, 1 + REVISION_BYTES, ID_BYTES);
  return key;
}
