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
  shownDeadlineOf,
  textOfId,
  unpackFields,
} from "../../../kv/index.ts";
import { jsonBytes, memberParts, type Part, Unencoded } from "../response/json-parts.ts";
import { LARGE_BYTES } from "../response/large-answers.ts";

/** Fields of the contract, of which `jsonParts` has yet to encode some. */
type Shown<Json> = { readonly [Field in keyof Json]: Json[Field] | Unencoded | Iterable<unknown> };

export function jsonElement(
  kind: CollectionKind,
  element: Element,
  clocks: Clocks,
): Shown<JsonElement> {
  const { name, value, score } = element;
  const isLarge = name.length + value.length > LARGE_BYTES;
  const show: (bytes: ByteString) => JsonBytes | Unencoded = isLarge ? unencoded : jsonBytes;
  switch (kind) {
    case "hash": {
      const deadline = shownDeadlineOf(element);
      if (deadline === undefined) return { name: show(name), value: show(value) };
      return { name: show(name), value: show(value), ...jsonDeadline(deadline, clocks) };
    }
    case "list":
      return { value: show(value) };
    case "set":
      return { name: show(name) };
    case "sorted-set": {
      const endless = score > 0 ? "inf" : "-inf";
      return { name: show(name), score: Number.isFinite(score) ? score : endless };
    }
    case "stream": {
      const fields = pairsIn(value, show);
      return { id: textOfId(name), fields: isLarge ? fields : [...fields] };
    }
    default:
      return unreachable(kind);
  }
}

/** Takes a cluster time, and shows it like the expiry of a key. */
function jsonDeadline(deadline: number, { clusterTime, wallTimeMs }: Clocks): JsonElement {
  const ttlMs = Math.max(0, deadline - clusterTime);
  return { ttlMs, expiresAt: wallTimeMs + ttlMs };
}

function unencoded(bytes: ByteString): Unencoded {
  return new Unencoded(bytes);
}

export function bytesOfElements(elements: readonly Element[]): number {
  return elements.reduce((sum, { name, value }) => sum + name.length + value.length, 0);
}

/** Returns the names and values in an entry of a stream. */
export function* pairsIn<Text>(
  entry: ByteString,
  show: (bytes: ByteString) => Text,
): IterableIterator<readonly [Text, Text]> {
  const texts = unpackFields(entry);
  for (let at = 0; at < texts.length; at += 2) {
    yield [show(texts[at] ?? ""), show(texts[at + 1] ?? "")];
  }
}

/** Returns a key without its value or its elements, and with `more` as further fields. */
export function* descriptionParts(
  key: ByteString,
  record: KvRecord,
  clocks: Clocks,
  more: object = {},
): IterableIterator<Part> {
  const { collection, type, value, wholeLength = value.length } = record;
  const size =
    collection === undefined
      ? `"type":"${type}","bytes":${wholeLength}`
      : `"type":"${collection.kind}","bytes":${collection.bytes ?? 0},"length":${collection.length}`;
  yield `{${keyToJsonFields(key)},${size},${numbersToJsonFields(record, clocks)}`;
  yield* memberParts(Object.entries(more), ",");
  yield "}";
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

/** A delayed job also has its date, even a past one. A claim only keeps its remaining time. */
export function exportedPending(group: ByteString, entry: PendingEntry, clocks: Clocks) {
  const { clusterTime, wallTimeMs } = clocks;
  const isDelayed = jobStateOf(entry.consumer) === "delayed";
  const dueAt = isDelayed
    ? Math.max(0, entry.time + Math.round(wallTimeMs - clusterTime))
    : undefined;
  return { ...jsonPending(group, entry, clusterTime), dueAt };
}
