/** What the records of lanes add to the size of a job, for quotas. */
import { type ByteRange, lengthOf } from "../../1-store/bytes/byte-range.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import { recordBytes } from "../../1-store/records/version.ts";
import { laneOf } from "../../2-commands/command/job-lane.ts";
import type { Collections } from "../collections/collections.ts";
import type { Head } from "../formats/head.ts";
import { jobsIn, LANE_RECORD_BYTES } from "../formats/lane-records.ts";
import { ZERO_ID } from "../formats/stream-id.ts";
import { laneKey, queueGroupOf } from "../formats/stream-key.ts";
import { LaneView, positionOf, TURN_BYTES } from "./lane-view.ts";

const KEY_BYTES = lengthOf(laneKey({ revision: 0, ordinal: 0 }, 0, "lane", ""));
const POSITION_BYTES = positionOf("new", 0, ZERO_ID).length;
const QUEUE_BYTES = recordBytes(KEY_BYTES, LANE_RECORD_BYTES);

/** The size of a job's record in the index. */
export function indexBytes(lane: ByteString): number {
  return recordBytes(KEY_BYTES + 1 + lane.length + POSITION_BYTES, 0);
}

/** At least the size of a lane's record and of its turn. */
function laneBytes(lane: ByteString): number {
  const keyBytes = KEY_BYTES + lane.length;
  return recordBytes(keyBytes, LANE_RECORD_BYTES) + recordBytes(keyBytes + TURN_BYTES, 0);
}

function viewOf(collections: Collections, head: Head | undefined): LaneView | undefined {
  if (head?.stream?.hasLanes !== true) return undefined;
  const number = queueGroupOf(collections.elements, head.id)?.number ?? 0;
  return new LaneView(collections, head.id, number, { time: 0, wallMs: 0 });
}

/** `mayBegin`: a job that names a lane gives the queue an index. */
export function bytesAddedInLanes(
  collections: Collections,
  head: Head | undefined,
  entry: ByteRange,
  mayBegin: boolean,
): number {
  const name = laneOf(entry);
  const view = viewOf(collections, head);
  if (view === undefined || view.queue.indexedUpTo === "")
    return mayBegin && name !== "" ? QUEUE_BYTES + laneBytes(name) + indexBytes(name) : 0;
  return indexBytes(name) + (jobsIn(view.lane(name)) > 0 ? 0 : laneBytes(name));
}

/** The least that the deletion of a job frees. */
export function bytesFreedInLanes(
  collections: Collections,
  head: Head | undefined,
  id: ByteString,
  entry: ByteRange,
): number {
  const upTo = viewOf(collections, head)?.queue.indexedUpTo ?? "";
  return id > upTo ? 0 : indexBytes(laneOf(entry));
}
