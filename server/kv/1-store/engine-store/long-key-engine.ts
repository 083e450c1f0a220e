/**
 * Stores keys of any length, in their exact order, in an engine that takes 1,200 bytes. A long key
 * is cut into segments, which form a trie. The root has the keys of one segment as they are:
 *
 *     [node] | segment          the value of the key that ends with this segment
 *     [node] | segment | 0      a link: longer keys continue in the next node
 *     node:  15 | hash 31 | 0   the hash covers the segments before the node
 *
 * - Only a whole segment has a link, so the link sorts exactly where its keys belong.
 * - A link exists exactly as long as its node has an entry.
 * - The name of a node follows from the key, so a `get` reads one entry.
 * - No key of a caller begins with 15, and no range contains such keys.
 */
import { createHash } from "node:crypto";
import type { Engine, EngineRange, PassingBytes, VisitEntry } from "../engines/engine.ts";
import { putImmutable } from "../engines/put-immutable.ts";

/** Above the kinds of entry-keys.ts, and below the spaces of engine-spaces.ts. */
const NODE = 15;
const HASH_BYTES = 31;
/** Earlier releases wrote no longer key, so their files have only a root. */
const SEGMENT_BYTES = 1_166;
const NOTHING = Buffer.alloc(0);
const ROOT = NOTHING;
const LINK = Buffer.of(0);
const BEHIND_LINK = Buffer.of(1);

/** What is left of a range within a node. */
interface NodeRange {
  readonly node: Uint8Array;
  /** The segments that lead to the node. */
  readonly prefix: Uint8Array;
  readonly start: Uint8Array;
  /** Undefined for "up to the last key of the node". */
  readonly end: Uint8Array | undefined;
  readonly reverse: boolean;
}

export class LongKeyEngine implements Engine {
  readonly #engine: Engine;

  constructor(engine: Engine) {
    this.#engine = engine;
  }

  get(key: PassingBytes): Uint8Array | undefined {
    return this.#engine.get(key.length <= SEGMENT_BYTES ? key : pathOf(key).entry);
  }

  putImmutable(key: PassingBytes, value: Uint8Array): void {
    if (key.length <= SEGMENT_BYTES) putImmutable(this.#engine, key, value);
    else this.put(key, value);
  }

  put(key: PassingBytes, value: PassingBytes): void {
    if (key.length <= SEGMENT_BYTES) {
      this.#engine.put(key, value);
      return;
    }
    const { entry, steps } = pathOf(key);
    this.#engine.put(entry, value);
    for (const { link } of steps.toReversed()) {
      if (this.#engine.get(link) !== undefined) return;
      this.#engine.put(link, NOTHING);
    }
  }

  delete(key: PassingBytes): void {
    if (key.length <= SEGMENT_BYTES) {
      this.#engine.delete(key);
      return;
    }
    const { entry, steps } = pathOf(key);
    this.#engine.delete(entry);
    for (const { link, node } of steps.toReversed()) {
      if (this.#hasEntry(node)) return;
      this.#engine.delete(link);
    }
  }

  scan({ start, end, reverse }: EngineRange, visit: VisitEntry): void {
    this.#scanNode({ node: ROOT, prefix: NOTHING, start, end, reverse }, visit);
  }

  batch(work: () => void): void {
    if (this.#engine.batch === undefined) work();
    else this.#engine.batch(work);
  }

  close(): void {
    this.#engine.close();
  }

  #hasEntry(node: Uint8Array): boolean {
    let isFound = false;
    this.#engine.scan({ start: node, end: behindNode(node), reverse: false }, () => {
      isFound = true;
      return false;
    });
    return isFound;
  }

  /**
   * Returns false if the visitor ended the scan. The engine's scan ends at each link and begins
   * again behind it, so that an engine needs no cursor for each level of the trie.
   */
  #scanNode(range: NodeRange, visit: VisitEntry): boolean {
    const { node, prefix, reverse } = range;
    let start = boundIn(node, range.start, LINK);
    let end = range.end === undefined ? behindNode(node) : boundIn(node, range.end, BEHIND_LINK);
    for (;;) {
      let goesOn = true;
      let linked: Buffer | undefined;
      this.#engine.scan({ start, end, reverse }, (entry, value) => {
        if (entry.length > node.length + SEGMENT_BYTES) {
          linked = Buffer.from(entry.subarray(node.length, -1));
          return false;
        }
        const key = node === ROOT ? entry : Buffer.concat([prefix, entry.subarray(node.length)]);
        goesOn = visit(key, value);
        return goesOn;
      });
      if (linked === undefined) return goesOn;
      if (!this.#scanNode(rangeBelow(range, linked), visit)) return false;
      if (reverse) end = Buffer.concat([node, linked, LINK]);
      else start = Buffer.concat([node, linked, BEHIND_LINK]);
    }
  }
}

interface Path {
  /** From the root on: each link, and the node that it leads to. */
  readonly steps: readonly { readonly link: Buffer; readonly node: Buffer }[];
  /** The key of the entry with the value. */
  readonly entry: Buffer;
}

function pathOf(key: Uint8Array): Path {
  const steps: Path["steps"][number][] = [];
  let node: Buffer = ROOT;
  let rest = key;
  for (; rest.length > SEGMENT_BYTES; rest = rest.subarray(SEGMENT_BYTES)) {
    const segment = rest.subarray(0, SEGMENT_BYTES);
    const link = Buffer.concat([node, segment, LINK]);
    node = nodeBelow(node, segment);
    steps.push({ link, node });
  }
  return { steps, entry: Buffer.concat([node, rest]) };
}

function nodeBelow(node: Uint8Array, segment: Uint8Array): Buffer {
  const below = Buffer.alloc(1 + HASH_BYTES + 1);
  below[0] = NODE;
  createHash("sha256").update(node).update(segment).digest().copy(below, 1, 0, HASH_BYTES);
  return below;
}

function behindNode(node: Uint8Array): Buffer {
  return Buffer.concat([node.subarray(0, -1), Buffer.of(1)]);
}

/** A bound that continues below a link is replaced with its segment and `ending`. */
function boundIn(node: Uint8Array, bound: Uint8Array, ending: Uint8Array): Uint8Array {
  if (bound.length <= SEGMENT_BYTES) return node === ROOT ? bound : Buffer.concat([node, bound]);
  return Buffer.concat([node, bound.subarray(0, SEGMENT_BYTES), ending]);
}

function rangeBelow({ node, prefix, start, end, reverse }: NodeRange, segment: Buffer): NodeRange {
  const restOf = (bound: Uint8Array | undefined): Uint8Array | undefined =>
    bound !== undefined && segment.equals(bound.subarray(0, SEGMENT_BYTES))
      ? bound.subarray(SEGMENT_BYTES)
      : undefined;
  return {
    node: nodeBelow(node, segment),
    prefix: Buffer.concat([prefix, segment]),
    start: restOf(start) ?? NOTHING,
    end: restOf(end),
    reverse,
  };
}
