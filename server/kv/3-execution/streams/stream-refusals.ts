/** Why operations on streams are refused. Checked before anything changes. */

import { type ByteRange, lengthOf } from "../../1-store/bytes/byte-range.ts";
import type {
  ChangeStreamOperation,
  ReadStreamOperation,
  StreamChange,
} from "../../2-commands/command/stream-operation.ts";
import type { Refused } from "../../2-commands/results/result.ts";
import type { KeyStores } from "../collections/collections.ts";
import { itemAt } from "../collections/picked.ts";
import { type Head, isOtherThan } from "../formats/head.ts";
import { LAST_ID, nextId, ZERO_ID } from "../formats/stream-id.ts";
import { consumerKey, entryInKey, groupKey, STREAM_NAME_BYTES_MAX } from "../formats/stream-key.ts";
import { type GroupState, groupIn, ORDINAL_MAX } from "../formats/stream-records.ts";
import { bypassesLanes } from "../lanes/stream-hooks.ts";
import type { CommandLimits } from "../limits/limits.ts";
import { CONSUMERS_MAX, GROUPS_MAX } from "../limits/stream-limits.ts";
import { deliveredMax } from "./stream-sizes.ts";

type Reason = Refused["reason"];

export function refusalOfWrite(
  keys: KeyStores,
  { key, change }: ChangeStreamOperation<ByteRange>,
  head: Head | undefined,
  limits: CommandLimits,
): Reason | undefined {
  if (isOtherThan("stream", keys, key, head)) return "wrong-type";
  if (head?.stream?.hasLanes === true && bypassesLanes(change)) return "has-lanes";
  return refusalOfSize(change, limits) ?? refusalOfChange(keys, head, change);
}

function findGroup(
  { collections }: KeyStores,
  head: Head,
  name: ByteRange,
): GroupState | undefined {
  const record = collections.elements.find(groupKey(head.id, name));
  return record === undefined ? undefined : groupIn(record.valueBytes);
}

export function refusalOfRead(
  keys: KeyStores,
  { key, part }: ReadStreamOperation<ByteRange>,
  head: Head | undefined,
): Reason | undefined {
  if (isOtherThan("stream", keys, key, head)) return "wrong-type";
  if (part.part === "state") return undefined;
  if (head === undefined) return "no-such-key";
  if (part.part === "groups" || findGroup(keys, head, part.group) !== undefined) return undefined;
  return "no-such-group";
}

function refusalOfSize(change: StreamChange<ByteRange>, limits: CommandLimits): Reason | undefined {
  const idsMax = change.does === "claim" ? deliveredMax(limits) : limits.elementsMax;
  if ("ids" in change && change.ids.length > idsMax) return "too-many-keys";
  if (change.does === "add") {
    return lengthOf(change.value) > limits.elementBytesMax ? "too-large" : undefined;
  }
  const isLong =
    ("group" in change && lengthOf(change.group) > STREAM_NAME_BYTES_MAX) ||
    ("consumer" in change && lengthOf(change.consumer) > STREAM_NAME_BYTES_MAX);
  return isLong ? "too-large" : undefined;
}

function refusalOfChange(
  keys: KeyStores,
  head: Head | undefined,
  change: StreamChange<ByteRange>,
): Reason | undefined {
  switch (change.does) {
    case "add": {
      const last = head?.stream?.last ?? ZERO_ID;
      if (head === undefined && change.onlyExisting) return undefined;
      if (last === LAST_ID) return "overflow";
      if (change.id.kind === "now") return undefined;
      return nextId(change.id, last, 0) === undefined ? "out-of-range" : undefined;
    }
    case "trim":
    case "delete":
    case "acknowledge":
      return undefined;
    case "set-last": {
      if (head === undefined) return "no-such-key";
      const newest = itemAt(keys.collections.elements, head, head.length - 1);
      if (newest !== undefined && change.id < entryInKey(newest.key)) return "out-of-range";
      return change.added !== undefined && change.added < head.length ? "overflow" : undefined;
    }
    case "create-group":
      if (head === undefined) return change.makesStream ? undefined : "no-such-key";
      return hasAllGroups(head) ? "no-room" : undefined;
    case "delete-group":
      return head === undefined ? "no-such-key" : undefined;
    default:
      return refusalInGroup(keys, head, change);
  }
}

function refusalInGroup(
  keys: KeyStores,
  head: Head | undefined,
  change: Extract<StreamChange<ByteRange>, { readonly group: ByteRange }>,
): Reason | undefined {
  if (head === undefined) return "no-such-key";
  const group = findGroup(keys, head, change.group);
  if (group === undefined) return "no-such-group";
  if (!("consumer" in change) || change.does === "delete-consumer") return undefined;
  if (group.consumers < CONSUMERS_MAX && group.consumersMade < ORDINAL_MAX) return undefined;
  const key = consumerKey(head.id, group.number, change.consumer);
  return keys.collections.elements.find(key) === undefined ? "no-room" : undefined;
}

export function hasAllGroups({ stream }: Head): boolean {
  const { groups, groupsMade } = stream ?? { groups: 0, groupsMade: 0 };
  return groups >= GROUPS_MAX || groupsMade >= ORDINAL_MAX;
}
