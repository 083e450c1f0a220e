/** Reads are executed on the state without being encoded, so their texts must be bytes already. */
import {
  type ByteRange,
  type ElementPick,
  type Operation,
  pooledRangeOf,
  type StreamPart,
  wholeOf,
} from "../../../kv/index.ts";
import type { Bytes } from "../action.ts";

function rangeIn(text: Bytes): ByteRange {
  return typeof text === "string" ? pooledRangeOf(text) : wholeOf(Buffer.from(text));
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

function pickIn(pick: ElementPick<Bytes>): ElementPick<ByteRange> {
  switch (pick.by) {
    case "name":
      return { by: "name", names: pick.names.map(rangeIn) };
    case "after":
      return { ...pick, name: optional(pick.name) };
    case "lex":
      return { ...pick, min: optional(pick.min), max: optional(pick.max) };
    default:
      return pick;
  }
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
      const { kind, key, of, shows, pick } = operation;
      return { kind, key: rangeIn(key), of, shows, pick: pickIn(pick) };
    }
    case "read-stream":
      return { ...operation, key: rangeIn(operation.key), part: partIn(operation.part) };
    default:
      throw new Error(`${operation.kind} is not a read of one key`);
  }
}
