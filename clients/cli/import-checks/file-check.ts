/**
 * Finds the faults of a well-formed file that would stop an import part-way: a repeated key, data
 * that is too large for any cluster, and pieces of a collection that do not fit together.
 */

import { shown } from "../../encoding/escapes.ts";
import type { Existing, Line } from "../../import/batch.ts";
import { badPlace, KeyExistsError, nameOfPlace, VALUE_BYTES_CEILING } from "../../import/record.ts";
import type { Value } from "../../options.ts";
import { SeenKeys } from "./seen-keys.ts";
import { elementBytes, valueBytes } from "./sizes.ts";
import { StreamCheck } from "./stream-check.ts";

/** What the options of the command say about the lines of the file. */
export interface ImportTarget {
  readonly existing: Existing;
  /** The database of the lines that name none. */
  readonly db: number;
}

export interface CheckedLine {
  readonly line: Line;
  /** Whether the line is the first one with its key. */
  readonly isNewKey: boolean;
  /** Whether the line continues the collection of the line before. */
  readonly isContinued: boolean;
}

export class FileCheck {
  readonly #target: ImportTarget;
  readonly #keys = new SeenKeys();
  #previous: Line | undefined;
  #stream = new StreamCheck();

  constructor(target: ImportTarget) {
    this.#target = target;
  }

  /** Takes the lines in order, and throws at the first fault. */
  take(line: Line): CheckedLine {
    const previous = this.#previous;
    this.#previous = line;
    const isContinued = previous !== undefined && "elements" in previous && previous.more === true;
    if (isContinued && previous.type !== line.type) {
      throw badPlace(line.place, `it continues a ${previous.type}, but has another type`);
    }
    const isTooLarge =
      "elements" in line
        ? line.elements.some((element) => elementBytes(element) > VALUE_BYTES_CEILING)
        : isTooLong(line.value);
    if (isTooLarge) {
      throw badPlace(line.place, `a value or element has at most ${VALUE_BYTES_CEILING} bytes`);
    }
    if (line.type === "stream") {
      if (!isContinued) this.#stream = new StreamCheck();
      const fault = this.#stream.faultOf(line);
      if (fault !== undefined) throw badPlace(line.place, fault);
    }
    return { line, isNewKey: !isContinued && this.#isNewKey(line), isContinued };
  }

  #isNewKey({ key, order, place, db = this.#target.db }: Line): boolean {
    const earlier = this.#keys.add(db, order, place.number);
    if (earlier === undefined || this.#target.existing !== "refuse") return earlier === undefined;
    throw new KeyExistsError(
      `${nameOfPlace(place)}: its key exists already, in ${place.unit} ${earlier}: ${shown(key)}`,
    );
  }
}

/** A character has at most three bytes, so the bytes of most values need not be counted. */
function isTooLong(value: Value): boolean {
  return 3 * value.length > VALUE_BYTES_CEILING && valueBytes(value) > VALUE_BYTES_CEILING;
}
