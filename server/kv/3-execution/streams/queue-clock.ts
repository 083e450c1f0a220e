/**
 * Keeps the clock of a queue's group, from feature level 14 on. The difference between the wall
 * clock and cluster time varies from entry to entry, and ids stand still after the wall clock was
 * set back. So neither may decide the order or the age of jobs (docs/design/queues.md).
 */
import { LIMITS } from "../../../../clients/contract.ts";
import { rangeOf } from "../../1-store/bytes/byte-range.ts";
import type { StreamTime } from "../../2-commands/command/stream-operation.ts";
import { keyBehind } from "../formats/element-key.ts";
import { POSTPONED_CONSUMER, QUEUE_CONSUMERS, QUEUE_GROUP } from "../formats/job-state.ts";
import { entryKey, queueGroupOf } from "../formats/stream-key.ts";
import { NEW_CLOCK } from "../formats/stream-records.ts";
import { OpenGroup } from "./open-group.ts";
import type { OpenStream } from "./open-stream.ts";

/** A date may become due this much late, so that it keeps its place among the earlier ones. */
const LATE_MS_MAX = 1_000;
/** About 139 years, so that each date since 1970 has a stored time. */
const LEAD_MS = 2 ** 42;

/**
 * Converts a date to a delay, which is negative for a date that has passed. The offset only falls
 * while jobs are pending, so a job is never due early, nor before an earlier one with its date.
 */
export function delayUntil(group: OpenGroup, atMs: number, { time, wallMs }: StreamTime): number {
  const { clock = NEW_CLOCK, pending } = group.state;
  const present = wallMs - time;
  const isKept = pending > 0 && present - clock.offsetMs <= LATE_MS_MAX;
  const offsetMs = isKept ? Math.min(present, clock.offsetMs) : present;
  group.state.clock = { ...clock, offsetMs };
  return Math.min(atMs - offsetMs - time, LIMITS.ttlMsMax);
}

/** Lets an import give jobs dates before the cluster's start, unless the queue has stored times. */
export function allowEarlyDates(stream: OpenStream, group: OpenGroup): void {
  const { clock = NEW_CLOCK } = group.state;
  if (clock.leadMs > 0 || stream.state.hasLanes) return;
  const hasDelayed = [QUEUE_CONSUMERS.delayed, POSTPONED_CONSUMER].some(
    (name) => (group.findMember(rangeOf(name))?.state.pending ?? 0) > 0,
  );
  if (!hasDelayed) group.state.clock = { ...clock, leadMs: LEAD_MS };
}

/**
 * Records the newest id with the present time, once the unread entries up to the previous such mark
 * are gone. That gives the oldest job a minimum age, whatever its id says. Returns whether the
 * group must be saved.
 */
export function dateBacklog(stream: OpenStream, group: OpenGroup, time: number): boolean {
  const { clock = NEW_CLOCK, last } = group.state;
  const newest = stream.state.last;
  if (newest <= last || newest === clock.addedUpTo || stream.length === 0) return false;
  if (last < clock.addedUpTo) {
    const noted = entryKey(stream.id, clock.addedUpTo);
    const unread = { start: keyBehind(entryKey(stream.id, last)), end: keyBehind(noted) };
    if (stream.elements.nth(unread, 0) !== undefined) return false;
  }
  group.state.clock = { ...clock, addedUpTo: newest, addedBy: time };
  return true;
}

/** Does the same after an operation on a stream that may be a queue. */
export function dateBacklogOfStream(stream: OpenStream, time: number): void {
  const state = stream.state.groups > 0 ? queueGroupOf(stream.elements, stream.id) : undefined;
  const group = state && new OpenGroup(stream, rangeOf(QUEUE_GROUP), state);
  if (group !== undefined && dateBacklog(stream, group, time)) group.save();
}
