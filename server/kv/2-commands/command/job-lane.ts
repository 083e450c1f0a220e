/**
 * A job names its lane in the first field of its entry, so whatever moves, copies or exports the
 * job keeps the lane. Users say "group", which in this code means a consumer group.
 */
import { type ByteRange, type Bytes, textOf, wholeOf } from "../../1-store/bytes/byte-range.ts";
import type { ByteString } from "../../1-store/records/record.ts";

/** Enough for a host name or an email address. The keys of the index have the length in a byte. */
export const LANE_BYTES_MAX = 255;

/** The name of the field, after its length (`packFields`). */
const FIELD = "\x09job:group";
const BEGINNING_BYTES = FIELD.length + 2 + LANE_BYTES_MAX;

/** The lane "" leaves the entry as it is. */
export function withLane(lane: ByteString, job: ByteString): ByteString {
  if (lane === "") return job;
  const { length } = lane;
  const prefix = length < 128 ? [length] : [128 + (length % 128), Math.floor(length / 128)];
  return FIELD + String.fromCharCode(...prefix) + lane + job;
}

/** A Redis client can add any field. One with an empty or a longer name belongs to the job. */
export function splitLane(entry: ByteString): { lane: ByteString; job: ByteString } {
  if (!entry.startsWith(FIELD)) return { lane: "", job: entry };
  const first = entry.charCodeAt(FIELD.length);
  const length = first < 128 ? first : first - 128 + 128 * entry.charCodeAt(FIELD.length + 1);
  const from = FIELD.length + (first < 128 ? 1 : 2);
  if (!(length > 0 && length <= LANE_BYTES_MAX)) return { lane: "", job: entry };
  return { lane: entry.slice(from, from + length), job: entry.slice(from + length) };
}

/** Reads one byte of most entries that name no lane. */
export function laneOf({ bytes, from, to }: ByteRange): ByteString {
  if (bytes[from] !== FIELD.charCodeAt(0)) return "";
  return splitLane(textOf({ bytes, from, to: Math.min(to, from + BEGINNING_BYTES) })).lane;
}

export function namesLane(entry: Bytes): boolean {
  if (typeof entry === "string") return splitLane(entry).lane !== "";
  if (!(entry instanceof Uint8Array)) return laneOf(entry) !== "";
  return laneOf(wholeOf(Buffer.from(entry.buffer, entry.byteOffset, entry.length))) !== "";
}
