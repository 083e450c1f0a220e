/**
 * Joins and checks a long command while its parts are applied, and cuts the value of a plain put
 * into pieces. Otherwise the last part would hold the event loop for all of that.
 *
 * It is only a cache. The stored parts (staging.ts) give the same command, as after a restart.
 */
import { checksum } from "../../../storage/index.ts";
import { lengthOf } from "../1-store/bytes/byte-range.ts";
import type { PieceNode } from "../1-store/pieces/piece-node.ts";
import { editedTree, ROOT_HEIGHT, spanOf } from "../1-store/pieces/piece-tree.ts";
import { PiecedValue } from "../1-store/pieces/pieced-value.ts";
import { LARGE_VALUE_BYTES } from "../1-store/records/large-value.ts";
import { type ValuePlace, valuePlaceOfPut } from "../2-commands/command/command-decoder.ts";
import type { Part } from "../2-commands/command/wide-command.ts";

export interface Assembled {
  readonly command: Uint8Array;
  /** The value of a plain put, with the checksums of its pieces. `command` may lack it. */
  readonly value?: PiecedValue | undefined;
}

export class Assembly {
  readonly #commandBytes: number;
  /** Shorter than the command if the pieces alone have its value. */
  readonly #command: Buffer;
  readonly #valuePlace: ValuePlace | undefined;
  #length = 0;
  #checksum = 0;
  #root: PieceNode | undefined;

  /** `hasPieces`: whether the store keeps large values in pieces. */
  constructor({ length, bytes: first }: Part, hasPieces: boolean) {
    const place = valuePlaceOfPut(first.bytes.subarray(first.from, first.to));
    const valueBytes = place === undefined ? 0 : place.to - place.from;
    const isCut = hasPieces && valueBytes > LARGE_VALUE_BYTES && valueBytes <= spanOf(ROOT_HEIGHT);
    this.#commandBytes = length;
    this.#valuePlace = isCut ? place : undefined;
    const without = this.#valuePlace?.to === length ? this.#valuePlace.without : undefined;
    this.#command = without ?? Buffer.allocUnsafeSlow(length);
  }

  /** Returns false if the part does not continue this command. */
  add({ offset: from, bytes: given, length }: Part): boolean {
    const to = from + lengthOf(given);
    if (from !== this.#length || length !== this.#commandBytes || to > length) return false;
    const bytes = given.bytes.subarray(given.from, given.to);
    if (this.#command.length === length) this.#command.set(bytes, from);
    this.#length = to;
    this.#checksum = checksum(bytes, this.#checksum);
    const place = this.#valuePlace;
    if (place === undefined) return true;
    const start = Math.max(from, place.from);
    const ofValue = { bytes, from: start - from, to: Math.min(to, place.to) - from };
    if (ofValue.from >= ofValue.to) return true;
    this.#root = editedTree(this.#root, { offset: start - place.from, bytes: ofValue });
    // A node computes these at their first use, and keeps them.
    void this.#root.checksum;
    void this.#root.transitions;
    return true;
  }

  /** Returns undefined unless the command is whole, and has this checksum. */
  finish(wanted: number): Assembled | undefined {
    if (this.#length !== this.#commandBytes || this.#checksum !== wanted) return undefined;
    return { command: this.#command, value: this.#root && new PiecedValue(this.#root) };
  }
}
