/**
 * A loop in a script often writes one element after the other to the same key. One operation with
 * all those elements has the same effect, and costs the log and every replica much less.
 */

import { type Bytes, lengthOf } from "../../1-store/bytes/byte-range.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import type { ElementOf } from "../../2-commands/command/collection-operation.ts";
import type { Operation } from "../../2-commands/command/operation.ts";
import { namedBy } from "../../3-execution/operations/table.ts";
import type { Postponed } from "./postponed-steps.ts";
import { type Contents, UNREFUSABLE_BYTES_MAX } from "./unrefusable.ts";

type Write = Operation<Bytes>;

/** More than an element needs in the log, besides its name and its value. */
const ELEMENT_BYTES = 32;
/** The same for a step, besides its key and its elements. */
export const STEP_BYTES = 128;

/** A postponed step, which later writes of its key may join until it is encoded. */
export class MergedStep implements Postponed {
  readonly key: ByteString;
  readonly contents: Contents | undefined;
  /** Whether the step may leave its collection empty, so that the key is gone. */
  readonly isRemoval: boolean;
  /** Infinite until the step is encoded. */
  offset = Number.POSITIVE_INFINITY;
  /** The position of its last write among those of the script. */
  position = 0;
  /** How many elements this step and the postponed steps of its key before it name. */
  named = 0;
  /** Whether the step stands for several writes, each of one element. */
  isMerged = false;
  #writes: Write[];
  #bytes: number;

  /** `bytes` is an upper bound on the encoded step. */
  constructor(key: ByteString, contents: Contents | undefined, first: Write, bytes: number) {
    this.key = key;
    this.contents = contents;
    this.isRemoval = first.kind === "take";
    this.#writes = [first];
    this.#bytes = bytes;
  }

  canJoin(write: Write, bytes: number): boolean {
    const first = this.#writes[0];
    if (first === undefined || this.#bytes + bytes > UNREFUSABLE_BYTES_MAX) return false;
    return areAlike(first, write) && namedBy(write) === 1 && namedBy(first) === 1;
  }

  join(write: Write, bytes: number): void {
    this.#writes.push(write);
    this.#bytes += bytes;
    this.isMerged = true;
  }

  /** Returns the operation that is to be encoded at `offset`. No write can join afterwards. */
  close(offset: number): Write {
    const writes = this.#writes;
    const [first] = writes;
    if (first === undefined) throw new Error("a step is encoded once");
    this.#writes = [];
    this.offset = offset;
    return this.isMerged ? merged(first, writes) : first;
  }
}

/** Whether two writes of a key differ only in their elements. */
function areAlike(first: Write, next: Write): boolean {
  switch (first.kind) {
    case "push":
      return next.kind === "push" && next.end === first.end && !next.onlyExisting;
    case "set-elements": {
      if (next.kind !== "set-elements" || next.replaces === true) return false;
      return next.of === first.of && next.when === first.when && next.than === first.than;
    }
    case "take": {
      if (next.kind !== "take" || next.pick.by !== "name") return false;
      return next.of === first.of && next.shows === first.shows;
    }
    default:
      return false;
  }
}

/** The loops are several times as fast as `flatMap`. */
function merged(first: Write, writes: readonly Write[]): Write {
  if (first.kind === "set-elements") {
    const elements: ElementOf<Bytes>[] = [];
    for (const write of writes) if (write.kind === "set-elements") elements.push(...write.elements);
    return { ...first, elements };
  }
  const texts: Bytes[] = [];
  for (const write of writes) texts.push(...textsIn(write));
  if (first.kind === "push") return { ...first, values: texts };
  return first.kind === "take" ? { ...first, pick: { by: "name", names: texts } } : first;
}

/** Returns the items of a push, or the names of a removal. */
function textsIn(write: Write): readonly Bytes[] {
  if (write.kind === "push") return write.values;
  return write.kind === "take" && write.pick.by === "name" ? write.pick.names : [];
}

/** Returns an upper bound on the encoded value or elements of a write that can be postponed. */
export function contentBytesOf(write: Write): number {
  let bytes = 0;
  switch (write.kind) {
    case "put":
      return sizeOf(write.value);
    case "add-to-element":
      return ELEMENT_BYTES + sizeOf(write.name);
    case "change-stream":
      return write.change.does === "add" ? ELEMENT_BYTES + sizeOf(write.change.value) : 0;
    case "set-elements":
      for (const one of write.elements)
        bytes += ELEMENT_BYTES + sizeOf(one.name) + sizeOf(one.value);
      return bytes;
    default:
      for (const text of textsIn(write)) {
        bytes += ELEMENT_BYTES + sizeOf(text);
      }
      return bytes;
  }
}

function sizeOf(text: Bytes): number {
  return typeof text === "string" || text instanceof Uint8Array ? text.length : lengthOf(text);
}
