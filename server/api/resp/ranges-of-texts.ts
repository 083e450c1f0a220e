/** Reads are executed on the state without being encoded, so their texts must be bytes already. */
import {
  type ByteRange,
  type Operation,
  rangeOf,
  type StreamPart,
  wholeOf,
  writeBytes,
} from "../../kv/index.ts";
import type { Bytes } from "./action.ts";

function rangeIn(text: Bytes): ByteRange {
  return typeof text === "string" ? rangeOf(text) : wholeOf(Buffer.from(text));
}

/** The names share one buffer, since a buffer for each would take three times the memory. */
function namesIn(names: readonly Bytes[]): readonly ByteRange[] {
  const bytes = Buffer.allocUnsafe(names.reduce((sum, { length }) => sum + length, 0));
  let to = 0;
  return names.map((name) => {
    const from = to;
    to += name.length;
    writeBytes(bytes, name, from);
    return { bytes, from, to };
  });
}

function optional(text: Bytes | undefined): ByteRange | undefined {
  return text === undefined ? undefined : rangeIn(text);
}

function partIn(part: StreamPart<Bytes>): StreamPart<ByteRange> {
  if (!("group" in part)) return part;
  const group = rangeIn(part.group);
  if (part.part !== "pending") return { ...part, group };
  return { ...part, group, consumer: optional(part.consumer) };
}

/** Only for operations that read one key. */
export function inRanges(operation: Operation<Bytes>): Operation {
  switch (operation.kind) {
    case "get":
    case "describe":
      return { ...operation, key: rangeIn(operation.key) };
    case "rank":
      return { ...operation, key: rangeIn(operation.key), name: rangeIn(operation.name) };
    case "elements": {
      const { pick } = operation;
      const key = rangeIn(operation.key);
      switch (pick.by) {
        case "name":
          return { ...operation, key, pick: { ...pick, names: namesIn(pick.names) } };
        case "after":
          return { ...operation, key, pick: { ...pick, name: optional(pick.name) } };
        case "lex": {
          const [min, max] = [optional(pick.min), optional(pick.max)];
          return { ...operation, key, pick: { ...pick, min, max } };
        }
        default:
          return { ...operation, key, pick };
      }
    }
    case "read-stream":
      return { ...operation, key: rangeIn(operation.key), part: partIn(operation.part) };
    default:
      throw new Error(`${operation.kind} is not a read of one key`);
  }
}
