/** An engine in memory, based on the B+tree of sorted-btree. */

import sortedBtree from "sorted-btree";
import { assert } from "../../../../../raft/index.ts";
import { compareByteStrings } from "../../records/ordered-map.ts";
import { bytesOf, textOf } from "../durable/layer.ts";
import type { Engine, EngineRange, PassingBytes, VisitEntry } from "../engine.ts";

/** Keys are strings with one character per byte, so `<` compares the bytes. */
export class BtreeEngine implements Engine {
  readonly #tree = new sortedBtree.default<string, Uint8Array>(undefined, compareByteStrings);

  get(key: PassingBytes): Uint8Array | undefined {
    return this.#tree.get(textOf(key));
  }

  put(key: PassingBytes, value: PassingBytes): void {
    this.#tree.set(textOf(key), Uint8Array.from(value));
  }

  delete(key: PassingBytes): void {
    this.#tree.delete(textOf(key));
  }

  scan({ start, end, reverse }: EngineRange, visit: VisitEntry): void {
    const first = textOf(start);
    const behind = textOf(end);
    const pairs = reverse ? this.#tree.entriesReversed(behind) : this.#tree.entries(first);
    for (const [key, value] of pairs) {
      if (reverse && key === behind) continue;
      if (reverse ? key < first : key >= behind) return;
      if (!visit(bytesOf(key), value)) return;
    }
  }

  close(): void {
    this.#tree.clear();
  }
}

/** Fails for keys that no engine needs to take. */
export class ShortKeyEngine extends BtreeEngine {
  override get(key: PassingBytes): Uint8Array | undefined {
    return super.get(checked(key));
  }

  override put(key: PassingBytes, value: PassingBytes): void {
    super.put(checked(key), value);
  }

  override delete(key: PassingBytes): void {
    super.delete(checked(key));
  }

  override scan({ start, end, reverse }: EngineRange, visit: VisitEntry): void {
    super.scan({ start: checked(start), end: checked(end), reverse }, visit);
  }
}

function checked(key: PassingBytes): PassingBytes {
  assert(key.length <= 1_200, "an engine gets keys of at most 1,200 bytes");
  return key;
}
