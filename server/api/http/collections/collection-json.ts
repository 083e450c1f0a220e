/** The parts of collections as answers and exports show them. */
import type { JsonBytes, JsonElement } from "../../../../clients/contract.ts";
import { unreachable } from "../../../../raft/index.ts";
import {
  type ByteString,
  type Clocks,
  type CollectionKind,
  type Element,
  type GroupState,
  jobStateOf,
  type KeyView,
  type KvRecord,
  keyToJsonFields,
  numbersToJsonFields,
  type PendingEntry,
  textOfId,
  unpackFields,
  utf8Of,
} from "../../../kv/index.ts";

export function jsonBytes(bytes: ByteString): JsonBytes {
  return utf8Of(bytes) ?? { base64: Buffer.from(bytes, "latin1").toString("base64") };
}

export function jsonElement(kind: CollectionKind, { name, value, score }: Element): JsonElement {
  switch (kind) {
    case "hash":
      return { name: jsonBytes(name), value: jsonBytes(value) };
    case "list":
      return { value: jsonBytes(value) };
    case "set":
      return { name: jsonBytes(name) };
    case "sorted-set": {
      const endless = score > 0 ? "inf" : "-inf";
      return { name: jsonBytes(name), score: Number.isFinite(score) ? score : endless };
    }
    case "stream":
      return { id: textOfId(name), fields: pairsIn(value).map((pair) => pair.map(jsonBytes)) };
    default:
      return unreachable(kind);
  }
}

/** Returns the names and values in an entry of a stream. */
export function pairsIn(entry: ByteString): readonly (readonly [ByteString, ByteString])[] {
  const texts = unpackFields(entry);
  return texts.flatMap((name, at) => (at % 2 === 0 ? [[name, texts[at + 1] ?? ""] as const] : []));
}

/** Returns a key without its value or its elements, and with `more` as further fields. */
export function descriptionToJson(
  key: ByteString,
  record: KvRecord,
  clocks: Clocks,
  more: object = {},
): string {
  const { collection, type, value } = record;
  const size =
    collection === undefined
      ? `"type":"${type}","bytes":${value.length}`
      : `"type":"${collection.kind}","bytes":${collection.bytes ?? 0},"length":${collection.length}`;
  const rest = JSON.stringify(more).slice(1, -1);
  const fields = [keyToJsonFields(key), size, numbersToJsonFields(record, clocks)];
  return `{${fields.join()}${rest === "" ? "" : ","}${rest}}`;
}

/** Returns undefined for another kind of collection. */
export function jsonStreamState(view: KeyView, key: ByteString) {
  const state = view.stream(key);
  return (
    state && {
      lastId: textOfId(state.last),
      deletedId: textOfId(state.deleted),
      added: state.added,
    }
  );
}

export function jsonGroup(name: ByteString, { last, read }: GroupState) {
  return { name: jsonBytes(name), lastId: textOfId(last), read };
}

/** `now` is in cluster time. */
export function jsonPending(group: ByteString, entry: PendingEntry, now: number) {
  const hasDeadline = entry.time > now && jobStateOf(entry.consumer) !== "delivered";
  return {
    group: jsonBytes(group),
    id: textOfId(entry.id),
    consumer: jsonBytes(entry.consumer),
    idleMs: Math.max(0, now - entry.time),
    dueInMs: hasDeadline ? Math.ceil(entry.time - now) : undefined,
    deliveries: entry.count,
  };
}
