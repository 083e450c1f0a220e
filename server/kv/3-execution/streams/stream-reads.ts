/** Reads the state, groups, consumers and pending entries of a stream. Answers have raw records. */

import { type ByteRange, textOf, wholeOf } from "../../1-store/bytes/byte-range.ts";
import type { KeyRange, RecordStore, StoredRecord } from "../../1-store/records/record-store.ts";
import type { ReadStreamOperation, StreamPart } from "../../2-commands/command/stream-operation.ts";
import type { Element, ElementsResult } from "../../2-commands/results/result.ts";
import type { KeyStores } from "../collections/collections.ts";
import {
  type CollectionId,
  keyBehind,
  nameInKey,
  rangeOfCollection,
} from "../formats/element-key.ts";
import type { Head } from "../formats/head.ts";
import { jobStateOf, lagOf } from "../formats/job-state.ts";
import {
  consumerInKey,
  consumerKey,
  consumersOf,
  deliveryKey,
  entryInKey,
  groupKey,
  ownedKey,
} from "../formats/stream-key.ts";
import {
  consumerIn,
  deliveryIn,
  deliveryToBytes,
  type GroupState,
  groupIn,
  NEW_GROUP,
  STREAM_STATE_BYTES,
  writeStreamState,
} from "../formats/stream-records.ts";
import type { Allowance } from "../limits/allowance.ts";
import type { CommandLimits } from "../limits/limits.ts";
import { keptElement } from "../limits/result-room.ts";
import { elementsOf } from "./executed.ts";
import { nameOfConsumer } from "./open-group.ts";
import { examinedMax } from "./stream-sizes.ts";

type PartOf<Part> = Extract<StreamPart<ByteRange>, { readonly part: Part }>;
type Found = Pick<RecordStore, "find">;

const ITEM_ANSWER_BYTES = 64;

export function readStream(
  { collections }: KeyStores,
  allowance: Allowance,
  { key, part }: ReadStreamOperation<ByteRange>,
): ElementsResult {
  const head = collections.headOf(key);
  if (head === undefined) return elementsOf(0, 0);
  const items: Element[] = [];
  let isMore = false;
  const isCut = visitPart(collections, head, part, allowance.limits, (item) => {
    isMore = allowance.answerBytes <= 0;
    if (isMore) return false;
    allowance.answerBytes -= ITEM_ANSWER_BYTES + item.name.length + item.value.length;
    return items.push(keptElement(item)) > 0;
  });
  return { ...elementsOf(head.length, items.length, items), isMore: isMore || isCut };
}

/** Returns false to stop. */
type Visit = (item: Element) => boolean;

/** Returns whether the scan stopped at the limit on examined entries. */
function visitPart(
  { elements, pausedMs }: KeyStores["collections"],
  head: Head,
  part: StreamPart<ByteRange>,
  limits: CommandLimits,
  visit: Visit,
): boolean {
  if (part.part === "state" || part.part === "group") {
    for (const item of singleOfPart(elements, head, part)) visit(item);
    return false;
  }
  const scan = scanOfPart(elements, head.id, part, pausedMs);
  if (scan === undefined) return false;
  let left = scan.limit;
  let examined = 0;
  const most = part.part === "pending" ? examinedMax(part, limits) : Number.POSITIVE_INFINITY;
  elements.scan(scan.range, (record) => {
    examined += 1;
    const item = scan.itemOf(record);
    if (item === undefined) return examined < most;
    left -= 1;
    return visit(item) && left > 0 && examined < most;
  });
  return left > 0 && examined === most;
}

export function singleOfPart(
  elements: Found,
  { id, stream }: Head,
  part: PartOf<"group" | "state">,
): readonly Element[] {
  if (part.part === "group") {
    const record = elements.find(groupKey(id, part.group));
    return record === undefined ? [] : [itemOf(textOf(part.group), record.valueBytes)];
  }
  const value = Buffer.alloc(STREAM_STATE_BYTES);
  if (stream !== undefined) writeStreamState(value, 0, stream);
  return [itemOf("", wholeOf(value))];
}

interface PartScan {
  readonly range: KeyRange;
  readonly limit: number;
  /** Returns undefined for a record that is not wanted. */
  readonly itemOf: (record: StoredRecord) => Element | undefined;
}

/** Returns undefined if there is nothing to scan. */
export function scanOfPart(
  elements: Found,
  id: CollectionId,
  part: PartOf<"consumers" | "groups" | "pending">,
  pausedMs: number,
): PartScan | undefined {
  if (part.part === "pending") return scanOfPending(elements, id, part, pausedMs);
  const isOfGroups = part.part === "groups";
  const nameIn = isOfGroups ? nameInKey : consumerInKey;
  return {
    range: isOfGroups
      ? rangeOfCollection(id, "group")
      : consumersOf(id, groupOf(elements, id, part.group).number),
    limit: Number.POSITIVE_INFINITY,
    itemOf: ({ key, valueBytes }) => itemOf(textOf(nameIn(key)), valueBytes),
  };
}

/** Finds pending entries. Each value is the delivery record followed by the consumer's name. */
function scanOfPending(
  elements: Found,
  id: CollectionId,
  part: PartOf<"pending">,
  pausedMs: number,
): PartScan | undefined {
  const { first, last, reverse, until, limit } = part;
  const state = groupOf(elements, id, part.group);
  const group = state.number;
  const owner = part.consumer && elements.find(consumerKey(id, group, part.consumer));
  if (part.consumer !== undefined && owner === undefined) return undefined;
  const number = owner && consumerIn(owner.valueBytes).number;
  const keyOf = (entry: string): ByteRange =>
    number === undefined ? deliveryKey(id, group, entry) : ownedKey(id, group, number, entry);
  if (limit === 0 || first > last) return undefined;
  const range = { start: keyOf(first), end: keyBehind(keyOf(last)), reverse };
  const deliveryOf = ({ key, valueBytes }: StoredRecord): Element | undefined => {
    const entry = entryInKey(key);
    const value =
      number === undefined ? valueBytes : elements.find(deliveryKey(id, group, entry))?.valueBytes;
    if (value === undefined) return undefined;
    const { consumer, time: stored, count } = deliveryIn(value);
    // A pause only makes the time later. The meter would count the look-up of the name.
    if (stored + lagOf("delayed", 0, state) > until) return undefined;
    const name = nameOfConsumer(elements, id, group, consumer);
    const time = Math.max(0, stored + lagOf(jobStateOf(name), pausedMs, state));
    if (time > until) return undefined;
    const text = textOf(deliveryToBytes({ consumer, time, count }));
    return { name: entry, value: text + name, score: 0 };
  };
  return { range, limit, itemOf: deliveryOf };
}

function groupOf(elements: Found, id: CollectionId, name: ByteRange): GroupState {
  const record = elements.find(groupKey(id, name));
  return record === undefined ? NEW_GROUP : groupIn(record.valueBytes);
}

function itemOf(name: string, value: ByteRange): Element {
  return { name, value: textOf(value), score: 0 };
}
