/** What the records of lanes add to the size of a job, for quotas. */
import { type ByteRange, lengthOf } from "../../1-store/bytes/byte-range.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import { recordBytes } from "../../1-store/records/version.ts";
import { laneOf } from "../../2-commands/command/job-lane.ts";
import type { Collections } from "../collections/collections.ts";
import type { Head } from "../formats/head.ts";
import { LaneKeys } from "../formats/lane-key.ts";
import { jobsIn, LANE_RECORD_BYTES } from "../formats/lane-records.ts";
import { ZERO_ID } from "../formats/stream-id.ts";
import { queueGroupOf } from "../formats/stream-key.ts";
import { NEW_GROUP, numberToBytes } from "../formats/stream-records.ts";
import { LaneView } from "./lane-view.ts";

const KEYS = new LaneKeys({ revision: 0, ordinal: 0 }, 0);
/** The sizes of the records of a lane without a name. */
const QUEUE_BYTES = recordBytes(lengthOf(KEYS.queue), LANE_RECORD_BYTES);
const JOB_BYTES = recordBytes(lengthOf(KEYS.job("", { state: "new", time: 0, id: ZERO_ID })), 0);
const TURN_BYTES = recordBytes(lengthOf(KEYS.turn("", { time: 0, revision: 0, number: 0 })), 0);
const TIME_BYTES = lengthOf(numberToBytes(0));

/** The size of a job's record in the index. */
export function indexBytes(lane: ByteString): number {
  return JOB_BYTES + lane.length;
}

/** At least the size of a lane's record and of its turn. */
function laneBytes(lane: ByteString): number {
  return QUEUE_BYTES + TURN_BYTES + 2 * lane.length;
}

export function laneViewOf(collections: Collections, head: Head | undefined): LaneView | undefined {
  if (head?.stream?.hasLanes !== true) return undefined;
  const group = queueGroupOf(collections.elements, head.id) ?? NEW_GROUP;
  return new LaneView(collections, head.id, group, { time: 0, wallMs: 0 });
}

/** `mayBegin`: a job that names a lane gives the queue an index. */
export function bytesAddedInLanes(
  collections: Collections,
  head: Head | undefined,
  entry: ByteRange,
  mayBegin: boolean,
): number {
  const name = laneOf(entry);
  const view = laneViewOf(collections, head);
  if (view === undefined || view.queue.indexedUpTo === "")
    return mayBegin && name !== "" ? QUEUE_BYTES + laneBytes(name) + indexBytes(name) : 0;
  const ofTime = collections.hasExactQueues ? TIME_BYTES : 0;
  return indexBytes(name) + ofTime + (jobsIn(view.lane(name)) > 0 ? 0 : laneBytes(name));
}

/** The least that the deletion of a job frees. */
export function bytesFreedInLanes(
  collections: Collections,
  head: Head | undefined,
  id: ByteString,
  entry: ByteRange,
): number {
  const upTo = laneViewOf(collections, head)?.queue.indexedUpTo ?? "";
  return id > upTo ? 0 : indexBytes(laneOf(entry));
}
