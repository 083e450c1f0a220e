/**
 * A long command reaches the log in parts of at most a megabyte, one entry each, and takes effect
 * with the last part. Until then, the parts are records in the store of the elements of
 * collections. So they are hashed and included in snapshots, on either engine, and use no revision.
 *
 * A leader stages one command at a time. The parts of an incomplete command are dropped by the
 * first part of the next command, or by the first entry of the next leader.
 */

import { commandCount, type Entry, forEachCommand } from "../../../raft/index.ts";
import { checksum } from "../../../storage/index.ts";
import { LONG_COMMAND_BYTES_MAX } from "../../platform/limits.ts";
import { type ByteRange, copyOf, copyRange, lengthOf } from "../1-store/bytes/byte-range.ts";
import { decodePart, encodePart, type Part } from "../2-commands/command/wide-command.ts";
import type { Collections } from "../3-execution/collections/collections.ts";
import { STAGED, stagedKey } from "../3-execution/formats/element-key.ts";
import { type Assembled, Assembly } from "./assembly.ts";

const PART_BYTES = 1024 * 1024;

const assemblies = new WeakMap<Collections, Assembly>();

/** Returns the commands to propose, in this order. Each is encoded when it is asked for. */
export function* partsOf(command: Uint8Array, partBytes = PART_BYTES): Generator<Uint8Array> {
  const whole = { length: command.length, checksum: checksum(command) };
  for (let offset = 0; offset === 0 || offset < command.length; offset += partBytes) {
    yield encodePart({ ...whole, offset, bytes: command.subarray(offset, offset + partBytes) });
  }
}

/** For a store without a log, whose entries may have any size. */
export function inOnePart(command: Uint8Array): Uint8Array {
  const [only = command] = partsOf(command, command.length + 1);
  return only;
}

export function isLastPart({ offset, bytes, length }: Part): boolean {
  return offset + lengthOf(bytes) >= length;
}

/** Returns the entry's part if that part completes a long command. It is always proposed alone. */
export function lastPartIn(entry: Entry): Part | undefined {
  if (entry.type !== "command" || commandCount(entry.data) !== 1) return undefined;
  let part: Part | undefined;
  forEachCommand(entry.data, (command) => {
    part = decodePart(command);
  });
  return part !== undefined && isLastPart(part) ? part : undefined;
}

/** Stores a part. For the last part, returns the whole command unless parts are missing. */
export function stage(
  collections: Collections,
  part: Part,
  hasPieces: boolean,
): Assembled | undefined {
  if (part.offset === 0) {
    dropStaged(collections);
    // No leader stages a longer command, and a damaged length must not exhaust the memory.
    const isAssembled = !isLastPart(part) && part.length <= LONG_COMMAND_BYTES_MAX;
    if (isAssembled) assemblies.set(collections, new Assembly(part, hasPieces));
  }
  if (assemblies.get(collections)?.add(part) === false) assemblies.delete(collections);
  if (!isLastPart(part)) {
    collections.putElement(stagedKey(part.offset), part.bytes, false);
    collections.stagedBytes += lengthOf(part.bytes);
    return undefined;
  }
  const assembled = assemblies.get(collections)?.finish(part.checksum) ?? joined(collections, part);
  dropStaged(collections);
  return assembled;
}

function joined(collections: Collections, part: Part): Assembled | undefined {
  const command = Buffer.allocUnsafe(Math.min(part.length, LONG_COMMAND_BYTES_MAX));
  let length = 0;
  const add = (bytes: ByteRange): boolean => {
    if (length + lengthOf(bytes) <= command.length) copyRange(bytes, command, length);
    length += lengthOf(bytes);
    return true;
  };
  collections.elements.scan(STAGED, ({ valueBytes }) => add(valueBytes));
  add(part.bytes);
  const isWhole = length === part.length && length === command.length;
  return isWhole && checksum(command) === part.checksum ? { command } : undefined;
}

export function dropStaged(collections: Collections): void {
  assemblies.delete(collections);
  const keys: ByteRange[] = [];
  collections.elements.scan(STAGED, ({ key }) => keys.push(copyOf(key)) > 0);
  for (const key of keys) collections.removeElement(key);
  collections.stagedBytes = 0;
}
