/**
 * The blocks that were read last, for each kind of key. A store has a kind in the first byte of its
 * keys. If several stores share an engine, that byte follows the one of the store.
 */
import type { Block } from "./block.ts";

/** A sorted set has two orders, and may be moved to another one. */
const BLOCKS_PER_KIND = 4;
const FIRST_SHARED = 16;

export class RecentBlocks {
  /** The last one comes first. */
  readonly #blocks = new Map<number, Block[]>();

  find(key: Buffer): Block | undefined {
    const blocks = this.#blocks.get(kindOf(key));
    const at = blocks?.findIndex((block) => block.covers(key)) ?? -1;
    const found = at < 0 ? undefined : blocks?.[at];
    if (at > 0 && blocks !== undefined && found !== undefined) {
      blocks.splice(at, 1);
      blocks.unshift(found);
    }
    return found;
  }

  add(key: Buffer, block: Block): void {
    const kind = kindOf(key);
    const others = this.#blocks.get(kind);
    if (others === undefined) this.#blocks.set(kind, [block]);
    else if (!others.includes(block)) {
      others.unshift(block);
      if (others.length > BLOCKS_PER_KIND) others.pop();
    }
  }
}

function kindOf(key: Buffer): number {
  const first = key[0] ?? 0;
  return first < FIRST_SHARED ? first : first * 256 + (key[1] ?? 0);
}
